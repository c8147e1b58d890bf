//! A server controlled by the tests, and one that records registry events.

use std::sync::{Arc, Mutex, mpsc};

use throng_runtime::{
    Address, AlreadyRegistered, Ctx, Down, Exit, GenServer, Handled, Handler, Init, Message, Node, OnExit,
    Pid, ProcessId, Registry, RegistryEvent,
};

/// A server that runs what it is sent.
pub(crate) struct Actor;

impl GenServer for Actor {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Actor)
    }
}

pub(crate) type Work<R> = Box<dyn FnOnce(&mut Ctx<Actor>) -> R + Send>;

pub(crate) struct Do<R>(pub(crate) Work<R>);

impl<R: Send + 'static> Message for Do<R> {
    type Reply = R;
}

impl<R: Send + 'static> Handler<Do<R>> for Actor {
    async fn handle(&mut self, Do(work): Do<R>, ctx: &mut Ctx<Self>) -> Handled<Do<R>> {
        Ok(work(ctx))
    }
}

pub(crate) async fn within<R: Send + 'static>(
    actor: Pid<Actor>,
    work: impl FnOnce(&mut Ctx<Actor>) -> R + Send + 'static,
) -> R {
    actor.call(Do(Box::new(work))).await.unwrap()
}

pub(crate) async fn actor(node: &Node) -> Pid<Actor> {
    node.start(Actor::child(())).await.unwrap()
}

/// Has the actor register itself in `registry`.
pub(crate) async fn register(
    actor: Pid<Actor>,
    registry: &Registry<&'static str, u32>,
    key: &'static str,
    value: u32,
) -> Result<(), AlreadyRegistered> {
    let registry = registry.clone();
    within(actor, move |ctx| registry.register(ctx, key, value)).await
}

pub(crate) async fn kill(node: &Node, actor: Pid<Actor>) {
    node.exit(actor, Exit::Kill);
    node.wait(actor).await;
}

pub(crate) type Event = RegistryEvent<&'static str, u32>;

/// Records registry events and the exits of monitored processes, in order.
pub(crate) struct Listener(Vec<Received>);

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Received {
    Event(Event),
    Down(ProcessId),
}

impl GenServer for Listener {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Listener(Vec::new()))
    }
}

impl Handler<Event> for Listener {
    async fn handle(&mut self, event: Event, _: &mut Ctx<Self>) -> Handled<Event> {
        self.0.push(Received::Event(event));
        Ok(())
    }
}

impl Handler<Down> for Listener {
    async fn handle(&mut self, down: Down, _: &mut Ctx<Self>) -> Handled<Down> {
        self.0.push(Received::Down(down.pid));
        Ok(())
    }
}

type SetupFn = Box<dyn FnOnce(&Ctx<Listener>) + Send>;

pub(crate) struct Setup(SetupFn);

impl Message for Setup {
    type Reply = ();
}

impl Handler<Setup> for Listener {
    async fn handle(&mut self, Setup(work): Setup, ctx: &mut Ctx<Self>) -> Handled<Setup> {
        work(ctx);
        Ok(())
    }
}

struct TakeReceived;

impl Message for TakeReceived {
    type Reply = Vec<Received>;
}

impl Handler<TakeReceived> for Listener {
    async fn handle(&mut self, _: TakeReceived, _: &mut Ctx<Self>) -> Handled<TakeReceived> {
        Ok(std::mem::take(&mut self.0))
    }
}

/// Starts a listener and runs a setup closure in it.
pub(crate) async fn listener(
    node: &Node,
    setup: impl FnOnce(&Ctx<Listener>) + Send + 'static,
) -> Pid<Listener> {
    let listener = node.start(Listener::child(())).await.unwrap();
    listener.call(Setup(Box::new(setup))).await.unwrap();
    listener
}

/// Returns the events received since the previous call.
pub(crate) async fn received(listener: Pid<Listener>) -> Vec<Received> {
    listener.call(TakeReceived).await.unwrap()
}

pub(crate) fn registered(actor: Pid<Actor>, key: &'static str, value: u32) -> Received {
    Received::Event(RegistryEvent::Registered { key, process: actor.id(), value })
}

pub(crate) fn unregistered(actor: Pid<Actor>, key: &'static str) -> Received {
    Received::Event(RegistryEvent::Unregistered { key, process: actor.id() })
}

pub(crate) fn gone(actor: Pid<Actor>, key: &'static str) -> Received {
    Received::Event(RegistryEvent::Down { key, process: actor.id() })
}

/// Keeps a dying process from going on: it waits in its exit hook until the gate is opened.
pub(crate) struct Gate {
    reached: mpsc::Sender<()>,
    open: Mutex<mpsc::Receiver<()>>,
}

impl Gate {
    /// Returns the gate, a signal that a process has reached it, and a handle that opens it.
    pub(crate) fn new() -> (Arc<Self>, mpsc::Receiver<()>, mpsc::Sender<()>) {
        let (reached, is_reached) = mpsc::channel();
        let (opens, open) = mpsc::channel();
        (Arc::new(Self { reached, open: Mutex::new(open) }), is_reached, opens)
    }
}

impl OnExit for Gate {
    fn process_exited(&self, _: ProcessId, _: &Exit) {
        self.reached.send(()).unwrap();
        self.open.lock().unwrap().recv().unwrap();
    }
}
