//! Which clients have joined which topic, and who has received a broadcast (pure, J30).

use std::{collections::HashMap, time::Instant};

use serde_json::Value;

pub(super) struct Topics {
    topics: Vec<Topic>,
    /// The topic of each client, and its place among the members.
    places: Vec<(usize, usize)>,
}

struct Topic {
    /// As a JSON string.
    name: String,
    members: Vec<Member>,
    /// The members to which a broadcast is owed now.
    joined: usize,
}

#[derive(Clone, Copy, Default)]
struct Member {
    joined_since: Option<Instant>,
    /// From then on, it only waits for earlier broadcasts.
    leaving_since: Option<Instant>,
}

/// The receivers of one broadcast.
pub(super) struct Receipts {
    topic: usize,
    sent: Instant,
    /// A bit for each member of the topic.
    received: Vec<u64>,
    /// The members that were joined when it was sent and have not received it, including those that have
    /// left.
    awaited: usize,
}

impl Topics {
    /// Takes the name of each client's topic.
    pub(super) fn new(names: impl Iterator<Item = String>) -> Topics {
        let (mut topics, mut indexes) = (Vec::<Topic>::new(), HashMap::new());
        let place = |name: String| {
            let index = *indexes.entry(name).or_insert_with_key(|name| {
                topics.push(Topic {
                    name: Value::from(name.as_str()).to_string(),
                    members: Vec::new(),
                    joined: 0,
                });
                topics.len() - 1
            });
            topics[index].members.push(Member::default());
            (index, topics[index].members.len() - 1)
        };
        Topics { places: names.map(place).collect(), topics }
    }

    /// The client's topic, as a JSON string.
    pub(super) fn name(&self, client: usize) -> &str {
        &self.topics[self.places[client].0].name
    }

    pub(super) fn set_joined(&mut self, client: usize, since: Option<Instant>) {
        self.change(client, |member| member.joined_since = since);
    }

    pub(super) fn set_leaving(&mut self, client: usize, since: Option<Instant>) {
        self.change(client, |member| member.leaving_since = since);
    }

    fn change(&mut self, client: usize, change: impl FnOnce(&mut Member)) {
        let (topic, place) = self.places[client];
        let Topic { members, joined, .. } = &mut self.topics[topic];
        let counts =
            |member: Member| usize::from(member.joined_since.is_some() && member.leaving_since.is_none());
        *joined -= counts(members[place]);
        change(&mut members[place]);
        *joined += counts(members[place]);
    }

    pub(super) fn new_receipts(&self, sender: usize, reaches_sender: bool, sent: Instant) -> Receipts {
        let (topic, _) = self.places[sender];
        let Topic { members, joined, .. } = &self.topics[topic];
        let received = vec![0; members.len().div_ceil(64)];
        let mut receipts = Receipts { topic, sent, received, awaited: *joined };
        if !reaches_sender {
            self.receive(&mut receipts, sender);
        }
        receipts
    }

    /// Returns whether it is the first receipt of a member of the broadcast's topic.
    pub(super) fn receive(&self, receipts: &mut Receipts, client: usize) -> bool {
        let (topic, place) = self.places[client];
        if topic != receipts.topic || receipts.has(place) {
            return false;
        }
        receipts.received[place / 64] |= 1 << (place % 64);
        if receipts.is_owed_to(self.topics[topic].members[place]) {
            receipts.awaited = receipts.awaited.saturating_sub(1);
        }
        true
    }

    /// The members that have been joined ever since the broadcast was sent, and have not received it.
    pub(super) fn missing(&self, receipts: &Receipts) -> usize {
        let members = self.topics[receipts.topic].members.iter().enumerate();
        members.filter(|(place, member)| receipts.is_owed_to(**member) && !receipts.has(*place)).count()
    }
}

impl Receipts {
    pub(super) fn is_complete(&self) -> bool {
        self.awaited == 0
    }

    fn has(&self, place: usize) -> bool {
        self.received[place / 64] & (1 << (place % 64)) != 0
    }

    fn is_owed_to(&self, member: Member) -> bool {
        member.joined_since.is_some_and(|since| since <= self.sent)
            && member.leaving_since.is_none_or(|since| self.sent < since)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn j30_only_a_client_that_was_joined_throughout_can_lose_a_broadcast() {
        let [before, sent, after] = [0, 1, 2].map(|seconds| Instant::now() + Duration::from_secs(seconds));
        let [sender, receiver, loser, leaver, returner, latecomer, stranger] = [0, 1, 2, 3, 4, 5, 6];
        let mut topics = Topics::new("aaaaaab".chars().map(String::from));
        for client in [sender, receiver, loser, leaver, returner, stranger] {
            topics.set_joined(client, Some(before));
        }
        let mut receipts = topics.new_receipts(sender, false, sent);
        for (client, since) in
            [(leaver, None), (returner, None), (returner, Some(after)), (latecomer, Some(after))]
        {
            topics.set_joined(client, since);
        }
        let are_first = [receiver, receiver, stranger].map(|client| topics.receive(&mut receipts, client));
        assert_eq!((are_first, topics.missing(&receipts)), ([true, false, false], 1));
        assert_eq!(topics.missing(&topics.new_receipts(sender, true, after)), 5);
    }
}
