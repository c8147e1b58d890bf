//! The steps that fold a finite flow: with one state for each stage, or for each key (W5).

use std::{collections::hash_map::Entry, mem, sync::Arc};

use parking_lot::Mutex;
use throng_runtime::{__private::catch, blocking};

use super::{Push, Step, StepInfo};
use crate::{
    ack::Ack,
    element::{Element, Marker},
    graph::{KeyHasher, KeyMap},
    kind::{Item, Key},
    stage::StageContext,
    tag::Tag,
};

/// The sink that folds the items of its stage, and merges that state into the result.
pub(crate) struct Fold<S, C> {
    pub(crate) info: StepInfo,
    /// `None` before the first item (W6).
    pub(crate) state: Option<S>,
    /// The closures that make, add to and merge states.
    pub(crate) code: Arc<C>,
    pub(crate) result: Arc<Mutex<Option<S>>>,
}

impl<T, S: Item, I, A, M> Step<T> for Fold<S, (I, A, M)>
where
    I: Fn() -> S + Send + Sync,
    A: Fn(&mut S, T) + Send + Sync,
    M: Fn(S, S) -> S + Send + Sync,
{
    fn push<'a>(&'a mut self, element: Element<T>, stage: &'a mut StageContext) -> Push<'a> {
        let (init, add, merge) = &*self.code;
        let outcome = match element {
            Element::Items(batch) => catch(|| {
                let state = self.state.get_or_insert_with(init);
                batch.consume(state, add, |tag, cause| stage.fail(&self.info, tag, cause));
            }),
            Element::Marker(Marker::End) => {
                self.state.take().map_or(Ok(()), |state| catch(|| merge_into(&self.result, state, merge)))
            }
            Element::Marker(_) => Ok(()),
        };
        if let Err(cause) = outcome {
            stage.run.fail(self.info.failure_without_item(cause));
        }
        Push::DONE
    }
}

/// Merges without holding the lock, so that several stages can merge at a time.
fn merge_into<S>(result: &Mutex<Option<S>>, mut state: S, merge: impl Fn(S, S) -> S) {
    loop {
        let mut result = result.lock();
        let Some(other) = result.take() else { return *result = Some(state) };
        drop(result);
        state = blocking(|| merge(other, state));
    }
}

/// Folds the items of each key, and emits the states at the end (V1).
pub(crate) struct KeyedFold<K, S, C> {
    info: StepInfo,
    states: KeyMap<K, S>,
    code: Arc<C>,
    next: Box<dyn Step<(K, S)>>,
}

impl<K, S, C> KeyedFold<K, S, C> {
    pub(crate) fn new(info: StepInfo, code: Arc<C>, hasher: KeyHasher, next: Box<dyn Step<(K, S)>>) -> Self {
        Self { info, states: KeyMap::with_hasher(hasher), code, next }
    }
}

impl<K: Key, T, S: Item, I, A> Step<(K, T)> for KeyedFold<K, S, (I, A)>
where
    I: Fn(&K) -> S + Send + Sync,
    A: Fn(&mut S, T) + Send + Sync,
{
    fn push<'a>(&'a mut self, element: Element<(K, T)>, stage: &'a mut StageContext) -> Push<'a> {
        let (init, add) = &*self.code;
        match element {
            Element::Items(batch) => {
                let add = |states: &mut KeyMap<K, S>, (key, item)| match states.entry(key) {
                    Entry::Occupied(entry) => add(entry.into_mut(), item),
                    Entry::Vacant(entry) => {
                        let mut state = init(entry.key());
                        add(&mut state, item);
                        entry.insert(state);
                    }
                };
                batch.consume(&mut self.states, &add, |tag, cause| stage.fail(&self.info, tag, cause));
                Push::DONE
            }
            // After a drain the states are incomplete.
            Element::Marker(Marker::End) if !stage.run.draining.is_set() => Push::waiting(async move {
                let empty = KeyMap::with_hasher(self.states.hasher().clone());
                let states = mem::replace(&mut self.states, empty).into_iter();
                self.next.push_all(states.map(|state| (state, Tag::of_result(Ack::default()))), stage).await;
                self.next.push_marker(Marker::End, stage).await;
            }),
            Element::Marker(marker) => self.next.push_marker(marker, stage),
        }
    }
}
