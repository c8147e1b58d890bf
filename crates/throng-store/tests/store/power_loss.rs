//! The disk loses what was not synced, or its syncs are slow or fail.

use std::{
    env, fs, io,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
        mpsc,
    },
    time::Duration,
};

use parking_lot::Mutex;
use redb::{Database, ReadableDatabase, ReadableTableMetadata, TableDefinition};
use throng_durable::{KeyRange, Revision, Space, Store, StoreError, Transaction};
use throng_runtime::Node;
use throng_store::{
    OpenStoreError, StoreOptions,
    simulation::{self, UnsyncedDisk},
};
use throng_test_support::{Rng, program::Program, rerun, soon, variable};
use tokio::{sync::Notify, task::JoinSet};

use crate::{Folder, get, put, space};

const WRITERS: u8 = 4;

/// A disk whose syncs fail in a range of their numbers. They count from [`fail`](Self::fail).
#[derive(Clone, Default)]
struct FailingSyncs(Arc<Mutex<(usize, std::ops::Range<usize>)>>);

impl FailingSyncs {
    fn fail(&self, syncs: std::ops::Range<usize>) {
        *self.0.lock() = (0, syncs);
    }

    fn disk(&self, seed: u64) -> UnsyncedDisk {
        let syncs = self.0.clone();
        let before_sync = move || {
            let (next, failing) = &mut *syncs.lock();
            *next += 1;
            if failing.contains(&(*next - 1)) { Err(io::Error::other("planted failure")) } else { Ok(()) }
        };
        UnsyncedDisk {
            early_writes_seed: Some(seed),
            before_sync: Some(Arc::new(before_sync)),
            skips_sync: false,
        }
    }
}

async fn open(folder: &Folder, disk: UnsyncedDisk) -> Store {
    simulation::open(&Node::new("test"), &folder.0, disk).await.unwrap()
}

/// Commit number `n` of a writer has position `n` in the writer's feed, and puts the same value into two
/// spaces.
async fn write_until_killed(store: Store, writer: u8) {
    let feed = Space::with_feed(format!("writer {writer}"));
    for number in last_number(&store, writer).await + 1.. {
        let value = number.to_be_bytes().repeat(1 + (number * 37 % 9_000) as usize);
        let transaction = Transaction::new().require_position(&feed, Revision(number - 1));
        store.commit(transaction.put(&feed, "last", &*value).put(&space(), [writer], value)).await.unwrap();
        println!("synced {writer} {number}");
    }
}

/// Also checks that the writer's last commit is whole.
async fn last_number(store: &Store, writer: u8) -> u64 {
    let changes = store.changes(&Space::with_feed(format!("writer {writer}")), Revision(0), 9).await.unwrap();
    let value = store.get(&space(), &[writer]).await.unwrap().map(|entry| entry.value);
    assert!(changes.len() <= 1 && changes.first().and_then(|change| change.value.clone()) == value);
    let number = changes.first().map_or(0, |change| change.revision.0);
    assert!(value.iter().flat_map(|value| value.chunks(8)).all(|chunk| chunk == number.to_be_bytes()));
    number
}

/// Kills a program that writes, and returns how many acknowledged commits are missing. The program is this
/// test.
async fn commits_lost_in_kills(test: &str, skips_sync: bool, kills: u64) -> u64 {
    if let Some(folder) = env::var_os("WRITES_TO") {
        let disk = UnsyncedDisk { early_writes_seed: variable("DISK_SEED"), skips_sync, before_sync: None };
        let store = if test.starts_with("u72") {
            let options = StoreOptions::default().with(|options| options.cache_bytes_max = 200_000);
            let store = simulation::open_with(&Node::new("test"), folder, disk, options).await.unwrap();
            store.upgrade().await.unwrap();
            store
        } else {
            simulation::open(&Node::new("test"), folder, disk).await.unwrap()
        };
        JoinSet::from_iter((0..WRITERS).map(|writer| write_until_killed(store.clone(), writer)))
            .join_all()
            .await;
    }
    let folder = Folder::new();
    let mut rng = Rng::new(test);
    let (mut acknowledged, mut lost) = ([0_u64; WRITERS as usize], 0);
    for _ in 0..kills {
        let mut command = rerun(&format!("power_loss::{test}"));
        command.env("WRITES_TO", &folder.0);
        // Without syncs, early writes would damage the file, which is another failure than a lost commit.
        command.envs((!skips_sync).then(|| ("DISK_SEED", rng.below(u64::MAX).to_string())));
        let mut child = Program::start(&mut command);
        let mut lines_left = rng.between(1, 60);
        while let Some(line) = child.next_line_blocking() {
            let Some((writer, number)) =
                line.split_once("synced ").and_then(|(_, rest)| rest.split_once(' '))
            else {
                continue;
            };
            acknowledged[writer.parse::<usize>().unwrap()] = number.parse().unwrap();
            lines_left -= 1;
            if lines_left == 0 {
                // The delay moves the kill into any phase of the next commit.
                std::thread::sleep(Duration::from_micros(rng.below(10_000)));
                child.kill();
            }
        }
        assert_eq!(child.wait_blocking().status.code(), None, "it ended by itself");

        // A copy, so that the next program has to recover the file, too.
        let copy = folder.copy();
        let store = copy.open().await.unwrap();
        for writer in 0..WRITERS {
            lost += acknowledged[usize::from(writer)].saturating_sub(last_number(&store, writer).await);
        }
    }
    lost
}

/// `THRONG_KILLS` sets the number of kills.
#[cfg(unix)]
#[tokio::test]
async fn u2_acknowledged_commits_survive_power_losses() {
    let kills = variable("THRONG_KILLS").unwrap_or(12);
    assert_eq!(commits_lost_in_kills("u2_acknowledged_commits_survive_power_losses", false, kills).await, 0);
}

#[cfg(unix)]
#[tokio::test]
async fn u2_control_without_syncs_a_power_loss_loses_commits() {
    assert!(commits_lost_in_kills("u2_control_without_syncs_a_power_loss_loses_commits", true, 1).await > 0);
}

#[cfg(unix)]
#[tokio::test]
async fn u72_acknowledged_commits_survive_power_losses() {
    let kills = variable("THRONG_KILLS").unwrap_or(12);
    assert_eq!(commits_lost_in_kills("u72_acknowledged_commits_survive_power_losses", false, kills).await, 0);
}

#[tokio::test(start_paused = true)]
async fn u72_a_failed_sync_of_the_log_discards_only_its_own_commit() {
    for count in [1, 2, 3, 5, 8, 100] {
        let folder = Folder::new();
        let syncs = FailingSyncs::default();
        let store = open(&folder, syncs.disk(count as u64)).await;
        store.upgrade().await.unwrap();
        put(&store, "alice", "old").await.unwrap();
        syncs.fail(0..count);
        assert!(matches!(put(&store, "alice", "new").await, Err(StoreError::Unconfirmed(_))));
        syncs.fail(0..0);
        assert_eq!(get(&store, "alice").await, Ok(Some(b"old".into())));
        drop(store);
        assert_eq!(get(&folder.open().await.unwrap(), "alice").await, Ok(Some(b"old".into())));
    }
}

#[tokio::test(start_paused = true)]
async fn u72_after_a_failed_checkpoint_the_store_reads_and_deletes_until_the_next() {
    let folder = Folder::new();
    let syncs = FailingSyncs::default();
    let store = open(&folder, syncs.disk(0)).await;
    store.upgrade().await.unwrap();
    put(&store, "alice", "1").await.unwrap();
    put(&store, "bob", "1").await.unwrap();
    syncs.fail(0..1);
    store.compact().await.unwrap_err();
    assert!(put(&store, "carol", "1").await.unwrap_err().to_string().contains("planted failure"));
    store.commit(Transaction::new().remove(&space(), "bob")).await.unwrap();
    while store.shortage().is_some() {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    put(&store, "carol", "1").await.unwrap();
    assert_eq!(get(&store, "alice").await, Ok(Some(b"1".into())));
    assert_eq!(get(&store, "bob").await, Ok(None));
}

/// A failure after the last checkpoint left no rows to write, so nothing ended the refusals.
#[tokio::test(start_paused = true)]
async fn u72_commits_continue_after_a_failed_sync_at_each_step_of_ending_the_log() {
    for sync in 0..6 {
        let folder = Folder::new();
        let syncs = FailingSyncs::default();
        let store = open(&folder, syncs.disk(0)).await;
        store.upgrade().await.unwrap();
        put(&store, "alice", "1").await.unwrap();
        syncs.fail(sync..sync + 1);
        store.compact().await.unwrap_err();
        tokio::time::sleep(Duration::from_secs(61)).await;
        put(&store, "bob", "1").await.unwrap();
        assert_eq!(get(&store, "alice").await, Ok(Some(b"1".into())));
    }
}

/// The recovery after a commit has further syncs. The failure ends at each of them.
#[tokio::test(start_paused = true)]
async fn u5_the_first_read_after_unconfirmed_is_final() {
    let mut rng = Rng::new("u5_the_first_read_after_unconfirmed_is_final");
    for failing in [1, 2, 3, 4, 100].repeat(4).into_iter().map(|count| 0..count) {
        let (folder, syncs) = (Folder::new(), FailingSyncs::default());
        let store = open(&folder, syncs.disk(rng.below(u64::MAX))).await;
        put(&store, "alice", "old").await.unwrap();

        syncs.fail(failing.clone());
        let Err(StoreError::Unconfirmed(cause)) = put(&store, "alice", "new").await else {
            panic!("{failing:?}")
        };
        assert!(cause.contains("store.redb") && cause.contains("planted failure"), "{cause}");
        let mut read = get(&store, "alice").await;
        assert!(failing.len() < 100 || matches!(read, Err(StoreError::Unavailable(_))), "{read:?}");
        if read.is_err() {
            syncs.fail(0..0);
            read = get(&store, "alice").await;
        }
        drop(store);
        assert_eq!(get(&folder.open().await.unwrap(), "alice").await, read, "{failing:?}");
        assert_eq!(read, Ok(Some(b"old".into())));
    }
}

#[tokio::test]
async fn u5_commits_succeed_again_when_the_disk_does() {
    let (folder, syncs) = (Folder::new(), FailingSyncs::default());
    let store = open(&folder, syncs.disk(0)).await;
    syncs.fail(0..usize::MAX);
    assert!(matches!(put(&store, "alice", "1").await, Err(StoreError::Unconfirmed(_))));
    assert!(matches!(put(&store, "bob", "1").await, Err(StoreError::Unavailable(_))));
    assert!(folder.open().await.is_err(), "the file stays locked");
    syncs.fail(0..0);
    put(&store, "carol", "1").await.unwrap();
    assert_eq!(get(&store, "bob").await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn u3_reads_and_checks_wait_for_no_sync_and_see_nothing_before_it() {
    let (folder, syncs_to_hold, is_held) =
        (Folder::new(), Arc::new(AtomicUsize::new(0)), Arc::new(Notify::new()));
    let (release, released) = mpsc::channel();
    let (to_hold, held, released) = (syncs_to_hold.clone(), is_held.clone(), Mutex::new(released));
    let before_sync = move || {
        if to_hold.fetch_update(SeqCst, SeqCst, |count| count.checked_sub(1)).is_ok() {
            held.notify_one();
            released.lock().recv().map_err(io::Error::other)?;
        }
        Ok(())
    };
    let store =
        open(&folder, UnsyncedDisk { before_sync: Some(Arc::new(before_sync)), ..<_>::default() }).await;

    syncs_to_hold.store(1, SeqCst);
    let writer = store.clone();
    let commit = tokio::spawn(async move { put(&writer, "alice", "1").await });
    soon("the sync begins", is_held.notified()).await;
    let reads = async {
        assert_eq!(get(&store, "alice").await, Ok(None));
        assert_eq!(store.scan(&space(), KeyRange::prefix(""), 9).await, Ok(vec![]));
        assert_eq!(store.commit(Transaction::new().require(&space(), "alice", None)).await, Ok(vec![]));
        assert_eq!(store.export().await.unwrap().next_page().await, Ok(None));
    };
    soon("reads end during the sync", reads).await;
    assert!(!commit.is_finished());
    release.send(()).unwrap();
    commit.await.unwrap().unwrap();
    assert_eq!(get(&store, "alice").await, Ok(Some(b"1".into())));
}

#[tokio::test(start_paused = true)]
async fn u4_u65_a_batch_has_one_sync_and_conflicts_have_none() {
    let (folder, syncs) = (Folder::new(), FailingSyncs::default());
    let store = open(&folder, syncs.disk(0)).await;
    let reserve_all = || {
        JoinSet::from_iter((0..50).map(|key| {
            let (store, transaction) = (store.clone(), Transaction::new().require(&space(), [key], None));
            async move { store.commit(transaction.put(&space(), [key], "")).await.is_ok() }
        }))
    };
    for (is_applied, expected_syncs) in [(true, 1), (false, 0)] {
        syncs.fail(0..0);
        assert_eq!(reserve_all().join_all().await, [is_applied; 50]);
        assert_eq!(syncs.0.lock().0, expected_syncs);
    }
}

/// Release 0.1.2 opens the file with redb alone. The file grows and shrinks on the way.
#[tokio::test(start_paused = true)]
async fn u65_after_a_power_loss_redb_itself_finds_each_acknowledged_commit() {
    let (folder, copy) = (Folder::new(), Folder::new());
    let store = open(&folder, UnsyncedDisk::default()).await;
    let additions = (0..12).map(|key| (Transaction::new().put(&space(), [key], [7; 50_000]), key + 1));
    let removals = (0..12).rev().map(|key| (Transaction::new().remove(&space(), [key]), key));
    for (transaction, count) in additions.chain(removals) {
        store.commit(transaction).await.unwrap();
        fs::copy(folder.file(), copy.file()).unwrap();
        let database = Database::builder().set_check_integrity_on_open(true).open(copy.file()).unwrap();
        let entries =
            database.begin_read().unwrap().open_table(TableDefinition::<&[u8], &[u8]>::new("entries"));
        assert_eq!(entries.unwrap().len().unwrap(), u64::from(count));
    }
}

#[tokio::test(start_paused = true)]
async fn u65_an_idle_store_syncs_its_seal_once_so_that_damage_in_the_last_commit_is_refused() {
    let (folder, syncs) = (Folder::new(), FailingSyncs::default());
    let store = open(&folder, UnsyncedDisk { early_writes_seed: None, ..syncs.disk(0) }).await;
    put(&store, "alice", "the last value").await.unwrap();
    syncs.fail(0..0);
    tokio::time::sleep(Duration::from_millis(200_500)).await;
    assert_eq!(syncs.0.lock().0, 1);
    drop(store);

    let mut bytes = fs::read(folder.file()).unwrap();
    let place = bytes.windows(10).position(|window| window == b"last value").unwrap();
    bytes[place] ^= 1;
    fs::write(folder.file(), bytes).unwrap();
    assert!(matches!(folder.open().await, Err(OpenStoreError::Damaged { .. })));
}

#[tokio::test(start_paused = true)]
async fn u65_after_a_failed_sync_of_a_seal_the_file_is_opened_again_and_has_its_commit() {
    let (folder, syncs) = (Folder::new(), FailingSyncs::default());
    let store = open(&folder, syncs.disk(0)).await;
    put(&store, "alice", "1").await.unwrap();
    syncs.fail(0..1);
    tokio::time::sleep(Duration::from_millis(200_500)).await;
    assert!(syncs.0.lock().0 > 1, "opening the file syncs it");
    assert_eq!(get(&store, "alice").await, Ok(Some(b"1".into())));
    put(&store, "alice", "2").await.unwrap();
}
