//! Folders that are damaged, mixed up, old or the last to survive.

use std::{fs, path::Path};

use throng_durable::{Transaction, VoterRole};
use throng_raft::{OpenRaftError, RecoverError, recover};
use throng_runtime::Node;
use throng_store::OpenStoreError;
use throng_test_support::eventually;

use crate::voters::{
    has,
    nodes::{VOTERS, Voters, copy_folder},
    put, space,
};

#[tokio::test]
async fn u28_a_folder_that_is_in_use_foreign_incomplete_or_damaged_is_refused_and_left_alone() {
    let voters = Voters::running().await;
    put(&voters.store("a"), "a key that is easy to find").await;
    voters.close("a").await;
    let refusal = async |folder| voters.open_in("a", &voters.folder(folder)).await.unwrap_err();
    assert!(matches!(refusal("b").await, OpenRaftError::File(OpenStoreError::Locked { .. })));
    voters.close_all().await;
    assert!(matches!(refusal("b").await, OpenRaftError::OtherVoter { .. }));
    assert!(matches!(refusal("b/log.redb").await, OpenRaftError::File(OpenStoreError::NotAFolder { .. })));

    // One of several voters would start, and wait for the others (U59).
    let refusal = async |folder| voters.open_as_only_voter("a", &voters.folder(folder)).await.unwrap_err();
    for name in ["log.redb", "replica.redb"] {
        let file = voters.folder("copy").join(name);
        copy_folder(&voters.folder("a"), &voters.folder("copy"));
        let mut bytes = fs::read(&file).unwrap();
        let places = Vec::from_iter((0..bytes.len()).filter(|at| bytes[*at..].starts_with(b"easy to find")));
        for at in places {
            bytes[at] ^= 1;
        }
        fs::write(&file, bytes).unwrap();
        assert!(
            matches!(refusal("copy").await, OpenRaftError::Damaged { path, .. } if path == file),
            "{name}"
        );
    }
    fs::remove_file(voters.folder("copy/log.redb")).unwrap();
    assert!(refusal("copy").await.to_string().contains("log.redb\" is corrupt"));
    assert!(!voters.folder("copy/log.redb").exists());
}

#[tokio::test]
async fn u28_a_voter_whose_folder_is_an_older_copy_joins_as_a_new_voter() {
    let voters = Voters::running().await;
    let leader = voters.store("a").replication().unwrap().leader.unwrap();
    let (store, follower) = (voters.store(&leader), VOTERS.into_iter().find(|name| *name != leader).unwrap());
    voters.close(follower).await;
    copy_folder(&voters.folder(follower), &voters.folder("copy"));
    put(&store, "k").await;
    voters.open(follower).await.unwrap();
    voters.until_ready().await;
    voters.close(follower).await;

    copy_folder(&voters.folder("copy"), &voters.folder(follower));
    let reopened = voters.open(follower).await.unwrap();
    voters.until_ready().await;
    eventually("all vote", || reopened.replication().unwrap().warning.is_none()).await;
    voters.close(&leader).await;
    assert!(has(&reopened, "k").await);
    assert_ne!(
        reopened.replication().unwrap().voters[VOTERS.binary_search(&follower).unwrap()].role,
        VoterRole::Learner
    );
}

/// Restate #3536: there was no way back without a majority. etcd #16028: a restore lowered revisions.
#[tokio::test]
async fn u31_a_survivor_becomes_a_backup_and_that_a_new_store_with_higher_revisions() {
    let (old, tool) = (Voters::running().await, Node::new("tool"));
    let survivor = old.store("a").replication().unwrap().leader.unwrap();
    let (folder, backup, id) = (old.folder(&survivor), old.root.join("backup"), old.store("a").id());
    assert!(matches!(recover(&tool, &folder, &backup, |_| ()).await, Err(RecoverError::Open(_))));
    assert!(matches!(
        recover(&tool, old.folder("none"), &backup, |_| ()).await,
        Err(RecoverError::NoData { .. })
    ));
    let revision = old.store("a").commit(Transaction::new().put(&space(), "k", "v")).await.unwrap()[0];
    // It ends as in a crash, so the commit is only in its log.
    old.drop_all().await;
    let recovered = recover(&tool, &folder, &backup, |_| ()).await.unwrap();
    assert_eq!((recovered.store, recovered.size.entries, recovered.log_error), (id, 1, None));

    let new = Voters::new().await;
    let restored = throng_store::open(&tool, new.folder("c")).await.unwrap();
    restored.restore(&backup).await.unwrap();
    assert!(matches!(new.open("c").await, Err(OpenRaftError::File(OpenStoreError::Locked { .. }))));
    restored.close().await.unwrap();
    new.open_all().await;
    let update = Transaction::new().require(&space(), "k", Some(revision)).put(&space(), "k", "w");
    assert!(new.store("a").commit(update).await.unwrap()[0] > revision && new.store("a").id() != id);

    new.close_all().await;
    fs::write(new.folder("a/log.redb"), "damaged").unwrap();
    let without_log = recover(&tool, new.folder("a"), new.root.join("backup"), |_| ()).await.unwrap();
    assert!(without_log.log_error.is_some() && without_log.size.entries == 1);
    fs::copy(new.folder("c/store.imported.redb"), new.folder("c/store.redb")).unwrap();
    assert!(matches!(new.open("c").await, Err(OpenRaftError::UnusedData { .. })));
}

/// Found with rqlite #2747: each kill at the start of a snapshot left a file behind.
#[tokio::test]
async fn u28_a_file_that_a_kill_left_half_made_is_removed_by_the_next_attempt() {
    let voters = Voters::running().await;
    voters.close("a").await;
    fs::remove_dir_all(voters.folder("a")).unwrap();
    fs::create_dir(voters.folder("a")).unwrap();
    let (leftover, other) =
        (voters.folder("a/log.redb.0123456789abcdef.new"), voters.folder("a/log.redb.new"));
    fs::write(&leftover, "half").unwrap();
    fs::write(&other, "an operator's file").unwrap();
    voters.open("a").await.unwrap();
    assert!(!leftover.exists() && other.exists());
}

/// redb's own compaction left erased text in the pages of the log and the replica.
#[tokio::test]
async fn u58_removed_text_is_in_no_file_of_a_voter_after_a_compaction() {
    let voters = Voters::running().await;
    let store = voters.store("a");
    let mut puts = Transaction::new();
    let mut removals = Transaction::new();
    for number in 0..100 {
        let key = format!("{number:02} erased");
        puts = puts.put(&space(), key.as_str(), "erased".repeat(number));
        puts = puts.put(&space(), format!("{number:02} kept"), "kept".repeat(50));
        removals = removals.remove(&space(), key);
    }
    store.commit(puts).await.unwrap();
    assert!(VOTERS.iter().any(|name| has_text(&voters.folder(name), "erased")));
    store.commit(removals).await.unwrap();
    fs::write(voters.folder("b/store.imported.redb"), "erased").unwrap();

    store.compact().await.unwrap();
    for name in VOTERS {
        assert!(!has_text(&voters.folder(name), "erased"), "{name}");
    }

    fs::create_dir(voters.folder("b/set-aside")).unwrap();
    fs::write(voters.folder("b/set-aside/replica.redb"), "erased").unwrap();
    let error = store.compact().await.unwrap_err().to_string();
    assert!(error.contains("set-aside"), "{error}");

    put(&store, "later").await;
    drop(store);
    voters.close_all().await;
    voters.open_all().await;
    for key in ["00 kept", "99 kept", "later"] {
        assert!(has(&voters.store("c"), key).await, "{key}");
    }
}

fn has_text(folder: &Path, text: &str) -> bool {
    let mut files = fs::read_dir(folder).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap());
    files.any(|bytes| String::from_utf8_lossy(&bytes).contains(text))
}
