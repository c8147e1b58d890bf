//! Three nodes with one sharded store, in place of the site of `tests/stores`.

use futures_util::future::LocalBoxFuture;
use throng_test_support::current_test;
use tokio::runtime::Builder;

pub(crate) use crate::servers::Kind;
use crate::{
    servers::{Servers, open_sharded, spread},
    *,
};

/// The modules of tests, each with the name of its `Durable`.
const NAMES: [(&str, &str); 3] =
    [("queries::", "orders"), ("timers::", "reminders"), ("versions::", "carts")];

pub(crate) struct Site {
    pub(crate) nodes: Vec<Node>,
    pub(crate) stores: Vec<Store>,
    _servers: Servers,
}

impl Site {
    pub(crate) fn new(kind: Kind) -> LocalBoxFuture<'static, Site> {
        Box::pin(async move {
            let nodes = ["a", "b", "c"].map(Node::new).to_vec();
            let (_servers, shards) = Servers::start(kind, &nodes).await;
            let mut stores = Vec::new();
            for (node, shards) in nodes.iter().zip(shards) {
                let store = open_sharded(shards).await;
                node.start(&store).await.unwrap();
                stores.push(store);
            }
            let test = current_test();
            let (_, name) = NAMES.into_iter().find(|(module, _)| test.starts_with(module)).unwrap();
            spread(&stores[0], name).await;
            Site { nodes, stores, _servers }
        })
    }
}

pub(crate) fn on_real_clock(test: LocalBoxFuture<'_, ()>) {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(soon("the test ends", test));
}
