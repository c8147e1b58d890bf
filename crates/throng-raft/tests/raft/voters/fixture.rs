//! The folders of voters, as releases wrote them. They never change.
//!
//! `version-1/` has two of three voters of 0.1.2. `a` has crashed, and has its last commit only in its log.
//! `b` was closed before that commit.
//!
//! `only-voter-0.1.4/` was copied while its voter ran. It has saved checksums, and its last commits were only
//! in its log and its write buffer.
//!
//! `only-voter-0.1.5/` was copied in the same way. Its last commits were only in the tail of its log.

use std::{env, path::Path};

use throng_durable::{Revision, Space, Store, Transaction};
use throng_raft::RaftOptions;

use crate::voters::{
    has,
    nodes::{Voters, copy_folder},
    put, space,
};

const FIXTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/raft/voters/version-1");
const ONLY_VOTER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/raft/voters/only-voter-0.1.4");
const WITH_TAIL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/raft/voters/only-voter-0.1.5");

fn feed() -> Space {
    Space::with_feed("stock")
}

async fn write_fixture() {
    let voters = Voters::running().await;
    put(&voters.store("a"), "early").await;
    voters
        .store("a")
        .commit(Transaction::new().put(&feed(), "tea", "3").remove(&feed(), "rum"))
        .await
        .unwrap();
    voters.close("b").await;
    put(&voters.store("a"), "late").await;
    voters.drop_all().await;
    for name in ["a", "b"].iter() {
        copy_folder(&voters.folder(name), &Path::new(FIXTURE).join(name));
    }
}

/// With `UPDATE=1` it writes the fixture, if that is missing: a new format gets a new folder beside the old
/// ones.
#[tokio::test]
async fn u32_the_files_of_version_1_open_with_all_their_commits() {
    if env::var_os("UPDATE").is_some() && !Path::new(FIXTURE).exists() {
        write_fixture().await;
    }
    let voters = Voters::new().await;
    for name in ["a", "b"].iter() {
        copy_folder(&Path::new(FIXTURE).join(name), &voters.folder(name));
    }
    voters.open_all().await;
    let store = voters.store("c");
    assert!(has(&store, "early").await && has(&store, "late").await);
    let changes = store.changes(&feed(), Revision(0), 9).await.unwrap();
    assert_eq!(Vec::from_iter(changes.into_iter().map(|change| change.value)), [Some(b"3".into()), None]);
}

/// Its file exceeds this cache, and so has saved checksums.
async fn open_with_small_cache(voters: &Voters) -> Store {
    let options = RaftOptions::default().with(|options| options.cache_bytes_max = 32 << 10);
    let store =
        throng_raft::open_with(voters.cluster("a"), voters.folder("a"), ["a"], options).await.unwrap();
    store.wait_until_available().await;
    store
}

async fn write_only_voter(fixture: &Path) {
    let voters = Voters::named(&["a"]).await;
    let store = open_with_small_cache(&voters).await;
    put(&store, "early").await;
    put(&store, "removed").await;
    store.close().await.unwrap();
    let store = open_with_small_cache(&voters).await;
    store.commit(Transaction::new().put(&feed(), "tea", "3").remove(&space(), "removed")).await.unwrap();
    put(&store, "late").await;
    copy_folder(&voters.folder("a"), fixture);
}

/// Returns whether the voter has a tail after its next commits.
async fn check_only_voter(fixture: &Path) -> bool {
    if env::var_os("UPDATE").is_some() && !fixture.exists() {
        write_only_voter(fixture).await;
    }
    let voters = Voters::named(&["a"]).await;
    copy_folder(fixture, &voters.folder("a"));
    let store = open_with_small_cache(&voters).await;
    assert!(has(&store, "early").await && has(&store, "late").await && !has(&store, "removed").await);
    let changes = store.changes(&feed(), Revision(0), 9).await.unwrap();
    assert_eq!(Vec::from_iter(changes.into_iter().map(|change| change.value)), [Some(b"3".into())]);
    assert!(voters.folder("a").join("replica-checksums.redb").exists());
    put(&store, "next").await;
    voters.folder("a").join("log.tail").exists()
}

#[tokio::test]
async fn u71_u73_the_only_voter_of_0_1_4_opens_with_all_its_commits_and_keeps_its_format() {
    assert!(!check_only_voter(Path::new(ONLY_VOTER)).await);
}

#[tokio::test]
async fn u123_the_only_voter_of_0_1_5_opens_with_the_commits_in_its_tail() {
    assert!(check_only_voter(Path::new(WITH_TAIL)).await);
}
