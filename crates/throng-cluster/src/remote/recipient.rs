//! Recipients on other nodes.

use std::marker::PhantomData;

use throng_runtime::{
    CastError, DynAddress, Handler, Message, PendingReply, ProcessId, Recipient, Sending, Target,
};

use super::{Destination, RemoteAddress, RemoteMessage, RemotePid, RemoteServer, RemoteVia};

/// Sends the messages of a [`Recipient`].
struct Remote<S> {
    destination: Destination,
    server: PhantomData<fn() -> S>,
}

impl<S: RemoteServer + Handler<M>, M: RemoteMessage> DynAddress<M> for Remote<S> {
    fn cast(&self, message: M) -> Result<(), CastError<M>>
    where
        M: Message<Reply = ()>,
    {
        self.destination.cast::<S, M>(message)
    }

    fn send(&self, message: M) -> Sending<M>
    where
        M: Message<Reply = ()>,
    {
        Sending::from_future(self.destination.clone().send::<S, M>(message))
    }

    fn call(&self, message: M) -> PendingReply<M::Reply> {
        self.destination.call_now::<S, M>(message)
    }

    fn id(&self) -> Option<ProcessId> {
        None
    }

    fn target(&self) -> Target {
        self.destination.target()
    }
}

/// The [`Recipient`] that an address is converted into.
pub(super) fn recipient<S: RemoteServer + Handler<M>, M: RemoteMessage>(
    address: &impl RemoteAddress<S>,
) -> Recipient<M> {
    Recipient::from_dyn(Remote::<S> { destination: address.destination().clone(), server: PhantomData })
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
