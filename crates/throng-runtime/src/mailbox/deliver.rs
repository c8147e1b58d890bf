//! Delivers each kind of message to a server, or tells the sender that it was not delivered.

use std::{
    any::type_name,
    sync::Arc,
    time::{Duration, Instant},
};

use super::Deliver;
use crate::{
    address::{
        CallFailure,
        call::{ReplyTo, Unanswered},
    },
    pid::ProcessId,
    process::{Ctx, attachments},
    scheduler,
    server::{Down, Exited, GenServer, Halt, Handler, Message},
};

/// A message without a reply.
pub(crate) struct CastMessage<M>(pub(crate) M);

/// A message of the runtime that its receiver can cancel after it was sent.
pub(crate) struct SystemMessage<M>(pub(crate) M);

/// A message whose sender waits for the reply.
pub(crate) struct CallMessage<M: Message> {
    pub(crate) message: M,
    pub(crate) reply: ReplyTo<M::Reply>,
}

/// A call that is not handled after its deadline.
pub(crate) struct ForwardedCall<M: Message> {
    pub(crate) call: CallMessage<M>,
    /// The timeout, and when it has passed.
    pub(crate) deadline: Option<(Duration, Instant)>,
}

/// A message that the runtime answers itself when its turn comes, for `Address::sync`.
pub(crate) struct SyncMessage {
    pub(crate) reply: ReplyTo<()>,
}

impl<S: Handler<M>, M: Message> Deliver<S> for CallMessage<M> {
    const IS_CALL: bool = true;

    fn deliver<'a>(self, server: &'a mut S, ctx: &'a mut Ctx<S>) -> impl Future<Output = ()> + Send + 'a {
        // Not inside of the future: that may be dropped before its first poll, and the caller must get an
        // error even then.
        ctx.begin_call(self.reply.into_cell().map(|cell| cell as Arc<dyn Unanswered>));
        let message = self.message;
        async move {
            match server.handle(message, ctx).await {
                Ok(reply) => ctx.reply::<M::Reply>(reply),
                Err(halt) => refuse(halt, ctx),
            }
        }
    }

    fn abandon(self, why: CallFailure) {
        self.reply.abandon(why);
    }

    fn name() -> &'static str {
        type_name::<M>()
    }

    fn weight(&self) -> usize {
        self.message.weight()
    }
}

impl<S: Handler<M>, M: Message> Deliver<S> for ForwardedCall<M> {
    const IS_CALL: bool = true;

    fn deliver<'a>(self, server: &'a mut S, ctx: &'a mut Ctx<S>) -> impl Future<Output = ()> + Send + 'a {
        let late = self.deadline.filter(|(_, deadline)| *deadline < scheduler::now());
        let handler = match late {
            Some((timeout, _)) => {
                self.call.abandon_call(CallFailure::Timeout(timeout));
                None
            }
            None => Some(self.call.deliver(server, ctx)),
        };
        async move {
            if let Some(handler) = handler {
                handler.await;
            }
        }
    }

    fn abandon(self, why: CallFailure) {
        self.call.abandon_call(why);
    }

    fn name() -> &'static str {
        type_name::<M>()
    }

    fn weight(&self) -> usize {
        self.call.message.weight()
    }
}

impl<M: Message> CallMessage<M> {
    fn abandon_call(self, why: CallFailure) {
        self.reply.abandon(why);
    }
}

impl<S: GenServer> Deliver<S> for SyncMessage {
    const IS_CALL: bool = true;

    fn deliver<'a>(self, _: &'a mut S, ctx: &'a mut Ctx<S>) -> impl Future<Output = ()> + Send + 'a {
        ctx.note_reply();
        // An error means that the caller has given up.
        let _ = self.reply.send(());
        std::future::ready(())
    }

    fn abandon(self, why: CallFailure) {
        self.reply.abandon(why);
    }

    fn name() -> &'static str {
        "sync"
    }
}

impl<S: Handler<M>, M: Message<Reply = ()>> Deliver<S> for CastMessage<M> {
    fn deliver<'a>(self, server: &'a mut S, ctx: &'a mut Ctx<S>) -> impl Future<Output = ()> + Send + 'a {
        let message = self.0;
        async move {
            if let Err(halt) = server.handle(message, ctx).await {
                refuse(halt, ctx);
            }
        }
    }

    fn abandon(self, _: CallFailure) {}

    fn name() -> &'static str {
        type_name::<M>()
    }

    fn weight(&self) -> usize {
        self.0.weight()
    }
}

impl<S: Handler<M>, M: Revocable> Deliver<S> for SystemMessage<M> {
    fn deliver<'a>(self, server: &'a mut S, ctx: &'a mut Ctx<S>) -> impl Future<Output = ()> + Send + 'a {
        let wanted = self.0.redeem(ctx.id()).then_some(CastMessage(self.0));
        async move {
            if let Some(message) = wanted {
                message.deliver(server, ctx).await;
            }
        }
    }

    fn abandon(self, _: CallFailure) {}

    fn name() -> &'static str {
        type_name::<M>()
    }
}

/// A message that its receiver may have cancelled since it was sent (P13, P24).
pub(crate) trait Revocable: Message<Reply = ()> {
    /// Whether the receiver still wants it. Counts as received from now on.
    fn redeem(&self, receiver: ProcessId) -> bool;
}

impl Revocable for Down {
    fn redeem(&self, receiver: ProcessId) -> bool {
        attachments::redeem_down(receiver, self.monitor)
    }
}

impl Revocable for Exited {
    fn redeem(&self, receiver: ProcessId) -> bool {
        match (self.by_link, self.pid) {
            (true, Some(peer)) => attachments::redeem_exited(receiver, peer),
            _ => true,
        }
    }
}

fn refuse<S: GenServer>(halt: Halt, ctx: &mut Ctx<S>) {
    match halt {
        // The call stays open: the end of the server fails it, with this reason.
        Halt::Stop(reason) => {
            if let Some(gate) = ctx.gate() {
                gate.abort_turn(&reason);
            }
            ctx.stop(reason);
        }
        Halt::ReplyLater => {
            if let Some(forgotten) = ctx.take_unanswered() {
                forgotten.abandon(CallFailure::ReplyDropped);
            }
        }
    }
}
