//! `version-1/` has two of three voters, as the first release with a replicated store wrote them. It never
//! changes.
//!
//! `a` has crashed, and has its last commit only in its log. `b` was closed before that commit.

use std::{env, path::Path};

use throng_durable::{Revision, Space, Transaction};

use crate::voters::{
    has,
    nodes::{Voters, copy_folder},
    put,
};

const FIXTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/raft/voters/version-1");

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
