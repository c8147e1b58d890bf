//! What surrounds each handler of a record: whether it may run, and what its commit needs (U117, U119).

use std::{collections::BTreeSet, future::ready, sync::Arc};

use futures_util::future::{BoxFuture, try_join_all};
use throng_codec::stored;
use throng_runtime::{CallError, Ctx, Handler, Target as CallTarget};

use super::{record::Record, server::RecordServer};
use crate::{
    calls::DurableVia,
    erasure::cascade,
    format::{
        CLEANUP, Cleanup, ITEMS, ItemKey, decode_item,
        references::{Reference, Settle, Target},
    },
    messages::post,
    process::{Changes, DurableError, OutputGate, PendingWrite},
    server::{
        DurableMessage,
        dispatch::{self, HandlerFuture},
    },
    store::StoreError,
};

const CONCURRENT_READS: usize = 64;

/// The handler that has just returned.
struct Handled {
    message: &'static str,
    is_call: bool,
    /// The references of the state.
    before: Vec<Reference>,
    after: Vec<Reference>,
}

pub(super) fn handle<'a, T: Record, M: DurableMessage, const CREATES: bool>(
    server: &'a mut RecordServer<T>,
    ctx: &'a mut Ctx<RecordServer<T>>,
    gate: Arc<OutputGate>,
    body: &[u8],
    number: Option<u64>,
) -> Result<HandlerFuture<'a>, throng_codec::Error>
where
    RecordServer<T>: Handler<M>,
{
    if server.state.is_some() == CREATES {
        let error = if CREATES { DurableError::AlreadyExists } else { DurableError::NotFound };
        refuse(&gate, M::NAME, number, error);
        return Ok(Box::pin(ready(())));
    }
    if M::IS_READ_ONLY {
        return dispatch::handle::<_, M>(server, ctx, gate, body, number);
    }
    let message: M = stored::decode(body)?;
    Ok(Box::pin(async move {
        if CREATES && !finish_earlier_deletion(&gate).await {
            return;
        }
        let before = server.references();
        dispatch::run(server, ctx, gate.clone(), message, number).await;
        let after = server.references();
        finish(&gate, Handled { message: M::NAME, is_call: number.is_some(), before, after }).await;
    }))
}

/// The targets that do not exist. After an error of the store it is `None`, and the message is handled again.
pub(super) async fn missing_targets(
    gate: &OutputGate,
    targets: &BTreeSet<Target>,
) -> Option<BTreeSet<Target>> {
    let store = &gate.namespace.store;
    let mut missing = BTreeSet::new();
    for some in Vec::from_iter(targets).chunks(CONCURRENT_READS) {
        let found = try_join_all(some.iter().map(|(name, id)| cascade::exists(store, name, id))).await;
        let found = found.map_err(|error| gate.fail(error)).ok()?;
        missing
            .extend(some.iter().zip(found).filter(|(_, exists)| !exists).map(|(&target, _)| target.clone()));
    }
    Some(missing)
}

/// No handler has run, so the process keeps running. A stored message is dropped.
fn refuse(gate: &OutputGate, message: &str, call: Option<u64>, error: DurableError) {
    gate.lock().session.skip_turn();
    match call {
        Some(number) => gate.reply(number, Err(call_error(gate, error))),
        None if message == Settle::NAME => {}
        None => {
            let reason = DurableError::undeliverable(message, error).into();
            gate.namespace.report_lost(&gate.queue.key, 1, &reason);
        }
    }
}

fn call_error(gate: &OutputGate, error: DurableError) -> CallError {
    let target = CallTarget::Name(gate.namespace.label(&gate.queue.key).into());
    CallError::Exited { target, reason: error.into() }
}

/// A new record must not get the dependants of an earlier record with its key. Returns false after an error.
fn finish_earlier_deletion(gate: &OutputGate) -> BoxFuture<'_, bool> {
    Box::pin(async move {
        if !gate.namespace.server.relations.is_target {
            return true;
        }
        let finished = cascade::finish_key(&gate.namespace, &gate.queue.key).await;
        if let Err(error) = &finished {
            let cause = format_args!("an earlier record with this key still has dependants: {error}");
            gate.fail(StoreError::unavailable(cause));
        }
        finished.is_ok()
    })
}

/// Adds the task of a deletion, or the check of new references, to the handler's commit.
fn finish(gate: &OutputGate, handled: Handled) -> HandlerFuture<'_> {
    Box::pin(async move {
        let (is_undone, is_deleted) = match &gate.lock().session.turn {
            Some(turn) => (turn.failure.is_some() || turn.refused_message().is_some(), turn.is_deleted),
            None => return,
        };
        if is_undone {
            return;
        }
        if is_deleted {
            add_task(gate);
        } else if gate.namespace.server.relations.has_references() {
            check_new_references(gate, handled).await;
        }
    })
}

fn add_task(gate: &OutputGate) {
    let namespace = gate.namespace.clone();
    if namespace.server.relations.is_target {
        let task = Cleanup::references_key(&namespace.name, &gate.queue.key);
        let write = PendingWrite::new(&CLEANUP, task, Some(Vec::new()));
        let changes = Changes { writes: vec![write], ..Changes::default() };
        gate.join(changes.after_commit(move || cascade::wake(&namespace)));
    }
}

/// A call is refused if a target is missing now. A target may also go before the commit, and its cascade
/// would not find the reference. So the commit has a message that looks again.
async fn check_new_references(gate: &OutputGate, Handled { message, is_call, before, after }: Handled) {
    let earlier = BTreeSet::from_iter(before.iter().map(|found| (found.field.name, &found.target)));
    let is_new = |found: &Reference| !earlier.contains(&(found.field.name, &found.target));
    let mut added = Vec::from_iter(after.into_iter().filter(is_new));
    let mut settle = Settle::default();
    if let Err(cause) = add_written_items(gate, &mut added, &mut settle) {
        return gate.fail_turn(DurableError::unstorable("an item", cause));
    }
    settle.targets = added.iter().map(|found| found.target.clone()).collect();
    if settle.targets.is_empty() {
        return;
    }
    if is_call && message != Settle::NAME {
        let Some(missing) = missing_targets(gate, &settle.targets).await else { return };
        if let Some(found) = added.iter().find(|found| missing.contains(&found.target)) {
            let error = call_error(gate, DurableError::MissingTarget { field: found.field.name.into() });
            return gate.lock().session.refuse_handled(message, error);
        }
    }
    let namespace = &gate.namespace;
    let own = DurableVia::<()>::new(namespace.clone(), Ok(gate.queue.key.to_string()));
    gate.in_turn(|gate| {
        post(&namespace.store, namespace, &own, &settle, |_| None).map(|sent| gate.join(sent))
    });
}

/// All references of a written item count as new, because the earlier item was not read.
fn add_written_items(
    gate: &OutputGate,
    added: &mut Vec<Reference>,
    settle: &mut Settle,
) -> Result<(), String> {
    let writes = gate.lock().session.turn.as_ref().map(|turn| turn.writes_to(&ITEMS)).unwrap_or_default();
    for (key, stored) in &writes {
        let (Some(key), Some(stored)) = (ItemKey::decode(key), stored) else { continue };
        let Some(relations) = gate.namespace.server.relations.collection(key.collection) else { continue };
        let references = (relations.find)(key.item, decode_item(stored)?)?;
        if !references.is_empty() {
            settle.items.insert((key.collection.to_owned(), key.item.to_vec().into()));
            added.extend(references);
        }
    }
    Ok(())
}
