//! Runs a function with the state of a server, between two of its messages.

use std::pin::Pin;

use super::GenServer;
use crate::{
    address::CallFailure,
    mailbox::{self, Deliver, Envelope},
    pid::Pid,
    process::Ctx,
};

type CallbackFuture<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

struct Callback<F>(F);

/// Runs `callback` like a handler, after the messages that are in the mailbox. It is dropped if the server ends first.
///
/// Another crate cannot implement [`Handler`](crate::Handler) for all servers. Like a `Down`, the callback ignores the mailbox's bounds.
pub fn run_in_server<S, F>(server: Pid<S>, callback: F)
where
    S: GenServer,
    F: for<'a> FnOnce(&'a mut S, &'a mut Ctx<S>) -> CallbackFuture<'a> + Send + 'static,
{
    let id = server.id();
    drop(mailbox::push(id, Envelope::message::<S, _>(id.generation(), Callback(callback))));
}

impl<S, F> Deliver<S> for Callback<F>
where
    S: GenServer,
    F: for<'a> FnOnce(&'a mut S, &'a mut Ctx<S>) -> CallbackFuture<'a> + Send + 'static,
{
    fn deliver<'a>(self, server: &'a mut S, ctx: &'a mut Ctx<S>) -> impl Future<Output = ()> + Send + 'a {
        (self.0)(server, ctx)
    }

    fn abandon(self, _: CallFailure) {}

    fn name() -> &'static str {
        "handoff"
    }
}
