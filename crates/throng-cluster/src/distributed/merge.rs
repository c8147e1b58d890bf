//! `Merge`: how a server hands its state to another process.

use std::{marker::PhantomData, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};
use throng_runtime::{__private::run_in_server, Ctx, Exit, Pid, ProcessId, sys};
use tokio::sync::oneshot;

use super::{protocol::EncodedState, table::Holder};
use crate::{
    remote::Remoting,
    remote::{RemotePid, RemoteServer, decode, encode},
};

/// A server that hands its state to another process with its key: as the loser of a conflict, or when it
/// moves to another node.
///
/// Turn it on with [`Distributed::merging`](crate::Distributed::merging) or
/// [`GlobalRegistry::merging`](crate::GlobalRegistry::merging).
///
/// ```
/// use std::collections::BTreeSet;
/// # use throng_cluster::Merge;
/// # use throng_cluster::{AcceptedMessages, RemoteServer};
/// # use throng_runtime::{Ctx, GenServer, Init};
///
/// struct Poll {
///     voters: BTreeSet<String>,
/// }
///
/// impl Merge for Poll {
///     type State = BTreeSet<String>;
///
///     fn state(&self) -> Self::State {
///         self.voters.clone()
///     }
///
///     async fn merge(&mut self, voters: Self::State, _: &mut Ctx<Self>) {
///         self.voters.extend(voters);
///     }
/// }
/// # impl GenServer for Poll { type Args = (); async fn init(_: (), _: &mut Ctx<Self>) -> Init<Self> { Ok(Poll { voters: BTreeSet::new() }) } }
/// # impl RemoteServer for Poll { const NAME: &'static str = "poll"; fn accept(_: &mut AcceptedMessages<Self>) {} }
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot hand its state to another process",
    note = "write `impl Merge for {Self}`, with `state` and `merge`"
)]
pub trait Merge: RemoteServer {
    /// What is handed over. It is encoded like a message, and has the same limit of size.
    type State: Serialize + DeserializeOwned + Send + 'static;

    /// A copy of the state. The process then handles no message until the other one has merged it, and ends
    /// with [`Exit::Shutdown`]. If the handoff fails, it goes on.
    fn state(&self) -> Self::State;

    /// Adds the state of another process. After a move it is called after `init`, before any message by key.
    /// It has 20 s.
    ///
    /// The same state can arrive twice, if an acknowledgement was lost. So unite sets and take maximums, and
    /// do not add or append.
    ///
    /// # Cancel safety
    ///
    /// Like a handler, it is dropped at an await point when the process is killed.
    fn merge(&mut self, state: Self::State, ctx: &mut Ctx<Self>) -> impl Future<Output = ()> + Send;

    /// Tells the loser of a conflict which process has won, before each attempt to hand its
    /// [`state`](Merge::state) to it. It has 5 s.
    ///
    /// # Cancel safety
    ///
    /// As [`merge`](Merge::merge).
    fn on_conflict(
        &mut self,
        winner: RemotePid<Self>,
        ctx: &mut Ctx<Self>,
    ) -> impl Future<Output = ()> + Send {
        let _ = (winner, ctx);
        async {}
    }

    /// Whether the process may move to another node now. By default it may.
    fn is_movable(&self) -> bool {
        true
    }
}

/// Sends a decoded state to the process that merges it.
pub(super) type PendingMerge = Box<dyn FnOnce(ProcessId) + Send>;

/// The channel ends that a paused process holds.
pub(super) struct PauseChannels {
    /// Gets the state when the pause begins, or why it cannot be encoded.
    pub(super) state: oneshot::Sender<Result<Option<EncodedState>, String>>,
    /// The reason with which the process ends. Without one it goes on.
    pub(super) exit: oneshot::Receiver<Exit>,
}

/// What a namespace does with its servers, without their type. Senders are dropped if the process has ended.
pub(super) trait ServerHooks: Send + Sync {
    fn merges(&self) -> bool;

    /// Pauses a process when it has handled its messages.
    fn pause(
        &self,
        remoting: &Arc<Remoting>,
        process: ProcessId,
        winner: Option<&Holder>,
        pause: PauseChannels,
    );

    fn decode_state(
        &self,
        remoting: &Arc<Remoting>,
        state: &EncodedState,
        merged: oneshot::Sender<()>,
    ) -> Result<PendingMerge, String>;

    fn ask_is_movable(&self, remoting: &Remoting, process: ProcessId, reply: oneshot::Sender<bool>);

    fn count_messages(&self, remoting: &Remoting, process: ProcessId);
}

pub(super) struct WithoutMerge<S>(PhantomData<fn() -> S>);

pub(super) struct WithMerge<S>(WithoutMerge<S>);

impl<S> WithoutMerge<S> {
    pub(super) fn new() -> Self {
        WithoutMerge(PhantomData)
    }
}

impl<S> WithMerge<S> {
    pub(super) fn new() -> Self {
        WithMerge(WithoutMerge::new())
    }
}

impl PauseChannels {
    async fn hold<S: RemoteServer>(self, state: Result<Option<EncodedState>, String>, ctx: &mut Ctx<S>) {
        if self.state.send(state).is_ok()
            && let Ok(reason) = self.exit.await
        {
            ctx.stop(reason);
        }
    }
}

impl<S: RemoteServer> ServerHooks for WithoutMerge<S> {
    fn merges(&self) -> bool {
        false
    }

    fn pause(&self, remoting: &Arc<Remoting>, process: ProcessId, _: Option<&Holder>, pause: PauseChannels) {
        let Some(pid) = pid::<S>(remoting, process) else { return };
        run_in_server(pid, |_, ctx| Box::pin(pause.hold(Ok(None), ctx)));
    }

    fn decode_state(
        &self,
        remoting: &Arc<Remoting>,
        _: &EncodedState,
        _: oneshot::Sender<()>,
    ) -> Result<PendingMerge, String> {
        Err(format!("`.merging()` is not enabled on the node {}", remoting.links.node))
    }

    fn ask_is_movable(&self, _: &Remoting, _: ProcessId, _: oneshot::Sender<bool>) {}

    fn count_messages(&self, remoting: &Remoting, process: ProcessId) {
        if let Some(pid) = pid::<S>(remoting, process) {
            drop(sys::start_statistics(&pid));
        }
    }
}

impl<S: Merge> ServerHooks for WithMerge<S> {
    fn merges(&self) -> bool {
        true
    }

    fn pause(
        &self,
        remoting: &Arc<Remoting>,
        process: ProcessId,
        winner: Option<&Holder>,
        pause: PauseChannels,
    ) {
        let Some(pid) = pid::<S>(remoting, process) else { return };
        let winner =
            winner.map(|winner| RemotePid::new(remoting.clone(), winner.node.clone(), winner.entry.process));
        run_in_server(pid, |server, ctx| {
            Box::pin(async move {
                // The handoff has timed out while this waited in the mailbox.
                if pause.state.is_closed() {
                    return;
                }
                if let Some(winner) = winner {
                    server.on_conflict(winner, ctx).await;
                }
                let state = encode(&server.state()).map(|state| Some(EncodedState(state)));
                pause.hold(state, ctx).await;
            })
        });
    }

    fn decode_state(
        &self,
        remoting: &Arc<Remoting>,
        state: &EncodedState,
        merged: oneshot::Sender<()>,
    ) -> Result<PendingMerge, String> {
        let state: S::State = decode(&state.0, remoting)
            .map_err(|error| format!("cannot decode the process state: {error}"))?;
        let remoting = remoting.clone();
        Ok(Box::new(move |process| {
            let Some(pid) = pid::<S>(&remoting, process) else { return };
            run_in_server(pid, |server, ctx| {
                Box::pin(async move {
                    // Otherwise the handoff has timed out, and is repeated.
                    if !merged.is_closed() {
                        server.merge(state, ctx).await;
                        let _ = merged.send(());
                    }
                })
            });
        }))
    }

    fn ask_is_movable(&self, remoting: &Remoting, process: ProcessId, reply: oneshot::Sender<bool>) {
        let Some(pid) = pid::<S>(remoting, process) else { return };
        run_in_server(pid, |server, _| {
            let _ = reply.send(server.is_movable());
            Box::pin(async {})
        });
    }

    fn count_messages(&self, remoting: &Remoting, process: ProcessId) {
        self.0.count_messages(remoting, process);
    }
}

fn pid<S: RemoteServer>(remoting: &Remoting, process: ProcessId) -> Option<Pid<S>> {
    remoting.links.runtime.pid_of(process)
}
