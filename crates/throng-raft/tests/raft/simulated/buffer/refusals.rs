//! A start that is refused changes no file (U99).

use std::{collections::BTreeMap, path::PathBuf};

use throng_runtime::Node;
use throng_test::SimulatedDisk;
use tokio::time::sleep;

use super::subject::{Kind, Subject};
use crate::simulated::{assert_names, count, fill, put, seconds};

/// In redb's header, the byte that names the last commit, and the numbers of both commits.
const HEADER_BITS: [(u64, u8); 5] = [(9, 0), (9, 1), (9, 2), (168, 0), (296, 0)];

pub(super) fn files_of(disk: &SimulatedDisk) -> BTreeMap<PathBuf, Vec<u8>> {
    disk.files().into_keys().map(|path| (path.clone(), disk.read(path).unwrap())).collect()
}

/// Crashes at this change of the disk, and again before the next checkpoint. The store has four keys.
async fn crash_twice(subject: &mut Subject, change: u64) {
    let store = subject.create().await;
    fill(&store, "key", 3, 30_000).await;
    subject.disk.lose_power_at(change);
    tokio::select! {
        biased;
        () = subject.until_power_loss() => {}
        () = async { while put(&store, "key0", [b'y'; 30_000]).await.is_ok() {} } => {}
    }
    subject.crash().await;
    let store = subject.create().await;
    put(&store, "last", "logged").await.unwrap();
    subject.crash().await;
}

/// Returns the number of keys, or `None` if the store refuses to serve.
async fn try_count(subject: &mut Subject) -> Option<usize> {
    let store = subject.start().await.ok();
    sleep(seconds(5)).await;
    let counted = match store.filter(|store| store.outage().is_none()) {
        Some(store) => Some(count(&store).await),
        None => None,
    };
    subject.crash().await;
    counted
}

async fn flip_bits_of_the_header(kind: Kind, file: &str, step: usize) {
    for change in (1..60).step_by(step) {
        let mut subject = Subject::new(kind, change);
        crash_twice(&mut subject, change).await;
        let crashed = subject.disk.snapshot();
        for (byte, bit) in HEADER_BITS {
            subject.disk.restore(&crashed);
            subject.disk.flip_bit(file, byte, bit);
            let (before, case) =
                (files_of(&subject.disk), format!("{kind:?}, change {change}, bit {byte}.{bit}"));
            let mut counted = try_count(&mut subject).await;
            if counted.is_none() {
                assert!(files_of(&subject.disk) == before, "{case}: the refusal has changed a file");
                subject.disk.flip_bit(file, byte, bit);
                counted = try_count(&mut subject).await;
            }
            assert_eq!(counted, Some(4), "{case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn u99_a_folder_with_a_flipped_bit_in_its_header_is_whole_or_stays_as_it_is() {
    flip_bits_of_the_header(Kind::Folder, "/data/store.redb", 1).await;
}

#[tokio::test(start_paused = true)]
async fn u99_a_voter_with_a_flipped_bit_in_its_header_is_whole_or_stays_as_it_is() {
    flip_bits_of_the_header(Kind::Voter(None), "/data/replica.redb", 7).await;
}

#[tokio::test(start_paused = true)]
async fn u99_u100_an_only_voter_refuses_files_of_different_times_and_a_missing_file() {
    let mut subject = Subject::new(Kind::Voter(None), 0);
    let store = subject.create().await;
    let mut times = Vec::new();
    for prefix in ["early", "late"] {
        fill(&store, prefix, 20, 30_000).await;
        sleep(seconds(61)).await;
        times.push(files_of(&subject.disk));
    }
    subject.crash().await;
    let latest = subject.disk.snapshot();
    for name in ["/data/log.redb", "/data/replica.redb"].map(PathBuf::from) {
        for replacement in [Some(&times[0][&name]), None] {
            subject.disk.restore(&latest);
            subject.disk.attach(&Node::new("operator"));
            subject.disk.remove(&name).unwrap();
            if let Some(bytes) = replacement {
                subject.disk.create(&name).unwrap();
                let file = subject.disk.open(&name).unwrap();
                file.resize(bytes.len() as u64)
                    .and_then(|()| file.write(0, bytes))
                    .and_then(|()| file.sync())
                    .unwrap();
            }
            let before = files_of(&subject.disk);
            let refusal = match subject.start().await {
                Ok(store) => put(&store, "key", "").await.unwrap_err().to_string(),
                Err(refusal) => refusal.to_string(),
            };
            assert_names(&refusal, ".redb");
            subject.crash().await;
            assert!(files_of(&subject.disk) == before, "a file has changed: {refusal}");
        }
    }
}
