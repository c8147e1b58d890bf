//! The step that removes items whose key it remembers (W8).

use std::collections::BTreeMap;

use super::{Push, Step};
use crate::{
    ack::{Ack, AckWatch},
    batch::Batch,
    element::Element,
    graph::{KeyHasher, KeyMap},
    kind::{Item, Key},
    stage::StageContext,
};

pub(crate) struct Distinct<K, T> {
    keys_max: usize,
    /// Each key with the number of its last item, and the item that passed for it.
    seen: KeyMap<K, (u64, AckWatch)>,
    by_last_item: BTreeMap<u64, K>,
    items: u64,
    next: Box<dyn Step<T>>,
}

impl<K: Key, T> Distinct<K, T> {
    pub(crate) fn new(keys_max: usize, hasher: KeyHasher, next: Box<dyn Step<T>>) -> Self {
        Self { keys_max, seen: KeyMap::with_hasher(hasher), by_last_item: BTreeMap::new(), items: 0, next }
    }

    /// Makes the key the newest, and returns whether its item passes.
    fn admit(&mut self, key: K, ack: &Ack) -> bool {
        self.items += 1;
        let earlier = self.seen.remove(&key).inspect(|(number, _)| drop(self.by_last_item.remove(number)));
        // An item that failed or was requeued comes again, and is no duplicate of itself.
        let first = earlier.map(|(_, first)| first).filter(|first| !first.is_abandoned());
        let is_new = first.is_none();
        self.seen.insert(key.clone(), (self.items, first.unwrap_or_else(|| ack.watch())));
        self.by_last_item.insert(self.items, key);
        if self.by_last_item.len() > self.keys_max {
            self.by_last_item.pop_first().and_then(|(_, oldest)| self.seen.remove(&oldest));
        }
        is_new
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
            if self.admit(key, &tag.ack) {
                output.push(item, tag);
            } else {
                tag.ack.ack();
            }
        }
        self.next.push(Element::Items(output), stage)
    }
}
