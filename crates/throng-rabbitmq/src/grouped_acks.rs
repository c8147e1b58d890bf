//! Decides which acknowledgements can share one frame (pure).

use std::collections::BTreeSet;

/// The unsettled delivery tags of a channel. The broker numbers them in ascending order.
#[derive(Default)]
pub(crate) struct GroupedAcks {
    unsettled: BTreeSet<u64>,
}

impl GroupedAcks {
    pub(crate) fn deliver(&mut self, tag: u64) {
        self.unsettled.insert(tag);
    }

    pub(crate) fn unsettled_count(&self) -> usize {
        self.unsettled.len()
    }

    /// Notes a tag that the broker has been told to requeue.
    pub(crate) fn requeue(&mut self, tag: u64) {
        self.unsettled.remove(&tag);
    }

    /// Returns the frames that acknowledge these tags: a tag, and whether it includes all earlier ones.
    pub(crate) fn ack(&mut self, tags: &[u64]) -> Vec<(u64, bool)> {
        for tag in tags.iter() {
            _ = self.unsettled.remove(tag)
        }
        let oldest = self.unsettled.first().copied().unwrap_or(u64::MAX);
        let group = tags.iter().filter(|tag| **tag < oldest).max().map(|tag| (*tag, true));
        group.into_iter().chain(tags.iter().filter(|tag| **tag > oldest).map(|tag| (*tag, false))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn b2_a_grouped_ack_never_includes_an_unfinished_message() {
        let mut acks = GroupedAcks::default();
        (1..=7).for_each(|tag| acks.deliver(tag));
        assert_eq!(acks.ack(&[2, 1, 4]), [(2, true), (4, false)]);
        acks.requeue(5);
        assert_eq!(acks.ack(&[6]), [(6, false)]);
        assert_eq!(acks.ack(&[7, 3]), [(7, true)]);
    }
}
