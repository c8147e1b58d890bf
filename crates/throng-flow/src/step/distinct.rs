//! The step that removes items whose key it remembers (W8).

use std::collections::VecDeque;

use super::{Push, Step};
use crate::{
    ack::AckWatch,
    batch::Batch,
    element::Element,
    graph::{KeyHasher, KeyMap},
    kind::{Item, Key},
    stage::StageContext,
};

pub(crate) struct Distinct<K, T> {
    keys_max: usize,
    /// Each key with the item that passed for it.
    seen: KeyMap<K, AckWatch>,
    oldest_first: VecDeque<K>,
    next: Box<dyn Step<T>>,
}

impl<K: Key, T> Distinct<K, T> {
    pub(crate) fn new(keys_max: usize, hasher: KeyHasher, next: Box<dyn Step<T>>) -> Self {
        Self { keys_max, seen: KeyMap::with_hasher(hasher), oldest_first: VecDeque::new(), next }
    }

    fn remember(&mut self, key: K, watch: AckWatch) {
        if self.seen.insert(key.clone(), watch).is_none() {
            self.oldest_first.push_back(key);
        }
        if self.oldest_first.len() > self.keys_max {
            self.oldest_first.pop_front().and_then(|oldest| self.seen.remove(&oldest));
        }
    }
}

impl<K: Key, T: Item> Step<(K, T)> for Distinct<K, T> {
    fn push<'a>(&'a mut self, element: Element<(K, T)>, stage: &'a mut StageContext) -> Push<'a> {
        let batch = match element {
            Element::Items(batch) => batch,
            Element::Marker(marker) => return self.next.push_marker(marker, stage),
        };
        let mut output = Batch::default();
        for ((key, item), tag) in batch {
            // An item that failed or was requeued comes again, and is no duplicate of itself.
            if self.seen.get(&key).is_some_and(|first| !first.is_abandoned()) {
                tag.ack.ack();
            } else {
                self.remember(key, tag.ack.watch());
                output.push(item, tag);
            }
        }
        self.next.push(Element::Items(output), stage)
    }
}
