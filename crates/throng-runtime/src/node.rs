//! Nodes: groups of processes with their names and timers.
//!
//! Several nodes can live in one program. They share what exists once per program: the process table, the
//! threads that run processes, the watchdog, the panic hook, telemetry handlers, circuit breakers and the
//! latest crash reports.

use std::{
    cell::RefCell,
    collections::HashMap,
    fmt,
    sync::{
        Arc, LazyLock, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::sync::watch;

use crate::{
    address::{Name, Via},
    error::StartError,
    exit::{Exit, IntoExit},
    mailbox::{Envelope, deliver::CastMessage},
    observe::{
        distribution::Distributions,
        introspect::{self, ProcessInfo},
        other_nodes::OtherNodes,
        panic_hook,
    },
    pid::{Generation, Pid, ProcessId},
    process::{
        self, Ctx,
        attachments::{self, NoProcess, OnExit},
    },
    process_table,
    registry::node_names::{self, Names},
    scheduler::{self, Backend, IfPaused, now, watchdog},
    server::{self, GenServer, Handler, Message, type_name_of},
    supervisor::IntoChild,
    sync::RwLock,
    timer::{TimerRef, Timers, send_after},
    util::node_local::NodeLocals,
};

/// Runs processes, and has their names and timers. Cloning returns another handle to the same node.
///
/// Dropping the handles ends no process; supervisors do that.
///
/// ```
/// # use throng_runtime::{Node, Supervisor};
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let shop = Node::new("shop");
/// let tree = shop.start(Supervisor::one_for_one("tree")).await?;
///
/// let other = Node::new("another"); // in the same program, and nothing is shared between the two
/// assert!(shop.processes().eq([tree.id()]));
/// assert_eq!(other.processes().count(), 0);
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Node {
    shared: Arc<Shared>,
}

pub(crate) struct Shared {
    name: Arc<str>,
    backend: Backend,
    names: Names,
    timers: Timers,
    /// Whether the node stops. Setting it asks the program that runs the node to shut down.
    shutdown: watch::Sender<bool>,
    /// Whether a start has failed because the tokio runtime has ended.
    has_outlived_runtime: AtomicBool,
    others: OtherNodes,
    distributions: Distributions,
    locals: NodeLocals,
}

impl Node {
    /// Creates a node in the current tokio runtime. Its processes run on threads of their own, where a
    /// blocked process does not delay others; or as tokio tasks, in a current-thread runtime or with the
    /// environment variable `THRONG_SCHEDULER=tokio`.
    ///
    /// The first node of a program installs a panic hook: a panic inside a process is not printed but becomes
    /// its exit reason; all others go to the previous hook.
    ///
    /// # Panics
    ///
    /// Outside of a tokio runtime with time enabled.
    pub fn new(name: impl Into<String>) -> Self {
        let Some(backend) = Backend::current() else {
            panic!("a Node needs a tokio runtime: call Node::new inside #[tokio::main] or Runtime::block_on")
        };
        panic_hook::install();
        watchdog::start();
        #[cfg(unix)]
        crate::application::early_signal::record();
        Self::on(backend, name.into().into())
    }

    /// Creates a node without what exists once per program.
    pub(crate) fn on(backend: Backend, name: Arc<str>) -> Self {
        let names = Names::new();
        let timers = Timers::new(now());
        let shutdown = watch::Sender::new(false);
        let has_outlived_runtime = AtomicBool::new(false);
        let others = OtherNodes::default();
        let distributions = Distributions::default();
        let shared = Shared {
            name,
            backend,
            names,
            timers,
            shutdown,
            has_outlived_runtime,
            others,
            distributions,
            locals: NodeLocals::default(),
        };
        let node = Self { shared: Arc::new(shared) };
        ALL.write().insert(node.number(), node.downgrade());
        node
    }

    /// The name of the node.
    pub fn name(&self) -> &str {
        &self.shared.name
    }

    pub(crate) fn locals(&self) -> &NodeLocals {
        &self.shared.locals
    }

    pub(crate) fn list_of_others(&self) -> &OtherNodes {
        &self.shared.others
    }

    pub(crate) fn distribution_list(&self) -> &Distributions {
        &self.shared.distributions
    }

    /// Starts a server without a link, and waits until its `init` is done.
    ///
    /// # Errors
    ///
    /// [`StartError`]. The process has ended then, and its name is free.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future before it is done kills the new process.
    pub fn start<S: GenServer>(
        &self,
        child: impl IntoChild<Server = S>,
    ) -> impl Future<Output = Result<Pid<S>, StartError>> + Send {
        server::start(self, None, child.into_child())
    }

    /// As [`Node::start`]; also returns a future that waits for the end of the process, and does not miss an
    /// early one.
    ///
    /// # Errors
    ///
    /// As [`Node::start`].
    ///
    /// # Cancel safety
    ///
    /// As [`Node::start`]; dropping the returned future only stops waiting.
    pub async fn start_monitor<S: GenServer>(
        &self,
        child: impl IntoChild<Server = S>,
    ) -> Result<(Pid<S>, impl Future<Output = Exit> + Send), StartError> {
        server::start_and_wait(self, child.into_child()).await
    }

    /// Starts a server without waiting for its `init`, which is faster. Its name is registered at once, and
    /// messages wait for `init`.
    ///
    /// If `init` fails, the crash is reported, and calls fail with its reason. `start_timeout` has no effect.
    ///
    /// ```
    /// # use throng_runtime::{Address, Ctx, GenServer, Init, Node};
    /// # struct Session;
    /// # impl GenServer for Session { type Args = (); async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Session) } }
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let node = Node::new("example");
    /// let session = node.spawn_server(Session::child(()))?;
    /// session.sync().await?; // answered after `init`
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// [`StartError::AlreadyStarted`] if its name is taken, and [`StartError::PanicAbort`].
    pub fn spawn_server<S: GenServer>(
        &self,
        child: impl IntoChild<Server = S>,
    ) -> Result<Pid<S>, StartError> {
        server::spawn(self, child.into_child())
    }

    /// Starts a raw process that runs a future, without waiting.
    ///
    /// ```
    /// # use throng_runtime::{Exit, Node};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() {
    /// let node = Node::new("example");
    /// let process = node.spawn(async |_| Err::<(), _>(Exit::other("no bananas")));
    /// assert_eq!(node.wait(process).await.to_string(), "no bananas");
    /// # }
    /// ```
    pub fn spawn<F, Fut>(&self, body: F) -> ProcessId
    where
        F: FnOnce(Ctx) -> Fut + Send + 'static,
        Fut: Future<Output: IntoExit> + Send + 'static,
    {
        process::spawn(self, None, body)
    }

    /// The process that holds a name now.
    pub fn whereis<S: GenServer>(&self, name: Name<S>) -> Option<Pid<S>> {
        self.shared.names.whereis(&name.as_str())
    }

    /// The address of a name on this node, resolved at each use.
    pub fn via<S: GenServer>(&self, name: Name<S>) -> Via<S> {
        node_names::via(&self.shared.names, name)
    }

    /// Whether a process is alive. False as soon as it begins to exit.
    pub fn is_alive(&self, process: impl Into<ProcessId>) -> bool {
        node_names::is_alive(process.into())
    }

    /// Information about a process, without asking it, so it works for one that is stuck. `None` if it has
    /// ended, or belongs to another node.
    ///
    /// ```
    /// # use throng_runtime::{Node, ProcessStatus};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() {
    /// let node = Node::new("example");
    /// let process = node.spawn(async |ctx| {
    ///     ctx.set_label("sleeper");
    ///     std::future::pending::<()>().await
    /// });
    /// tokio::task::yield_now().await;
    /// let info = node.process_info(process).unwrap();
    /// assert_eq!(info.label.as_deref(), Some("sleeper"));
    /// assert_eq!(info.status, ProcessStatus::Awaiting);
    /// # }
    /// ```
    pub fn process_info(&self, process: impl Into<ProcessId>) -> Option<ProcessInfo> {
        introspect::process_info(self, process.into())
    }

    /// Parses a process id, written as `<12.3>` or `12.3`; `None` if that process has ended.
    ///
    /// ```
    /// # use throng_runtime::Node;
    /// # #[tokio::main(flavor = "current_thread")] async fn main() {
    /// let node = Node::new("example");
    /// let process = node.spawn(async |_| std::future::pending::<()>().await);
    /// assert_eq!(node.find_process(&process.to_string()), Some(process));
    /// assert_eq!(node.find_process("<99999.1>"), None);
    /// # }
    /// ```
    pub fn find_process(&self, written: &str) -> Option<ProcessId> {
        let written = written.strip_prefix('<').and_then(|rest| rest.strip_suffix('>')).unwrap_or(written);
        let (index, generation) = written.split_once('.')?;
        self.find(index.parse().ok()?, generation.parse().ok()?)
    }

    /// The process with this [number](ProcessId::to_bits); `None` if it has ended, or belongs to another
    /// node.
    pub fn find_process_by_bits(&self, bits: u64) -> Option<ProcessId> {
        self.find(bits as u32, (bits >> 32) as u32)
    }

    fn find(&self, index: u32, generation: Generation) -> Option<ProcessId> {
        let id = process_table::find(index, generation)?;
        process_table::origin(id).is_some_and(|origin| origin.node == self.number()).then_some(id)
    }

    /// The typed id of a process; `None` if it has ended, or does not run `S`.
    ///
    /// ```
    /// # use throng_runtime::{Ctx, GenServer, Init, Node, Supervisor};
    /// # struct Counter;
    /// # impl GenServer for Counter { type Args = (); async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Counter) } }
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = Node::new("example");
    /// let counter = node.start(Counter::child(())).await?;
    /// assert_eq!(node.pid_of::<Counter>(counter.id()), Some(counter));
    /// assert_eq!(node.pid_of::<Supervisor>(counter.id()), None);
    /// # Ok(()) }
    /// ```
    pub fn pid_of<S: GenServer>(&self, process: ProcessId) -> Option<Pid<S>> {
        let call = process_table::origin(process)?.initial_call()?;
        ((call.name)() == type_name_of::<S>()).then_some(Pid::of(process))
    }

    /// The live processes of this node, in no particular order. Reads the process table during the iteration:
    /// a process that starts or ends in the meantime may be missed, and one that is returned may have ended.
    pub fn processes(&self) -> impl Iterator<Item = ProcessId> + Send + use<> {
        process_table::of_node(self.number())
    }

    /// Calls `hook` when a process ends, before its links and monitors are told. Adding the same hook again
    /// has no effect.
    ///
    /// If you then store something that the hook cleans up, check afterwards whether the process still [is
    /// alive](Node::is_alive): if not, the hook may have run before there was anything to clean up.
    ///
    /// # Errors
    ///
    /// The process exits or has ended. Then the hook may or may not run.
    pub fn on_exit(&self, process: impl Into<ProcessId>, hook: Arc<dyn OnExit>) -> Result<(), NoProcess> {
        let pid = process.into();
        // If it is alive after the hook was added, its end, which runs the hooks, is still to come.
        if attachments::on_exit(pid, hook) && node_names::is_alive(pid) {
            Ok(())
        } else {
            Err(NoProcess { pid })
        }
    }

    /// Sends an exit signal to a process.
    pub fn exit(&self, process: impl Into<ProcessId>, reason: Exit) {
        process::request_exit(scheduler::current::id(), process.into(), reason);
    }

    /// Stops running the processes of this node, as `SIGSTOP` does with a program, or runs them again.
    /// Meanwhile messages arrive and timers expire. For simulations.
    ///
    /// # Panics
    ///
    /// If the processes run on threads of their own, and not in a current-thread runtime.
    #[cfg(feature = "simulation")]
    pub fn set_paused(&self, is_paused: bool) {
        assert!(
            self.backend().set_paused(is_paused),
            "only a node in a current-thread runtime can be paused"
        );
        if !is_paused {
            self.processes().for_each(|process| process_table::slot(process).wake());
        }
    }

    /// Waits for the end of a process, and returns its exit reason; [`Exit::NoProcess`] if it had ended when
    /// this was called. The monitor is set by this call, not by the first poll.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub fn wait<P: Into<ProcessId>>(&self, process: P) -> impl Future<Output = Exit> + Send + use<P> {
        process::wait(process.into())
    }

    /// Asks a process to shut down and waits for its end. A server first handles the messages that it has
    /// got, then runs `terminate`.
    ///
    /// # Errors
    ///
    /// [`StopError`]. After a timeout the process is not killed.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting; the process still stops.
    pub async fn stop(
        &self,
        process: impl Into<ProcessId>,
        reason: Exit,
        timeout: Option<Duration>,
    ) -> Result<(), StopError> {
        process::stop(process.into(), reason, timeout).await
    }

    /// Sends a message to a process after a delay. Dropping the result does not cancel it.
    pub fn send_after<S: Handler<M>, M: Message<Reply = ()>>(
        &self,
        to: Pid<S>,
        after: Duration,
        message: M,
    ) -> TimerRef {
        let envelope = Envelope::message::<S, _>(to.id().generation(), CastMessage(message));
        send_after(self, to.id(), after, envelope)
    }

    /// Notes whether a start failed because the tokio runtime has ended, for the [error
    /// text](IfRuntimeEnded).
    pub(crate) fn note_start<T>(&self, started: Result<T, StartError>) -> Result<T, StartError> {
        if matches!(started, Err(StartError::Exited(Exit::Killed))) && self.shared.backend.has_ended() {
            self.shared.has_outlived_runtime.store(true, Ordering::Relaxed);
        }
        started
    }

    /// The node of a process, if it still exists.
    pub(crate) fn of(process: ProcessId) -> Option<Node> {
        Node::numbered(process_table::origin(process)?.node)
    }

    /// Calls `f` with the node of the process that runs on this thread.
    pub(crate) fn with_current<R>(f: impl FnOnce(&Node) -> R) -> Option<R> {
        scheduler::current::id().and_then(Node::of).map(|node| f(&node))
    }

    /// The node with this number, if it still exists.
    pub(crate) fn numbered(number: u32) -> Option<Node> {
        thread_local! {
            /// Caches the last node: most threads run the processes of one.
            static LAST: RefCell<(u32, Weak<Shared>)> = const { RefCell::new((0, Weak::new())) };
        }
        let found = LAST.try_with(|last| {
            let mut last = last.borrow_mut();
            if last.0 != number {
                *last = (number, ALL.read().get(&number)?.clone());
            }
            last.1.upgrade()
        });
        found.ok().flatten().map(|shared| Node { shared })
    }

    /// Its number in the process table: never zero.
    pub(crate) fn number(&self) -> u32 {
        self.shared.timers.number()
    }

    pub(crate) fn name_of(&self, id: ProcessId) -> Option<Arc<str>> {
        self.shared.names.keys(id).first().map(|&name| name.into())
    }

    pub(crate) fn backend(&self) -> &Backend {
        &self.shared.backend
    }

    pub(crate) fn timers(&self) -> &Timers {
        &self.shared.timers
    }

    pub(crate) fn shutdown(&self) -> &watch::Sender<bool> {
        &self.shared.shutdown
    }

    pub(crate) fn downgrade(&self) -> Weak<Shared> {
        Arc::downgrade(&self.shared)
    }
}

/// All nodes of the program, by their numbers.
static ALL: LazyLock<RwLock<HashMap<u32, Weak<Shared>>>> = LazyLock::new(RwLock::default);

impl Drop for Shared {
    fn drop(&mut self) {
        ALL.write().remove(&self.timers.number());
    }
}

impl Shared {
    pub(crate) fn timers(&self) -> &Timers {
        &self.timers
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("name", &self.shared.name).finish_non_exhaustive()
    }
}

/// A hint for errors about a killed process, if a node was used after its tokio runtime had ended: such a
/// node kills whatever it starts.
pub(crate) struct IfRuntimeEnded<'a>(pub(crate) &'a Exit);

impl fmt::Display for IfRuntimeEnded<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !matches!(self.0, Exit::Killed) {
            return Ok(());
        }
        // Collected first: dropping the last handle of a node takes the lock.
        let nodes: Vec<_> = ALL.read().values().filter_map(Weak::upgrade).collect();
        let Some(node) = nodes.iter().find(|node| node.has_outlived_runtime.load(Ordering::Relaxed)) else {
            return Ok(());
        };
        let name = &node.name;
        write!(
            f,
            "; the tokio runtime of node {name:?} has shut down, so the node cannot run processes: create \
             a new node in each runtime, such as in each #[tokio::test]"
        )
    }
}

/// Why stopping a process failed.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StopError {
    /// It had ended before.
    #[error("process {0} is not running")]
    NoProcess(ProcessId),
    /// It ended with another reason.
    #[error("the process exited with a reason other than the requested one: {0}")]
    Exited(Exit),
    /// It has not ended yet. It will stop when it handles the request.
    #[error("stopping the process timed out after {0:?}{paused}; the process was not killed", paused = IfPaused)]
    Timeout(Duration),
    /// A process cannot wait for its own end; use [`Ctx::stop`].
    #[error("a process cannot wait for its own exit: use `Ctx::stop`")]
    CallingSelf,
}
