//! What Erlang expects of each node: it answers pings, and takes the output and the logs of RPC (E4, E22).

use throng_etf::{Term, tuple};

use super::{Caller, Inbox, Incoming, Owner};
use crate::connection::frame::Control;

pub(super) struct NodeServices;

impl NodeServices {
    pub(super) const NAMES: [&str; 3] = ["net_kernel", "logger", "logger_proxy"];
}

impl Inbox for NodeServices {
    fn owner(&self) -> Owner {
        Owner::Node
    }

    fn deliver(&self, incoming: Incoming<'_>, message: Term) {
        let node = incoming.connection.node.as_str();
        match message.as_tagged() {
            Some(("$gen_call", [from, request])) if let Some(caller) = Caller::new(incoming, from) => {
                caller.reply(if matches!(request.as_tagged(), Some(("is_auth", _))) {
                    Term::atom("yes")
                } else {
                    unsupported()
                });
            }
            Some(("io_request", [Term::Pid(from), reply_as, request @ ..])) => {
                let answer = request.first().map_or(Term::atom("ok"), |request| answer_io(node, request));
                let reply = tuple![Term::atom("io_reply"), reply_as.clone(), answer];
                if let Some(connection) = incoming.shared.connections.to(from.node()) {
                    connection.signal(Control::send(&incoming.shared.pid, from), Some(&reply));
                }
            }
            // Erlang logs an event on the node of the group leader.
            Some(("log", [level, event @ .., _metadata])) => log(node, level, &text_of(event)),
            _ => incoming.report_dropped(
                "the message is addressed to a caller that is not a process and has no mailbox",
            ),
        }
    }
}

fn log(node: &str, level: &Term, text: &str) {
    const MESSAGE: &str = "log message from a function on an Erlang node";
    match level.as_atom() {
        Some("debug") => tracing::debug!(node, ?text, "{MESSAGE}"),
        Some("info" | "notice") => tracing::info!(node, ?text, "{MESSAGE}"),
        Some("error" | "critical" | "alert" | "emergency") => {
            tracing::error!(node, %level, ?text, "{MESSAGE}")
        }
        _ => tracing::warn!(node, %level, ?text, "{MESSAGE}"),
    }
}

fn unsupported() -> Term {
    tuple![Term::atom("error"), Term::atom("enotsup")]
}

fn answer_io(node: &str, request: &Term) -> Term {
    let printed = match request.as_tagged() {
        // A request may begin with its encoding.
        Some(("put_chars", [.., _module, _function, Term::List(arguments)])) => text_of(arguments),
        Some(("put_chars", [.., characters])) => text_of(std::slice::from_ref(characters)),
        Some(("requests", [Term::List(requests)])) => {
            return requests.iter().fold(Term::atom("ok"), |_, request| answer_io(node, request));
        }
        Some(("getopts", _)) => {
            return vec![
                tuple![Term::atom("binary"), true],
                tuple![Term::atom("encoding"), Term::atom("unicode")],
            ]
            .into();
        }
        Some(("get_line" | "get_chars" | "get_until", _)) => return Term::atom("eof"),
        _ => return unsupported(),
    };
    tracing::info!(node, text = ?printed.trim_end(), "output from a function on an Erlang node");
    Term::atom("ok")
}

/// Shows characters, or a format with its arguments. Only Erlang could apply the format.
fn text_of(parts: &[Term]) -> String {
    let mut text = String::new();
    parts.iter().take(1).for_each(|characters| append_characters(characters, &mut text));
    text.extend(
        parts.iter().skip(1).filter(|part| part.as_list() != Some(&[])).map(|part| format!(" {part}")),
    );
    text
}

fn append_characters(term: &Term, text: &mut String) {
    match term {
        Term::Binary(bytes) => text.push_str(&String::from_utf8_lossy(bytes)),
        Term::Integer(_) => text.extend(term.as_integer().and_then(char::from_u32)),
        Term::List(items) => items.iter().for_each(|item| append_characters(item, text)),
        Term::ImproperList(items, tail) => {
            items.iter().chain([&**tail]).for_each(|item| append_characters(item, text))
        }
        other => text.push_str(&other.to_string()),
    }
}
