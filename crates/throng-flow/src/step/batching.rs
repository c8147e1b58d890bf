//! The step that combines items into lists.

use std::iter;

use tokio::time::Instant;

use super::{
    Push, Step,
    list_builder::{ListBuilder, ListLimits},
};
use crate::{
    batch::Tag,
    element::{Element, Marker},
    graph::KeyHasher,
    kind::{Item, Key},
    stage::StageContext,
};

/// Takes items with their key and size in bytes.
pub(crate) struct Batching<K, T> {
    lists: ListBuilder<K, (T, Tag)>,
    held: usize,
    next: Box<dyn Step<(K, Vec<T>)>>,
}

impl<K: Key, T> Batching<K, T> {
    pub(crate) fn new(limits: ListLimits, hasher: KeyHasher, next: Box<dyn Step<(K, Vec<T>)>>) -> Self {
        Self { lists: ListBuilder::new(limits, hasher), held: 0, next }
    }
}

impl<K: Key, T: Item> Step<(K, (T, usize))> for Batching<K, T> {
    fn push<'a>(&'a mut self, element: Element<(K, (T, usize))>, stage: &'a mut StageContext) -> Push<'a> {
        let (now, mut closed) = (Instant::now(), Vec::new());
        let marker = match element {
            Element::Items(batch) => {
                batch.for_each(|((key, (item, bytes)), tag)| {
                    self.lists.add(key, (item, tag), bytes, now, &mut closed)
                });
                None
            }
            Element::Marker(marker) => Some(marker),
        };
        // The end, and the silence of a source, must not overtake items.
        let now = Some(now).filter(|_| !matches!(marker, Some(Marker::End | Marker::Silent(_))));
        closed.extend(iter::from_fn(|| self.lists.pop_oldest(now)));
        self.lists.deadline().into_iter().for_each(|deadline| stage.tick_at(deadline));
        Push::waiting(async move {
            let emitted = closed.into_iter().map(|(key, items)| {
                let (items, tags) = items.into_iter().unzip();
                ((key, items), Tag::group(tags))
            });
            self.next.push_all(emitted, stage).await;
            stage.note_held(&mut self.held, self.lists.items);
            if let Some(marker) = marker {
                self.next.push_marker(marker, stage).await;
            }
        })
    }
}
