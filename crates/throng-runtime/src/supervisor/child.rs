//! Child specifications: how a process is started, named, restarted and stopped.

use std::{
    borrow::Cow,
    fmt,
    future::poll_fn,
    sync::{Arc, LazyLock},
    task::Poll,
    time::Duration,
};

use crate::{
    address::{Name, Via},
    error::StartError,
    exit::Exit,
    mailbox::Bounds,
    node::Node,
    observe::panics::{catch, contain},
    pid::ProcessId,
    process_table,
    resilience::Backoff,
    server::{self, GenServer, Launcher, Starting, default_child_id, short_type_name, type_name_of},
};

/// When a supervisor restarts a child that has ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Restart {
    /// Always.
    #[default]
    Permanent,
    /// Unless it ended with a clean reason: `Normal`, `Shutdown` or `ShutdownWith`.
    Transient,
    /// Never.
    Temporary,
}

/// How a supervisor stops a child.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shutdown {
    /// Kills it immediately.
    Kill,
    /// Asks it to shut down, and kills it after this time.
    After(Duration),
    /// Asks it to shut down and waits without a limit.
    Infinity,
}

impl From<Duration> for Shutdown {
    fn from(grace: Duration) -> Self {
        Self::After(grace)
    }
}

/// Whether a child is a worker or a supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChildKind {
    /// A process that does work.
    Worker,
    /// A process that supervises others.
    Supervisor,
}

/// Specification of a child process: how a server of type `S` is started, restarted and stopped.
///
/// Made by [`GenServer::child`]. Defaults: permanent, 5 s to shut down, no name, no time limit on `init`.
///
/// ```
/// # use std::time::Duration;
/// # use throng_runtime::{Ctx, GenServer, Init, Name, Node, Restart, Supervisor};
/// # struct Counter;
/// # impl GenServer for Counter { type Args = (); async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Counter) } }
/// const COUNTER: Name<Counter> = Name::new("counter");
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = Node::new("example");
/// let counter = Counter::child(())
///     .name(COUNTER)
///     .restart(Restart::Transient)
///     .shutdown(Duration::from_secs(10))
///     .start_timeout(Duration::from_secs(1));
/// node.start(Supervisor::one_for_one("tree").child(counter)).await?;
/// assert!(node.whereis(COUNTER).is_some());
/// # Ok(()) }
/// ```
#[must_use = "a child specification does nothing until a supervisor or `Node::start` starts it"]
pub struct ChildSpec<S: GenServer> {
    pub(crate) id: Option<Cow<'static, str>>,
    fallback_id: Option<fn(&S::Args) -> String>,
    /// Label of the process in reports and tools, if it differs from the id.
    pub(crate) label: Option<Arc<str>>,
    pub(crate) args: S::Args,
    pub(crate) name: Option<ChildName<S>>,
    pub(crate) start_timeout: Option<Duration>,
    pub(crate) restart: Restart,
    pub(crate) shutdown: Shutdown,
    pub(crate) kind: ChildKind,
    pub(crate) is_significant: bool,
    pub(crate) backoff: Option<Box<Backoff>>,
    pub(crate) mailbox: Option<Bounds>,
    pub(crate) hibernate_after: Option<Duration>,
    /// Number of starts by its supervisor, including this one; zero without a supervisor.
    pub(crate) starts: u32,
    pub(crate) launcher: Launcher<S>,
}

/// Registered name of a child. A name of the node becomes an address once the node is known.
pub(crate) enum ChildName<S> {
    OnNode(Name<S>),
    Via(Via<S>),
}

impl<S: GenServer> ChildSpec<S> {
    pub(crate) fn new(args: S::Args) -> Self {
        Self {
            id: None,
            fallback_id: None,
            label: None,
            args,
            name: None,
            start_timeout: None,
            restart: Restart::default(),
            shutdown: Shutdown::After(Duration::from_secs(5)),
            kind: ChildKind::Worker,
            is_significant: false,
            backoff: None,
            mailbox: None,
            hibernate_after: None,
            starts: 0,
            launcher: server::launch::<S>,
        }
    }

    /// Sets the child's id in its supervisor. Default: its registered name, else the server's type name.
    ///
    /// The id is also the label of the process, until the process [sets another](crate::Ctx::set_label).
    /// Without an id, a process registered in a registry is labelled with its type and key, as in
    /// `Room[lobby]`.
    pub fn id(mut self, id: impl Into<Cow<'static, str>>) -> Self {
        self.id = Some(id.into());
        self
    }

    /// Registers the process under a name of its node before `init` runs.
    pub fn name(mut self, name: Name<S>) -> Self {
        self.name = Some(ChildName::OnNode(name));
        self
    }

    /// Registers the process in a registry before `init` runs.
    pub fn via(mut self, via: Via<S>) -> Self {
        self.name = Some(ChildName::Via(via));
        self
    }

    /// Sets when the supervisor restarts it.
    pub fn restart(mut self, restart: Restart) -> Self {
        self.restart = restart;
        self
    }

    /// Sets how the supervisor stops it.
    pub fn shutdown(mut self, shutdown: impl Into<Shutdown>) -> Self {
        self.shutdown = shutdown.into();
        self
    }

    /// Limits how long `init` may take. After that the process is killed and the start fails.
    pub fn start_timeout(mut self, timeout: Duration) -> Self {
        self.start_timeout = Some(timeout);
        self
    }

    /// Marks the child as significant: its supervisor may shut down when it ends, according to
    /// [`AutoShutdown`](crate::AutoShutdown).
    ///
    /// Refused for a permanent child, which is always restarted, and where the supervisor's `AutoShutdown` is
    /// `Never`.
    pub fn significant(mut self) -> Self {
        self.is_significant = true;
        self
    }

    /// Waits between restart attempts that fail, with exponential backoff.
    ///
    /// The first wait is `min`; each further failure doubles it, up to `max`. Each wait is shortened by a
    /// random share of up to `jitter` (0 to 1), so that many children that wait for the same service do not
    /// all retry at the same moment. Without a backoff the next attempt follows immediately.
    ///
    /// During the wait the child's status is [`Restarting`](crate::ChildStatus::Restarting) and the
    /// supervisor answers requests. Terminating the child or shutting the supervisor down ends the wait. A
    /// child that starts and crashes later is restarted without a wait, so connect to what it depends on
    /// within `init`.
    ///
    /// Each attempt counts as a restart, so choose the supervisor's `max_restarts` to match. With the default
    /// of three restarts in five seconds, a child that waits two seconds between attempts is retried without
    /// end; one that waits ten milliseconds exhausts the limit at once.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use throng_runtime::{Backoff, Ctx, GenServer, Init, Supervisor};
    /// # struct Mirror;
    /// # impl GenServer for Mirror {
    /// #     type Args = ();
    /// #     async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Mirror) }
    /// # }
    /// let backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(10)).jitter(0.2);
    /// let mirror = Mirror::child(()).with_backoff(backoff);
    /// // Ten attempts take more than half a minute; then the supervisor gives up.
    /// let tree = Supervisor::one_for_one("mirrors").max_restarts(10, Duration::from_secs(60)).child(mirror);
    /// ```
    pub fn with_backoff(mut self, backoff: Backoff) -> Self {
        self.backoff = Some(Box::new(backoff));
        self
    }

    /// Limits the size of its mailbox and sets the overflow policy. Default: unbounded.
    pub fn mailbox(mut self, bounds: Bounds) -> Self {
        self.mailbox = Some(bounds);
        self
    }

    /// [Hibernates](GenServer::hibernate) the server after it has been idle for this time, to free memory.
    pub fn hibernate_after(mut self, idle: Duration) -> Self {
        self.hibernate_after = Some(idle);
        self
    }

    pub(crate) fn resolve_name(&self, node: &Node) -> Option<Via<S>> {
        self.name.as_ref().map(|name| match name {
            ChildName::OnNode(name) => node.via(*name),
            ChildName::Via(via) => via.clone(),
        })
    }

    /// Sets the id of a child without an id or a name, for a supervisor in which another child has the
    /// default id.
    #[doc(hidden)]
    pub fn fallback_id(mut self, of: fn(&S::Args) -> String) -> Self {
        self.fallback_id = Some(of);
        self
    }

    /// Its id in the supervisor.
    pub(crate) fn child_id(&self) -> Cow<'static, str> {
        match (&self.id, &self.name) {
            (Some(id), _) => id.clone(),
            (None, Some(ChildName::OnNode(name))) => name.as_str().into(),
            (None, Some(ChildName::Via(via))) => via.naming().describe().into(),
            (None, None) => default_child_id::<S>(),
        }
    }

    /// Default label of the process. For a name in a registry it includes the type, as a key alone says too
    /// little.
    pub(crate) fn process_label(&self) -> Option<Arc<str>> {
        match (&self.label, &self.id, &self.name) {
            (Some(label), ..) => Some(label.clone()),
            (None, Some(id), _) => Some(id.as_ref().into()),
            (None, None, Some(ChildName::Via(via))) => {
                Some(format!("{}[{}]", short_type_name::<S>(), via.naming().describe()).into())
            }
            (None, None, _) => None,
        }
    }

    /// Erases the server's type, for the supervisor's list of children.
    pub(crate) fn erase(self) -> Child {
        let id = self.child_id();
        let restart = self.restart;
        let shutdown = self.shutdown;
        let kind = self.kind;
        let is_significant = self.is_significant;
        let backoff = self.backoff.clone();
        let fallback_id = self.fallback_id.filter(|_| self.id.is_none() && self.name.is_none());
        let fallback_id = fallback_id.map(|of| of(&self.args).into());
        let stored = StoredSpec(Some(self));
        let start = move |node: &Node, parent: ProcessId, starts: u32| {
            // Taken only when the supervisor deletes the child, after which it is never started.
            let Some(spec) = &stored.0 else { return Err(StartError::Ignored) };
            server::begin(node, Some(parent), spec.clone().started(starts))
        };
        let type_name = type_name_of::<S>;
        Child {
            id,
            fallback_id,
            type_name,
            restart,
            shutdown,
            kind,
            is_significant,
            backoff,
            starts: 0,
            factory: Arc::new(start),
        }
    }

    fn started(mut self, starts: u32) -> Self {
        self.starts = starts;
        self
    }
}

/// Specification kept by a supervisor. Contains a panic when the user's arguments are dropped.
struct StoredSpec<S: GenServer>(Option<ChildSpec<S>>);

impl<S: GenServer> Drop for StoredSpec<S> {
    fn drop(&mut self) {
        let spec = self.0.take();
        contain("the destructor of a child's arguments", || drop(spec));
    }
}

impl<S: GenServer> Clone for ChildSpec<S> {
    fn clone(&self) -> Self {
        Self {
            id: self.id.clone(),
            fallback_id: self.fallback_id,
            label: self.label.clone(),
            args: self.args.clone(),
            name: self.name.clone(),
            start_timeout: self.start_timeout,
            restart: self.restart,
            shutdown: self.shutdown,
            kind: self.kind,
            is_significant: self.is_significant,
            backoff: self.backoff.clone(),
            mailbox: self.mailbox,
            hibernate_after: self.hibernate_after,
            starts: self.starts,
            launcher: self.launcher,
        }
    }
}

impl<S> Clone for ChildName<S> {
    fn clone(&self) -> Self {
        match self {
            Self::OnNode(name) => Self::OnNode(*name),
            Self::Via(via) => Self::Via(via.clone()),
        }
    }
}

impl<S: GenServer> fmt::Debug for ChildSpec<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ChildSpec")
            .field("id", &self.child_id())
            .field("restart", &self.restart)
            .field("shutdown", &self.shutdown)
            .finish_non_exhaustive()
    }
}

/// Conversion into a [`ChildSpec`]: everything that a node or a supervisor can start.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be started",
    note = "a server is started from its child specification: write `Server::child(args)`"
)]
pub trait IntoChild {
    /// Type of the server.
    type Server: GenServer;

    /// Makes the specification.
    fn into_child(self) -> ChildSpec<Self::Server>;
}

impl<S: GenServer> IntoChild for ChildSpec<S> {
    type Server = S;

    fn into_child(self) -> ChildSpec<S> {
        self
    }
}

/// Spawns a child on a node, linked to its parent. The last argument is the number of starts so far.
pub(crate) type Factory = Arc<dyn Fn(&Node, ProcessId, u32) -> Result<Starting, StartError> + Send + Sync>;

/// Type-erased child specification. Its factory can be called repeatedly.
#[derive(Clone)]
pub(crate) struct Child {
    pub(crate) id: Cow<'static, str>,
    pub(crate) fallback_id: Option<Box<str>>,
    /// Type name of its server.
    pub(crate) type_name: fn() -> &'static str,
    pub(crate) restart: Restart,
    pub(crate) shutdown: Shutdown,
    pub(crate) kind: ChildKind,
    pub(crate) is_significant: bool,
    pub(crate) backoff: Option<Box<Backoff>>,
    /// Number of starts, including failed ones.
    pub(crate) starts: u32,
    pub(crate) factory: Factory,
}

impl Child {
    /// Takes its fallback id if a different child has its id. `holder_of` finds the child with an id.
    pub(crate) fn avoid_taken_id<'a>(&mut self, holder_of: impl FnOnce(&str) -> Option<&'a Child>) {
        if let Some(fallback) = &self.fallback_id
            && holder_of(&self.id).is_some_and(|holder| holder.fallback_id != self.fallback_id)
        {
            self.id = fallback.to_string().into();
        }
    }

    /// Starts the child and counts the start. It stops waiting for `init` when the supervisor is asked to
    /// stop.
    ///
    /// A panic in the code of the child's arguments or name is a failed start, and does not end the
    /// supervisor.
    pub(crate) async fn start(
        &mut self,
        node: &Node,
        supervisor: ProcessId,
    ) -> Result<ProcessId, StartError> {
        self.starts = self.starts.saturating_add(1);
        let slot = process_table::slot(supervisor);
        if slot.is_stopping() {
            return Err(StartError::Exited(Exit::Shutdown));
        }
        let starting =
            catch(|| (self.factory)(node, supervisor, self.starts)).map_err(StartError::Exited)??;
        // The request is a signal, which wakes the supervisor: no other waker is needed.
        let asked_to_stop = poll_fn(|_| if slot.is_stopping() { Poll::Ready(()) } else { Poll::Pending });
        // The box keeps this large future out of the memory of each message to a supervisor.
        Box::pin(starting.finish_unless(asked_to_stop, self.shutdown)).await
    }

    /// Drops the factory, and with it the arguments, of a child that is never restarted.
    pub(crate) fn without_factory(self) -> Self {
        static NO_FACTORY: LazyLock<Factory> = LazyLock::new(|| Arc::new(|_, _, _| Err(StartError::Ignored)));
        Self { factory: NO_FACTORY.clone(), ..self }
    }
}

impl fmt::Debug for Child {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Child")
            .field("id", &self.id)
            .field("restart", &self.restart)
            .field("shutdown", &self.shutdown)
            .field("kind", &self.kind)
            .finish_non_exhaustive()
    }
}
