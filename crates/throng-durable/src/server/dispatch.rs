//! Handles a ticket in the process: takes the next request of the key, and runs its handler unless it is a
//! repeat.

use std::{borrow::Cow, pin::Pin, sync::Arc, time::Duration};

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::stored;
use throng_runtime::{
    __private::{catch, current_process, handle_forwarded, run_as_message, warn_limited},
    CallError, Ctx, Exit, GenServer, Handler, ProcessId, Target,
};
use tokio::time::{Instant, sleep};

use super::{
    err_reply::{is_err, undoable},
    message::DurableMessage,
    overdue_timers,
    persist::encode_checked,
};
use crate::{
    format::{self, Blob, KeyedReply, MessageRecord, REPLIES, Timer, reply_key},
    process::{
        Call, CallTrace, Delivery, DurableError, GateState, HOLD_NAME, Idempotency, MIGRATE_NAME, Next,
        OutputGate, Request, SYNC_NAME, Step,
    },
    spans,
    store::{Bottleneck, Store, StoreError, Transaction},
};

pub(crate) type HandlerFuture<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// Decodes a message of one type, and runs its handler. The number is that of its call, if it is one.
pub(crate) type Handle<S> = for<'a> fn(
    &'a mut S,
    &'a mut Ctx<S>,
    Arc<OutputGate>,
    &[u8],
    Option<u64>,
) -> Result<HandlerFuture<'a>, throng_codec::Error>;

/// A message whose handler has to run.
struct Work {
    name: Cow<'static, str>,
    body: Blob,
    /// The number and the trace of its call, if it is one.
    call: Option<(u64, Arc<CallTrace>)>,
}

/// Why a request cannot be handled.
enum Obstacle {
    Store(StoreError),
    Message(DurableError),
}

pub(crate) fn send_ticket<S: GenServer, M: 'static>(process: ProcessId) {
    run_as_message::<S, M, _>(process, |server, ctx| Box::pin(handle_next(server, ctx)));
}

pub(crate) fn handle<'a, S: Handler<M>, M: DurableMessage>(
    server: &'a mut S,
    ctx: &'a mut Ctx<S>,
    gate: Arc<OutputGate>,
    body: &[u8],
    number: Option<u64>,
) -> Result<HandlerFuture<'a>, throng_codec::Error> {
    Ok(Box::pin(run::<S, M>(server, ctx, gate, stored::decode(body)?, number)))
}

/// Runs the handler of a decoded message, and gives its reply to the gate.
pub(crate) fn run<'a, S: Handler<M>, M: DurableMessage>(
    server: &'a mut S,
    ctx: &'a mut Ctx<S>,
    gate: Arc<OutputGate>,
    message: M,
    number: Option<u64>,
) -> impl Future<Output = ()> + Send + 'a {
    let is_open = caller_probe(gate.clone(), number);
    let forward = reply_forwarder::<M::Reply>(gate, number, ctx.id(), undoable::<M>());
    handle_forwarded(server, ctx, message, is_open, forward)
}

/// This closure and the next are outside `handle`, where they would be compiled for each message.
fn caller_probe(gate: Arc<OutputGate>, number: Option<u64>) -> impl Fn() -> bool {
    move || number.is_some_and(|number| gate.lock().session.is_caller_waiting(number))
}

fn reply_forwarder<R: Serialize + DeserializeOwned + Send>(
    gate: Arc<OutputGate>,
    number: Option<u64>,
    process: ProcessId,
    undoable: Option<&'static str>,
) -> impl FnOnce(Result<R, CallError>) {
    move |outcome| {
        let Some(number) = number else { return };
        if let Some(message) = undoable
            && outcome.as_ref().is_ok_and(is_err)
        {
            note_err_reply(&gate, number, process, message);
        }
        match outcome {
            Ok(reply) => forward_reply(&gate, number, &|| encode_checked("the reply", &reply)),
            Err(error) => forward_error(&gate, number, process, error),
        }
    }
}

/// This serves handlers that are written by hand. A deferred reply undoes nothing.
fn note_err_reply(gate: &OutputGate, number: u64, process: ProcessId, message: &'static str) {
    let session = &mut gate.lock().session;
    if session.is_handling(number) && current_process() == Some(process) {
        session.note_err_reply(message);
    }
}

fn forward_reply(gate: &OutputGate, number: u64, encode: &dyn Fn() -> Result<Blob, DurableError>) {
    let reply = catch(encode).unwrap_or_else(|panic| Err(DurableError::unstorable("the reply", panic)));
    take_reply(gate, number, reply);
}

fn forward_error(gate: &OutputGate, number: u64, process: ProcessId, error: CallError) {
    let me = Target::Process(process);
    match error {
        // The keeper retries the calls that the process left open.
        CallError::Exited { target, .. } if target == me => {}
        CallError::ReplyDropped { target } if target == me => drop_reply(gate, number),
        error => gate.reply(number, Err(error)),
    }
}

async fn handle_next<S: GenServer>(server: &mut S, ctx: &mut Ctx<S>) {
    let Ok(gate) = OutputGate::of(ctx) else { return };
    let work = match take_work(&gate).await {
        Ok(Some(work)) => work,
        Ok(None) => return gate.lock().session.skip_turn(),
        Err(Obstacle::Store(error)) => return gate.fail(error),
        Err(Obstacle::Message(error)) => return gate.fail_turn(error),
    };
    let number = work.call.as_ref().map(|(number, _)| *number);
    let Some(handle) = gate.namespace.handler::<S>(&work.name) else {
        let cause = "the server has no handler for this message";
        return gate.fail_turn(DurableError::undeliverable(&work.name, cause));
    };
    match (handle(server, ctx, gate.clone(), &work.body, number), work.call) {
        (Ok(handler), Some((_, trace))) => {
            trace.enter(Step::Handler);
            let span = spans::HANDLER.start_under(trace.context(), [&gate.namespace.name]);
            gate.run_handler(handler).await;
            span.stop([&gate.namespace.name]);
        }
        (Ok(handler), None) => gate.run_handler(handler).await,
        (Err(error), _) => refuse_arguments(&gate, &work.name, number, &error),
    }
}

/// No handler has run, so the process keeps running (U51).
fn refuse_arguments(gate: &OutputGate, name: &str, call: Option<u64>, error: &throng_codec::Error) {
    let OutputGate { namespace, queue, .. } = gate;
    let cause = format!("node {} cannot decode the arguments of {name}", namespace.node().name());
    namespace.report_incompatible(&cause);
    gate.lock().session.skip_turn();
    if let Some(number) = call {
        let target = Target::Name(namespace.label(&queue.key).into());
        let reason = format!("{cause}: {error}").into();
        return gate.reply(number, Err(CallError::NotAccepted { target, reason }));
    }
    let reason = DurableError::undeliverable(name, format_args!("decoding failed: {error}")).into();
    let is_stored = gate.lock().session.refuse_delivery(&reason);
    if !is_stored {
        namespace.report_lost(&queue.key, 1, &reason);
    }
}

/// Its reads are boxed: the future of each call would otherwise have their size, and is copied several times.
async fn take_work(gate: &OutputGate) -> Result<Option<Work>, Obstacle> {
    let has_timers = {
        let GateState { session, timers_first_since, .. } = &mut *gate.lock();
        if session.failure().is_some() {
            return Ok(None);
        }
        if !session.has_timers() {
            *timers_first_since = None;
        }
        session.has_timers()
    };
    let now = gate.namespace.instant();
    match gate.queue.next(&gate.namespace, now) {
        Next::Request(request @ (Request::Call(_) | Request::Cast(..)))
            if has_timers && let Some((name, timer)) = overdue_timers::next(gate) =>
        {
            gate.queue.put_back(request);
            Box::pin(take_timer(gate, name, timer)).await
        }
        Next::Nothing => {
            gate.lock().session.skip_ticket();
            Ok(None)
        }
        Next::TooLate(call) => {
            gate.namespace.refuse(*call, Bottleneck::Key(gate.queue.key.clone()));
            Ok(None)
        }
        Next::Request(Request::Call(call)) => take_call(gate, call, now).await,
        Next::Request(Request::Delivery(delivery)) => Box::pin(take_delivery(gate, *delivery)).await,
        Next::Request(Request::Cast(cast, route)) => {
            if let Some(route) = route {
                route.answer(Ok(Blob::default()), Target::Name(gate.namespace.name.clone()));
            }
            let mut state = gate.lock();
            state.has_progress = true;
            state.session.begin_cast(cast.clone());
            Ok(Some(Work { name: cast.name.into(), body: cast.body, call: None }))
        }
    }
}

async fn take_call(gate: &OutputGate, call: Box<Call>, now: Instant) -> Result<Option<Work>, Obstacle> {
    let may_be_forgotten = call.may_be_applied() && call.safe_until < gate.namespace.elapsed();
    if call.deadline <= now || may_be_forgotten {
        let error = CallError::Timeout { target: call.target.clone(), after: call.timeout };
        if call.origin.is_some() {
            call.give_up(&Exit::Timeout)
        } else {
            call.answer(Err(error))
        }
        return Ok(None);
    }
    let number = call.number;
    let payload = call.payload.clone();
    let idempotency = call.idempotency.clone();
    let trace = call.trace.clone();
    if !gate.lock().session.begin_call(*call) {
        let replaced = gate.lock().session.replaced_attempt.take();
        drop(replaced);
        return Ok(None);
    }
    if payload.name == HOLD_NAME {
        let milliseconds = payload.body.first().copied().unwrap_or(0);
        Box::pin(sleep(Duration::from_millis(milliseconds.into()))).await;
    }
    if payload.name == SYNC_NAME || payload.name == HOLD_NAME {
        take_reply(gate, number, encode_checked("the reply", &()));
        return Ok(None);
    }
    if payload.name == MIGRATE_NAME {
        let version = gate.namespace.server.version;
        gate.lock().session.save_if_older(version);
        take_reply(gate, number, encode_checked("the reply", &version));
        return Ok(None);
    }
    if let Some(Idempotency { key, .. }) = idempotency {
        if gate.lock().session.refuse_if_deferred(number, &key) {
            return Ok(None);
        }
        trace.enter(Step::Load);
        if let Some(earlier) = Box::pin(earlier_reply(gate, &key)).await? {
            gate.lock().session.answer_repeat(number, earlier);
            return Ok(None);
        }
    }
    Ok(Some(Work { name: payload.name.into(), body: payload.body, call: Some((number, trace)) }))
}

/// Looks at pending commits first: a write that has left them is in the store.
async fn earlier_reply(gate: &OutputGate, idempotency_key: &str) -> Result<Option<KeyedReply>, Obstacle> {
    let key = reply_key(&gate.namespace.name, &gate.queue.key, idempotency_key);
    let pending = gate.lock().session.pending_write(&REPLIES, &key);
    let value = match pending {
        Some(value) => value,
        None => stored_reply(&gate.namespace.store, key).await.map_err(Obstacle::Store)?,
    };
    let unreadable = |error: StoreError| {
        let cause = format!("its idempotency key has an earlier reply that cannot be decoded: {error}");
        Obstacle::Message(DurableError::unstorable("the reply", cause))
    };
    value.map(|value| format::decode(&value)).transpose().map_err(unreadable)
}

/// Most idempotency keys are new, and a check finds that out together with the checks of other processes.
async fn stored_reply(store: &Store, key: Vec<u8>) -> Result<Option<Vec<u8>>, StoreError> {
    match store.commit_in_turn(Transaction::new().require(&REPLIES, key.clone(), None)).await {
        Ok(_) => Ok(None),
        Err(StoreError::Conflict) => Ok(store.get(&REPLIES, &key).await?.map(|entry| entry.value)),
        Err(error) => Err(error),
    }
}

async fn take_timer(gate: &OutputGate, name: String, timer: Timer) -> Result<Option<Work>, Obstacle> {
    match overdue_timers::delivery(gate, name, timer).await.map_err(Obstacle::Store)? {
        Some(delivery) => take_delivery(gate, delivery).await,
        None => Ok(None),
    }
}

async fn take_delivery(gate: &OutputGate, delivery: Delivery) -> Result<Option<Work>, Obstacle> {
    let space = delivery.space;
    let name = delivery.name;
    let key = delivery.message.encode(&gate.namespace.name);
    {
        let session = &mut gate.lock().session;
        session.begin_delivery(delivery);
        if session.pending_write(space, &key) == Some(None) {
            return Ok(None);
        }
    }
    let Some(entry) = gate.namespace.store.get(space, &key).await.map_err(Obstacle::Store)? else {
        return Ok(None);
    };
    let unreadable = |error| Obstacle::Message(DurableError::undeliverable(name, error));
    let MessageRecord { name, body, timer, cause, .. } = format::decode(&entry.value).map_err(unreadable)?;
    let session = &mut gate.lock().session;
    session.inherit_cause(cause);
    let is_wanted = session.receive(space, key, entry.revision, timer.as_deref());
    Ok(is_wanted.then_some(Work { name: name.into(), body, call: None }))
}

/// A reply that cannot be stored fails its own handler. A deferred reply has none, and is dropped.
fn take_reply(gate: &OutputGate, number: u64, reply: Result<Blob, DurableError>) {
    let is_own_handler = reply.is_err() && gate.lock().session.is_handling(number);
    match reply {
        Ok(reply) => gate.reply(number, Ok(reply)),
        Err(error) if is_own_handler => gate.fail_turn(error),
        Err(error) => {
            warn_limited(
                &gate.namespace.name,
                "cannot encode a deferred reply of a durable process; the reply was dropped",
                &error,
            );
            drop_reply(gate, number);
        }
    }
}

fn drop_reply(gate: &OutputGate, number: u64) {
    let target = Target::Name(gate.namespace.label(&gate.queue.key).into());
    gate.reply(number, Err(CallError::ReplyDropped { target }));
}
