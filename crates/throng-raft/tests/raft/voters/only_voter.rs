//! The conformance suite on a store with one voter, which is the default store of an application.

use throng_durable::Store;
use throng_runtime::Node;
use throng_test_support::{soon, store::Storage, store_conformance};

use crate::voters::nodes::Voters;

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
