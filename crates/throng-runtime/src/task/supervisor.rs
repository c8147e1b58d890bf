//! Task supervisors: tasks as part of a supervision tree.

use std::{borrow::Cow, collections::HashSet, convert::identity, time::Duration};

use super::{
    Task,
    job::Job,
    stream::TaskStream,
    stream_starter::{StartTarget, Starter},
};
use crate::{
    address::Address,
    exit::{Exit, IntoExit},
    observe::panics::contain,
    pid::ProcessId,
    process::{self, Ctx},
    server::{Exited, GenServer, Handled, Handler, Init, Message},
    supervisor::{ChildError, ChildSpec, Shutdown, stop},
};

/// How tasks are stopped.
const SHUTDOWN: Shutdown = Shutdown::After(Duration::from_secs(5));

/// A supervisor for tasks, which makes them part of the supervision tree.
///
/// Tasks are never restarted. For work that should be restarted, write a server and start it under a
/// [`DynamicSupervisor`](crate::DynamicSupervisor). On shutdown the supervisor stops all tasks at the same
/// time: it asks each to shut down, and kills it after 5 s.
///
/// ```
/// # use throng_runtime::{Name, Node, Supervisor, TaskSupervisor, TaskSupervisorClient};
/// const MAILS: Name<TaskSupervisor> = Name::new("mails");
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("example");
/// node.start(Supervisor::one_for_one("tree").child(TaskSupervisor::new("mails").name(MAILS))).await?;
///
/// let mails = node.via(MAILS);
/// // Fire and forget.
/// mails.start_child(async { println!("sent") }).await?;
/// // With a result.
/// let task = mails.task_nolink(async { 6 * 7 }).await?;
/// assert_eq!(task.await.unwrap(), 42);
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct TaskSupervisor {
    children_max: usize,
    children: HashSet<ProcessId>,
}

/// Start arguments of a [`TaskSupervisor`], set by the methods of `ChildSpec<TaskSupervisor>`.
#[derive(Clone, Debug)]
pub struct TaskSupervisorFlags {
    children_max: usize,
}

impl TaskSupervisor {
    /// Makes the specification of a task supervisor.
    pub fn new(id: impl Into<Cow<'static, str>>) -> ChildSpec<Self> {
        ChildSpec::supervisor(id, TaskSupervisorFlags { children_max: usize::MAX })
    }
}

impl ChildSpec<TaskSupervisor> {
    /// Limits the number of tasks. Default: unlimited.
    pub fn max_children(mut self, children: usize) -> Self {
        self.args.children_max = children;
        self
    }
}

/// Starting tasks: each function waits until the supervisor has started the task.
impl TaskSupervisor {
    /// Starts a task without a result to await. Its output can be an exit reason.
    ///
    /// # Errors
    ///
    /// [`ChildError::MaxChildren`], [`ChildError::Supervisor`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the task is started all the same.
    pub async fn start_child<F>(supervisor: &impl Address<Self>, work: F) -> Result<ProcessId, ChildError>
    where
        F: Future<Output: IntoExit> + Send + 'static,
    {
        let code = Box::pin(process::raw_code(identity, work, IntoExit::into_exit));
        let job = Job::new::<F>(None, None, size_of::<F>(), code);
        supervisor.call(StartTask(job)).no_timeout().await?
    }

    /// Starts a task linked to the caller: if either crashes, so does the other.
    ///
    /// The task runs on when the caller ends normally. If the caller ends before the task has started, the
    /// task is not started.
    ///
    /// # Errors
    ///
    /// [`ChildError::MaxChildren`], where OTP raises; [`ChildError::Supervisor`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future discards the handle: a task that has started runs on, one that has not is not
    /// started.
    pub async fn task<S, F>(
        supervisor: &impl Address<Self>,
        ctx: &Ctx<S>,
        work: F,
    ) -> Result<Task<F::Output>, ChildError>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        Self::start(supervisor, Some(ctx.id()), work).await
    }

    /// Starts a task that is not linked to the caller: it outlives the caller, and a crash only reaches the
    /// code that awaits it.
    ///
    /// # Errors
    ///
    /// As [`task`](TaskSupervisor::task).
    ///
    /// # Cancel safety
    ///
    /// As [`task`](TaskSupervisor::task).
    pub async fn task_nolink<F>(
        supervisor: &impl Address<Self>,
        work: F,
    ) -> Result<Task<F::Output>, ChildError>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        Self::start(supervisor, None, work).await
    }

    pub(super) async fn start<F>(
        supervisor: &impl Address<Self>,
        owner: Option<ProcessId>,
        work: F,
    ) -> Result<Task<F::Output>, ChildError>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let (job, waiting) = Job::with_result(owner, work);
        let id = supervisor.call(StartTask(job)).no_timeout().await??;
        Ok(Task { id, owner, waiting })
    }

    /// As [`Ctx::async_stream`], with the tasks under the supervisor.
    ///
    /// An element that exceeds [`max_children`](ChildSpec::max_children) is an error, and so is every element
    /// while the supervisor does not run.
    pub fn async_stream<I, F, Fut>(
        supervisor: impl Address<Self> + 'static,
        input: I,
        work: F,
    ) -> TaskStream<I::IntoIter, F, Fut::Output>
    where
        I: IntoIterator<Item: Send + 'static>,
        F: Fn(I::Item) -> Fut + Send + Sync + 'static,
        Fut: Future<Output: Send + 'static> + Send + 'static,
    {
        TaskStream::new(starter(supervisor, true), input.into_iter(), work)
    }

    /// As [`async_stream`](TaskSupervisor::async_stream), without links: a crash is an error element of the
    /// stream.
    pub fn async_stream_nolink<I, F, Fut>(
        supervisor: impl Address<Self> + 'static,
        input: I,
        work: F,
    ) -> TaskStream<I::IntoIter, F, Fut::Output>
    where
        I: IntoIterator<Item: Send + 'static>,
        F: Fn(I::Item) -> Fut + Send + Sync + 'static,
        Fut: Future<Output: Send + 'static> + Send + 'static,
    {
        TaskStream::new(starter(supervisor, false), input.into_iter(), work)
    }

    /// Lists its tasks, in no particular order.
    ///
    /// # Errors
    ///
    /// The supervisor is not there.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer, nothing else.
    pub async fn children(supervisor: &impl Address<Self>) -> Result<Vec<ProcessId>, ChildError> {
        Ok(supervisor.call(ListTasks).no_timeout().await?)
    }

    /// Stops a task and waits until it has ended.
    ///
    /// # Errors
    ///
    /// [`ChildError::NotFound`], [`ChildError::Supervisor`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the task is stopped all the same.
    pub async fn terminate_child(supervisor: &impl Address<Self>, task: ProcessId) -> Result<(), ChildError> {
        supervisor.call(TerminateTask(task)).no_timeout().await?
    }
}

fn starter(supervisor: impl Address<TaskSupervisor> + 'static, linked: bool) -> Starter {
    // If the message is not delivered, dropping the job informs the stream.
    let send = move |job| drop(supervisor.cast(RunTask(job)));
    Starter { linked, target: StartTarget::Supervisor(Box::new(send)) }
}

impl GenServer for TaskSupervisor {
    type Args = TaskSupervisorFlags;

    // Unlike the trait's default, it compiles this server here, and not in each crate that uses it.
    #[inline(never)]
    fn child(flags: TaskSupervisorFlags) -> ChildSpec<Self> {
        ChildSpec::new(flags)
    }

    async fn init(flags: TaskSupervisorFlags, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        Ok(Self { children_max: flags.children_max, children: HashSet::new() })
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        let children = self.children.drain().map(|task| (task, SHUTDOWN)).collect();
        stop::stop_all(ctx.id(), children).await;
    }
}

impl TaskSupervisor {
    fn run(&mut self, job: Job, ctx: &Ctx<Self>) -> Result<ProcessId, ChildError> {
        // A panic when the task's future is dropped must not end the supervisor.
        if !job.is_wanted() {
            // The caller has gone or cancelled, so the answer is not received.
            contain("the destructor of an unstarted task", || drop(job));
            return Err(ChildError::NotFound);
        }
        if self.children.len() >= self.children_max {
            let error = ChildError::MaxChildren(self.children_max);
            contain("the destructor of an unstarted task", || job.refuse(error.clone().into()));
            return Err(error);
        }
        let task = job.start_under(ctx.node(), ctx.id());
        self.children.insert(task);
        Ok(task)
    }
}

#[diagnostic::do_not_recommend]
impl Handler<Exited> for TaskSupervisor {
    async fn handle(&mut self, exited: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        if let Some(task) = exited.pid.filter(|_| exited.by_link) {
            self.children.remove(&task);
        }
        Ok(())
    }
}

struct StartTask(Job);

impl Message for StartTask {
    type Reply = Result<ProcessId, ChildError>;
}

#[diagnostic::do_not_recommend]
impl Handler<StartTask> for TaskSupervisor {
    async fn handle(&mut self, StartTask(job): StartTask, ctx: &mut Ctx<Self>) -> Handled<StartTask> {
        Ok(self.run(job, ctx))
    }
}

/// Like [`StartTask`], without a reply: a stream learns of failures through the job.
struct RunTask(Job);

impl Message for RunTask {
    type Reply = ();
}

#[diagnostic::do_not_recommend]
impl Handler<RunTask> for TaskSupervisor {
    async fn handle(&mut self, RunTask(job): RunTask, ctx: &mut Ctx<Self>) -> Handled<RunTask> {
        drop(self.run(job, ctx));
        Ok(())
    }
}

struct ListTasks;

impl Message for ListTasks {
    type Reply = Vec<ProcessId>;
}

#[diagnostic::do_not_recommend]
impl Handler<ListTasks> for TaskSupervisor {
    async fn handle(&mut self, _: ListTasks, _: &mut Ctx<Self>) -> Handled<ListTasks> {
        Ok(self.children.iter().copied().collect())
    }
}

struct TerminateTask(ProcessId);

impl Message for TerminateTask {
    type Reply = Result<(), ChildError>;
}

#[diagnostic::do_not_recommend]
impl Handler<TerminateTask> for TaskSupervisor {
    async fn handle(
        &mut self,
        TerminateTask(task): TerminateTask,
        ctx: &mut Ctx<Self>,
    ) -> Handled<TerminateTask> {
        if !self.children.remove(&task) {
            return Ok(Err(ChildError::NotFound));
        }
        stop::stop(ctx.id(), task, SHUTDOWN).await;
        Ok(Ok(()))
    }
}
