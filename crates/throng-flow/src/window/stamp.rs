//! The step that notes on each item how far its source has come in event time.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

use parking_lot::Mutex;

use super::WindowSpec;
use crate::{
    batch::{Batch, SourceId},
    element::{Element, Marker},
    kind::{Item, Key},
    stage::StageContext,
    step::{Push, Step},
};

/// An item with its event time.
pub(crate) struct Timestamped<T> {
    pub(super) item: T,
    pub(super) time: i64,
    pub(super) source: SourceId,
    /// The latest event time of its source, up to this item.
    pub(super) reached: i64,
    /// Whether earlier stages may have changed its order.
    pub(super) is_reordered: bool,
}

impl<T> Timestamped<T> {
    pub(crate) fn new(item: T, time: i64) -> Self {
        Self { item, time, source: 0, reached: i64::MIN, is_reordered: false }
    }
}

/// The event times that the sources of one input have reached (pure). The stages of a section share it.
#[derive(Default)]
pub(crate) struct SourceTimes {
    sources: BTreeMap<SourceId, SourceTime>,
    pub(crate) merged: Option<MergedSources>,
}

/// Sources whose order was lost. They count as one.
pub(crate) struct MergedSources {
    pub(crate) id: SourceId,
    pub(crate) count: usize,
    pub(crate) silent: BTreeSet<SourceId>,
    /// Whether the watermark waits for the end of the flow, so that each run gives the same results.
    pub(crate) is_frozen: bool,
}

struct SourceTime {
    reached: i64,
    /// The `complete_until` of its last marker; `None` before the first marker, and after silence.
    announced: Option<i64>,
}

impl SourceTimes {
    /// Stamps the items. Returns the times of the `Reached` markers for all stages.
    fn stamp<K, T>(
        &mut self,
        batch: &mut Batch<(K, Timestamped<T>)>,
        spec: &WindowSpec,
    ) -> BTreeMap<SourceId, i64> {
        let mut markers = BTreeMap::new();
        for ((key, mut event), tag) in mem::take(batch) {
            event.source = tag.source;
            if let Some(merged) = &mut self.merged {
                (event.source, event.is_reordered) = (merged.id, true);
                // The source of a result is unknown. Silent sources repeat their marker.
                if !merged.silent.remove(&tag.source) && tag.source == SourceId::MAX {
                    merged.silent.clear();
                }
            }
            if !self.merged.as_ref().is_some_and(|merged| merged.is_frozen) {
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
    fn silence(&mut self, mut source: SourceId) -> Option<SourceId> {
        if let Some(merged) = &mut self.merged {
            merged.silent.insert(source);
            source = (merged.silent.len() >= merged.count && !merged.is_frozen).then_some(merged.id)?;
        }
        self.sources.entry(source).and_modify(|source| source.announced = None);
        Some(source)
    }
}

pub(crate) struct Stamp<K, T> {
    pub(crate) spec: WindowSpec,
    pub(crate) times: Arc<Mutex<SourceTimes>>,
    pub(crate) next: Box<dyn Step<(K, Timestamped<T>)>>,
}

impl<K: Key, T: Item> Step<(K, Timestamped<T>)> for Stamp<K, T> {
    fn push<'a>(
        &'a mut self,
        element: Element<(K, Timestamped<T>)>,
        stage: &'a mut StageContext,
    ) -> Push<'a> {
        Push::waiting(async move {
            stage.wait_for_turn().await;
            match element {
                Element::Items(mut batch) => {
                    let markers = self.times.lock().stamp(&mut batch, &self.spec);
                    self.next.push(Element::Items(batch), stage).await;
                    for (source, time) in markers {
                        self.next.push_marker(Marker::Reached(source, time), stage).await;
                    }
                }
                Element::Marker(Marker::Silent(source)) => {
                    let Some(source) = self.times.lock().silence(source) else { return };
                    self.next.push_marker(Marker::Silent(source), stage).await;
                }
                marker => self.next.push(marker, stage).await,
            }
        })
    }
}
