//! The step that notes on each item how far its source has come in event time.

use std::{collections::BTreeMap, mem, sync::Arc};

use parking_lot::Mutex;

use super::WindowSpec;
use crate::{
    batch::{Batch, SourceId},
    kind::{Item, Key},
    message::{Marker, Message},
    stage::Stage,
    step::{Push, Step},
};

/// An item with its event time.
pub(crate) struct Event<T> {
    pub(super) item: T,
    pub(super) time: i64,
    pub(super) source: SourceId,
    /// The latest event time of its source, up to this item.
    pub(super) reached: i64,
}

impl<T> Event<T> {
    pub(crate) fn new(item: T, time: i64) -> Self {
        Self { item, time, source: 0, reached: i64::MIN }
    }
}

/// The event times that the sources of one input have reached (pure). The stages of a section share it.
#[derive(Default)]
pub(crate) struct SourceTimes {
    sources: BTreeMap<SourceId, SourceTime>,
    /// If the order of the sources was lost, all count as this one.
    pub(crate) merged: Option<SourceId>,
    /// Whether the watermark has to wait for the end of the flow.
    pub(crate) is_frozen: bool,
}

struct SourceTime {
    reached: i64,
    /// Up to when windows were complete by its last marker; `None` if the stages have not heard of it, or of its silence.
    announced: Option<i64>,
}

impl SourceTimes {
    /// Stamps the items. Returns the markers that the stages without any of them need as well.
    fn stamp<K, T>(
        &mut self,
        batch: &mut Batch<(K, Event<T>)>,
        spec: &WindowSpec,
    ) -> BTreeMap<SourceId, i64> {
        let mut markers = BTreeMap::new();
        for ((key, mut event), tag) in mem::take(batch) {
            event.source = self.merged.unwrap_or(tag.source);
            if !self.is_frozen {
                let source = self
                    .sources
                    .entry(event.source)
                    .or_insert(SourceTime { reached: i64::MIN, announced: None });
                source.reached = source.reached.max(event.time);
                event.reached = source.reached;
                let complete_until = Some(spec.complete_until(source.reached));
                if mem::replace(&mut source.announced, complete_until) != complete_until {
                    markers.insert(event.source, source.reached);
                }
            }
            batch.push((key, event), tag);
        }
        markers
    }

    /// Returns the source that the stages should take for silent.
    fn silence(&mut self, source: SourceId) -> Option<SourceId> {
        let source = self.merged.unwrap_or(source);
        self.sources.entry(source).and_modify(|source| source.announced = None);
        (!self.is_frozen).then_some(source)
    }
}

pub(crate) struct Stamp<K, T> {
    pub(crate) spec: WindowSpec,
    pub(crate) times: Arc<Mutex<SourceTimes>>,
    pub(crate) next: Box<dyn Step<(K, Event<T>)>>,
}

impl<K: Key, T: Item> Step<(K, Event<T>)> for Stamp<K, T> {
    fn push<'a>(&'a mut self, message: Message<(K, Event<T>)>, stage: &'a mut Stage) -> Push<'a> {
        Push::waiting(async move {
            stage.wait_for_turn().await;
            match message {
                Message::Items(mut batch) => {
                    let markers = self.times.lock().stamp(&mut batch, &self.spec);
                    self.next.push(Message::Items(batch), stage).await;
                    for (source, time) in markers {
                        self.next.push_marker(Marker::Reached(source, time), stage).await;
                    }
                }
                Message::Marker(Marker::Silent(source)) => {
                    let Some(source) = self.times.lock().silence(source) else { return };
                    self.next.push_marker(Marker::Silent(source), stage).await;
                }
                marker => self.next.push(marker, stage).await,
            }
        })
    }
}
