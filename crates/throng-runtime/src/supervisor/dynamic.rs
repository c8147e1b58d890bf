//! Dynamic supervisors: children that are started on demand, without an order.

use std::{borrow::Cow, collections::HashMap, time::Duration};

use super::{
    AutoShutdown, ChildCount, ChildError, ChildInfo, ChildSpec, ChildStatus, IntoChild, Restart,
    child::Child,
    intensity::RestartLimit,
    is_stopping, report,
    requests::{CountChildren, StartChild, WhichChildren, request},
    retry::{PendingRetry, RetryRestart, RetryScheduler},
    stop,
    strategy::ChildExit,
};
use crate::{
    address::Address,
    error::StartError,
    exit::Exit,
    node::Node,
    pid::{Pid, ProcessId},
    process::{self, Ctx},
    process_table, scheduler,
    server::{Exited, GenServer, Handled, Handler, Init, InitError, Message},
    util::sliding_window::SlidingWindow,
};

/// A supervisor whose children are started on demand: rooms, sessions, connections.
///
/// It starts without children and restarts each on its own (one for one). All children share one restart
/// limit, so a child that crashes repeatedly makes the supervisor give up and stops all others. Choose a
/// limit that fits the number of children, or [give each child its
/// own](ChildSpec::<DynamicSupervisor>::per_child_restarts). On shutdown all children are stopped at the same
/// time.
///
/// ```
/// # use throng_runtime::{Ctx, GenServer, Init, Name, Node, Supervisor};
/// # use throng_runtime::{DynamicSupervisor, DynamicSupervisorClient};
/// struct Room;
/// impl GenServer for Room {
///     type Args = &'static str;
///     async fn init(_name: &'static str, _: &mut Ctx<Self>) -> Init<Self> {
///         Ok(Room)
///     }
/// }
///
/// const ROOMS: Name<DynamicSupervisor> = Name::new("rooms");
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("example");
/// node.start(Supervisor::one_for_one("tree").child(DynamicSupervisor::new("rooms").name(ROOMS))).await?;
///
/// let rooms = node.via(ROOMS);
/// let lobby = rooms.start_child(Room::child("lobby")).await?;
/// assert_eq!(rooms.count_children().await?.active, 1);
/// rooms.terminate_child(lobby).await?;
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct DynamicSupervisor {
    children_max: usize,
    restarts: SlidingWindow,
    per_child: Option<RestartLimit>,
    retries: RetryScheduler,
    children: HashMap<ProcessId, DynamicChild>,
}

/// Start arguments of a [`DynamicSupervisor`], set by the methods of `ChildSpec<DynamicSupervisor>`.
#[derive(Clone, Debug)]
pub struct DynamicSupervisorFlags {
    children_max: usize,
    shared: Option<RestartLimit>,
    per_child: Option<RestartLimit>,
}

#[derive(Debug)]
struct DynamicChild {
    /// For a temporary child without its factory, as it is never restarted.
    child: Child,
    /// Allocated at the first restart, as most children are never restarted.
    restarts: Option<Box<RestartState>>,
}

/// Restart state of a child.
#[derive(Debug, Default)]
struct RestartState {
    /// Consecutive failed starts.
    failures: u32,
    /// The scheduled attempt after a failed restart. Until one succeeds, the child is known by its old pid.
    pending: Option<PendingRetry>,
    /// Restarts counted against the child's own limit, if it has one.
    window: Option<SlidingWindow>,
}

impl DynamicSupervisor {
    /// Makes the specification of a dynamic supervisor.
    pub fn new(id: impl Into<Cow<'static, str>>) -> ChildSpec<Self> {
        let flags = DynamicSupervisorFlags { children_max: usize::MAX, shared: None, per_child: None };
        ChildSpec::supervisor(id, flags)
    }
}

impl ChildSpec<DynamicSupervisor> {
    /// Limits the number of children, including those that are being restarted. Default: unlimited.
    pub fn max_children(mut self, children: usize) -> Self {
        self.args.children_max = children;
        self
    }

    /// Limits the restarts of all children together within `period`. Default: three in five seconds;
    /// `usize::MAX` is no limit.
    ///
    /// With one more, the supervisor gives up: it stops all children and ends.
    pub fn max_restarts(mut self, restarts: usize, period: Duration) -> Self {
        self.args.shared = Some(RestartLimit { restarts, period });
        self
    }

    /// Limits the restarts of each child within `period`.
    ///
    /// A child that exceeds its limit is reported and deleted; the others are not affected.
    ///
    /// The shared limit then applies only if it is set with
    /// [`max_restarts`](ChildSpec::<DynamicSupervisor>::max_restarts).
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use throng_runtime::DynamicSupervisor;
    /// // One broken room of ten thousand is dropped when it crashes for the fourth time in a minute.
    /// let rooms = DynamicSupervisor::new("rooms").per_child_restarts(3, Duration::from_secs(60));
    /// ```
    pub fn per_child_restarts(mut self, restarts: usize, period: Duration) -> Self {
        self.args.per_child = Some(RestartLimit { restarts, period });
        self
    }
}

impl DynamicSupervisorFlags {
    /// The shared limit. Children with their own limits share one only if it was set.
    fn shared(&self) -> RestartLimit {
        match (self.shared, self.per_child) {
            (Some(limit), _) => limit,
            (None, Some(own)) => RestartLimit { restarts: usize::MAX, ..own },
            (None, None) => RestartLimit::default(),
        }
    }

    /// Refuses invalid settings before anything starts.
    fn check(&self) -> Result<(), StartError> {
        self.shared().check()?;
        self.per_child.map_or(Ok(()), RestartLimit::check)
    }
}

/// Requests to a running dynamic supervisor. They have no timeout. The supervisor starts one child at a time.
impl DynamicSupervisor {
    /// Starts a child and waits until its `init` is done.
    ///
    /// # Errors
    ///
    /// [`ChildError::MaxChildren`], [`ChildError::Start`] (the child is not kept),
    /// [`ChildError::Supervisor`]. An invalid specification, such as that of a
    /// [significant](ChildSpec::significant) child, is refused without asking the supervisor.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the child is started all the same.
    pub async fn start_child<S: GenServer>(
        supervisor: &impl Address<Self>,
        child: impl IntoChild<Server = S>,
    ) -> Result<Pid<S>, ChildError> {
        let child = child.into_child().erase();
        child.check(AutoShutdown::Never).map_err(ChildError::Start)?;
        request(supervisor, StartChild(child)).await?.map(Pid::of)
    }

    /// Returns the process registered under the child's name, or starts the child: a room, cart or session by
    /// its key.
    ///
    /// Concurrent calls for the same name start one process, and all receive its pid when its `init` is done.
    /// If the holder of the name is stopping, they wait until it has ended, and then receive its successor.
    /// So a child's `init` and `terminate` should not wait for a process that calls this for the same name.
    ///
    /// ```
    /// # use throng_runtime::{Ctx, DynamicSupervisor, DynamicSupervisorClient, GenServer, Init, Node, Registry};
    /// # struct Room;
    /// # impl GenServer for Room { type Args = String; async fn init(_: String, _: &mut Ctx<Self>) -> Init<Self> { Ok(Room) } }
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = Node::new("example");
    /// let names = Registry::<String>::new();
    /// let rooms = node.start(DynamicSupervisor::new("rooms")).await?;
    ///
    /// let room = |name: &str| Room::child(name.to_owned()).via(names.via(name.to_owned()));
    /// let lobby = rooms.find_or_start_child(room("lobby")).await?;
    /// assert_eq!(rooms.find_or_start_child(room("lobby")).await?, lobby);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// As [`start_child`](DynamicSupervisor::start_child). A child without a name is [`StartError::Invalid`],
    /// and a name that a server of another type holds is [`StartError::AlreadyStarted`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the child may be started all the same.
    pub async fn find_or_start_child<S: GenServer>(
        supervisor: &impl Address<Self>,
        child: impl IntoChild<Server = S>,
    ) -> Result<Pid<S>, ChildError> {
        let child = child.into_child();
        let node = supervisor.resolve().and_then(|supervisor| Node::of(supervisor.id()));
        let Some(node) = node else { return Self::start_child(supervisor, child).await };
        let Some(name) = child.resolve_name(&node) else {
            let why = "`find_or_start_child` needs a named child: use `.name(…)` or `.via(…)`";
            return Err(ChildError::Start(StartError::Invalid(why.to_owned())));
        };
        let mut refused_by = None;
        loop {
            match name.resolve().map(|holder| (holder, process_table::slot(holder.id()))) {
                // It would wait for itself.
                Some((holder, _)) if scheduler::current::id() == Some(holder.id()) => return Ok(holder),
                Some((holder, slot)) if slot.is_ending(holder.id()) => {
                    process::wait(holder.id()).await;
                }
                // The supervisor answers after that start, which may fail.
                Some((holder, slot)) if slot.is_in_init(holder.id()) && refused_by != Some(holder.id()) => {}
                Some((holder, _)) => return Ok(holder),
                None => {}
            }
            let started = Self::start_child(supervisor, child.clone()).await;
            let holder = match started {
                Err(ChildError::Start(StartError::AlreadyStarted { holder, .. })) => holder,
                // Another caller has started this child in the last free place.
                Err(ChildError::MaxChildren(_)) if let Some(holder) = name.resolve() => holder.id(),
                _ => return started,
            };
            // This is read first, because a holder that ends meanwhile does not resolve either.
            let is_of_other_type = name.resolve().is_none()
                && (name.naming().any_holder() == Some(holder) || refused_by == Some(holder));
            if !process_table::slot(holder).is_alive(holder) {
                // The name is free once the process has ended.
                process::wait(holder).await;
            } else if is_of_other_type {
                return started;
            }
            refused_by = Some(holder);
        }
    }

    /// Stops a child and deletes it. A child that is being restarted is known by its old pid.
    ///
    /// # Errors
    ///
    /// [`ChildError::NotFound`], [`ChildError::Supervisor`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the child is stopped all the same.
    pub async fn terminate_child(
        supervisor: &impl Address<Self>,
        child: impl Into<ProcessId>,
    ) -> Result<(), ChildError> {
        request(supervisor, TerminateProcess(child.into())).await?
    }

    /// Lists its children, in no particular order.
    ///
    /// # Errors
    ///
    /// The supervisor is not there.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer, nothing else.
    pub async fn which_children(supervisor: &impl Address<Self>) -> Result<Vec<ChildInfo>, ChildError> {
        request(supervisor, WhichChildren).await
    }

    /// Counts its children.
    ///
    /// # Errors
    ///
    /// The supervisor is not there.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer, nothing else.
    pub async fn count_children(supervisor: &impl Address<Self>) -> Result<ChildCount, ChildError> {
        request(supervisor, CountChildren).await
    }
}

impl GenServer for DynamicSupervisor {
    type Args = DynamicSupervisorFlags;

    // Unlike the trait's default, it compiles this server here, and not in each crate that uses it.
    #[inline(never)]
    fn child(flags: DynamicSupervisorFlags) -> ChildSpec<Self> {
        ChildSpec::new(flags)
    }

    async fn init(flags: DynamicSupervisorFlags, ctx: &mut Ctx<Self>) -> Init<Self> {
        flags.check().map_err(InitError::Start)?;
        ctx.trap_exits();
        Ok(Self {
            children_max: flags.children_max,
            restarts: flags.shared().window(),
            per_child: flags.per_child,
            retries: RetryScheduler::new(),
            children: HashMap::new(),
        })
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        let running = self.children.drain().filter(|(_, known)| !known.is_restarting());
        let running = running.map(|(pid, known)| (pid, known.child.shutdown)).collect();
        stop::stop_all(ctx.id(), running).await;
    }
}

impl DynamicChild {
    fn is_restarting(&self) -> bool {
        self.restarts.as_ref().is_some_and(|restarts| restarts.pending.is_some())
    }

    fn status(&self, pid: ProcessId) -> ChildStatus {
        if self.is_restarting() { ChildStatus::Restarting } else { ChildStatus::Running(pid) }
    }

    /// Counts a restart against the child's own limit; false if it exceeds the limit.
    fn admit_restart(&mut self, limit: Option<RestartLimit>) -> bool {
        let Some(limit) = limit else { return true };
        let window = &mut self.restarts.get_or_insert_default().window;
        window.get_or_insert_with(|| limit.window()).admit(scheduler::now())
    }

    /// Resets the failures after a successful start.
    fn started(&mut self) {
        if let Some(restarts) = &mut self.restarts {
            (restarts.failures, restarts.pending) = (0, None);
        }
    }
}

impl DynamicSupervisor {
    async fn restart(&mut self, old: ProcessId, ctx: &mut Ctx<Self>) {
        let Some(mut known) = self.children.remove(&old) else { return };
        if !known.admit_restart(self.per_child) {
            report::dropped(ctx.id(), &known.child);
            return;
        }
        if !self.restarts.admit(scheduler::now()) {
            report::gave_up(ctx.id(), &known.child);
            ctx.stop(Exit::Shutdown);
            return;
        }
        let started = known.child.start(ctx.node(), ctx.id()).await;
        let is_over =
            matches!(&started, Ok(_) | Err(StartError::Ignored | StartError::AlreadyStarted { .. }));
        if is_over && known.is_restarting() {
            report::recovered(ctx.id(), &known.child);
        }
        match started {
            Ok(new) => {
                known.started();
                self.children.insert(new, known);
            }
            // A child that ignores its start is deleted. So is one whose name another process has taken
            // meanwhile: retrying would only use up the shared limit.
            Err(StartError::Ignored) => {}
            Err(_) if is_stopping(ctx) => {}
            Err(error @ StartError::AlreadyStarted { .. }) => {
                report::replaced(ctx.id(), &known.child, &error)
            }
            Err(error) => {
                report::restart_failed(ctx.id(), &known.child, &error);
                self.retry_later(old, known, ctx);
            }
        }
    }

    fn retry_later(&mut self, old: ProcessId, mut known: DynamicChild, ctx: &Ctx<Self>) {
        let restarts = known.restarts.get_or_insert_default();
        restarts.failures = restarts.failures.saturating_add(1);
        restarts.pending = Some(self.retries.schedule(&known.child, old, restarts.failures, ctx));
        self.children.insert(old, known);
    }
}

#[diagnostic::do_not_recommend]
impl Handler<Exited> for DynamicSupervisor {
    async fn handle(&mut self, exited: Exited, ctx: &mut Ctx<Self>) -> Handled<Exited> {
        let Some(pid) = exited.pid.filter(|_| exited.by_link) else { return Ok(()) };
        let Some(known) = self.children.get(&pid) else { return Ok(()) };
        match ChildExit::of(known.child.restart, &exited.reason) {
            ChildExit::Restart => {
                report::ended(ctx.id(), &known.child, &exited.reason);
                self.restart(pid, ctx).await;
            }
            ChildExit::Keep | ChildExit::Delete => drop(self.children.remove(&pid)),
        }
        Ok(())
    }
}

/// Next attempt after a failed restart.
#[diagnostic::do_not_recommend]
impl Handler<RetryRestart<ProcessId>> for DynamicSupervisor {
    async fn handle(
        &mut self,
        retry: RetryRestart<ProcessId>,
        ctx: &mut Ctx<Self>,
    ) -> Handled<RetryRestart<ProcessId>> {
        let restarts = self.children.get(&retry.child).and_then(|known| known.restarts.as_ref());
        let pending = restarts.and_then(|restarts| restarts.pending.as_ref());
        if pending.is_some_and(|pending| pending.is_for(retry.attempt)) {
            self.restart(retry.child, ctx).await;
        }
        Ok(())
    }
}

#[diagnostic::do_not_recommend]
impl Handler<StartChild> for DynamicSupervisor {
    async fn handle(
        &mut self,
        StartChild(mut child): StartChild,
        ctx: &mut Ctx<Self>,
    ) -> Handled<StartChild> {
        if self.children.len() >= self.children_max {
            return Ok(Err(ChildError::MaxChildren(self.children_max)));
        }
        let started = child.start(ctx.node(), ctx.id()).await;
        if let Ok(pid) = &started {
            let is_temporary = child.restart == Restart::Temporary;
            let child = if is_temporary { child.without_factory() } else { child };
            self.children.insert(*pid, DynamicChild { child, restarts: None });
        }
        Ok(started.map_err(ChildError::Start))
    }
}

struct TerminateProcess(ProcessId);

impl Message for TerminateProcess {
    type Reply = Result<(), ChildError>;
}

#[diagnostic::do_not_recommend]
impl Handler<TerminateProcess> for DynamicSupervisor {
    async fn handle(
        &mut self,
        TerminateProcess(pid): TerminateProcess,
        ctx: &mut Ctx<Self>,
    ) -> Handled<TerminateProcess> {
        let Some(known) = self.children.remove(&pid) else { return Ok(Err(ChildError::NotFound)) };
        if known.is_restarting() {
            report::recovered(ctx.id(), &known.child);
        } else {
            let reason = stop::stop(ctx.id(), pid, known.child.shutdown).await;
            report::stopped(ctx.id(), &known.child, &reason);
        }
        Ok(Ok(()))
    }
}

#[diagnostic::do_not_recommend]
impl Handler<WhichChildren> for DynamicSupervisor {
    async fn handle(&mut self, _: WhichChildren, _: &mut Ctx<Self>) -> Handled<WhichChildren> {
        Ok(self.children.iter().map(|(pid, known)| ChildInfo::of(&known.child, known.status(*pid))).collect())
    }
}

#[diagnostic::do_not_recommend]
impl Handler<CountChildren> for DynamicSupervisor {
    async fn handle(&mut self, _: CountChildren, _: &mut Ctx<Self>) -> Handled<CountChildren> {
        Ok(self.children.iter().map(|(pid, known)| (&known.child, known.status(*pid))).collect())
    }
}
