//! Turns the plan of an application into its parts, supervision tree and endpoint. Nothing starts here.

use std::{
    any::TypeId,
    collections::{BTreeMap, HashSet},
    fmt, mem,
    pin::Pin,
    sync::Arc,
};

use throng_cluster::Cluster;
use throng_config::Sources;
use throng_durable::{Schema, Store};
use throng_jobs::{__private::report_missing_types, Jobs, Worker};
use throng_live::{Client, Live, LiveBuilder};
use throng_runtime::{ChildSpec, Defaults, Node, Supervisor};
use throng_web::{__private::own_paths, Endpoint, EndpointBuilder, Tokens, axum::Router};

use crate::{
    App, development_key, durable,
    monitoring::DashboardChange,
    part::{AppError, Deferred, Definitions, NO_STORE, Part, Parts, Values},
    routes,
    settings::{self, NoAppSettings, Settings, Shape},
};

type Steps<T> = Vec<Box<dyn FnOnce(T, &mut Parts) -> Result<T, AppError>>>;
type Prepare = Box<dyn FnOnce(&mut Parts, Vec<String>) -> Result<Work, AppError>>;
type OpenApi = Arc<dyn Fn() -> String + Send + Sync>;
pub(crate) type Work = Pin<Box<dyn Future<Output = Result<(), AppError>>>>;

/// What an [`App`] has recorded.
pub(crate) struct Plan {
    pub(crate) name: &'static str,
    pub(crate) version: Option<&'static str>,
    pub(crate) defaults: Defaults,
    pub(crate) shape: Shape,
    /// Whether it is assembled with the settings of tests, and so will never listen.
    has_test_settings: bool,
    pub(crate) sources: Vec<Box<dyn FnOnce(Sources) -> Sources>>,
    pub(crate) load: fn(&'static str, Shape, Sources, &mut Values) -> Result<Settings, AppError>,
    pub(crate) values: Values,
    pub(crate) definitions: Definitions,
    /// Opens the parts that nothing else may need.
    pub(crate) wanted: Vec<Deferred>,
    pub(crate) children: Steps<ChildSpec<Supervisor>>,
    pub(crate) job_types: HashSet<TypeId>,
    pub(crate) worker: Steps<Worker>,
    pub(crate) client: Option<Client>,
    pub(crate) needs_pages: bool,
    pub(crate) live: Steps<LiveBuilder>,
    pub(crate) router: Steps<Router>,
    /// The type of the live view at each path.
    pub(crate) views: BTreeMap<String, &'static str>,
    #[cfg(feature = "api")]
    pub(crate) api: throng_api::__private::Catalog,
    #[cfg(feature = "accounts")]
    #[cfg_attr(not(feature = "api"), allow(dead_code, reason = "only an API adds a login for them"))]
    pub(crate) has_accounts: bool,
    pub(crate) endpoint: Steps<EndpointBuilder>,
    pub(crate) dashboard: Vec<DashboardChange>,
    #[cfg(feature = "sql")]
    pub(crate) migrations: Option<sqlx::migrate::Migrator>,
    pub(crate) commands: Vec<Command>,
    /// The arguments of the program, if they name one of `commands`.
    pub(crate) arguments: Vec<String>,
    pub(crate) types: Vec<fn(Schema) -> Schema>,
    /// The names of stored data that no part has to declare.
    pub(crate) ignored: Vec<&'static str>,
}

/// What the parts of one node run on.
#[derive(Clone)]
pub(crate) struct Foundation {
    pub(crate) node: Node,
    pub(crate) store: Option<Store>,
    pub(crate) cluster: Option<Cluster>,
}

pub(crate) struct Command {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) prepare: Prepare,
}

/// One node of an application, ready to start.
#[derive(Clone)]
pub struct Assembly {
    /// All processes but the listener.
    pub tree: ChildSpec<Supervisor>,
    /// The routes and sockets.
    pub endpoint: Endpoint,
    /// The types that are stored or sent.
    pub schema: Schema,
    /// Makes the OpenAPI document, if the application has an API.
    pub openapi: Option<OpenApi>,
    values: Arc<Values>,
}

impl Plan {
    pub(crate) fn new(name: &'static str) -> Plan {
        Plan {
            name,
            version: None,
            defaults: Defaults::default(),
            shape: Shape { has_store: true, has_listener: true, has_store_in_database: false },
            has_test_settings: false,
            sources: Vec::new(),
            load: settings::load::<NoAppSettings>,
            values: Values::default(),
            definitions: Definitions::default(),
            wanted: Vec::new(),
            children: Vec::new(),
            job_types: HashSet::new(),
            worker: Vec::new(),
            client: None,
            needs_pages: false,
            live: Vec::new(),
            router: Vec::new(),
            views: BTreeMap::new(),
            #[cfg(feature = "api")]
            api: throng_api::__private::Catalog::default(),
            #[cfg(feature = "accounts")]
            has_accounts: false,
            endpoint: Vec::new(),
            dashboard: Vec::new(),
            #[cfg(feature = "sql")]
            migrations: None,
            commands: Vec::new(),
            arguments: Vec::new(),
            types: Vec::new(),
            ignored: Vec::new(),
        }
    }

    pub(crate) fn load_settings(&mut self) -> Result<Settings, AppError> {
        let defaults = settings::sources(self.name, self.shape);
        let sources = self.sources.drain(..).fold(defaults, |sources, add| add(sources));
        let settings = (self.load)(self.name, self.shape, sources, &mut self.values)?;
        if self.defaults >= Defaults::V0_1_5 && !settings.misspelt.is_empty() {
            let mistakes =
                String::from_iter(settings.misspelt.iter().map(|mistake| format!("\n  {mistake}")));
            return Err(
                format!("these variables look like settings; correct or rename them:{mistakes}").into()
            );
        }
        Ok(settings)
    }

    pub(crate) fn openapi(&self) -> Option<OpenApi> {
        #[cfg(feature = "api")]
        if !self.api.is_empty() {
            let catalog = self.api.clone();
            let name = self.name;
            return Some(Arc::new(move || catalog.document(name)));
        }
        None
    }

    /// Selects the mode `test`, and hides the variables of this process.
    pub(crate) fn with_test_settings(mut self) -> Plan {
        self.has_test_settings = true;
        self.sources.insert(0, Box::new(|sources| sources.environment([("THRONG_ENV", "test")])));
        self
    }

    /// Assembles in memory, for a command that only looks at the application.
    pub(crate) fn assemble_for_check(self) -> Result<Assembly, AppError> {
        self.assemble_on(&Store::in_memory(&Node::new("check")), None)
    }

    /// Assembles on a store and a cluster that need no supervision.
    fn assemble_on(mut self, store: &Store, cluster: Option<&Cluster>) -> Result<Assembly, AppError> {
        let settings = Arc::new(Settings { is_in_memory: true, ..self.load_settings()? });
        settings.warn_of_misspelt(&store.node().clone().with_defaults(self.defaults));
        if self.shape.has_listener && !self.has_test_settings {
            development_key::check(store.node(), &settings)?;
        }
        #[cfg(feature = "backup")]
        if let Some(warning) = settings.backup.as_ref().and_then(|backup| backup.warning()) {
            throng_runtime::__private::warn_limited(self.name, "a setting is unusual", &warning);
        }
        let node = store.node().clone();
        let foundation = if self.shape.has_store {
            Foundation { node, store: Some(store.clone()), cluster: cluster.cloned() }
        } else {
            Foundation { node, store: None, cluster: None }
        };
        let tree = Supervisor::rest_for_one(self.name);
        let (assembly, _) = self.assemble(tree, &foundation, &settings)?;
        Ok(assembly)
    }

    /// Appends to `tree`. It also returns the work of the command that the arguments name.
    pub(crate) fn assemble(
        mut self,
        tree: ChildSpec<Supervisor>,
        foundation: &Foundation,
        settings: &Arc<Settings>,
    ) -> Result<(Assembly, Option<Work>), AppError> {
        let (values, definitions) = (mem::take(&mut self.values), mem::take(&mut self.definitions));
        if !settings.is_production
            && let Some(document) = self.openapi()
        {
            // It panics for a field that `Writable` has misspelt.
            document();
        }
        let mut parts = Parts::new(values, definitions, tree, foundation, settings);
        let endpoint = self.build_endpoint(&mut parts, foundation, settings)?;
        for open in &self.wanted {
            open(&mut parts)?;
        }
        let work = self.prepare_commands(&mut parts)?;
        let has_children = !self.children.is_empty();
        let children = apply(&mut self.children, Supervisor::one_for_one("children"), &mut parts)?;
        let worker = self.build_worker(&mut parts, foundation)?;
        while let Some(open) = parts.deferred.pop() {
            open(&mut parts)?;
        }
        if has_children && work.is_none() {
            parts.supervise(children);
        }
        match worker {
            Some(_) if !settings.jobs.worker => {
                tracing::info!("`jobs.worker` is false: this node runs no jobs")
            }
            Some(worker) if work.is_none() => parts.supervise(worker),
            _ => {}
        }

        let values = Arc::new(parts.values);
        durable::offer_to_processes(&foundation.node, &values);
        let mut schema = Schema::default();
        if let Some(store) = &foundation.store {
            // The job is still stored, and runs after the deploy that adds its type.
            report_missing_types(store, |job| tracing::error!("{}", missing_job(job)));
            schema = store.schema();
        }
        let schema = self.types.iter().fold(schema, |schema, add| add(schema));
        Ok((Assembly { tree: parts.tree, endpoint, schema, openapi: self.openapi(), values }, work))
    }

    /// Returns `None` if the application has no jobs.
    fn build_worker(&mut self, parts: &mut Parts, on: &Foundation) -> Result<Option<Worker>, AppError> {
        let has_jobs = !self.job_types.is_empty();
        let Some(store) = &on.store else {
            return if has_jobs { Err(format!("jobs cannot run: {NO_STORE}").into()) } else { Ok(None) };
        };
        let worker = apply(&mut self.worker, Worker::new(store), parts)?;
        Ok(has_jobs.then_some(worker))
    }

    /// Opens the parts of all commands, so that each node has the same processes and types.
    fn prepare_commands(&mut self, parts: &mut Parts) -> Result<Option<Work>, AppError> {
        let mut chosen = None;
        for command in self.commands.drain(..) {
            let work = (command.prepare)(parts, self.arguments.iter().skip(1).cloned().collect())?;
            if self.arguments.first().is_some_and(|name| name == command.name) {
                chosen = Some(work);
            }
        }
        Ok(chosen)
    }

    fn build_endpoint(
        &mut self,
        parts: &mut Parts,
        foundation: &Foundation,
        settings: &Settings,
    ) -> Result<Endpoint, AppError> {
        let node: Node = parts.get()?;
        let pubsub = parts.get()?;
        let routes = apply(&mut self.router, Router::new(), parts)?;
        let has_routes = routes.has_routes() || self.client.is_some() || !self.endpoint.is_empty();
        if has_routes && !self.shape.has_listener {
            return Err("nothing would serve its routes: remove `.without_listener()` from the `App`".into());
        }
        let own_routes = routes::paths_with_get(&routes);
        #[cfg(feature = "api")]
        let watches = (!self.api.is_empty()).then(|| throng_api::__private::sockets(&node, &routes));
        let endpoint = match self.client.take() {
            Some(client) => {
                let mut live = Live::builder(&node, &pubsub, parts.get::<Arc<Tokens>>()?, client);
                if let Some(store) = &foundation.store {
                    live = live.store(store);
                }
                apply(&mut self.live, live, parts)?.build().endpoint(routes)
            }
            None if self.needs_pages => {
                return Err("live views need a layout: add `.pages(client!(), layout)` to the `App`".into());
            }
            None => Endpoint::builder(&node, &pubsub).routes(routes),
        };
        let web = &settings.web;
        let mut endpoint = endpoint
            .log_requests()
            .trusted_proxies(web.trusted_proxies.iter().map(String::as_str))
            .origins(web.origins.iter().map(String::as_str))
            .limits(web.limits.clone())
            .drain(web.drain.clone());
        if let Some(url) = &web.url {
            endpoint = endpoint.url(url);
        }
        #[cfg(feature = "api")]
        if let Some(watches) = watches {
            endpoint = endpoint.socket(throng_api::__private::mount(), watches);
        }
        let endpoint = apply(&mut self.endpoint, endpoint, parts)?;
        if let Some(path) = own_paths(&endpoint).iter().find(|path| own_routes.contains(path)) {
            return Err(format!("the endpoint itself serves {path}: give your route another path").into());
        }
        let serves_metrics = web.metrics_address.is_none() && !self.has_test_settings;
        if serves_metrics && own_routes.iter().any(|path| path == "/metrics") {
            return Err(
                "the application has a route /metrics, where the node serves its metrics: give them a \
                        port of their own, as by `web.metrics_address = \"127.0.0.1:9464\"`"
                    .into(),
            );
        }
        Ok(endpoint.build()?)
    }
}

fn missing_job(job: &str) -> String {
    format!("a job was enqueued that this application does not run: add `.job::<{job}>()` to the `App`")
}

fn apply<T>(steps: &mut Steps<T>, first: T, parts: &mut Parts) -> Result<T, AppError> {
    steps.drain(..).try_fold(first, |value, step| step(value, parts))
}

/// Assembles an application with the settings of the mode `test`.
///
/// # Errors
///
/// If the settings are invalid, or a part cannot be opened.
///
/// # Panics
///
/// Later, when a job is enqueued whose type the application lacks.
pub fn assemble_for_test<S: Part>(
    app: App<S>,
    store: &Store,
    cluster: Option<&Cluster>,
) -> Result<Assembly, AppError> {
    report_missing_types(store, |job| panic!("{}", missing_job(job)));
    // Each workflow is then replayed after each step, which reveals effects outside of steps.
    let mut app = app.worker(Worker::suspend_after_each_step);
    if app.plan.shape.has_store {
        app = app.provide(store.clone()).provide(Jobs::new(store));
    }
    app.into_plan().with_test_settings().assemble_on(store, cluster)
}

impl Assembly {
    /// The part of this type, if the application uses it.
    pub fn part<P: Part>(&self) -> Option<P> {
        self.values.get()
    }

    /// Checks each `query!` of the program against the mirror, if the application has one.
    ///
    /// # Errors
    ///
    /// A query does not fit.
    pub fn check_queries(&self) -> Result<(), AppError> {
        #[cfg(feature = "mirror")]
        if let Some(mirror) = self.part::<throng_mirror::Mirror>() {
            mirror.check_queries()?;
        }
        Ok(())
    }
}

impl fmt::Debug for Assembly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Assembly").finish_non_exhaustive()
    }
}
