//! A server controlled by the tests, which reports its callbacks.

use std::{future::Future, pin::Pin, sync::Arc};

use throng_runtime::{
    Address, ChildSpec, Ctx, Down, Exit, Exited, GenServer, Halt, Handled, Handler, IdleTimeout, Init,
    InitError, Message, Node, Pid,
};
use tokio::sync::mpsc;

pub(crate) type EventLog = mpsc::UnboundedReceiver<String>;
type Action<R> = Box<dyn FnOnce(&mut Actor, &mut Ctx<Actor>) -> R + Send>;
type BoxFuture<R> = Pin<Box<dyn Future<Output = R> + Send>>;

/// An actor's `init` and `terminate` callbacks. The actor always emits `init` and `terminate (reason)`.
#[derive(Clone)]
pub(crate) struct ActorScript {
    log: mpsc::UnboundedSender<String>,
    init: Arc<InitFn>,
    terminate_fn: Arc<TerminateFn>,
}

type InitFn = dyn Fn(&mut Ctx<Actor>) -> BoxFuture<Result<(), InitError>> + Send + Sync;
type TerminateFn = dyn Fn() -> BoxFuture<()> + Send + Sync;

pub(crate) struct Actor {
    log: mpsc::UnboundedSender<String>,
    terminate_fn: Arc<TerminateFn>,
}

impl ActorScript {
    pub(crate) fn new() -> (Self, EventLog) {
        let (log, events) = mpsc::unbounded_channel();
        let script = Self {
            log,
            init: Arc::new(|_| Box::pin(async { Ok(()) })),
            terminate_fn: Arc::new(|| Box::pin(async {})),
        };
        (script, events)
    }

    /// What `init` does.
    pub(crate) fn init<F: Future<Output = Result<(), InitError>> + Send + 'static>(
        self,
        init: impl Fn(&mut Ctx<Actor>) -> F + Send + Sync + 'static,
    ) -> Self {
        Self { init: Arc::new(move |ctx| Box::pin(init(ctx))), ..self }
    }

    /// What `terminate` does.
    pub(crate) fn terminate<F: Future<Output = ()> + Send + 'static>(
        self,
        terminate_fn: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self {
        Self { terminate_fn: Arc::new(move || Box::pin(terminate_fn())), ..self }
    }

    pub(crate) fn trapping(self) -> Self {
        self.init(|ctx| {
            ctx.trap_exits();
            async { Ok(()) }
        })
    }

    pub(crate) fn child(self) -> ChildSpec<Actor> {
        Actor::child(self)
    }
}

impl GenServer for Actor {
    type Args = ActorScript;

    async fn init(script: ActorScript, ctx: &mut Ctx<Self>) -> Init<Self> {
        let actor = Self { log: script.log, terminate_fn: script.terminate_fn };
        actor.emit("init");
        (script.init)(ctx).await?;
        Ok(actor)
    }

    async fn terminate(&mut self, reason: &Exit, _: &mut Ctx<Self>) {
        self.emit(format!("terminate ({reason})"));
        (self.terminate_fn)().await;
    }
}

impl Drop for Actor {
    fn drop(&mut self) {
        self.emit("dropped");
    }
}

impl Actor {
    pub(crate) fn emit(&self, event: impl Into<String>) {
        // An error means that the test listens no more.
        let _ = self.log.send(event.into());
    }
}

/// Emits an event.
#[derive(Clone)]
pub(crate) struct Emit(pub(crate) &'static str);

impl Message for Emit {
    type Reply = ();
}

impl Handler<Emit> for Actor {
    async fn handle(&mut self, Emit(event): Emit, _: &mut Ctx<Self>) -> Handled<Emit> {
        self.emit(event);
        Ok(())
    }
}

/// Runs a closure as the handler.
pub(crate) struct Do<R>(Action<Result<R, Halt>>);

impl<R: Send + 'static> Message for Do<R> {
    type Reply = R;
}

impl<R: Send + 'static> Handler<Do<R>> for Actor {
    async fn handle(&mut self, Do(action): Do<R>, ctx: &mut Ctx<Self>) -> Handled<Do<R>> {
        action(self, ctx)
    }
}

pub(crate) fn act<R>(
    action: impl FnOnce(&mut Actor, &mut Ctx<Actor>) -> Result<R, Halt> + Send + 'static,
) -> Do<R> {
    Do(Box::new(action))
}

/// Has the actor end with this reason.
pub(crate) fn stop(reason: Exit) -> Do<()> {
    act(|_, ctx| {
        ctx.stop(reason);
        Ok(())
    })
}

/// Has the actor drop something.
pub(crate) fn take(what: impl Send + 'static) -> Do<()> {
    act(|_, _| {
        drop(what);
        Ok(())
    })
}

/// Has the actor wait for a future.
pub(crate) struct Await(BoxFuture<()>);

impl Message for Await {
    type Reply = ();
}

impl Handler<Await> for Actor {
    async fn handle(&mut self, Await(work): Await, _: &mut Ctx<Self>) -> Handled<Await> {
        work.await;
        self.emit("awaited");
        Ok(())
    }
}

pub(crate) fn wait_for(work: impl Future<Output = ()> + Send + 'static) -> Await {
    Await(Box::pin(work))
}

type Work<R> =
    Box<dyn for<'a> FnOnce(&'a mut Ctx<Actor>) -> Pin<Box<dyn Future<Output = R> + Send + 'a>> + Send>;

/// Runs an async closure with the actor's context.
pub(crate) struct With<R>(Work<R>);

impl<R: Send + 'static> Message for With<R> {
    type Reply = R;
}

impl<R: Send + 'static> Handler<With<R>> for Actor {
    async fn handle(&mut self, With(work): With<R>, ctx: &mut Ctx<Self>) -> Handled<With<R>> {
        Ok(work(ctx).await)
    }
}

/// Runs `work` in `actor` and returns its result.
pub(crate) async fn with<R: Send + 'static>(
    actor: Pid<Actor>,
    work: impl for<'a> FnOnce(&'a mut Ctx<Actor>) -> Pin<Box<dyn Future<Output = R> + Send + 'a>> + Send + 'static,
) -> R {
    actor.call(with_ctx(work)).no_timeout().await.unwrap()
}

pub(crate) fn with_ctx<R>(
    work: impl for<'a> FnOnce(&'a mut Ctx<Actor>) -> Pin<Box<dyn Future<Output = R> + Send + 'a>> + Send + 'static,
) -> With<R> {
    With(Box::new(work))
}

impl Handler<Down> for Actor {
    async fn handle(&mut self, down: Down, _: &mut Ctx<Self>) -> Handled<Down> {
        self.emit(format!("down ({})", down.reason));
        Ok(())
    }
}

impl Handler<Exited> for Actor {
    async fn handle(&mut self, exited: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        self.emit(format!("exited ({})", exited.reason));
        Ok(())
    }
}

impl Handler<IdleTimeout> for Actor {
    async fn handle(&mut self, _: IdleTimeout, _: &mut Ctx<Self>) -> Handled<IdleTimeout> {
        self.emit("idle");
        Ok(())
    }
}

pub(crate) async fn start(node: &Node) -> (Pid<Actor>, EventLog) {
    start_with(node, |script| script).await
}

/// Starts an actor and consumes its `init` event.
pub(crate) async fn start_with(
    node: &Node,
    configure: impl FnOnce(ActorScript) -> ActorScript,
) -> (Pid<Actor>, EventLog) {
    let (script, mut events) = ActorScript::new();
    let actor = node.start(configure(script).child()).await.unwrap();
    assert_eq!(next_event(&mut events).await, "init");
    (actor, events)
}

/// Returns the next event, or `"gone"` once the actor has exited and the log is empty.
pub(crate) async fn next_event(events: &mut EventLog) -> String {
    events.recv().await.unwrap_or_else(|| "gone".into())
}

/// Collects all events until the actor has exited.
pub(crate) async fn remaining_events(events: &mut EventLog) -> Vec<String> {
    let mut all = Vec::new();
    while let Some(event) = events.recv().await {
        all.push(event);
    }
    all
}

/// A round trip: everything that was sent before has been handled.
pub(crate) async fn sync(actor: Pid<Actor>) {
    actor.call(act(|_, _| Ok(()))).await.unwrap();
}
