//! The step that combines items into lists.

use std::{iter, sync::atomic::Ordering::Relaxed};

use tokio::time::Instant;

use super::{
    Push, Step,
    list_builder::{ListBuilder, ListLimits},
};
use crate::{
    element::{Element, Marker},
    graph::KeyHasher,
    kind::{Item, Key},
    stage::StageContext,
    tag::Tag,
};

/// Takes items with their key and size in bytes.
pub(crate) struct Batching<K, T> {
    lists: ListBuilder<K, (T, Tag)>,
    held: usize,
    /// The ack handles in the open lists.
    handles: usize,
    next: Box<dyn Step<(K, Vec<T>)>>,
}

impl<K: Key, T> Batching<K, T> {
    pub(crate) fn new(limits: ListLimits, hasher: KeyHasher, next: Box<dyn Step<(K, Vec<T>)>>) -> Self {
        Self { lists: ListBuilder::new(limits, hasher), held: 0, handles: 0, next }
    }

    /// Whether a marker closes all open lists.
    fn closes_lists(&self, marker: Marker, stage: &StageContext) -> bool {
        match marker {
            // The end, and the silence of a source, must not overtake items.
            Marker::End | Marker::Silent(_) => true,
            Marker::Heartbeat(beat) => {
                stage.run.silence_timeout().is_some_and(|timeout| beat.now - beat.active_at >= timeout)
            }
            // If windows and lists alone have caused the limit, at least one stage has this share of it.
            Marker::AckLimit(limit) => self.handles * stage.run.holding_stages.load(Relaxed) >= limit,
            Marker::Reached(..) | Marker::Failing(_) | Marker::Tick => false,
        }
    }
}

impl<K: Key, T: Item> Step<(K, (T, usize))> for Batching<K, T> {
    fn push<'a>(&'a mut self, element: Element<(K, (T, usize))>, stage: &'a mut StageContext) -> Push<'a> {
        let now = Instant::now();
        let mut closed = Vec::new();
        let marker = match element {
            Element::Items(batch) => {
                batch.for_each(|((key, (item, bytes)), tag)| {
                    self.handles += tag.ack.handles();
                    // It must not become a dead letter because another item fails its list (B8).
                    if tag.ack.is_last_retry() {
                        self.lists.add_alone(key, (item, tag), &mut closed);
                    } else {
                        self.lists.add(key, (item, tag), bytes, now, &mut closed);
                    }
                });
                None
            }
            Element::Marker(marker) => Some(marker),
        };
        let now = Some(now).filter(|_| !marker.is_some_and(|marker| self.closes_lists(marker, stage)));
        closed.extend(iter::from_fn(|| self.lists.pop_oldest(now)));
        // A window would take a source for silent whose items wait here.
        let marker = marker.filter(|marker| self.lists.items == 0 || !matches!(marker, Marker::Heartbeat(_)));
        if let Some(deadline) = self.lists.deadline() {
            stage.tick_at(deadline);
        }
        Push::waiting(async move {
            let emitted = closed.into_iter().map(|(key, items)| {
                let (items, tags) = items.into_iter().unzip();
                let tag = Tag::of_list(tags);
                self.handles -= tag.ack.handles();
                ((key, items), tag)
            });
            self.next.push_all(emitted, stage).await;
            stage.note_held(&mut self.held, self.lists.items);
            if let Some(marker) = marker {
                self.next.push_marker(marker, stage).await;
            }
        })
    }
}
