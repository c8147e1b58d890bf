//! Supervisors: processes that start, restart and stop other processes.
//!
//! ```text
//!   start:    a ─► b ─► c       each is ready when the next begins
//!   b ends:   one_for_one  b        one_for_all  c a stop, a b c start        rest_for_one  c stops, b c start
//!   stop:     c ─► b ─► a       each is gone when the next is asked
//! ```
//!
//! A child that ends is restarted according to its [`Restart`](crate::Restart) setting, its siblings
//! according to the strategy. When the restarts within a period exceed the limit, the supervisor gives up: it
//! stops its children and ends with [`Exit::Shutdown`], and its own supervisor handles that. [`strategy`] and
//! [`intensity`] decide, and [`restart`] carries the decisions out.
//!
//! A supervisor handles one event at a time: while a child starts or stops, other requests wait.
//!
//! A supervisor is an ordinary server that traps exits. As in OTP, it watches its children by links, and uses
//! monitors to stop them. Unlike in OTP, it does not wait for a child's running `init` when it is told to
//! stop: a database that does not answer must not prevent the `terminate` of other children.
//!
//! A failed start returns one `StartError::Child` for each level of the tree, so the error shows the path to
//! the child.

pub(crate) mod child;
mod children;
mod client;
mod dynamic;
mod error;
mod flags;
mod intensity;
mod partition;
pub(crate) mod predecessor;
mod report;
mod requests;
mod restart;
mod retry;
pub(crate) mod stop;
mod strategy;

use std::{mem, ops::Range};

pub use self::{
    child::{ChildKind, ChildSpec, IntoChild, Restart, Shutdown},
    children::{ChildCount, ChildInfo, ChildStatus},
    client::{DynamicSupervisorClient, SupervisorClient},
    dynamic::{DynamicSupervisor, DynamicSupervisorFlags},
    error::ChildError,
    flags::SupervisorFlags,
    partition::{Partition, PartitionSupervisor, ResizeError},
    strategy::AutoShutdown,
};
use self::{children::Children, retry::RetryScheduler, strategy::Strategy};
use crate::{
    error::StartError,
    exit::Exit,
    pid::ProcessId,
    process::Ctx,
    process_table,
    server::{GenServer, Init, InitError},
    util::sliding_window::SlidingWindow,
};

/// A process that starts its children in order, restarts those that end, and stops them in reverse order.
///
/// Made by [`Supervisor::one_for_one`], [`Supervisor::one_for_all`] or [`Supervisor::rest_for_one`]: each
/// returns a [`ChildSpec`](crate::ChildSpec) that a [`Node`](crate::Node) or another supervisor starts.
///
/// ```
/// use std::time::Duration;
/// # use throng_runtime::{
/// #     Address, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Name, Node, Supervisor,
/// #     SupervisorClient,
/// # };
///
/// struct Count;
/// impl Message for Count {
///     type Reply = u64;
/// }
///
/// struct Counter(u64);
/// impl GenServer for Counter {
///     type Args = ();
///     async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> {
///         Ok(Counter(0))
///     }
/// }
/// impl Handler<Count> for Counter {
///     async fn handle(&mut self, _: Count, _: &mut Ctx<Self>) -> Handled<Count> {
///         self.0 += 1;
///         Ok(self.0)
///     }
/// }
///
/// const COUNTER: Name<Counter> = Name::new("counter");
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("example");
/// let tree = Supervisor::one_for_one("counters")
///     .max_restarts(3, Duration::from_secs(5))
///     .child(Counter::child(()).name(COUNTER));
/// let tree = node.start(tree).await?;
///
/// let first = node.whereis(COUNTER).expect("it was started");
/// node.via(COUNTER).call(Count).await?;
/// node.exit(first, Exit::Kill);
/// node.wait(first).await;
/// // A round trip to the supervisor: it has dealt with the end of its child.
/// assert_eq!(tree.count_children().await?.active, 1);
/// assert_eq!(node.via(COUNTER).call(Count).await?, 1, "a new incarnation counts from the start");
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct Supervisor {
    strategy: Strategy,
    restarts: SlidingWindow,
    auto_shutdown: AutoShutdown,
    retries: RetryScheduler,
    children: Children,
}

impl GenServer for Supervisor {
    type Args = SupervisorFlags;

    // Unlike the trait's default, it compiles this server here, and not in each crate that uses it.
    #[inline(never)]
    fn child(flags: SupervisorFlags) -> ChildSpec<Self> {
        ChildSpec::new(flags)
    }

    async fn init(flags: SupervisorFlags, ctx: &mut Ctx<Self>) -> Init<Self> {
        flags.check().map_err(InitError::Start)?;
        ctx.trap_exits();
        let mut supervisor = Self {
            strategy: flags.strategy,
            restarts: flags.restart_limit.window(),
            auto_shutdown: flags.auto_shutdown,
            retries: RetryScheduler::new(),
            children: Children::new(flags.children),
        };
        match supervisor.start_all(ctx).await {
            Ok(()) => Ok(supervisor),
            Err(error) => {
                supervisor.stop(0..supervisor.children.entry_count(), ctx).await;
                Err(InitError::Start(error))
            }
        }
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        self.stop(0..self.children.entry_count(), ctx).await;
    }
}

impl Supervisor {
    /// Starts all children. The first failure fails the supervisor's own start, without a retry.
    async fn start_all(&mut self, ctx: &Ctx<Self>) -> Result<(), StartError> {
        for at in 0..self.children.entry_count() {
            match self.start(at, ctx).await {
                Ok(_) => {}
                // A temporary child that ignores its start is deleted.
                Err(StartError::Ignored) if self.children[at].child.restart == Restart::Temporary => {
                    self.children.remove(at);
                }
                Err(StartError::Ignored) => {}
                Err(reason) => {
                    let id = self.children[at].child.id.clone().into_owned();
                    return Err(StartError::Child { id, reason: Box::new(reason) });
                }
            }
        }
        Ok(())
    }

    /// Starts one child and updates its status.
    async fn start(&mut self, at: usize, ctx: &Ctx<Self>) -> Result<ProcessId, StartError> {
        let started = self.children[at].child.start(ctx.node(), ctx.id()).await;
        let status = started.as_ref().map_or(ChildStatus::Stopped, |pid| ChildStatus::Running(*pid));
        self.children.set_status(at, status);
        match &started {
            Ok(_) | Err(StartError::Ignored) => self.forget_failures(at, ctx),
            Err(_) => self.children[at].failures = self.children[at].failures.saturating_add(1),
        }
        started
    }

    /// Resets the failures of a child that started, or that no longer has to.
    fn forget_failures(&mut self, at: usize, ctx: &Ctx<Self>) {
        let entry = &mut self.children[at];
        if mem::take(&mut entry.failures) > 0 {
            report::recovered(ctx.id(), &entry.child);
        }
    }

    /// Stops the running children of a group, one at a time, in reverse order.
    async fn stop(&mut self, group: Range<usize>, ctx: &Ctx<Self>) {
        for at in group.rev() {
            self.stop_one(at, ctx).await;
        }
    }

    async fn stop_one(&mut self, at: usize, ctx: &Ctx<Self>) {
        let Some(entry) = self.children.get(at) else { return };
        if let ChildStatus::Running(pid) = entry.status() {
            let reason = stop::stop(ctx.id(), pid, entry.child.shutdown).await;
            report::stopped(ctx.id(), &entry.child, &reason);
        }
        self.children.set_status(at, ChildStatus::Stopped);
        self.children[at].pending = None;
    }
}

/// Whether the supervisor has been asked to stop. Then it starts no more children and waits for no `init`.
fn is_stopping<S>(ctx: &Ctx<S>) -> bool {
    process_table::slot(ctx.id()).is_stopping()
}
