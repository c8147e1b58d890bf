//! The format of calls and replies between nodes (pure).
//!
//! ```text
//!   call       number 8 · timeout in ms 4 · receiver · message: length 2, name · body
//!   receiver   0 · the name of a process: length 2, name
//!              1 · a process: start of its node 8, id 8 · its server type: length 2, name
//!              2 · the server type of a process to be started, whose arguments are the body: length 2, name
//!              3 · a registry, whose request is the body: length 2, name
//!   reply      number 8 · outcome 1 · reply, or why there is none
//! ```
//!
//! Bodies and replies are [values](super::values). A cast is a call with the number 0. A send has 128 added
//! to the kind of its receiver, and its reply is an [`Acknowledgement`].

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng_codec::message;
use throng_runtime::{CallError, Exit, Target};

use super::signal::{GlobalProcessId, Reason};

/// Marks a send, in the kind of its receiver.
const SEND_FLAG: u8 = 0x80;

/// The receiver of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Receiver<'a> {
    /// The process that has this name when the call arrives.
    Name(&'a str),
    Process {
        /// The [name](super::RemoteServer::NAME) of its server type.
        server: &'a str,
        process: GlobalProcessId,
    },
    /// A new process of this server type.
    New(&'a str),
    /// The registry of distributed processes with this name.
    Registry(&'a str),
}

impl<'a> Receiver<'a> {
    fn encode(self, bytes: &mut Vec<u8>) {
        match self {
            Receiver::Name(name) => {
                bytes.push(0);
                add_name(bytes, name);
            }
            Receiver::Process { server, process } => {
                bytes.push(1);
                bytes.extend(process.creation.to_be_bytes());
                bytes.extend(process.id.to_be_bytes());
                add_name(bytes, server);
            }
            Receiver::New(server) => {
                bytes.push(2);
                add_name(bytes, server);
            }
            Receiver::Registry(name) => {
                bytes.push(3);
                add_name(bytes, name);
            }
        }
    }

    fn split(bytes: &'a [u8]) -> Option<(Receiver<'a>, &'a [u8])> {
        let (kind, rest) = bytes.split_first()?;
        match (kind & !SEND_FLAG, rest) {
            (0, rest) => split_name(rest).map(|(name, rest)| (Receiver::Name(name), rest)),
            (1, rest) => {
                let (creation, rest) = rest.split_first_chunk()?;
                let (process, rest) = rest.split_first_chunk()?;
                let (server, rest) = split_name(rest)?;
                let (creation, process) = (u64::from_be_bytes(*creation), u64::from_be_bytes(*process));
                Some((Receiver::Process { server, process: GlobalProcessId { creation, id: process } }, rest))
            }
            (2, rest) => split_name(rest).map(|(server, rest)| (Receiver::New(server), rest)),
            (3, rest) => split_name(rest).map(|(name, rest)| (Receiver::Registry(name), rest)),
            _ => None,
        }
    }
}

/// A call of a server on another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CallFrame<'a> {
    /// Zero if no reply is expected.
    pub(super) number: u64,
    /// How long the caller waits; `None` without a limit.
    pub(super) timeout: Option<Duration>,
    /// Whether the caller waits for room in the mailbox, and not for the handler.
    pub(super) is_send: bool,
    pub(super) receiver: Receiver<'a>,
    pub(super) message: &'a str,
    pub(super) body: &'a [u8],
}

impl<'a> CallFrame<'a> {
    /// A cast, or a call that gets its number [later](Self::set_number).
    pub(super) fn new(receiver: Receiver<'a>, timeout: Option<Duration>, message: &'a str) -> CallFrame<'a> {
        CallFrame { number: 0, timeout, is_send: false, receiver, message, body: &[] }
    }

    /// Asks for the process that has a name: the name of its message is empty.
    pub(super) fn resolve(name: &'a str, timeout: Duration) -> CallFrame<'a> {
        CallFrame::new(Receiver::Name(name), Some(timeout), "")
    }

    pub(super) fn set_number(frame: &mut [u8], number: u64) {
        frame[..8].copy_from_slice(&number.to_be_bytes());
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let timeout =
            self.timeout.map_or(u32::MAX, |timeout| timeout.as_millis().try_into().unwrap_or(u32::MAX));
        let mut bytes = Vec::with_capacity(64 + self.message.len() + self.body.len());
        bytes.extend(self.number.to_be_bytes());
        bytes.extend(timeout.to_be_bytes());
        let kind_at = bytes.len();
        self.receiver.encode(&mut bytes);
        if self.is_send {
            bytes[kind_at] |= SEND_FLAG;
        }
        add_name(&mut bytes, self.message);
        bytes.extend_from_slice(self.body);
        bytes
    }

    pub(super) fn decode(bytes: &'a [u8]) -> Option<CallFrame<'a>> {
        let (number, rest) = bytes.split_first_chunk()?;
        let (timeout, rest) = rest.split_first_chunk()?;
        let is_send = rest.first()? & SEND_FLAG != 0;
        let (receiver, rest) = Receiver::split(rest)?;
        let (message, body) = split_name(rest)?;
        let timeout = match u32::from_be_bytes(*timeout) {
            u32::MAX => None,
            milliseconds => Some(Duration::from_millis(milliseconds.into())),
        };
        Some(CallFrame { number: u64::from_be_bytes(*number), timeout, is_send, receiver, message, body })
    }
}

fn add_name(bytes: &mut Vec<u8>, name: &str) {
    // Names are constants in the code, far shorter than 64 KiB.
    bytes.extend(u16::try_from(name.len()).unwrap_or(u16::MAX).to_be_bytes());
    bytes.extend(name.as_bytes());
}

fn split_name(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (name, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
    Some((str::from_utf8(name).ok()?, rest))
}

/// The reply to a send: the mailbox has taken its message.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Acknowledgement {
    /// Whether the mailbox can be full.
    pub(super) is_bounded: bool,
}

/// How a call ended, with the bytes that belong to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Outcome {
    /// The reply.
    Replied = 0,
    /// No process holds the name, or the process has ended.
    NoProcess = 1,
    Timeout = 2,
    /// The server has ended: its [`Reason`].
    Exited = 3,
    ReplyDropped = 4,
    Overloaded = 5,
    /// The node does not serve this name, or the server does not accept the message: why, as text.
    NotAccepted = 6,
}

impl Outcome {
    fn from_byte(byte: u8) -> Option<Outcome> {
        use Outcome::{Exited, NoProcess, NotAccepted, Overloaded, Replied, ReplyDropped, Timeout};
        let all = [Replied, NoProcess, Timeout, Exited, ReplyDropped, Overloaded, NotAccepted];
        all.into_iter().find(|outcome| *outcome as u8 == byte)
    }

    /// The outcome of a call that failed, and the bytes that belong to it.
    pub(super) fn of(error: &CallError) -> (Outcome, Vec<u8>) {
        let outcome = match error {
            CallError::Exited { reason, .. } => {
                let mut bytes = Vec::new();
                // Texts can always be encoded.
                let _ = message::encode_plain(&Reason::from(reason), &mut bytes);
                return (Outcome::Exited, bytes);
            }
            CallError::NoProcess { .. } => Outcome::NoProcess,
            CallError::Timeout { .. } => Outcome::Timeout,
            CallError::Overloaded { .. } => Outcome::Overloaded,
            _ => Outcome::ReplyDropped,
        };
        (outcome, Vec::new())
    }
}

/// The reply to a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReplyFrame<'a> {
    pub(crate) number: u64,
    pub(super) outcome: Outcome,
    pub(super) body: &'a [u8],
}

impl<'a> ReplyFrame<'a> {
    /// The bytes before the body.
    pub(super) const HEADER_BYTES: usize = 9;

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(Self::HEADER_BYTES + self.body.len());
        bytes.extend(self.number.to_be_bytes());
        bytes.push(self.outcome as u8);
        bytes.extend_from_slice(self.body);
        bytes
    }

    pub(crate) fn decode(bytes: &'a [u8]) -> Option<ReplyFrame<'a>> {
        let (number, rest) = bytes.split_first_chunk()?;
        let (&outcome, body) = rest.split_first()?;
        Some(ReplyFrame { number: u64::from_be_bytes(*number), outcome: Outcome::from_byte(outcome)?, body })
    }

    /// Encodes the bytes before the value of a reply.
    pub(super) fn header(number: u64) -> Vec<u8> {
        ReplyFrame { number, outcome: Outcome::Replied, body: &[] }.encode()
    }

    /// The error of the call to `target`, if it has no reply.
    pub(super) fn check(&self, target: impl FnOnce() -> Target, timeout: Duration) -> Result<(), CallError> {
        let text = || String::from_utf8_lossy(self.body).into_owned();
        Err(match self.outcome {
            Outcome::Replied => return Ok(()),
            Outcome::NoProcess => CallError::NoProcess { target: target() },
            Outcome::Timeout => CallError::Timeout { target: target(), after: timeout },
            Outcome::Exited => {
                let reason =
                    message::decode::<Reason>(self.body).map_or_else(|_| Exit::other("unknown"), Exit::from);
                CallError::Exited { target: target(), reason }
            }
            Outcome::ReplyDropped => CallError::ReplyDropped { target: target() },
            Outcome::Overloaded => CallError::Overloaded { target: target() },
            Outcome::NotAccepted => CallError::NotAccepted { target: target(), reason: text().into() },
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_format_is_stable() {
        let call = CallFrame {
            number: 7,
            timeout: Some(Duration::from_secs(1)),
            is_send: false,
            receiver: Receiver::Name("stock"),
            message: "take",
            body: b"\x90",
        };
        assert_eq!(call.encode(), b"\0\0\0\0\0\0\0\x07\0\0\x03\xe8\0\0\x05stock\0\x04take\x90");
        let process = GlobalProcessId { creation: 1, id: 2 };
        let to_process = CallFrame { receiver: Receiver::Process { server: "stock", process }, ..call };
        let receiver = b"\x01\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\x05stock";
        assert_eq!(to_process.encode()[12..][..receiver.len()], *receiver);
        let reply = ReplyFrame { number: 7, outcome: Outcome::Exited, body: b"why" };
        assert_eq!(reply.encode(), b"\0\0\0\0\0\0\0\x07\x03why");
    }

    proptest! {
        #[test]
        fn k7_calls_and_replies_survive_encoding_and_any_bytes_are_decoded_without_a_panic(
            number: u64,
            is_send: bool,
            milliseconds in proptest::option::of(0..u32::MAX),
            names in (".{0,20}", ".{0,20}"),
            process in proptest::option::of((any::<u64>(), any::<u64>())),
            body in prop::collection::vec(any::<u8>(), 0..100),
        ) {
            let timeout = milliseconds.map(|milliseconds| Duration::from_millis(milliseconds.into()));
            let receiver = match process {
                None => Receiver::Name(&names.0),
                Some((creation, process)) => {
                    Receiver::Process { server: &names.0, process: GlobalProcessId { creation, id: process } }
                }
            };
            let call = CallFrame { number, timeout, is_send, receiver, message: &names.1, body: &body };
            let encoded = call.encode();
            prop_assert_eq!(CallFrame::decode(&encoded), Some(call));
            let reply = ReplyFrame { number, outcome: Outcome::Replied, body: &body };
            let encoded = reply.encode();
            prop_assert_eq!(ReplyFrame::decode(&encoded), Some(reply));
            let _ = (CallFrame::decode(&body), ReplyFrame::decode(&body));
        }
    }
}
