//! Chooses the host that [scans](crate::messages::scanner) for all, and carries its offers (K38, K39).

use std::{collections::BTreeSet, mem, sync::Arc, time::Duration};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::{
    Host,
    hosts::HostResponder,
    inbox::MessageHeader,
    link::PendingAnswer,
    wire::{self, Announcement, Answer, Message},
};
use crate::{format::Blob, shards::HOME};

/// The scanner's offers come too late for a host whose clock is further ahead of the scanner's clock.
const CLOCK_LEAD_MAX: Duration = Duration::from_secs(1);
/// More than the size of one item of an offer.
const ITEM_BYTES_MAX: usize = 4_096;
const OFFER_ITEMS_MAX: usize = 256;
/// How long a host with a busy inbox keeps an offer unanswered.
const ANSWER_DELAY_MAX: Duration = Duration::from_secs(1);

/// A host's part in the scans of the store. It is a field of its announcement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum ScanRole {
    /// It runs a release that knows no offers. While it takes keys, each host scans for itself.
    #[default]
    Unsupported,
    Follower,
    Scanner {
        /// A digest of the permanent keys and the status of the indexes.
        lists: u64,
        /// Whether the store has failing messages.
        has_failing: bool,
    },
}

/// Entries of the store that belong to the receiver's keys.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Offer {
    /// Its answer says that the inbox has room for more.
    Messages(Vec<MessageHeader>),
    /// The keys and revisions of the expiries of records. Its answer says that they are swept.
    Expiries(Vec<(Blob, u64)>),
}

impl ScanRole {
    pub(super) fn is_unsupported(&self) -> bool {
        *self == ScanRole::Unsupported
    }

    pub(crate) fn is_scanner(self) -> bool {
        matches!(self, ScanRole::Scanner { .. })
    }
}

impl Host<'_> {
    /// The leader of a replicated store is preferred, because its reads cross no link to a client.
    pub(crate) fn should_scan_for_all(self) -> bool {
        if !self.is_active() || self.state.view.read().scan_roles().any(|(_, role)| role.is_unsupported()) {
            return false;
        }
        // The scanner's digest needs the home.
        if self.namespace.shard_outages().contains_key(HOME) {
            return false;
        }
        let leader = self.namespace.store.replication().and_then(|replication| replication.leader);
        match leader.filter(|leader| self.state.view.read().scan_role(leader).is_some()) {
            Some(leader) => *leader == *self.state.me,
            None => self.state.view.read().owns_name(&self.namespace.name),
        }
    }

    pub(crate) fn set_scan_role(self, role: ScanRole) {
        let before = mem::replace(&mut self.state.view.write().own.scan, role);
        if before != role {
            self.state.wake_announcer.notify_one();
            self.state.workers.on_new_scanner(self.namespace);
        }
    }

    pub(crate) fn is_scanner(self) -> bool {
        self.state.view.read().own.scan.is_scanner()
    }

    /// The role of a scanner on which this host can rely. That may be this host.
    pub(crate) fn scanner(self) -> Option<ScanRole> {
        let now = self.namespace.now();
        let view = self.state.view.read();
        if view.own.weight > 0 && view.own.scan.is_scanner() {
            return Some(view.own.scan);
        }
        let is_timely = |node: &str| {
            view.clock_of(node, self.now()).is_some_and(|clock| now.since(clock) <= CLOCK_LEAD_MAX)
        };
        let reads_own_keys = |host: &Announcement| {
            host.store == view.own.store
                && host.shard_outages.keys().all(|shard| view.own.shard_outages.contains_key(shard))
        };
        let mut scanners = view.hosts().filter(|(_, host)| host.weight > 0 && host.scan.is_scanner());
        let (_, scanner) = scanners.find(|(node, host)| reads_own_keys(host) && is_timely(node))?;
        Some(scanner.scan)
    }

    pub(crate) fn owner_count(self) -> usize {
        self.state.view.read().scan_roles().count()
    }

    /// The scanner does not know adopted keys.
    pub(crate) fn has_adopted_keys(self) -> bool {
        !self.state.adopted.lock().is_empty()
    }

    /// Offers a message that was just committed to the owner of its key. A scan finds the message anyway.
    pub(crate) fn offer(self, header: MessageHeader) {
        if let Some(owner) = self.owner(&header.key, 0) {
            self.offer_to(&owner, vec![header]);
        }
    }

    pub(crate) fn offer_to(self, node: &Arc<str>, headers: Vec<MessageHeader>) {
        if *node == self.state.me {
            self.add_to_inbox(headers);
        } else if self.takes_offers(node) {
            for part in headers.chunks(self.offer_items_max()) {
                if self.send_offer(node, Offer::Messages(part.to_vec())).is_none() {
                    return;
                }
            }
        } else {
            self.notify(node, Some(0), &Message::Scan);
        }
    }

    /// Offers messages, and waits until the inbox has room for more. Returns false if an offer is lost.
    pub(crate) async fn offer_and_wait(self, node: &Arc<str>, headers: Vec<MessageHeader>) -> bool {
        if *node != self.state.me {
            return self.request_offers(node, headers, Offer::Messages).await;
        }
        self.add_to_inbox(headers);
        self.until_inbox_has_room().await;
        true
    }

    /// Sends items to another host, and returns whether it has answered.
    pub(crate) async fn request_offers<T: Clone>(
        self,
        node: &Arc<str>,
        items: Vec<T>,
        offer: fn(Vec<T>) -> Offer,
    ) -> bool {
        if !self.takes_offers(node) {
            return false;
        }
        let mut answers = Vec::new();
        for part in items.chunks(self.offer_items_max()) {
            let Some(answer) = self.send_offer(node, offer(part.to_vec())) else { return false };
            answers.push(answer);
        }
        join_all(answers).await.iter().all(Result::is_ok)
    }

    /// Asks the owners of keys to look for their messages themselves.
    pub(crate) fn ask_owners_to_scan(self, keys: &[Arc<str>]) {
        for owner in BTreeSet::from_iter(keys.iter().filter_map(|key| self.owner(key, 0))) {
            if owner == self.state.me {
                self.state.workers.on_scan_request(self.namespace);
            } else {
                self.notify(&owner, None, &Message::Scan);
            }
        }
    }

    pub(super) fn take_offer(self, offer: Offer, respond: HostResponder) {
        let namespace = self.namespace.clone();
        let workers = self.state.workers;
        let answer = move || respond(&wire::encode(&Answer::Done(Blob::default())));
        match offer {
            Offer::Messages(headers) => {
                self.add_to_inbox(headers);
                if !self.state.inbox.lock().is_busy() {
                    return answer();
                }
                self.state.router.spawn(async move {
                    timeout(ANSWER_DELAY_MAX, namespace.host()?.until_inbox_has_room()).await.ok()?;
                    answer();
                    None
                });
            }
            Offer::Expiries(expiries) => self.state.router.spawn(async move {
                workers.sweep(namespace, expiries).await;
                answer();
                None
            }),
        }
    }

    /// A host behind a full link still hears the scanner's role, so an urgent message tells it to scan.
    fn send_offer(self, node: &Arc<str>, offer: Offer) -> Option<PendingAnswer> {
        let answer = self.request(node, Some(0), &Message::Offer(offer));
        if answer.is_err() {
            self.notify(node, None, &Message::Scan);
        }
        answer.ok()
    }

    fn takes_offers(self, node: &str) -> bool {
        self.state.view.read().scan_role(node).is_some_and(|role| !role.is_unsupported())
    }

    fn offer_items_max(self) -> usize {
        (self.state.port.message_bytes_max() / ITEM_BYTES_MAX).clamp(1, OFFER_ITEMS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn k39_the_format_of_offers_and_roles_is_stable() {
        let offers: [&[u8]; 2] = [
            b"\x01\x81\xa5Offer\x81\xa8Messages\x91\x86\xa3due\x05\xa2id\x92\x01\x02\xa3key\xa17\
              \xa4name\xa4ring\xa5timer\xa1t\xaais_failing\xc2",
            b"\x01\x81\xa5Offer\x81\xa8Expiries\x91\x92\xc4\x01k\x09",
        ];
        for bytes in offers {
            assert_eq!(wire::encode(&wire::decode::<Message>(bytes).unwrap()), bytes);
        }
        assert_eq!(wire::encode(&ScanRole::Follower), b"\x01\xa8Follower");
        assert_eq!(
            wire::encode(&ScanRole::Scanner { lists: 3, has_failing: true }),
            b"\x01\x81\xa7Scanner\x82\xa5lists\x03\xabhas_failing\xc3"
        );
    }
}
