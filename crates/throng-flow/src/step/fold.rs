//! The sink that folds a finite flow, with one state for each stage (W5).

use std::sync::Arc;

use parking_lot::Mutex;
use throng_runtime::{__private::catch, blocking};

use super::{Push, Step, StepInfo};
use crate::{
    element::{Element, Marker},
    kind::Item,
    stage::StageContext,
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
