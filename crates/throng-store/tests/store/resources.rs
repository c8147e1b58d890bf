//! The disk space, memory and threads that a store uses. Some tests run again as a program of their own.
#![cfg(target_os = "linux")]

use std::{
    env, fs, io,
    process::Command,
    sync::{
        Arc, Barrier,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
};

use futures_util::{FutureExt, future::join_all};
use throng_durable::{KeyRange, Space, Store, StoreError, Transaction};
use throng_runtime::Node;
use throng_store::{
    StoreOptions, open, open_with,
    simulation::{self, UnsyncedDisk},
};
use throng_test_support::rerun;
use tokio::{sync::Notify, task::unconstrained};

use crate::{Folder, get, put, space};

fn run(mut command: Command, folder: &Folder) -> String {
    let output = command.env("WRITES_TO", &folder.0).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

async fn count(store: &Store) -> usize {
    let (mut range, mut count) = (KeyRange::prefix(""), 0);
    loop {
        let page = store.scan(&space(), range.clone(), usize::MAX).await.unwrap();
        let Some(last) = page.last() else { return count };
        (range, count) = (range.after(&*last.key), count + page.len());
    }
}

/// A number of this program, such as `Threads:`.
fn status(name: &str) -> usize {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    status.split_once(name).unwrap().1.split_whitespace().next().unwrap().parse().unwrap()
}

#[tokio::test]
async fn u5_a_full_disk_fails_commits_until_there_is_room() {
    if let Some(folder) = env::var_os("WRITES_TO") {
        let (store, mut key) = (open(&Node::new("test"), folder).await.unwrap(), 0);
        let value = || vec![7; 100_000];
        while put(&store, &key.to_string(), value()).await.is_ok() {
            key += 1;
        }
        // Reads succeed also while a commit fails, and the file is opened again.
        let write = async {
            for _ in 0..3 {
                let error = put(&store, "too much", vec![7; 2 << 20]).await.unwrap_err();
                assert!(matches!(error, StoreError::Unavailable(_) | StoreError::Unconfirmed(_)), "{error}");
                assert!(
                    ["store.redb", "too large"].iter().all(|part| error.to_string().contains(part)),
                    "{error}"
                );
            }
        };
        tokio::select! {
            () = write => {}
            () = async { loop { assert!(get(&store, "0").await.unwrap() == Some(value())) } } => {}
        }
        assert_eq!(count(&store).await, key);

        for key in 0..4 {
            store.commit(Transaction::new().remove(&space(), key.to_string())).await.unwrap();
        }
        put(&store, "later", value()).await.unwrap();
        return println!("entries {} ", key - 3);
    }
    let (folder, test) =
        (Folder::new(), rerun("resources::u5_a_full_disk_fails_commits_until_there_is_room"));
    let mut limited = Command::new("sh");
    limited.args(["-c", "trap '' XFSZ; ulimit -f 6000; exec \"$@\"", "sh"]);
    limited.arg(test.get_program()).args(test.get_args());
    let output = run(limited, &folder);
    assert!(output.contains(&format!("entries {} ", count(&folder.open().await.unwrap()).await)), "{output}");
}

#[tokio::test]
async fn the_file_does_not_grow_under_overwrites() {
    let (folder, feed) = (Folder::new(), Space::with_feed("stock"));
    let store = folder.open().await.unwrap();
    // 24 MB in all, of which 80 KB are current.
    for round in 0..300_u32 {
        let write =
            |all: Transaction, key| all.put(&space(), [key], [7; 10_000]).put(&feed, [key], [7; 10_000]);
        let transaction = (0..4).fold(Transaction::new(), write).put(&space(), round.to_be_bytes(), "");
        store.commit(transaction.remove(&space(), round.wrapping_sub(1).to_be_bytes())).await.unwrap();
        get(&store, "alice").await.unwrap();
    }
    let bytes = folder.file().metadata().unwrap().len();
    assert!(bytes < 4 << 20, "{bytes} bytes");
}

#[tokio::test]
async fn memory_does_not_grow_with_the_data() {
    let Some(folder) = env::var_os("WRITES_TO").map(std::path::PathBuf::from) else {
        let mut test = rerun("resources::memory_does_not_grow_with_the_data");
        // Otherwise each thread keeps the memory that it has freed.
        test.env("MALLOC_ARENA_MAX", "1");
        return print!("{}", run(test, &Folder::new()));
    };
    let (node, options) =
        (Node::new("test"), StoreOptions::default().with(|options| options.cache_bytes_max = 1 << 20));
    let open = async |name| open_with(&node, folder.join(name), options.clone()).await.unwrap();
    let store = open("origin").await;
    put(&store, "small", "").await.unwrap();
    let kilobytes = status("VmHWM:");

    for round in 0..20 {
        let write = |all: Transaction, key| all.put(&space(), [round, key], vec![7; 60_000]);
        store.commit((0..20).fold(Transaction::new(), write)).await.unwrap();
    }
    let copy = open("copy").await;
    copy.import(store.export().await.unwrap()).await.unwrap();
    drop(copy);
    assert_eq!(count(&open("copy").await).await, 401);
    let grown = status("VmHWM:") - kilobytes;
    println!("24 MB of data took {grown} KB");
    assert!(grown < 10_000, "{grown} KB");
}

/// The sync of a commit fails, and the recovery after it stalls, so all reads wait.
#[tokio::test]
async fn waiting_reads_share_four_threads() {
    let Some(folder) = env::var_os("WRITES_TO") else {
        return drop(run(rerun("resources::waiting_reads_share_four_threads"), &Folder::new()));
    };
    let (syncs_left, has_stalled) = (Arc::new(AtomicUsize::new(usize::MAX)), Arc::new(Notify::new()));
    let (left, stalled, resumed) = (syncs_left.clone(), has_stalled.clone(), Arc::new(Barrier::new(2)));
    let resume = resumed.clone();
    let before_sync = move || {
        match left.fetch_sub(1, SeqCst) {
            1 => return Err(io::Error::other("planted failure")),
            0 => _ = (stalled.notify_one(), resumed.wait()),
            _ => {}
        }
        Ok(())
    };
    let disk = UnsyncedDisk { before_sync: Some(Arc::new(before_sync)), ..UnsyncedDisk::default() };
    let store = simulation::open(&Node::new("test"), folder, disk).await.unwrap();
    syncs_left.store(1, SeqCst);
    assert!(put(&store, "alice", "1").now_or_never().is_none());
    has_stalled.notified().await;

    let before = status("Threads:");
    let mut reads = Vec::from_iter((0..2_000).map(|_| Box::pin(unconstrained(get(&store, "bob")))));
    let are_waiting = reads.iter_mut().all(|read| read.now_or_never().is_none());
    let started = status("Threads:") - before;
    resume.wait();
    assert!(are_waiting && started <= 4, "{started} threads");
    assert!(join_all(reads).await.into_iter().all(|read| read == Ok(None)));
}
