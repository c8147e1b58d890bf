//! A store with one voter, which is the default store of an application.

use throng_durable::{__private::Journals, Store};
use throng_runtime::Node;
use throng_test_support::{soon, store::Storage, store_conformance};

use crate::voters::{
    nodes::{Voters, copy_folder},
    put,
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
