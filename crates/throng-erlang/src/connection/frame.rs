//! The frames of a connection (pure).
//!
//! ```text
//!   length 4 · 112 · control message · payload, if the control message has one
//! ```
//!
//! A frame of length 0 is a tick. There is no atom cache and there are no fragments (E6).

use throng_etf::{Atom, DecodeError, ErlangPid, Reference, Term, tuple};

pub(crate) const LENGTH_BYTES: usize = 4;
pub(crate) const TICK: [u8; LENGTH_BYTES] = [0; _];
const PASS_THROUGH: u8 = 112;

/// The operations of control messages. Those that end in `_TT` have a trace token, which is ignored.
mod operation {
    pub(super) const LINK: u8 = 1;
    pub(super) const SEND: u8 = 2;
    pub(super) const EXIT: u8 = 3;
    pub(super) const NODE_LINK: u8 = 5;
    pub(super) const REG_SEND: u8 = 6;
    pub(super) const GROUP_LEADER: u8 = 7;
    pub(super) const EXIT2: u8 = 8;
    pub(super) const SEND_TT: u8 = 12;
    pub(super) const EXIT_TT: u8 = 13;
    pub(super) const REG_SEND_TT: u8 = 16;
    pub(super) const EXIT2_TT: u8 = 18;
    pub(super) const MONITOR: u8 = 19;
    pub(super) const DEMONITOR: u8 = 20;
    pub(super) const MONITOR_EXIT: u8 = 21;
    pub(super) const SEND_SENDER: u8 = 22;
    pub(super) const SEND_SENDER_TT: u8 = 23;
    pub(super) const PAYLOAD_EXIT: u8 = 24;
    pub(super) const PAYLOAD_EXIT_TT: u8 = 25;
    pub(super) const PAYLOAD_EXIT2: u8 = 26;
    pub(super) const PAYLOAD_EXIT2_TT: u8 = 27;
    pub(super) const PAYLOAD_MONITOR_EXIT: u8 = 28;
    pub(super) const SPAWN_REQUEST: u8 = 29;
    pub(super) const SPAWN_REQUEST_TT: u8 = 30;
    pub(super) const SPAWN_REPLY: u8 = 31;
    pub(super) const SPAWN_REPLY_TT: u8 = 32;
    pub(super) const ALIAS_SEND: u8 = 33;
    pub(super) const ALIAS_SEND_TT: u8 = 34;
    pub(super) const UNLINK_ID: u8 = 35;
    pub(super) const UNLINK_ID_ACK: u8 = 36;
}

/// A process, by its pid or by its registered name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Addressee {
    Pid(ErlangPid),
    Name(Atom),
}

/// A control message. The payload of a send is its message, of an exit its reason, and of a spawn its
/// arguments.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Control {
    Send {
        from: Term,
        to: Addressee,
    },
    AliasSend {
        from: Term,
        alias: Reference,
    },
    Link {
        from: ErlangPid,
        to: ErlangPid,
    },
    Unlink {
        id: Term,
        from: ErlangPid,
        to: ErlangPid,
    },
    UnlinkAck {
        id: Term,
        from: ErlangPid,
        to: ErlangPid,
    },
    /// A linked process has ended.
    LinkExit {
        from: ErlangPid,
        to: ErlangPid,
    },
    /// A process has called `exit/2`.
    Exit {
        from: Term,
        to: ErlangPid,
    },
    Monitor(Monitor),
    Demonitor(Monitor),
    Down(Monitor),
    Spawn(Spawn),
    SpawnReply {
        request: Reference,
        to: ErlangPid,
        flags: u8,
        result: Term,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Monitor {
    pub(crate) watcher: ErlangPid,
    pub(crate) target: Addressee,
    pub(crate) reference: Reference,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Spawn {
    pub(crate) request: Reference,
    pub(crate) from: ErlangPid,
    pub(crate) group_leader: Term,
    /// The module, the function and the arity.
    pub(crate) entry_point: Term,
    pub(crate) options: Term,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Payload {
    Term(Term),
    /// It is nested too deeply, or has a type of a later release. If it is a tuple, these are its readable
    /// items.
    Unreadable(DecodeError, Vec<Term>),
}

#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("a frame has an unknown type")]
    Type,
    #[error("a control message is unknown or malformed")]
    Control,
    #[error(transparent)]
    Term(#[from] DecodeError),
}

/// Encodes a frame with its length. Terms from the program have to be checked first.
pub(crate) fn encode(control: Control, payload: Option<&Term>) -> Vec<u8> {
    let mut frame = Vec::with_capacity(256);
    frame.extend([0; LENGTH_BYTES]);
    frame.push(PASS_THROUGH);
    throng_etf::encode(&control.into_term(), &mut frame);
    if let Some(payload) = payload {
        throng_etf::encode(payload, &mut frame);
    }
    // The outbox refuses a frame long before its length overflows.
    let length = (frame.len() - LENGTH_BYTES) as u32;
    frame[..LENGTH_BYTES].copy_from_slice(&length.to_be_bytes());
    frame
}

/// Decodes a frame without its length. `None` is a control message that means nothing to this node.
pub(crate) fn decode(frame: &[u8]) -> Result<Option<(Control, Payload)>, FrameError> {
    use operation::*;
    let (control, rest) = throng_etf::decode(frame.strip_prefix(&[PASS_THROUGH]).ok_or(FrameError::Type)?)?;
    let Some([operation, fields @ ..]) = control.as_tuple() else { return Err(FrameError::Control) };
    let operation = operation.as_integer().ok_or(FrameError::Control)?;
    let payload = match operation {
        NODE_LINK | GROUP_LEADER => return Ok(None),
        LINK | UNLINK_ID | UNLINK_ID_ACK | MONITOR | DEMONITOR | SPAWN_REPLY | SPAWN_REPLY_TT => {
            Payload::Term(Term::NIL)
        }
        EXIT | EXIT_TT | EXIT2 | EXIT2_TT | MONITOR_EXIT => {
            Payload::Term(fields.last().ok_or(FrameError::Control)?.clone())
        }
        _ => match throng_etf::decode(rest) {
            Ok((term, [])) => Payload::Term(term),
            Ok(_) => return Err(DecodeError::Malformed.into()),
            Err(cause @ (DecodeError::TooDeep | DecodeError::UnknownTag(_))) => {
                Payload::Unreadable(cause, throng_etf::decode_tuple_start(rest))
            }
            Err(error) => return Err(error.into()),
        },
    };
    Ok(Some((Control::parse(operation, fields).ok_or(FrameError::Control)?, payload)))
}

impl Control {
    pub(crate) fn send(from: &ErlangPid, to: &ErlangPid) -> Control {
        Control::Send { from: from.clone().into(), to: Addressee::Pid(to.clone()) }
    }

    fn parse(operation: u8, fields: &[Term]) -> Option<Control> {
        use operation::*;
        let term = |index: usize| fields.get(index).cloned();
        let pid = |index| if let Term::Pid(pid) = term(index)? { Some(pid) } else { None };
        let reference =
            |index| if let Term::Reference(reference) = term(index)? { Some(reference) } else { None };
        let addressee = |index| match term(index)? {
            Term::Pid(pid) => Some(Addressee::Pid(pid)),
            Term::Atom(name) => Some(Addressee::Name(name)),
            _ => None,
        };
        let monitor = |watcher, target| {
            Some(Monitor { watcher: pid(watcher)?, target: addressee(target)?, reference: reference(2)? })
        };
        Some(match operation {
            SEND | SEND_TT | SEND_SENDER | SEND_SENDER_TT => {
                Control::Send { from: term(0)?, to: addressee(1)? }
            }
            REG_SEND | REG_SEND_TT => Control::Send { from: term(0)?, to: addressee(2)? },
            ALIAS_SEND | ALIAS_SEND_TT => Control::AliasSend { from: term(0)?, alias: reference(1)? },
            LINK => Control::Link { from: pid(0)?, to: pid(1)? },
            UNLINK_ID => Control::Unlink { id: term(0)?, from: pid(1)?, to: pid(2)? },
            UNLINK_ID_ACK => Control::UnlinkAck { id: term(0)?, from: pid(1)?, to: pid(2)? },
            EXIT | EXIT_TT | PAYLOAD_EXIT | PAYLOAD_EXIT_TT => {
                Control::LinkExit { from: pid(0)?, to: pid(1)? }
            }
            EXIT2 | EXIT2_TT | PAYLOAD_EXIT2 | PAYLOAD_EXIT2_TT => {
                Control::Exit { from: term(0)?, to: pid(1)? }
            }
            MONITOR => Control::Monitor(monitor(0, 1)?),
            DEMONITOR => Control::Demonitor(monitor(0, 1)?),
            MONITOR_EXIT | PAYLOAD_MONITOR_EXIT => Control::Down(monitor(1, 0)?),
            SPAWN_REQUEST | SPAWN_REQUEST_TT => Control::Spawn(Spawn {
                request: reference(0)?,
                from: pid(1)?,
                group_leader: term(2)?,
                entry_point: term(3)?,
                options: term(4)?,
            }),
            SPAWN_REPLY | SPAWN_REPLY_TT => Control::SpawnReply {
                request: reference(0)?,
                to: pid(1)?,
                flags: term(2)?.as_integer()?,
                result: term(3)?,
            },
            _ => return None,
        })
    }

    fn into_term(self) -> Term {
        use operation::*;
        match self {
            Control::Send { from, to: Addressee::Pid(to) } => tuple![SEND_SENDER, from, to],
            Control::Send { from, to: Addressee::Name(to) } => tuple![REG_SEND, from, Term::atom(""), to],
            Control::AliasSend { from, alias } => tuple![ALIAS_SEND, from, alias],
            Control::Link { from, to } => tuple![LINK, from, to],
            Control::Unlink { id, from, to } => tuple![UNLINK_ID, id, from, to],
            Control::UnlinkAck { id, from, to } => tuple![UNLINK_ID_ACK, id, from, to],
            Control::LinkExit { from, to } => tuple![PAYLOAD_EXIT, from, to],
            Control::Exit { from, to } => tuple![PAYLOAD_EXIT2, from, to],
            Control::Monitor(Monitor { watcher, target, reference }) => {
                tuple![MONITOR, watcher, target, reference]
            }
            Control::Demonitor(Monitor { watcher, target, reference }) => {
                tuple![DEMONITOR, watcher, target, reference]
            }
            Control::Down(Monitor { watcher, target, reference }) => {
                tuple![PAYLOAD_MONITOR_EXIT, target, watcher, reference]
            }
            Control::Spawn(Spawn { request, from, group_leader, entry_point, options }) => {
                tuple![SPAWN_REQUEST, request, from, group_leader, entry_point, options]
            }
            Control::SpawnReply { request, to, flags, result } => {
                tuple![SPAWN_REPLY, request, to, flags, result]
            }
        }
    }
}

impl From<Addressee> for Term {
    fn from(addressee: Addressee) -> Term {
        match addressee {
            Addressee::Pid(pid) => pid.into(),
            Addressee::Name(name) => name.into(),
        }
    }
}
