//! Recipients on other nodes.

use std::marker::PhantomData;

use throng_runtime::{
    CastError, DynAddress, Handler, Message, PendingReply, ProcessId, Recipient, Sending, Target,
};

use super::{RemoteAddress, RemoteMessage, RemotePid, RemoteServer, RemoteVia, Route};
use crate::distributed::GlobalVia;

/// Sends the messages of a [`Recipient`].
struct Remote<S> {
    route: Route<'static>,
    server: PhantomData<fn() -> S>,
}

impl<S: RemoteServer + Handler<M>, M: RemoteMessage> DynAddress<M> for Remote<S> {
    fn cast(&self, message: M) -> Result<(), CastError<M>>
    where
        M: Message<Reply = ()>,
    {
        self.route.cast::<S, M>(message)
    }

    fn send(&self, message: M) -> Sending<M>
    where
        M: Message<Reply = ()>,
    {
        Sending::from_future(self.route.clone().send::<S, M>(message))
    }

    fn call(&self, message: M) -> PendingReply<M::Reply> {
        self.route.call_now::<S, M>(message)
    }

    fn id(&self) -> Option<ProcessId> {
        None
    }

    fn target(&self) -> Target {
        self.route.target()
    }
}

/// The [`Recipient`] that an address is converted into.
pub(super) fn recipient<S: RemoteServer + Handler<M>, M: RemoteMessage>(
    address: &impl RemoteAddress<S>,
) -> Recipient<M> {
    Recipient::from_dyn(Remote::<S> { route: address.route().into_owned(), server: PhantomData })
}

impl<S: RemoteServer + Handler<M>, M: RemoteMessage> From<RemoteVia<S>> for Recipient<M> {
    fn from(via: RemoteVia<S>) -> Self {
        recipient(&via)
    }
}

impl<S: RemoteServer + Handler<M>, M: RemoteMessage> From<RemotePid<S>> for Recipient<M> {
    fn from(pid: RemotePid<S>) -> Self {
        recipient(&pid)
    }
}

impl<S: RemoteServer + Handler<M>, M: RemoteMessage> From<GlobalVia<S>> for Recipient<M> {
    fn from(via: GlobalVia<S>) -> Self {
        recipient(&via)
    }
}
