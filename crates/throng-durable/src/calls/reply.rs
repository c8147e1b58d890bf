//! Decodes the reply of a durable process for its caller (U51).

use std::sync::{Arc, Weak};

use serde::de::DeserializeOwned;
use throng_codec::stored;
use throng_runtime::{CallError, Exit, ReplyTo, Target};

use crate::process::{CallOutcome, CallTrace, Caller, Namespace};

pub(crate) struct TypedCaller<R: Send + 'static> {
    pub(super) reply_to: ReplyTo<R>,
    pub(crate) namespace: Weak<Namespace>,
    pub(crate) trace: Arc<CallTrace>,
}

impl<R: DeserializeOwned + Send + 'static> Caller for TypedCaller<R> {
    fn is_waiting(&self) -> bool {
        self.reply_to.is_open()
    }

    fn answer(self: Box<Self>, outcome: CallOutcome, target: Target) {
        let TypedCaller { reply_to, namespace, trace } = *self;
        let undecodable = |error| CallError::Exited { target, reason: report(&namespace, &trace, &error) };
        match outcome.and_then(|reply| stored::decode(&reply).map_err(undecodable)) {
            // An error means that the caller has given up.
            Ok(reply) => drop(reply_to.send(reply)),
            Err(error) => reply_to.fail(error),
        }
    }
}

#[cold]
fn report(namespace: &Weak<Namespace>, trace: &CallTrace, error: &throng_codec::Error) -> Exit {
    let namespace = namespace.upgrade();
    let own_node = namespace.as_ref().map_or("", |namespace| namespace.node().name());
    let remote_node = trace.remote_node();
    let host = remote_node.as_deref().unwrap_or(own_node);
    let cause = format!(
        "the call has taken effect, but its reply cannot be decoded: node {host} answered {} with another \
         type than node {own_node} expects",
        trace.message
    );
    if let Some(namespace) = &namespace {
        namespace.report_incompatible(&cause);
    }
    Exit::other(format!("{cause}: {error}"))
}
