//! The two namespaces of a node, and its answers to requests.

use std::{fmt, sync::Arc, time::Duration};

use throng::prelude::*;
use throng_cluster::{Cluster, Distributed, GlobalVia};

use crate::{
    notebook::{Notebook, RemoteNotebookClient, Reporter},
    protocol::{Event, Key, Namespace, Request, RunId},
};

/// Long enough for a busy machine: the test checks that a drain loses nothing, and not how fast it is.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(90);

/// What runs on each node. Cloning gives another handle.
#[derive(Clone)]
pub struct Application {
    node: Node,
    cluster: Cluster,
    merging: Distributed<Notebook, Key>,
    plain: Distributed<Notebook, Key>,
    reporter: Arc<Reporter>,
}

impl Application {
    /// Creates the application of one run of a node. `report` gets its events.
    pub fn new(
        node: &Node,
        cluster: &Cluster,
        run: RunId,
        report: impl Fn(Event) + Send + Sync + 'static,
    ) -> Application {
        let reporter = Arc::new(Reporter { run, started: 0.into(), report: Box::new(report) });
        let namespace = |name| {
            let reporter = reporter.clone();
            Distributed::available_with(name, cluster, move |key| Notebook::child((key, reporter.clone())))
        };
        let (merging, plain) =
            (namespace("merging").merging().drain_timeout(DRAIN_TIMEOUT), namespace("plain"));
        Application { node: node.clone(), cluster: cluster.clone(), merging, plain, reporter }
    }

    /// The supervisor of both namespaces. It has to start after the cluster.
    pub fn tree(&self) -> ChildSpec<Supervisor> {
        Supervisor::one_for_one("notebooks").child(&self.merging).child(&self.plain)
    }

    /// Answers a request in a process of the node, so that the answer pauses and ends with the node.
    pub fn handle(&self, request: Request) {
        let application = self.clone();
        self.node.spawn(async move |_| (application.reporter.report)(application.answer(request).await));
    }

    async fn answer(&self, request: Request) -> Event {
        match request {
            Request::Write(key, write) => {
                Event::Written(write, self.via(key).write(write).await.map_err(|error| error.to_string()))
            }
            Request::Read(key) => {
                Event::Read(key, self.via(key).read().await.map_err(|error| error.to_string()))
            }
            Request::Status => Event::Status {
                nodes: self.cluster.nodes().into_iter().map(|node| node.name).collect(),
                keys: self.merging.count() + self.plain.count(),
            },
        }
    }

    fn via(&self, key: Key) -> GlobalVia<Notebook> {
        match key.namespace {
            Namespace::Merging => self.merging.via(key),
            Namespace::Plain => self.plain.via(key),
        }
    }
}

impl fmt::Debug for Application {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Application").field("run", &self.reporter.run).finish_non_exhaustive()
    }
}
