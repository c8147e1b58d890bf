//! The write buffer and the saved checksums of a folder and of a voter (U71 to U73).

mod refusals;
mod script;
mod subject;
mod tail;

use std::error::Error;

use futures_util::future::join_all;
use throng_durable::Transaction;
use throng_raft::PlantedFault;
use throng_test_support::Rng;
use tokio::time::sleep;

use self::{
    script::{Contents, Script},
    subject::{Kind, Subject},
};
use crate::simulated::{assert_names, count, fill, get, put, seconds, space};

const KINDS: [Kind; 2] = [Kind::Folder, Kind::Voter(None)];

/// Loses the power at every `step`th change of the disk, from the first commit to the end of the stop.
/// Returns the first change after which the store differs from the model.
async fn first_loss(kind: Kind, step: usize) -> Option<u64> {
    let mut rng = Rng::new("buffer::u71");
    let script = Script::new(&mut rng, 8).await;
    for change in (1..).step_by(step) {
        let mut subject = Subject::new(kind, rng.below(u64::MAX));
        let store = subject.create().await;
        subject.disk.lose_power_at(change);
        let mut done = 0;
        let work = async {
            script.run(&store, &mut done).await?;
            sleep(seconds(2)).await;
            store.close().await
        };
        tokio::select! {
            biased;
            () = subject.until_power_loss() => {}
            result = work => assert!(result.is_ok() || !subject.disk.has_power(), "{result:?}"),
        }
        if subject.disk.has_power() {
            println!("{kind:?} has made about {change} changes");
            break;
        }
        subject.crash().await;
        let store = subject.start().await.unwrap_or_else(|error| panic!("change {change}: {error}"));
        let found = Contents::of(&store).await.unwrap();
        if !script.contents[done..].iter().take(2).any(|expected| *expected == found) {
            return Some(change);
        }
        subject.crash().await;
    }
    None
}

#[tokio::test(start_paused = true)]
async fn u71_a_folder_agrees_with_the_model_through_a_power_loss_at_every_write() {
    assert_eq!(first_loss(Kind::Folder, 1).await, None);
}

#[tokio::test(start_paused = true)]
async fn u71_a_voter_agrees_with_the_model_through_a_power_loss_at_every_write() {
    assert_eq!(first_loss(Kind::Voter(None), 1).await, None);
}

#[tokio::test(start_paused = true)]
async fn u71_a_folder_survives_power_losses_at_some_writes() {
    assert_eq!(first_loss(Kind::Folder, 11).await, None);
}

#[tokio::test(start_paused = true)]
async fn u71_a_voter_survives_power_losses_at_some_writes() {
    assert_eq!(first_loss(Kind::Voter(None), 11).await, None);
}

#[tokio::test(start_paused = true)]
async fn u72_a_voter_imports_the_log_of_a_folder_that_has_crashed() {
    let mut folder = Subject::new(Kind::Folder, 0);
    let store = folder.create().await;
    put(&store, "alice", "logged").await.unwrap();
    let mut voter = Subject::new(Kind::Voter(None), 0);
    voter.disk.restore(&folder.disk.snapshot());
    assert_eq!(get(&voter.create().await, "alice").await.unwrap().as_deref(), Some("logged"));
}

/// etcd 3.5 saved its index apart from its data, and so lost commits in a crash.
#[tokio::test(start_paused = true)]
async fn u71_control_a_position_that_is_saved_early_is_noticed() {
    assert!(first_loss(Kind::Voter(Some(PlantedFault::PositionSavedEarly)), 7).await.is_some());
}

#[tokio::test(start_paused = true)]
async fn u71_reads_agree_with_the_model_in_each_phase_of_a_checkpoint() {
    let mut rng = Rng::new("buffer::u71_reads");
    let script = Script::new(&mut rng, 150).await;
    for kind in KINDS {
        let mut subject = Subject::new(kind, 0);
        let mut store = subject.create().await;
        for (transaction, expected) in script.transactions.iter().zip(&script.contents[1..]) {
            store.commit(transaction.clone()).await.unwrap();
            if rng.chance(10) {
                subject.crash().await;
                store = subject.start().await.unwrap();
            }
            assert!(Contents::of(&store).await.unwrap() == *expected, "{kind:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn u73_after_a_flipped_bit_a_store_agrees_with_the_model_or_reports_damage() {
    let mut rng = Rng::new("buffer::u73_after");
    let script = Script::new(&mut rng, 12).await;
    for kind in KINDS {
        let mut subject = Subject::new(kind, rng.below(u64::MAX));
        let store = subject.create().await;
        script.run(&store, &mut 0).await.unwrap();
        let killed = subject.disk.snapshot();
        // This bit of each file selects its current commit.
        let mut files = subject.disk.files().into_keys();
        let mut reports = 0;
        for _ in 0..60 {
            subject.crash().await;
            subject.disk.restore(&killed);
            match files.next() {
                Some(file) => subject.disk.flip_bit(file, 9, 0),
                None => drop(subject.disk.flip_random_bit()),
            }
            let read = async { Ok::<_, Box<dyn Error>>(Contents::of(&subject.start().await?).await?) };
            match read.await {
                Ok(found) => assert!(Some(&found) == script.contents.last(), "{kind:?}"),
                Err(error) => {
                    assert_names(error, "is corrupt");
                    reports += 1;
                }
            }
        }
        assert!((1..60).contains(&reports), "{kind:?}: {reports}");
    }
}

/// redb #1055: opening a large file took minutes after a crash.
#[tokio::test(start_paused = true)]
async fn u73_a_start_after_a_crash_reads_little_and_finds_damage_in_the_background() {
    for (kind, file) in KINDS.into_iter().zip(["/data/store.redb", "/data/replica.redb"]) {
        let mut subject = Subject::new(kind, 0);
        let store = subject.create().await;
        put(&store, "early", "a value to damage").await.unwrap();
        fill(&store, "key", 100, 30_000).await;
        sleep(seconds(3)).await;
        // The checkpoint of this commit overwrites free blocks, whose saved checksums are then wrong.
        subject.disk.lose_power_at(25);
        while put(&store, "key99", [b'y'; 30_000]).await.is_ok() {}
        subject.crash().await;

        let before = subject.disk.bytes_read();
        let store = subject.start().await.unwrap();
        let read = subject.disk.bytes_read() - before;
        assert!(get(&store, "key50").await.unwrap().is_some());
        assert!(read < 2_500_000, "{kind:?} has read {read} bytes");
        assert_eq!(count(&store).await, 101);

        subject.crash().await;
        let bytes = subject.disk.read(file).unwrap();
        for at in (0..bytes.len()).filter(|at| bytes[*at] == b'a' && bytes[*at..].starts_with(b"a value to"))
        {
            subject.disk.flip_bit(file, at as u64, 0);
        }
        let store = subject.start().await.unwrap();
        sleep(seconds(61)).await;
        assert_names(store.outage().unwrap(), "is corrupt");
    }
}

#[tokio::test(start_paused = true)]
async fn u58_u71_a_disk_that_fills_up_refuses_commits_and_still_takes_removals() {
    for kind in KINDS {
        let mut subject = Subject::new(kind, 0);
        subject.disk.set_capacity(6_000_000);
        let store = subject.create().await;
        let mut stored = 0;
        while put(&store, &format!("key{stored}"), [b'x'; 30_000]).await.is_ok() {
            stored += 1;
            sleep(seconds(1) / 4).await;
        }
        assert_names(store.shortage().unwrap(), "nearly full");
        store.commit(Transaction::new().remove(&space(), "key0")).await.unwrap();
        subject.crash().await;
        assert_eq!(count(&subject.start().await.unwrap()).await, stored - 1);
    }
}

/// Each batch once had room for the whole queue, which was more than the reserve.
#[tokio::test(start_paused = true)]
async fn u58_many_large_commits_at_once_do_not_overrun_the_reserve() {
    for kind in KINDS {
        let mut subject = Subject::new(kind, 0);
        subject.disk.set_capacity(24 << 20);
        let store = subject.create().await;
        let write =
            async |key: usize| put(&store, &format!("key{key}"), vec![7; 100_000 * (1 + key % 5)]).await;
        let results = join_all((0..96).map(write)).await;
        for refusal in results.iter().filter_map(|result| result.as_ref().err()) {
            assert_names(refusal, "nearly full");
        }
        let stored = results.iter().filter(|result| result.is_ok()).count();
        assert!((20..96).contains(&stored), "{kind:?} has stored {stored}");
        sleep(seconds(61)).await;
        assert_eq!(count(&store).await, stored);
        for key in 0..96 {
            store.commit(Transaction::new().remove(&space(), format!("key{key}"))).await.unwrap();
        }
        store.compact().await.unwrap();
        write(0).await.unwrap();
    }
}
