//! Decides for each message whether it is new, and how many before it were missed (pure).

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use crate::{frame::Frame, numbering::missed_between};

/// Nodes whose last number is remembered after they were silent for a while.
const SENDERS_MAX: usize = 1_000;
/// A node that was silent for longer is forgotten, if there are many.
const FORGET_AFTER: Duration = Duration::from_secs(600);

/// One of the two channels that a node subscribes to. In a Redis Cluster they may overtake each other.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Channel {
    AllNodes,
    Own,
}

/// What a message is to its receiver.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    New { missed: u64 },
    Repeat,
}

/// The last numbers of each sender.
#[derive(Debug, Default)]
pub(crate) struct Inbox {
    senders: HashMap<Box<str>, Sender>,
}

#[derive(Debug)]
struct Sender {
    incarnation: u64,
    /// The number of its last message on each channel.
    numbers: [Option<u64>; 2],
    /// Whether it started after this node, so that all its messages were meant for this node.
    is_restarted: bool,
    heard: Instant,
}

impl Inbox {
    pub(crate) fn arrive(&mut self, frame: &Frame<'_>, channel: Channel, now: Instant) -> Arrival {
        if let Some(sender) = self.senders.get_mut(frame.node) {
            return sender.arrive(frame, channel, now);
        }
        if self.senders.len() >= SENDERS_MAX {
            self.senders.retain(|_, sender| now.duration_since(sender.heard) < FORGET_AFTER);
        }
        let sender =
            Sender { incarnation: frame.incarnation, numbers: [None; 2], is_restarted: false, heard: now };
        self.senders.entry(frame.node.into()).or_insert(sender).arrive(frame, channel, now)
    }
}

impl Sender {
    fn arrive(&mut self, frame: &Frame<'_>, channel: Channel, now: Instant) -> Arrival {
        let &Frame { incarnation, number, .. } = frame;
        if self.incarnation != incarnation {
            *self = Sender { incarnation, numbers: [None; 2], is_restarted: true, heard: now };
        }
        let last = self.numbers[channel as usize];
        if last.is_some_and(|last| number <= last) {
            return Arrival::Repeat;
        }
        (self.numbers[channel as usize], self.heard) = (Some(number), now);
        Arrival::New {
            missed: if last.is_some() || self.is_restarted { missed_between(last, number) } else { 0 },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{numbering::Numbering, outbox::Destination};

    #[test]
    fn a_repeated_message_is_passed_on_once_and_a_restarted_node_counts_anew() {
        let (mut inbox, now) = (Inbox::default(), Instant::now());
        let arrivals = [
            ("a", 1, 5, Channel::AllNodes, true),
            ("a", 1, 6, Channel::AllNodes, true),
            ("b", 9, 6, Channel::AllNodes, true),
            ("a", 1, 5, Channel::AllNodes, false),
            ("a", 1, 6, Channel::AllNodes, false),
            ("a", 1, 9, Channel::AllNodes, true),
            ("a", 1, 8, Channel::Own, true),
            ("a", 1, 8, Channel::Own, false),
            ("a", 2, 1, Channel::AllNodes, true),
        ];
        for (node, incarnation, number, channel, is_new) in arrivals {
            let frame = Frame { node, incarnation, number, message: b"" };
            let expected = if is_new { Arrival::New { missed: 0 } } else { Arrival::Repeat };
            assert_eq!(inbox.arrive(&frame, channel, now), expected, "{frame:?}");
        }
    }

    #[test]
    fn messages_from_before_the_start_of_this_node_are_not_missed() {
        let (mut inbox, mut numbering) = (Inbox::default(), Numbering::default());
        let numbers = [(); 9].map(|()| numbering.next(&Destination::AllNodes).number);
        for (incarnation, index, missed) in [(1, 3, 0), (1, 4, 0), (1, 8, 3), (2, 2, 2), (3, 0, 0)] {
            let frame = Frame { node: "a", incarnation, number: numbers[index], message: b"" };
            assert_eq!(inbox.arrive(&frame, Channel::AllNodes, Instant::now()), Arrival::New { missed });
        }
    }

    #[test]
    fn nodes_that_have_gone_are_forgotten() {
        let (mut inbox, start) = (Inbox::default(), Instant::now());
        for start_of in 0..10 * SENDERS_MAX as u64 {
            let node = format!("node-{start_of}");
            let frame = Frame { node: &node, incarnation: start_of, number: 1, message: b"" };
            inbox.arrive(&frame, Channel::AllNodes, start + Duration::from_secs(start_of));
        }
        assert!(inbox.senders.len() <= SENDERS_MAX);
    }
}
