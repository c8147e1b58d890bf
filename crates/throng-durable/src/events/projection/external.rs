//! A projection that commits its position outside of the store. Its record gets a copy afterwards.

use super::read_model::{Advance, Batch, ModelFuture, ModelInput, ReadModel};
use crate::{
    event_log::{all_feeds, projectors},
    events::aggregate::Aggregate,
    format::{Checkpoint, Feed, Layout},
    store::{Store, Transaction},
};

/// A read model with transactions of its own, for events of the type `E`.
pub trait ExternalModel<E>: Send + Sync + 'static {
    /// Reads its position in each of these feeds. A new model has the default.
    fn checkpoints<'a>(&'a self, feeds: &'a [Feed]) -> ModelFuture<'a, Vec<(Feed, Checkpoint)>>;

    /// Commits the effects of events and each position `to`, on condition that it has each position `from`.
    fn project<'a>(&'a self, events: &'a [ModelInput<E>], advances: &'a [Advance]) -> ModelFuture<'a, ()>;

    /// Commits the removal of all entries, and the default position in these feeds.
    fn clear<'a>(&'a self, feeds: &'a [Feed]) -> ModelFuture<'a, ()>;
}

pub(super) struct External<A: Aggregate> {
    pub(super) model: Box<dyn ExternalModel<A::Event>>,
    pub(super) layout: Layout,
}

impl<A: Aggregate> ReadModel for External<A> {
    fn project<'a>(&'a self, store: &'a Store, batch: Batch) -> ModelFuture<'a, ()> {
        Box::pin(async move {
            self.model.project(&batch.decode::<A>()?, &batch.advances).await?;
            Ok(projectors::commit(store, batch.record).await?)
        })
    }

    /// A late removal by a replaced runner also resets the position, so it only causes another rebuild.
    fn clear<'a>(&'a self, store: &'a Store, _: Transaction, last: Transaction) -> ModelFuture<'a, ()> {
        Box::pin(async {
            self.model.clear(&all_feeds(self.layout)).await?;
            Ok(projectors::commit(store, last).await?)
        })
    }

    fn is_external(&self) -> bool {
        true
    }

    fn own_checkpoints<'a>(&'a self, feeds: &'a [Feed]) -> ModelFuture<'a, Vec<(Feed, Checkpoint)>> {
        self.model.checkpoints(feeds)
    }
}
