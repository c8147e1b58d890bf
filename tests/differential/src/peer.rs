//! The address of a server on the same node or on another one.

use std::{pin::Pin, time::Duration};

use throng_cluster::{RemoteAddress, RemoteMessage, RemotePid, RemoteServer};
use throng_runtime::{
    Address, CallError, Ctx, Down, GenServer, Handler, Message, MonitorRef, NoProcess, Pid, ProcessId,
};

/// Longer than any scenario takes.
const LIMIT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) enum Peer<S> {
    Local(Pid<S>),
    Remote(RemotePid<S>),
}

/// The reply to a call.
pub(crate) type Reply<R> = Pin<Box<dyn Future<Output = Result<R, CallError>> + Send>>;

impl<S: RemoteServer> Peer<S> {
    /// Returns the id that the exit signals over the link have.
    pub(crate) fn link<T: GenServer>(&self, ctx: &Ctx<T>) -> Result<ProcessId, NoProcess> {
        match self {
            Self::Local(pid) => ctx.link(*pid).map(|()| pid.id()),
            Self::Remote(pid) => Ok(pid.link(ctx)),
        }
    }

    pub(crate) fn unlink<T: GenServer>(&self, ctx: &Ctx<T>) {
        match self {
            Self::Local(pid) => ctx.unlink(*pid),
            Self::Remote(pid) => pid.unlink(ctx),
        }
    }

    pub(crate) fn monitor<T: GenServer + Handler<Down>>(&self, ctx: &Ctx<T>) -> MonitorRef {
        match self {
            Self::Local(pid) => ctx.monitor(*pid),
            Self::Remote(pid) => pid.monitor(ctx),
        }
    }

    pub(crate) fn cast<M: RemoteMessage + Message<Reply = ()>>(&self, message: M)
    where
        S: Handler<M>,
    {
        // A cast to a process cannot fail, unless its node is down.
        match self {
            Self::Local(pid) => drop(pid.cast(message)),
            Self::Remote(pid) => drop(pid.cast(message)),
        }
    }

    /// Sends a message at the first poll, and waits for the reply.
    pub(crate) fn call<M: RemoteMessage>(&self, message: M, timeout: Option<Duration>) -> Reply<M::Reply>
    where
        S: Handler<M>,
    {
        let timeout = timeout.unwrap_or(LIMIT);
        match self {
            Self::Local(pid) => {
                let pid = *pid;
                Box::pin(async move { pid.call(message).timeout(timeout).await })
            }
            Self::Remote(pid) => pid.call(message).timeout(timeout).into_future(),
        }
    }
}
