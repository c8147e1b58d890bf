//! The caller of a `GenServer.call`, which gets a reply or a failure (E18).

use std::{fmt::Display, sync::Arc};

use throng_etf::{ErlangPid, Reference, Term, TermError, tuple};
use throng_runtime::CallError;

use super::Incoming;
use crate::{
    ErlangExit,
    connection::{
        Connection,
        frame::{self, Control},
    },
    reason::NO_PROCESS,
    shared::Shared,
};

pub(super) struct Caller {
    shared: Arc<Shared>,
    /// The connection of the call. A peer may have passed on the call of another node.
    connection: Arc<Connection>,
    pid: ErlangPid,
    tag: Term,
}

impl Caller {
    /// Parses `{pid, tag}`.
    pub(super) fn new(incoming: Incoming<'_>, from: &Term) -> Option<Caller> {
        let [Term::Pid(pid), tag] = from.as_tuple()? else { return None };
        Some(Caller {
            shared: incoming.shared.clone(),
            connection: incoming.connection.clone(),
            pid: pid.clone(),
            tag: tag.clone(),
        })
    }

    pub(super) fn reply(self, reply: Term) {
        // `multi_call` wraps the alias in another improper list.
        let nested = if let Term::ImproperList(items, _) = &self.tag {
            items.first().and_then(alias_of)
        } else {
            None
        };
        let (node, control) = match alias_of(&self.tag).or(nested) {
            Some(alias) => (
                alias.node(),
                Control::AliasSend { from: self.shared.pid.clone().into(), alias: alias.clone() },
            ),
            None => (self.pid.node(), Control::send(&self.shared.pid, &self.pid)),
        };
        let Some(connection) = self.shared.connections.to(node) else {
            return self.connection.report_dropped(
                "a reply was dropped, because the node of its caller is not connected",
                node,
            );
        };
        let frame = frame::encode(control, Some(&tuple![self.tag.clone(), reply]));
        match connection.outbox.check_size(&frame) {
            Ok(()) => connection.outbox.push_or_close(&frame),
            Err(cause) => {
                connection.report_dropped("a reply to an Erlang node was dropped", cause);
                self.fail(&bad_reply(cause));
            }
        }
    }

    pub(super) fn finish(self, outcome: Result<Result<Term, TermError>, CallError>) {
        let reason = match outcome {
            Ok(Ok(reply)) => return self.reply(reply),
            Ok(Err(error)) => bad_reply(error),
            Err(CallError::NoProcess { .. }) => NO_PROCESS,
            Err(CallError::Overloaded { .. }) => Term::atom("overloaded"),
            Err(CallError::Exited { reason, .. }) => ErlangExit::term_of(&reason),
            Err(other) => tuple![Term::atom("error"), other.to_string()],
        };
        self.fail(&reason);
    }

    /// Fails a call whose request the server cannot take.
    pub(super) fn refuse(self, cause: impl Display) {
        self.fail(&tuple![Term::atom("bad_request"), cause.to_string()]);
    }

    /// The protocol has no failed call. So the monitor of this call alone is told that the server has ended.
    fn fail(self, reason: &Term) {
        let reference = match &self.tag {
            Term::ImproperList(_, tail) => tail,
            tag => tag,
        };
        if let Term::Reference(reference) = reference
            && let Some(monitor) = self.connection.remove_peer_monitor(reference)
        {
            self.connection.signal(Control::Down(monitor), Some(reason));
        }
    }
}

pub(super) fn bad_reply(cause: impl Display) -> Term {
    tuple![Term::atom("bad_reply"), cause.to_string()]
}

/// Returns the reference of the tag `[:alias | reference]`.
pub(super) fn alias_of(tag: &Term) -> Option<&Reference> {
    let Term::ImproperList(items, tail) = tag else { return None };
    match (&**items, &**tail) {
        ([label], Term::Reference(reference)) if label.as_atom() == Some("alias") => Some(reference),
        _ => None,
    }
}
