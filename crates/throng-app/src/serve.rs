//! Runs one node: the console, monitoring, the parts and the listener, in this order.

use std::{
    io::{self, IsTerminal},
    mem,
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use throng_cluster::Cluster;
use throng_console::{Console, ConsoleArgs};
use throng_runtime::{
    __private::set_scratch_folder, Application, Applications, ChildSpec, Exit, Node, Supervisor,
};
use throng_web::Endpoint;
use tracing_subscriber::EnvFilter;

use crate::{
    assembly::{Foundation, Plan, Work},
    backups, command_node, development_key,
    log_format::LogFormat,
    log_output::LogOutput,
    monitoring::Monitoring,
    part::AppError,
    scratch,
    settings::Settings,
    store, undeclared,
};

/// Serves until a signal, or runs the command that the plan's arguments name.
pub(crate) async fn run(mut plan: Plan, socket: Option<TcpListener>) -> Result<(), AppError> {
    let mut settings = plan.load_settings()?;
    let (node, _command_folder) = if plan.arguments.is_empty() {
        (Node::new(&settings.node), None)
    } else {
        let (node, folder) = command_node::prepare(&mut settings, plan.shape);
        (node, Some(folder))
    };
    let (node, settings) = (node.with_defaults(plan.defaults), Arc::new(settings));
    let log_output = LogOutput::start();
    let console = start_log(&node, &settings.log, &log_output);
    tracing::info!(node = node.name(), pid = std::process::id(), "starting");
    settings.warn_of_misspelt(&node);

    let shape = plan.shape;
    if shape.has_listener && plan.arguments.is_empty() {
        development_key::check(&node, &settings)?;
    }
    let mut tree = Supervisor::rest_for_one(plan.name);
    let mut foundation = Foundation { node: node.clone(), store: None, cluster: None };
    if shape.has_store {
        (foundation, tree) = open_store(&node, tree, &settings).await?;
    }
    let ignored = plan.ignored.clone();
    let dashboard = mem::take(&mut plan.dashboard);
    let (assembly, work) = plan.assemble(tree, &foundation, &settings)?;
    let parts = Tree { name: settings.name, root: assembly.tree.clone() };
    if let Some(work) = work {
        return run_command(parts, &foundation, work).await;
    }

    let mut _undeclared = None;
    if let Some(store) = &foundation.store {
        scratch::clear(&settings.scratch);
        _undeclared = Some(undeclared::report(store, &assembly.schema, ignored));
    }
    let console = Supervisor::one_for_one("operations").child(Console::child(console));
    let applications = Applications::new(&node).add(Tree { name: "throng console", root: console });
    if !shape.has_listener {
        return Ok(applications.add(parts).run().await?);
    }
    let monitoring = Monitoring::new(&node, &assembly, dashboard, &settings, socket.is_some())?;
    let endpoint = assembly.endpoint.clone().with_routes(monitoring.page_routes());
    let web = Web {
        endpoint: development_key::guard(endpoint, &node, &settings),
        address: settings.web.address(),
        socket,
        monitoring: monitoring.clone(),
    };
    Ok(applications.add(monitoring).add(parts).add(web).run().await?)
}

/// Opens the cluster and the store, and adds them to the tree with the backups.
async fn open_store(
    node: &Node,
    tree: ChildSpec<Supervisor>,
    settings: &Settings,
) -> Result<(Foundation, ChildSpec<Supervisor>), AppError> {
    let cluster = Cluster::new(node, settings.cluster.clone())?;
    let store = store::open(node, &cluster, settings).await?;
    set_scratch_folder(node, settings.scratch.clone());
    let tree = backups::supervise(tree.child(&cluster).child(&store), &store, settings)?;
    Ok((Foundation { node: node.clone(), store: Some(store), cluster: Some(cluster) }, tree))
}

async fn run_command(parts: Tree, foundation: &Foundation, work: Work) -> Result<(), AppError> {
    let mut applications = Applications::new(&foundation.node).add(parts);
    applications.start_all().await?;
    if let Some(store) = &foundation.store {
        store.wait_until_available().await;
    }
    let result = work.await;
    applications.stop_all().await;
    result
}

/// A subscriber that the program has installed stays. Otherwise `throng log-level` can change the filter.
fn start_log(node: &Node, filter: &str, output: &LogOutput) -> ConsoleArgs {
    let log = tracing_subscriber::fmt().with_writer(output.clone()).with_ansi(io::stdout().is_terminal());
    let log = log.event_format(LogFormat::default()).with_env_filter(filter).with_filter_reloading();
    let handle = log.reload_handle();
    if log.try_init().is_err() {
        return ConsoleArgs::new(node);
    }
    ConsoleArgs::new(node).log_filter(filter, move |filter| Ok(handle.reload(EnvFilter::try_new(filter)?)?))
}

struct Tree {
    name: &'static str,
    root: ChildSpec<Supervisor>,
}

impl Application for Tree {
    fn name(&self) -> &str {
        self.name
    }

    async fn start(&self, _: &Node) -> Result<ChildSpec<Supervisor>, Exit> {
        Ok(self.root.clone())
    }
}

struct Web {
    endpoint: Endpoint,
    address: SocketAddr,
    /// The socket that systemd keeps open during restarts.
    socket: Option<TcpListener>,
    monitoring: Monitoring,
}

impl Application for Web {
    fn name(&self) -> &str {
        "web listener"
    }

    async fn start(&self, node: &Node) -> Result<ChildSpec<Supervisor>, Exit> {
        self.monitoring.hand_over(node).await?;
        Ok(Supervisor::one_for_one("web").child(match &self.socket {
            Some(socket) => self.endpoint.listen_on(socket.try_clone()?),
            None => self.endpoint.listen(self.address),
        }))
    }

    fn start_phases(&self) -> &[&str] {
        &["print address"]
    }

    async fn start_phase(&self, _: &str, _: &Node) -> Result<(), Exit> {
        if let Some(address) = self.endpoint.local_addr() {
            println!("Page:      http://{address}");
        }
        Ok(())
    }
}
