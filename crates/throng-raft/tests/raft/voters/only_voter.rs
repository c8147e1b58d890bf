//! A store with one voter, which is the default store of an application.

use futures_util::future::try_join_all;
use throng_durable::{__private::Journals, Store, StoreError, Transaction};
use throng_raft::RaftOptions;
use throng_runtime::Node;
use throng_test_support::{soon, store::Storage, store_conformance};

use crate::voters::{
    has,
    nodes::{Voters, copy_folder},
    put, space,
};

store_conformance!(mod conformance for OnlyVoter);

struct OnlyVoter(Voters);

impl Storage for OnlyVoter {
    async fn create() -> OnlyVoter {
        OnlyVoter(Voters::named(&["a"]).await)
    }

    /// The folder belongs to the name of its node, so the voter stays on that node.
    async fn open_store(&self, _: &Node) -> Store {
        let store = self.0.open_as_only_voter("a", &self.0.folder("a")).await.unwrap();
        soon("the voter leads", store.wait_until_available()).await;
        store
    }
}

#[tokio::test]
async fn u81_a_position_of_a_diverged_copy_is_a_gap() {
    let voter = OnlyVoter::create().await;
    let node = Node::new("test");
    let (folder, copy) = (voter.0.folder("a"), voter.0.folder("copy"));
    let store = voter.open_store(&node).await;
    put(&store, "shared").await;
    store.close().await.unwrap();
    copy_folder(&folder, &copy);

    let store = voter.open_store(&node).await;
    put(&store, "of the original").await;
    let mut journals = Journals::new(&store, Vec::new(), Default::default());
    journals.read().await.unwrap();
    let positions = journals.positions();
    store.close().await.unwrap();

    let store = voter.open_store(&node).await;
    assert!(!Journals::new(&store, Vec::new(), positions.clone()).read().await.unwrap().has_gap);
    store.close().await.unwrap();

    copy_folder(&copy, &folder);
    let store = voter.open_store(&node).await;
    put(&store, "of the copy").await;
    put(&store, "also of the copy").await;
    assert!(Journals::new(&store, Vec::new(), positions).read().await.unwrap().has_gap);
}

/// Processes read in place on Throng's own threads. Without a cache, each read reaches the file.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn u3_processes_that_read_in_place_see_their_commits_and_those_of_earlier_runs() {
    let voters = Voters::named(&["a"]).await;
    let options = RaftOptions::default().with(|options| options.cache_bytes_max = 0);
    for run in 0..2 {
        let store = throng_raft::open_with(voters.cluster("a"), voters.folder("a"), ["a"], options.clone());
        let store = store.await.unwrap();
        soon("the voter leads", store.wait_until_available()).await;
        let readers = (0..32).map(|reader| {
            let store = store.clone();
            store.node().clone().task(async move {
                assert_eq!(has(&store, &format!("{reader} of run 0")).await, run > 0);
                let key = format!("{reader} of run {run}");
                put(&store, &key).await;
                assert!(has(&store, &key).await);
                let is_absent = Transaction::new().require(&space(), key, None);
                assert_eq!(store.commit(is_absent).await, Err(StoreError::Conflict));
            })
        });
        try_join_all(readers).await.unwrap();
        store.close().await.unwrap();
    }
}
