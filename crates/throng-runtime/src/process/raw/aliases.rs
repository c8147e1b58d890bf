//! The active aliases of a process (pure).
//!
//! Decides whether a message to an alias is delivered.

use std::collections::BTreeMap;

/// When an alias that was created with a monitor ends, other than by
/// [`Mailbox::unalias`](super::Mailbox::unalias).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AliasMode {
    /// Only by `unalias`: the alias outlives the monitor.
    ExplicitUnalias,
    /// With the monitor: when that is removed, and when its `Down` is received.
    Demonitor,
    /// As `Demonitor`; in addition, the first message ends both.
    ReplyDemonitor,
}

/// When an alias ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Until {
    Unalias,
    /// With its first message.
    Reply,
    /// With its monitor, depending on the mode.
    Monitor(AliasMode),
}

/// What happens to a message that was sent to an alias.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AliasDelivery {
    /// It is dropped: the alias is not active.
    Vanish,
    Deliver,
    /// The message also ends the alias' monitor.
    DeliverAndDemonitor,
}

/// The active aliases, by their numbers.
#[derive(Debug, Default)]
pub(super) struct Aliases {
    active: BTreeMap<u64, Until>,
}

impl Aliases {
    pub(super) fn open(&mut self, number: u64, until: Until) {
        self.active.insert(number, until);
    }

    /// Ends an alias. True if it was active.
    pub(super) fn close(&mut self, number: u64) -> bool {
        self.active.remove(&number).is_some()
    }

    /// Notes that the monitor with this number has ended.
    pub(super) fn monitor_is_over(&mut self, number: u64) {
        let mode = self.active.get(&number);
        if let Some(Until::Monitor(AliasMode::Demonitor | AliasMode::ReplyDemonitor)) = mode {
            self.active.remove(&number);
        }
    }

    /// Decides about a message to the alias with this number.
    pub(super) fn admit(&mut self, number: u64) -> AliasDelivery {
        match self.active.get(&number) {
            None => AliasDelivery::Vanish,
            Some(Until::Reply) => {
                self.active.remove(&number);
                AliasDelivery::Deliver
            }
            Some(Until::Monitor(AliasMode::ReplyDemonitor)) => {
                self.active.remove(&number);
                AliasDelivery::DeliverAndDemonitor
            }
            Some(Until::Unalias | Until::Monitor(_)) => AliasDelivery::Deliver,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{AliasDelivery::*, AliasMode::*, *};

    /// The results of two messages in a row, and of one after the monitor has ended.
    fn life(until: Until) -> [AliasDelivery; 3] {
        let mut aliases = Aliases::default();
        aliases.open(1, until);
        let first = aliases.admit(1);
        let second = aliases.admit(1);
        aliases.monitor_is_over(1);
        [first, second, aliases.admit(1)]
    }

    #[test]
    fn p27_a_reply_alias_ends_with_its_first_message() {
        assert_eq!(life(Until::Unalias), [Deliver, Deliver, Deliver]);
        assert_eq!(life(Until::Reply), [Deliver, Vanish, Vanish]);
    }

    #[test]
    fn p28_the_mode_says_when_alias_and_monitor_end() {
        assert_eq!(life(Until::Monitor(ExplicitUnalias)), [Deliver, Deliver, Deliver]);
        assert_eq!(life(Until::Monitor(Demonitor)), [Deliver, Deliver, Vanish]);
        assert_eq!(life(Until::Monitor(ReplyDemonitor)), [DeliverAndDemonitor, Vanish, Vanish]);
    }

    #[test]
    fn p27_an_alias_ends_once_and_unknown_aliases_drop_messages() {
        let mut aliases = Aliases::default();
        aliases.open(1, Until::Unalias);
        assert!(aliases.close(1));
        assert!(!aliases.close(1));
        assert_eq!([aliases.admit(1), aliases.admit(2)], [Vanish, Vanish]);
    }
}
