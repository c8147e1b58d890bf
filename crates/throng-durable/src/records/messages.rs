//! The messages that each record has. Their names and fields are a stored format.

use std::{collections::BTreeSet, marker::PhantomData, sync::Arc};

use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use throng_runtime::{Ctx, Exit, Handled, Handler, Message};

use super::{checks::read_targets, id::Id, id_source::new_id, record::Record, server::RecordServer, turn};
use crate::{
    context::{Access, DurableCtx, handler_effect_id},
    format::{
        Blob, decode_item,
        references::{Reference, Settle, Target},
    },
    process::{DurableError, OutputGate},
    server::{AcceptedMessages, DurableMessage, dispatch},
};

/// Creates a record.
#[derive(Debug, Serialize, Deserialize)]
pub struct Insert<T> {
    pub(super) record: T,
}

/// Reads a record.
#[derive(Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Get<T>(pub(super) PhantomData<fn() -> T>);

/// Deletes a record.
#[derive(Debug, Serialize, Deserialize)]
pub struct Delete;

/// Returns a new id. With an idempotency key, a repeat gets the same id. It needs no record.
#[derive(Serialize, Deserialize)]
pub(super) struct ReserveId;

pub(super) fn accept<T: Record>(messages: &mut AcceptedMessages<RecordServer<T>>) {
    messages.add_unlocked::<Insert<T>>(turn::handle::<T, Insert<T>, true>);
    messages.add_unlocked::<Get<T>>(turn::handle::<T, Get<T>, false>);
    messages.add_unlocked::<Delete>(turn::handle::<T, Delete, false>);
    messages.add_unlocked::<Settle>(turn::handle::<T, Settle, false>);
    messages.add_unlocked::<ReserveId>(dispatch::handle::<RecordServer<T>, ReserveId>);
}

impl<T: Record> Message for Insert<T> {
    type Reply = ();
}

impl<T: Record> DurableMessage for Insert<T> {
    const NAME: &'static str = "record.create";
}

impl<T: Record> Handler<Insert<T>> for RecordServer<T> {
    async fn handle(&mut self, Insert { record }: Insert<T>, ctx: &mut Ctx<Self>) -> Handled<Insert<T>> {
        self.create(record, ctx);
        Ok(())
    }
}

impl<T: Record> Message for Get<T> {
    type Reply = T;
}

impl<T: Record> DurableMessage for Get<T> {
    const NAME: &'static str = "record.get";
    const IS_READ_ONLY: bool = true;
}

impl<T: Record> Handler<Get<T>> for RecordServer<T> {
    async fn handle(&mut self, _: Get<T>, _: &mut Ctx<Self>) -> Handled<Get<T>> {
        Ok(self.record()?.clone())
    }
}

impl Message for Delete {
    type Reply = ();
}

impl DurableMessage for Delete {
    const NAME: &'static str = "record.delete";
}

impl<T: Record> Handler<Delete> for RecordServer<T> {
    async fn handle(&mut self, _: Delete, ctx: &mut Ctx<Self>) -> Handled<Delete> {
        ctx.delete();
        Ok(())
    }
}

impl Message for ReserveId {
    type Reply = Id<()>;
}

impl DurableMessage for ReserveId {
    const NAME: &'static str = "record.reserve_id";
}

impl<T: Record> Handler<ReserveId> for RecordServer<T> {
    async fn handle(&mut self, _: ReserveId, ctx: &mut Ctx<Self>) -> Handled<ReserveId> {
        let (salt, _) = handler_effect_id(ctx, &[b"id"]).unwrap_or_default();
        Ok(new_id(ctx.node(), salt))
    }
}

impl Message for Settle {
    type Reply = ();
}

impl DurableMessage for Settle {
    const NAME: &'static str = Settle::NAME;
}

impl<T: Record> Handler<Settle> for RecordServer<T> {
    async fn handle(&mut self, message: Settle, ctx: &mut Ctx<Self>) -> Handled<Settle> {
        let gate = OutputGate::of(ctx).map_err(Exit::from)?;
        match settle(gate, message, self.references()).await.map_err(Exit::from)? {
            Some(missing) => self.record()?.clear_references(&missing),
            None => ctx.delete(),
        }
        Ok(())
    }
}

/// Settles the items, and returns the targets that the state has to clear, or `None` if the record goes.
/// It is outside the handler, which is compiled for each type of record.
fn settle(
    gate: Arc<OutputGate>,
    Settle { targets, items }: Settle,
    references: Vec<Reference>,
) -> BoxFuture<'static, Result<Option<BTreeSet<Target>>, DurableError>> {
    Box::pin(async move {
        // After an error of the store, the handler counts for nothing.
        let Some(states) = read_targets(&gate, &targets).await else { return Ok(Some(BTreeSet::new())) };
        let missing = BTreeSet::from_iter(targets.into_iter().filter(|target| !states.contains_key(target)));
        if missing.is_empty() {
            return Ok(Some(missing));
        }
        if is_deleted_with(&references, &missing) {
            return Ok(None);
        }
        for (collection, key) in &items {
            let mut declared = gate.namespace.server.collections.iter();
            if let Some(declared) = declared.find(|declared| declared.name == collection) {
                let access = Access { gate: gate.clone(), name: declared.name, types: declared.types };
                settle_item(&access, key, &missing).await?;
            }
        }
        Ok(Some(missing))
    })
}

async fn settle_item(access: &Access, key: &Blob, missing: &BTreeSet<Target>) -> Result<(), DurableError> {
    let unstorable = |cause: String| DurableError::unstorable("an item", cause);
    let Some(relations) = access.gate.namespace.server.relations.collection(access.name) else {
        return Ok(());
    };
    // After an error of the store, the handler counts for nothing.
    let Ok(Some(stored)) = access.get(key).await else { return Ok(()) };
    let item = decode_item(&stored).map_err(unstorable)?;
    let references = (relations.find)(key, item).map_err(unstorable)?;
    if is_deleted_with(&references, missing) {
        access.write(&|| Ok((key.to_vec(), None)));
    } else if references.iter().any(|reference| missing.contains(&reference.target)) {
        let cleared = (relations.clear)(item, missing).map_err(unstorable)?;
        access.write(&|| Ok((key.to_vec(), Some(cleared.clone()))));
    }
    Ok(())
}

fn is_deleted_with(references: &[Reference], missing: &BTreeSet<Target>) -> bool {
    references.iter().any(|reference| reference.field.deletes && missing.contains(&reference.target))
}
