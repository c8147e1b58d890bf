//! `App`: records what an application consists of. Nothing is opened here.

use std::{fmt, process::ExitCode};

use serde::de::DeserializeOwned;
use throng_config::{EmbeddedFolder, Sources};
use throng_dashboard::DashboardBuilder;
use throng_durable::Schema;
use throng_jobs::{Job, JobsError, Schedule, Worker};
use throng_live::{Client, Html, LiveBuilder, LiveView, Page};
use throng_pubsub::HistoryBuilder;
use throng_runtime::{Defaults, IntoChild};
use throng_web::{
    EndpointBuilder, Mount, SocketRouter,
    axum::{Router, extract::FromRequestParts, http::StatusCode, routing::MethodRouter},
};

use crate::{
    assembly::{Command, Plan},
    commands,
    part::{AppError, Part, TopicHistory},
    settings,
};

/// An application. `S` is the [`Part`] that its routes and views get as `State<S>`.
///
/// ```no_run
/// use serde::{Deserialize, Serialize};
/// use throng::app::{App, Part};
/// use throng::prelude::*;
/// use throng::web::axum::{extract::State, routing::get};
///
/// #[derive(Default, Serialize, Deserialize)]
/// struct Counter(u64);
///
/// #[durable("counters")]
/// impl Counter {
///     #[call]
///     fn add(&mut self) -> u64 {
///         self.0 += 1;
///         self.0
///     }
/// }
///
/// #[derive(Clone, Part)]
/// struct Services {
///     counters: Durable<Counter>,
/// }
///
/// async fn visit(services: State<Services>) -> Result<String, throng::web::HttpError> {
///     Ok(services.counters.via("visits".into()).add().await?.to_string())
/// }
///
/// fn main() -> std::process::ExitCode {
///     App::<Services>::new("site").defaults(throng::Defaults::V0_1_5).route("/", get(visit)).run()
/// }
/// ```
#[must_use = "an application does nothing until it is run"]
pub struct App<S = ()> {
    pub(crate) plan: Plan,
    pub(crate) routes: Router<S>,
}

impl<S: Part> App<S> {
    /// Begins an application. Its variables, nodes and data folder are named after it, so keep the name.
    pub fn new(name: &'static str) -> App<S> {
        App { plan: Plan::new(name), routes: Router::new().fallback(StatusCode::NOT_FOUND) }
    }

    /// Names the defaults that this application was written for. New projects have the newest.
    ///
    /// Without it, the application behaves as in release 0.1.4, and warns where that makes a difference.
    pub fn defaults(mut self, defaults: Defaults) -> Self {
        self.plan.defaults = defaults;
        self
    }

    /// Names the release of the program, for its command `version`. Pass `env!("CARGO_PKG_VERSION")`.
    pub fn version(mut self, version: &'static str) -> Self {
        self.plan.version = Some(version);
        self
    }

    /// Opens no store and joins no cluster. Durable processes and jobs then end the start.
    pub fn without_store(mut self) -> Self {
        self.plan.shape.has_store = false;
        self
    }

    /// Serves no HTTP: no routes, health routes, metrics or dashboard. It then needs no `web` settings.
    pub fn without_listener(mut self) -> Self {
        self.plan.shape.has_listener = false;
        self
    }

    /// Opens a part although nothing else needs it.
    pub fn part<P: Part>(mut self) -> Self {
        self.plan.wanted.push(|parts| parts.get::<P>().map(drop));
        self
    }

    /// Applies a function that adds several things, such as those of one module.
    pub fn with(self, add: impl FnOnce(Self) -> Self) -> Self {
        add(self)
    }

    /// Runs the jobs of a type. Their `Env` is a [`Part`].
    pub fn job<J: Job<Env: Part>>(mut self) -> Self {
        if self.plan.job_types.insert(std::any::TypeId::of::<J>()) {
            self.plan.worker.push(Box::new(|worker, parts| Ok(worker.job::<J>(parts.get()?))));
        }
        self
    }

    /// Enqueues a job on a schedule, and runs it. An invalid schedule ends the start.
    pub fn schedule<J: Job<Env: Part>>(
        mut self,
        name: &'static str,
        schedule: Result<Schedule, JobsError>,
        job: J,
    ) -> Self {
        self.plan.worker.push(Box::new(move |worker, _| Ok(worker.schedule(name, schedule?, job))));
        self.job::<J>()
    }

    /// Changes the worker, for example to give a queue its limits.
    pub fn worker(mut self, change: impl FnOnce(Worker) -> Worker + 'static) -> Self {
        self.plan.worker.push(Box::new(|worker, _| Ok(change(worker))));
        self
    }

    /// Serves live views and other pages in this layout. The client comes from `throng::live::client!()`.
    pub fn pages(mut self, client: Client, layout: fn(Page) -> Html) -> Self {
        self.plan.client = Some(client);
        self.live(move |live| live.layout(layout))
    }

    /// Changes the builder of live views, for example to add languages.
    pub fn live(mut self, change: impl FnOnce(LiveBuilder) -> LiveBuilder + 'static) -> Self {
        self.plan.needs_pages = true;
        self.plan.live.push(Box::new(|live, _| Ok(change(live))));
        self
    }

    /// Serves a live view.
    ///
    /// # Panics
    ///
    /// If the path is invalid or taken.
    #[track_caller]
    pub fn view<V: LiveView<Args: FromRequestParts<S>>>(mut self, path: &str) -> Self {
        self.plan.needs_pages = true;
        self.plan.views.insert(path.to_owned(), std::any::type_name::<V>());
        self.route(path, V::route())
    }

    /// Serves a handler of axum.
    ///
    /// # Panics
    ///
    /// If the path is invalid or taken.
    #[track_caller]
    pub fn route(mut self, path: &str, handler: MethodRouter<S>) -> Self {
        self.routes = self.routes.route(path, handler);
        self
    }

    /// Serves all routes of a router, such as those of assets.
    ///
    /// # Panics
    ///
    /// If a path is taken, or the router has a fallback. Set that in [`wrap`](App::wrap).
    #[track_caller]
    pub fn routes(mut self, routes: Router<S>) -> Self {
        self.routes = self.routes.merge(routes);
        self
    }

    /// Changes the finished router with the help of a part. So a layer applies to all routes.
    pub fn wrap<P: Part>(mut self, change: impl FnOnce(Router, P) -> Router + 'static) -> Self {
        self.plan.router.push(Box::new(|router, parts| Ok(change(router, parts.get()?))));
        self
    }

    /// Serves a socket with its channels.
    pub fn socket<P: Part, A: Clone + Send + Sync + 'static>(
        self,
        mount: impl Into<Mount>,
        sockets: impl FnOnce(P) -> SocketRouter<A> + 'static,
    ) -> Self {
        let mount = mount.into();
        self.endpoint(move |endpoint, part| endpoint.socket(mount, sockets(part)))
    }

    /// Keeps the latest broadcasts of these topics, for clients that reconnect.
    ///
    /// # Panics
    ///
    /// If the application has a history already.
    #[track_caller]
    pub fn history(mut self, history: HistoryBuilder) -> Self {
        assert!(
            self.plan.values.get::<TopicHistory>().is_none(),
            "an `App` has one history: add the topics to the first"
        );
        self.plan.values.insert(TopicHistory(history.build()));
        self
    }

    /// Changes the dashboard, for example by `allow_actions` or `filter_stored`.
    pub fn dashboard(mut self, change: impl FnOnce(DashboardBuilder) -> DashboardBuilder + 'static) -> Self {
        self.plan.dashboard.push(Box::new(change));
        self
    }

    /// Changes the endpoint with the help of a part, for example to add an observer.
    pub fn endpoint<P: Part>(
        mut self,
        change: impl FnOnce(EndpointBuilder, P) -> EndpointBuilder + 'static,
    ) -> Self {
        self.plan.endpoint.push(Box::new(|endpoint, parts| Ok(change(endpoint, parts.get()?))));
        self
    }

    /// Supervises a process or a pipeline on each node. It starts after all parts, and before jobs and
    /// requests.
    pub fn child<P: Part, C: IntoChild>(mut self, child: impl FnOnce(P) -> C + 'static) -> Self {
        self.plan.children.push(Box::new(|tree, parts| Ok(tree.child(child(parts.get()?)))));
        self
    }

    /// Adds a command to the program. It gets its further arguments, on a node that serves no user. It needs
    /// the settings of the server on its machine, and nothing else.
    ///
    /// # Panics
    ///
    /// If the name is taken.
    #[track_caller]
    pub fn command<P: Part>(
        mut self,
        name: &'static str,
        about: &'static str,
        run: impl AsyncFnOnce(P, Vec<String>) -> Result<(), AppError> + 'static,
    ) -> Self {
        assert!(
            !commands::exists(&self.plan, name),
            "the program has a command {name:?}: choose another name"
        );
        self.plan.commands.push(Command {
            name,
            about,
            prepare: Box::new(|parts, arguments| {
                let part = parts.get()?;
                Ok(Box::pin(async move { run(part, arguments).await }))
            }),
        });
        self
    }

    /// Uses this value, and does not open the part of its type. Tests replace other services so.
    pub fn provide(mut self, part: impl Part) -> Self {
        self.plan.values.insert(part);
        self
    }

    /// Reads settings from the files of `throng::config::include_folder!`.
    pub fn config(self, folder: EmbeddedFolder) -> Self {
        self.sources(move |sources| sources.embedded(folder))
    }

    /// Reads the section `[app]` of the settings as `T`, for the part [`Config<T>`](crate::Config).
    pub fn settings<T: DeserializeOwned + Send + Sync + 'static>(mut self) -> Self {
        self.plan.load = settings::load::<T>;
        self
    }

    /// Adds sources or checks of settings, such as `secret_in_prod("app.api_key")`.
    pub fn sources(mut self, change: impl FnOnce(Sources) -> Sources + 'static) -> Self {
        self.plan.sources.push(Box::new(change));
        self
    }

    /// Adds types to the lock file that no part declares, such as broadcasts and the steps of workflows.
    pub fn types(mut self, add: fn(Schema) -> Schema) -> Self {
        self.plan.types.push(add);
        self
    }

    /// Accepts stored data of this name, although no part declares it: a durable process, a shared table, a
    /// job type, or a collection as `durable/collection`. Otherwise `check-data` and the start report it.
    pub fn ignore_stored(mut self, name: &'static str) -> Self {
        self.plan.ignored.push(name);
        self
    }

    /// Runs the command in the program's arguments. Without one, it serves until SIGTERM or Ctrl-C.
    ///
    /// Call it from a plain `fn main`, and return its result: it prints errors, and starts tokio itself.
    #[must_use = "return this from `main`, or a failed start looks like a success"]
    pub fn run(self) -> ExitCode {
        commands::run(self.into_plan())
    }

    /// Drops the type of the state, so that the rest of this crate is compiled only once.
    pub(crate) fn into_plan(self) -> Plan {
        let app = self;
        #[cfg(all(feature = "accounts", feature = "api"))]
        let app = app.with_api_login();
        let App { mut plan, routes } = app;
        plan.router.insert(0, Box::new(|_, parts| Ok(routes.with_state(parts.get::<S>()?))));
        plan
    }
}

impl<S> fmt::Debug for App<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("App").field(&self.plan.name).finish()
    }
}
