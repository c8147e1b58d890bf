//! What surrounds each handler of a record: whether it may run, and what its commit needs (U117, U119).

use std::{future::ready, sync::Arc};

use futures_util::future::BoxFuture;
use throng_codec::stored;
use throng_runtime::{CallError, Ctx, Handler, Target as CallTarget};

use super::{
    checks::{Added, Contents, read_targets},
    record::Record,
    server::RecordServer,
};
use crate::{
    calls::DurableVia,
    erasure::cascade,
    format::{CLEANUP, Cleanup, references::Settle},
    messages::post,
    process::{Changes, DurableError, OutputGate, PendingWrite},
    server::{
        DurableMessage,
        dispatch::{self, HandlerFuture},
    },
    store::StoreError,
};

/// The more targets a commit compares, the more likely one has changed, which costs a second commit.
const COMPARED_TARGETS_MAX: usize = 16;

/// The handler that has just returned.
struct Handled {
    message: &'static str,
    is_call: bool,
    before: Contents,
    after: Contents,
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
        let before = server.contents();
        dispatch::run(server, ctx, gate.clone(), message, number).await;
        let after = server.contents();
        finish(&gate, Handled { message: M::NAME, is_call: number.is_some(), before, after }).await;
    }))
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

/// Adds the task of a deletion, or the check of new references, to the handler's commit, or refuses that.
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
            return;
        }
        let (message, is_call) = (handled.message, handled.is_call);
        match check(gate, handled).await {
            Ok(()) => {}
            Err(error) if is_call => {
                let error = call_error(gate, error);
                gate.lock().session.refuse_handled(message, error);
            }
            Err(error) => gate.fail_turn(error),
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
/// would not find the reference. So the commit has a message that looks again, unless it finds all targets
/// unchanged.
async fn check(gate: &OutputGate, handled: Handled) -> Result<(), DurableError> {
    let Handled { message, is_call, before, after } = handled;
    let added = Added::of(gate, &before, after, message == Settle::NAME)?;
    let targets = &added.settle.targets;
    if targets.is_empty() {
        return Ok(());
    }
    let mut unchanged = Vec::new();
    if is_call || added.has_tenant() {
        let Some(states) = read_targets(gate, targets).await else { return Ok(()) };
        added.check_targets(&states, is_call)?;
        unchanged.extend(states.into_values().map(|(_, is_unchanged)| is_unchanged));
    }
    let namespace = &gate.namespace;
    // No transaction spans two shards.
    let can_compare = unchanged.len() == targets.len()
        && targets.len() <= COMPARED_TARGETS_MAX
        && !namespace.store.has_further_shards();
    let own = DurableVia::<()>::new(namespace.clone(), Ok(gate.queue.key.to_string()));
    gate.in_turn(|gate| {
        let sent = post(&namespace.store, namespace, &own, &added.settle, |_| None)?;
        gate.join(if can_compare { sent.unless(unchanged) } else { sent });
        Ok(())
    });
    Ok(())
}
