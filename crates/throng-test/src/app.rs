//! A whole application in a test.

use std::{any::type_name, ops::Deref, path::Path};

use throng_app::{
    __private::{Assembly, assemble_for_test},
    App, Part,
};
use throng_cluster::Cluster;
use throng_durable::{MemoryBackend, Store};
use throng_runtime::__private::at_node_end;
use throng_web::Endpoint;

use crate::{SimulatedCluster, TestNode, live::TestBrowser};

/// One node of an application, with its store in memory and without a port. It dereferences to the state.
///
/// Jobs and schedules run. The settings are those of the mode `test`, without variables.
///
/// ```
/// use throng_app::App;
/// use throng_test::TestApp;
/// use throng_web::axum::{http::Request, routing::get};
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let app = TestApp::start(App::<()>::new("site").route("/", get("Hello"))).await;
/// assert_eq!(app.browser().request(Request::get("/").body("")?).await.body(), "Hello");
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct TestApp<S> {
    /// It stops the processes when it is dropped. A simulated cluster owns its nodes itself.
    _node: Option<TestNode>,
    state: S,
    assembly: Assembly,
}

impl<S: Part> TestApp<S> {
    /// Starts the application on one node.
    ///
    /// # Panics
    ///
    /// If it does not start.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future stops what has started.
    pub async fn start(app: App<S>) -> TestApp<S> {
        let node = TestNode::new();
        let app = TestApp::assemble(app, &Store::in_memory(&node), None);
        node.supervise(app.assembly.tree.clone()).await;
        TestApp { _node: Some(node), ..app }
    }

    /// Starts the application on the simulated nodes `a`, `b` and `c`. They run until the cluster is dropped.
    ///
    /// They share one store, which crashes and partitions do not affect.
    ///
    /// # Panics
    ///
    /// If a node does not start, or tokio's clock is not paused.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future stops what has started.
    pub async fn cluster(app: impl Fn() -> App<S>) -> (SimulatedCluster, [TestApp<S>; 3]) {
        let mut cluster = SimulatedCluster::new();
        let data = MemoryBackend::new();
        let mut start = async |name| {
            let node = cluster.start(name).await;
            let app = TestApp::assemble(app(), &Store::new(&node, data.clone()), Some(node.cluster()));
            // The node goes on if the test drops this `TestApp`, and its processes still need their parts.
            let assembly = app.assembly.clone();
            at_node_end(&node, move || drop(assembly));
            if let Err(error) = node.start(app.assembly.tree.clone()).await {
                panic!("the application does not start: {error}");
            }
            app
        };
        let apps = [start("a").await, start("b").await, start("c").await];
        (cluster, apps)
    }

    /// A new browser, without cookies.
    pub fn browser(&self) -> TestBrowser {
        TestBrowser::new(self.endpoint())
    }

    /// The endpoint, for a [`TestSocket`](crate::TestSocket).
    pub fn endpoint(&self) -> &Endpoint {
        &self.assembly.endpoint
    }

    /// A part that the application uses, or its `Node`, `Store`, `Jobs` or `PubSub`.
    ///
    /// # Panics
    ///
    /// If nothing in the application needs this part.
    #[track_caller]
    pub fn part<P: Part>(&self) -> P {
        part_of(&self.assembly)
    }

    /// Compares the application's types with a lock file, as [`assert_schema`](crate::assert_schema) does.
    /// It also checks each `query!` against the mirror.
    ///
    /// # Panics
    ///
    /// If they differ, or a query does not fit. An application that has never stored anything needs no file.
    #[track_caller]
    pub fn assert_schema(&self, path: impl AsRef<Path>) {
        if let Err(error) = self.assembly.check_queries() {
            panic!("{error}");
        }
        let schema = self.assembly.schema.clone();
        if path.as_ref().exists() || !schema.description().items.is_empty() {
            crate::assert_schema(schema, path);
        }
    }

    /// Compares the OpenAPI document with a file, which belongs into version control. With the variable
    /// `THRONG_SCHEMA`, as for [`assert_schema`](crate::assert_schema), it writes the file instead.
    ///
    /// # Panics
    ///
    /// If they differ, the file cannot be read or written, or the application has no API.
    #[track_caller]
    pub fn assert_openapi(&self, path: impl AsRef<Path>) {
        let path = path.as_ref();
        if let Err(failure) = crate::openapi::check(&self.openapi(), path) {
            panic!("{}: {failure}", path.display());
        }
    }

    /// The OpenAPI document, as the command `openapi` prints it.
    ///
    /// # Panics
    ///
    /// If the application has no API.
    #[track_caller]
    pub fn openapi(&self) -> String {
        self.assembly.openapi.as_ref().expect("the application has no API: add a route by `App::api`")()
    }

    fn assemble(app: App<S>, store: &Store, cluster: Option<&Cluster>) -> TestApp<S> {
        match assemble_for_test(app, store, cluster) {
            Ok(assembly) => TestApp { _node: None, state: part_of(&assembly), assembly },
            Err(error) => panic!("the application does not start: {error}"),
        }
    }
}

#[track_caller]
fn part_of<P: Part>(assembly: &Assembly) -> P {
    let Some(part) = assembly.part() else {
        panic!("nothing in the application needs `{}`: make it a field of the state", type_name::<P>());
    };
    part
}

impl<S> Deref for TestApp<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.state
    }
}
