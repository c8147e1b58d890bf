//! Finds the due timer that a process has to handle before its next call or cast (U110).
//!
//! The deliverer finds a timer only at its next scan, which can be long after a restart. A call would
//! overtake the timer meanwhile, as a bid would the end of its auction.

use std::future::poll_fn;

use tokio::sync::mpsc;

use crate::{
    format::{self, MESSAGES, MessageKey, MessageRecord, Timer},
    process::{Delivery, DeliveryResult, OutputGate},
    store::StoreError,
};

/// The next timer that goes before the request that the process has just taken, with its name.
pub(super) fn next(gate: &OutputGate) -> Option<(String, Timer)> {
    let OutputGate { namespace, queue, .. } = gate;
    let now = namespace.now();
    let (mut due, since) = {
        let mut state = gate.lock();
        (state.session.due_timers(now), state.timers_first_since.take())
    };
    if due.is_empty() {
        return None;
    }
    // A timer that keeps setting itself again must not hold up the request.
    let since = since.unwrap_or_else(|| namespace.next_number());
    due.retain(|(_, timer)| timer.id.0 != namespace.incarnation || timer.id.1 < since);
    let chosen = queue.choose_timer(&due)?;
    gate.lock().timers_first_since = Some(since);
    Some(chosen)
}

/// The delivery of a timer. There is none for a timer that is failing, or that this program cannot handle.
pub(super) async fn delivery(
    gate: &OutputGate,
    name: String,
    Timer { due, id }: Timer,
) -> Result<Option<Delivery>, StoreError> {
    let namespace = &gate.namespace;
    let message = MessageKey { due, id, key: gate.queue.key.clone() };
    let key = message.encode(&namespace.name);
    let is_pending = gate.lock().session.pending_write(&MESSAGES, &key).is_some();
    if is_pending {
        poll_fn(|cx| gate.poll_committed(cx)).await;
    }
    let stored = namespace.store.get(&MESSAGES, &key).await?;
    let record = stored.and_then(|entry| format::decode::<MessageRecord>(&entry.value).ok());
    let Some((&message_name, &send_ticket)) =
        record.and_then(|record| namespace.server.tickets.get_key_value(record.name.as_str()))
    else {
        return Ok(None);
    };
    let deliverer = namespace.delivery_reports.lock().clone();
    Ok(Some(Delivery {
        space: &MESSAGES,
        message,
        name: message_name,
        timer: Some(name),
        send_ticket,
        result: DeliveryResult::Postponed,
        // Before the deliverer has started, no report is needed: its first scan finds what is left.
        deliverer: deliverer.unwrap_or_else(|| mpsc::unbounded_channel().0),
    }))
}
