//! The options of durable processes.

use std::time::Duration;

use serde::Deserialize;

/// Options of a [`Durable`](crate::Durable). They can be part of a program's settings.
///
/// Its start refuses a limit of zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct DurableOptions {
    /// A process ends after this time without a message, and its next message starts it again. Default: 5
    /// minutes.
    ///
    /// A process that has handled only timers and posted messages ends after at most 2 s, so that many timers
    /// do not fill the memory.
    pub passivate_after: Duration,
    /// The reply to a call with an idempotency key is kept this long, and up to a minute longer. Default: 24
    /// hours.
    pub keep_replies_for: Duration,
    /// Messages for one key beyond this number are refused as overloaded. Default: 10,000.
    pub queue_max: usize,
    /// Messages for one key beyond this encoded size are refused as overloaded. Default: 16 MiB.
    pub queue_bytes_max: usize,
    /// Messages that would start more processes than this are refused as overloaded. Default: 1 million.
    pub processes_max: usize,
    /// A memory budget of its own, beyond which its longest idle processes are passivated early. By default,
    /// the `Durable`s of a node share a quarter of the memory of the machine or its container, and its
    /// records share 32 MiB.
    ///
    /// A process counts as 8 KiB, and four times its encoded state.
    pub memory_bytes_max: Option<usize>,
    /// How long the processes have at a stop to handle their messages and commit them. Default: 5 s.
    pub shutdown_timeout: Duration,
    /// This node's share of the keys of a [distributed](crate::Durable::distributed) `Durable`, relative to
    /// the weights of the other nodes. With 0 it only calls. Default: 1.
    pub weight: u32,
    /// Whether a [migrated](crate::Persist::migrate) state is saved only when a handler changes it, so that
    /// reads leave it readable for the previous program. Default: false.
    pub lazy_migration: bool,
}

impl DurableOptions {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut DurableOptions)) -> DurableOptions {
        change(&mut self);
        self
    }

    /// The name of the first limit that is zero.
    pub(crate) fn zero_limit(&self) -> Option<&'static str> {
        let limits = [
            ("keep_replies_for", self.keep_replies_for.is_zero()),
            ("queue_max", self.queue_max == 0),
            ("queue_bytes_max", self.queue_bytes_max == 0),
            ("processes_max", self.processes_max == 0),
            ("memory_bytes_max", self.memory_bytes_max == Some(0)),
        ];
        limits.into_iter().find_map(|(name, is_zero)| is_zero.then_some(name))
    }
}

impl Default for DurableOptions {
    fn default() -> DurableOptions {
        DurableOptions {
            passivate_after: Duration::from_secs(300),
            keep_replies_for: Duration::from_secs(86_400),
            queue_max: 10_000,
            queue_bytes_max: 16 << 20,
            processes_max: 1_000_000,
            memory_bytes_max: None,
            shutdown_timeout: Duration::from_secs(5),
            weight: 1,
            lazy_migration: false,
        }
    }
}
