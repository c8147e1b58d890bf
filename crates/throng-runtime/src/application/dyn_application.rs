//! Type-erased applications, and the application that consists of a single tree.

use std::{pin::Pin, sync::Arc};

use super::{Application, stop_request::StopRequest};
use crate::{
    error::StartError,
    exit::Exit,
    node::Node,
    pid::ProcessId,
    process,
    server::{self, GenServer},
    supervisor::{ChildSpec, Shutdown},
};

pub(super) type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// The running top process of a tree, and its future exit reason.
pub(super) type RunningTree = (ProcessId, BoxFuture<Exit>);

/// Starts a tree, with a request to stop and the timeout for stopping it.
pub(super) type StartTree =
    Box<dyn FnOnce(Node, StopRequest, Shutdown) -> BoxFuture<Result<RunningTree, StartError>> + Send>;

/// Type-erased [`Application`].
pub(crate) trait DynApplication: Send + Sync {
    fn name(&self) -> &str;
    fn required(&self) -> &[&str] {
        &[]
    }
    fn optional(&self) -> &[&str] {
        &[]
    }
    fn phases(&self) -> &[&str] {
        &[]
    }
    fn start(self: Arc<Self>, node: Node) -> BoxFuture<Result<StartTree, Exit>>;
    fn start_phase(self: Arc<Self>, _phase: String, _node: Node) -> BoxFuture<Result<(), Exit>> {
        Box::pin(async { Ok(()) })
    }
    fn prep_stop(self: Arc<Self>, _node: Node) -> BoxFuture<()> {
        Box::pin(async {})
    }
    fn stop(self: Arc<Self>, _node: Node) -> BoxFuture<()> {
        Box::pin(async {})
    }
}

impl<A: Application> DynApplication for A {
    fn name(&self) -> &str {
        Application::name(self)
    }

    fn required(&self) -> &[&str] {
        self.dependencies()
    }

    fn optional(&self) -> &[&str] {
        self.optional_dependencies()
    }

    fn phases(&self) -> &[&str] {
        self.start_phases()
    }

    fn start(self: Arc<Self>, node: Node) -> BoxFuture<Result<StartTree, Exit>> {
        Box::pin(async move { Application::start(&*self, &node).await.map(tree) })
    }

    fn start_phase(self: Arc<Self>, phase: String, node: Node) -> BoxFuture<Result<(), Exit>> {
        Box::pin(async move { Application::start_phase(&*self, &phase, &node).await })
    }

    fn prep_stop(self: Arc<Self>, node: Node) -> BoxFuture<()> {
        Box::pin(async move { Application::prep_stop(&*self, &node).await })
    }

    fn stop(self: Arc<Self>, node: Node) -> BoxFuture<()> {
        Box::pin(async move { Application::stop(&*self, &node).await })
    }
}

/// An application that consists of a tree without callbacks.
pub(crate) struct SingleTree<S: GenServer> {
    name: String,
    tree: ChildSpec<S>,
}

impl<S: GenServer> SingleTree<S> {
    pub(crate) fn new(name: &str, tree: ChildSpec<S>) -> Self {
        Self { name: name.to_owned(), tree }
    }
}

impl<S: GenServer> DynApplication for SingleTree<S> {
    fn name(&self) -> &str {
        &self.name
    }

    fn start(self: Arc<Self>, _: Node) -> BoxFuture<Result<StartTree, Exit>> {
        let tree = tree(self.tree.clone());
        Box::pin(async move { Ok(tree) })
    }
}

fn tree<S: GenServer>(spec: ChildSpec<S>) -> StartTree {
    Box::new(|node, stop, shutdown| {
        Box::pin(async move {
            let asked_to_stop = stop.requested();
            let (starting, ended) = server::begin_with(&node, None, spec, process::wait)?;
            let id = node.note_start(starting.finish_unless(asked_to_stop, shutdown).await)?;
            Ok((id, Box::pin(ended) as BoxFuture<Exit>))
        })
    })
}
