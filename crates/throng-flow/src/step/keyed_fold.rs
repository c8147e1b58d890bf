//! The steps that fold a finite flow with one state for each key (W5, V1).

use std::{collections::hash_map::Entry, sync::Arc};

use throng_runtime::__private::catch;

use super::{Push, Step, StepInfo};
use crate::{
    ack::Ack,
    element::{Element, Marker},
    graph::{KeyHasher, KeyMap},
    kind::{Item, Key},
    stage::StageContext,
    tag::Tag,
};

/// The states of one stage by their keys, and the step that gets them.
pub(crate) struct KeyedStates<K, S> {
    by_key: KeyMap<K, S>,
    next: Box<dyn Step<(K, S)>>,
}

/// Folds the items of each key, and emits the states at the end.
pub(crate) struct KeyedFold<K, S, C> {
    pub(crate) info: StepInfo,
    pub(crate) states: KeyedStates<K, S>,
    /// The closures that make a state and add an item to it.
    pub(crate) code: Arc<C>,
    /// With this many keys the step emits its states early, for a later [`KeyedMerge`].
    pub(crate) keys_max: usize,
}

/// Merges the partial states of each key, and emits the results at the end.
pub(crate) struct KeyedMerge<K, S, M> {
    pub(crate) info: StepInfo,
    pub(crate) states: KeyedStates<K, S>,
    pub(crate) merge: Arc<M>,
}

impl<K: Key, S: Item> KeyedStates<K, S> {
    pub(crate) fn new(hasher: KeyHasher, next: Box<dyn Step<(K, S)>>) -> Self {
        Self { by_key: KeyMap::with_hasher(hasher), next }
    }

    async fn emit(&mut self, stage: &mut StageContext) {
        let states = self.by_key.drain().map(|state| (state, Tag::of_result(Ack::default())));
        self.next.push_all(states, stage).await;
    }

    fn push_marker<'a>(&'a mut self, marker: Marker, stage: &'a mut StageContext) -> Push<'a> {
        // After a drain the states are incomplete.
        if marker != Marker::End || stage.run.draining.is_set() {
            return self.next.push_marker(marker, stage);
        }
        Push::waiting(async move {
            self.emit(stage).await;
            self.by_key.shrink_to_fit();
            self.next.push_marker(Marker::End, stage).await;
        })
    }
}

impl<K: Key, T, S: Item, I, A> Step<(K, T)> for KeyedFold<K, S, (I, A)>
where
    I: Fn(&K) -> S + Send + Sync,
    A: Fn(&mut S, T) + Send + Sync,
{
    fn push<'a>(&'a mut self, element: Element<(K, T)>, stage: &'a mut StageContext) -> Push<'a> {
        let batch = match element {
            Element::Items(batch) => batch,
            Element::Marker(marker) => return self.states.push_marker(marker, stage),
        };
        let (init, add) = &*self.code;
        let add = |states: &mut KeyMap<K, S>, (key, item)| match states.entry(key) {
            Entry::Occupied(entry) => add(entry.into_mut(), item),
            Entry::Vacant(entry) => {
                let mut state = init(entry.key());
                add(&mut state, item);
                entry.insert(state);
            }
        };
        batch.consume(&mut self.states.by_key, &add, |tag, cause| stage.fail(&self.info, tag, cause));
        if self.states.by_key.len() < self.keys_max {
            return Push::DONE;
        }
        Push::waiting(self.states.emit(stage))
    }
}

impl<K: Key, S: Item, M: Fn(S, S) -> S + Send + Sync> Step<(K, S)> for KeyedMerge<K, S, M> {
    fn push<'a>(&'a mut self, element: Element<(K, S)>, stage: &'a mut StageContext) -> Push<'a> {
        let batch = match element {
            Element::Items(batch) => batch,
            Element::Marker(marker) => return self.states.push_marker(marker, stage),
        };
        let merged = catch(|| {
            for (key, mut state) in batch.ack() {
                if let Some(earlier) = self.states.by_key.remove(&key) {
                    state = (self.merge)(earlier, state);
                }
                self.states.by_key.insert(key, state);
            }
        });
        // A partial state stands for an unknown number of items, so its failure cannot be skipped.
        if let Err(cause) = merged {
            stage.run.fail(self.info.failure_without_item(cause));
        }
        Push::DONE
    }
}
