//! Throng and Erlang, each with a pair of nodes.

use std::time::Duration;

use super::{
    erlang,
    measurement::{Measurement, Sample},
    throng,
};
use crate::{folder::Folder, program::Program};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Peer {
    Throng,
    Erlang,
}

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// Counts what arrives, and answers calls.
    Receiver,
    /// Measures.
    Sender,
}

/// Two connected nodes.
#[derive(Debug)]
pub(super) struct Pair {
    receiver: Program,
    sender: Program,
}

impl Peer {
    pub(super) const ALL: [Peer; 2] = [Peer::Throng, Peer::Erlang];

    /// The head of its column.
    pub(super) fn label(self) -> &'static str {
        match self {
            Peer::Throng => "Throng, mutual TLS",
            Peer::Erlang => "Erlang/OTP, unencrypted",
        }
    }

    /// Starts both nodes.
    ///
    /// # Errors
    ///
    /// One line that says which node did not start, and why.
    pub(super) fn start(self, folder: &Folder) -> Result<Pair, String> {
        let port = erlang::free_port()?;
        let start = |role: Role| {
            let command = match self {
                Peer::Throng => throng::command("node", role, folder)?,
                Peer::Erlang => erlang::command(role, port, folder),
            };
            Program::start(command).map_err(|error| format!("{}, {}: {error}", self.label(), role.word()))
        };
        Ok(Pair { receiver: start(Role::Receiver)?, sender: start(Role::Sender)? })
    }
}

impl Pair {
    /// # Errors
    ///
    /// If the sender fails, or not everything has arrived.
    pub(super) fn measure(&mut self, measurement: Measurement, time: Duration) -> Result<Sample, String> {
        let before = self.processor_time()?;
        let answer = self.sender.ask(&measurement.request(time))?;
        let processor_time = self.processor_time()?.saturating_sub(before);
        Sample::parse(&answer, processor_time).ok_or_else(|| format!("the sender printed `{answer}`"))
    }

    fn processor_time(&self) -> Result<Duration, String> {
        Ok(self.sender.processor_time()? + self.receiver.processor_time()?)
    }
}

impl Role {
    /// Its name on the command line, and that of its node.
    pub(super) fn word(self) -> &'static str {
        match self {
            Role::Receiver => "receiver",
            Role::Sender => "sender",
        }
    }

    pub(super) fn by_word(word: &str) -> Option<Role> {
        [Role::Receiver, Role::Sender].into_iter().find(|role| role.word() == word)
    }
}
