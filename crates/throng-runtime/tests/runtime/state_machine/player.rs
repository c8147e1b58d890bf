//! A state machine controlled by the tests, which reports its callbacks. Its states are strings.

use std::{future::Future, sync::Arc};

use throng_runtime::{
    Address, Ctx, Down, EnterCtx, EventCtx, EventHandler, Exit, Exited, Halt, Handled, Init, Machine,
    Message, Node, Pid, StateMachine,
};
use tokio::sync::mpsc;

pub(crate) type EventLog = mpsc::UnboundedReceiver<String>;
pub(crate) type ScriptCtx<'a> = EventCtx<'a, Player>;
type Action = dyn Fn(&str, Ask, &mut ScriptCtx<'_>) -> Result<String, Halt> + Send + Sync;
type EnterFn = dyn Fn(&str, &mut EnterCtx<'_, Player>) -> Result<(), Exit> + Send + Sync;

/// The initial state and the state-enter callback of a [`Player`].
#[derive(Clone)]
pub(crate) struct MachineScript {
    log: mpsc::UnboundedSender<String>,
    first: &'static str,
    begin: Option<&'static str>,
    enter: Arc<EnterFn>,
}

pub(crate) struct Player {
    script: MachineScript,
    pub(crate) hibernated: u64,
}

impl MachineScript {
    pub(crate) fn new() -> (Self, EventLog) {
        let (log, events) = mpsc::unbounded_channel();
        (Self { log, first: "idle", begin: None, enter: Arc::new(|_, _| Ok(())) }, events)
    }

    pub(crate) fn enter(
        self,
        enter: impl Fn(&str, &mut EnterCtx<'_, Player>) -> Result<(), Exit> + Send + Sync + 'static,
    ) -> Self {
        Self { enter: Arc::new(enter), ..self }
    }

    /// What `init` continues with.
    pub(crate) fn begin(self, name: &'static str) -> Self {
        Self { begin: Some(name), ..self }
    }
}

impl StateMachine for Player {
    type Args = MachineScript;
    type State = &'static str;
    const POSTPONED_MAX: usize = 100;

    async fn init(script: MachineScript, ctx: &mut Ctx<Machine<Self>>) -> Init<(&'static str, Self)> {
        if let Some(name) = script.begin {
            ctx.continue_with(noop_event(name));
        }
        Ok((script.first, Player { script, hibernated: 0 }))
    }

    async fn state_enter(
        &mut self,
        old: &&'static str,
        state: &&'static str,
        ctx: &mut EnterCtx<'_, Self>,
    ) -> Result<(), Exit> {
        self.emit(format!("enter {state} from {old}"));
        (self.script.enter)(state, ctx)
    }

    async fn terminate(&mut self, state: &&'static str, reason: &Exit, _: &mut Ctx<Machine<Self>>) {
        self.emit(format!("terminate in {state} ({reason})"));
    }

    fn hibernate(&mut self) {
        self.hibernated += 1;
    }
}

impl Player {
    fn emit(&self, event: String) {
        // An error means that the test listens no more.
        let _ = self.script.log.send(event);
    }
}

impl Drop for Player {
    fn drop(&mut self) {
        self.emit("dropped".into());
    }
}

/// Emits `name`, runs `action` and replies with its result.
#[derive(Clone)]
pub(crate) struct Ask {
    name: &'static str,
    action: Arc<Action>,
}

impl Message for Ask {
    type Reply = String;
}

impl EventHandler<Ask> for Player {
    async fn handle_event(
        &mut self,
        state: &&'static str,
        ask: Ask,
        ctx: &mut ScriptCtx<'_>,
    ) -> Handled<Ask> {
        self.emit(format!("{} in {state}", ask.name));
        let action = ask.action.clone();
        action(state, ask, ctx)
    }
}

/// An [`Ask`] without a reply.
#[derive(Clone)]
pub(crate) struct CastEvent(Ask);

impl Message for CastEvent {
    type Reply = ();
}

impl EventHandler<CastEvent> for Player {
    async fn handle_event(
        &mut self,
        state: &&'static str,
        CastEvent(ask): CastEvent,
        ctx: &mut ScriptCtx<'_>,
    ) -> Handled<CastEvent> {
        self.handle_event(state, ask, ctx).await.map(drop)
    }
}

impl EventHandler<Exited> for Player {
    async fn handle_event(
        &mut self,
        state: &&'static str,
        exited: Exited,
        _: &mut ScriptCtx<'_>,
    ) -> Handled<Exited> {
        self.emit(format!("exited ({}) in {state}", exited.reason));
        Ok(())
    }
}

impl EventHandler<Down> for Player {
    async fn handle_event(
        &mut self,
        state: &&'static str,
        down: Down,
        ctx: &mut ScriptCtx<'_>,
    ) -> Handled<Down> {
        match *state {
            "busy" => ctx.postpone(down),
            state => {
                self.emit(format!("down ({}) in {state}", down.reason));
                Ok(())
            }
        }
    }
}

/// Awaits something in a callback.
pub(crate) struct Await(pub(crate) std::pin::Pin<Box<dyn Future<Output = ()> + Send>>);

impl Message for Await {
    type Reply = ();
}

impl EventHandler<Await> for Player {
    async fn handle_event(
        &mut self,
        _: &&'static str,
        Await(work): Await,
        _: &mut ScriptCtx<'_>,
    ) -> Handled<Await> {
        work.await;
        Ok(())
    }
}

/// An event that does `action` and replies with its name.
pub(crate) fn act(name: &'static str, action: impl Fn(&mut ScriptCtx<'_>) + Send + Sync + 'static) -> Ask {
    custom_event(name, move |_, _, ctx| {
        action(ctx);
        Ok(name.into())
    })
}

/// An event whose whole handler is `action`.
pub(crate) fn custom_event(
    name: &'static str,
    action: impl Fn(&str, Ask, &mut ScriptCtx<'_>) -> Result<String, Halt> + Send + Sync + 'static,
) -> Ask {
    Ask { name, action: Arc::new(action) }
}

/// An event that is postponed until the machine is in the state `wanted`.
pub(crate) fn only_in(wanted: &'static str, name: &'static str) -> Ask {
    custom_event(
        name,
        move |state, ask, ctx| if state == wanted { Ok(name.into()) } else { ctx.postpone(ask) },
    )
}

pub(crate) fn go(state: &'static str) -> Ask {
    act("go", move |ctx| ctx.next_state(state))
}

/// An event that does nothing.
pub(crate) fn noop_event(name: &'static str) -> CastEvent {
    act(name, |_| {}).into_cast()
}

impl Ask {
    pub(crate) fn into_cast(self) -> CastEvent {
        CastEvent(self)
    }
}

/// Starts a machine and consumes the event of its first state entry.
pub(crate) async fn start_with(
    node: &Node,
    configure: impl FnOnce(MachineScript) -> MachineScript,
) -> (Pid<Machine<Player>>, EventLog) {
    let (script, mut events) = MachineScript::new();
    let player = node.start(Player::child(configure(script))).await.unwrap();
    expect(&mut events, &["enter idle from idle"]).await;
    (player, events)
}

pub(crate) async fn start(node: &Node) -> (Pid<Machine<Player>>, EventLog) {
    start_with(node, |script| script).await
}

/// Asserts that the machine emits these events next.
pub(crate) async fn expect(events: &mut EventLog, lines: &[&str]) {
    for line in lines {
        assert_eq!(events.recv().await.unwrap_or_else(|| "gone".into()), *line, "of {lines:?}");
    }
}

/// Asserts that earlier messages produce no further events.
pub(crate) async fn nothing_more(player: Pid<Machine<Player>>, events: &mut EventLog) {
    player.sync().await.unwrap();
    assert_eq!(events.try_recv().ok(), None);
}
