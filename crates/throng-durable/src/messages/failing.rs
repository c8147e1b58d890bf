//! Puts aside the stored messages that were not handled (U17).
//!
//! A failing message moves to a separate space, under the time of its next attempt. So scans need not skip
//! it, and its attempts survive a restart.

use std::time::Duration;

use throng_runtime::{__private::warn_limited, Backoff, telemetry::events::COMMAND_REJECTED};

use crate::{
    format::{self, Blob, FAILING, MessageKey, MessageRecord, PROCESSES, Record, name_prefix, process_key},
    process::{Delivered, DeliveryResult, DurableError, Namespace, cause_of},
    store::{CommitLane, Entry, KeyRange, StoreError, Transaction},
};

const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(300);
const REASON_BYTES_MAX: usize = 1_000;

/// The most failing messages of one `Durable` that are shown and counted.
const FAILING_SHOWN_MAX: usize = 100;

/// Moves a message that has failed to the time of its next attempt, and removes that of a cancelled timer.
pub(super) async fn put_aside(namespace: &Namespace, report: &Delivered) -> Result<(), StoreError> {
    let Delivered { space, message, result, .. } = report;
    if !matches!(result, DeliveryResult::Failed(_) | DeliveryResult::Unlisted) {
        return Ok(());
    }
    let key = message.encode(&namespace.name);
    let Some(entry) = namespace.store.get(space, &key).await? else { return Ok(()) };
    let mut record: MessageRecord = format::decode(&entry.value)?;
    let mut transaction =
        Transaction::new().require(space, key.clone(), Some(entry.revision)).remove(space, key);
    if !rejects_as_erased(namespace, report) && !is_cancelled(namespace, message, &record).await? {
        // Otherwise the timer was set after its keeper had read the record, and the next scan delivers it.
        let DeliveryResult::Failed(reason) = result else { return Ok(()) };
        let attempts = record.failure.take().map_or(1, |(attempts, _)| attempts.saturating_add(1));
        let mut reason = reason.to_string();
        reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
        namespace.report_delivery_failed(message, &record.name, attempts, &reason);
        record.first_revision.get_or_insert(entry.revision.0);
        record.failure = Some((attempts, reason));
        let pause = Backoff::new(PAUSE_MIN, PAUSE_MAX).jitter(0.2).delay(attempts);
        let later = MessageKey { due: namespace.now().plus(pause), ..message.clone() };
        transaction = transaction.put(&FAILING, later.encode(&namespace.name), format::encode(&record));
    }
    match namespace.store.commit_in_lane(CommitLane::Background, transaction).await {
        // After a conflict, another program has handled or moved it.
        Ok(_) | Err(StoreError::Conflict) => Ok(()),
        Err(error) => Err(error),
    }
}

/// A timer and its message are written together, and an id never returns. So a later record that lacks it is
/// final.
async fn is_cancelled(
    namespace: &Namespace,
    key: &MessageKey,
    message: &MessageRecord,
) -> Result<bool, StoreError> {
    let Some(timer) = &message.timer else { return Ok(false) };
    let entry = namespace.store.get(&PROCESSES, &process_key(&namespace.name, &key.key)).await?;
    Ok(entry.is_none_or(|entry| {
        format::decode::<Record>(&entry.value).is_ok_and(|record| !record.lists(timer, key.id))
    }))
}

/// Reports a stored command as rejected if its aggregate is erased. A retry would keep its data for ever.
fn rejects_as_erased(namespace: &Namespace, report: &Delivered) -> bool {
    let DeliveryResult::Failed(reason) = &report.result else { return false };
    let is_erased = cause_of(reason) == Some(&DurableError::Erased) && namespace.settings.read().is_aggregate;
    if is_erased {
        let detail =
            format!("{} rejected {}: it was erased", namespace.label(&report.message.key), report.name);
        report_unheard_rejection(&namespace.name, &report.name, &detail);
    }
    is_erased
}

/// Logs and emits the rejection of an event handler's command, which has no caller to return it to.
pub(crate) fn report_unheard_rejection(kind: &str, command: &str, detail: &str) {
    warn_limited(kind, "an aggregate rejected a command sent by an event handler", &detail);
    COMMAND_REJECTED.emit([], [&kind, &command, &detail]);
}

impl Namespace {
    /// Reads the first failing messages, for the status table. Returns whether the store has any.
    pub(super) async fn read_failing(&self) -> Result<bool, StoreError> {
        let range = KeyRange::prefix(name_prefix(&self.name));
        let page = self.store.available_shards().scan(&FAILING, range, FAILING_SHOWN_MAX).await?;
        *self.statistics.failing.lock() =
            page.iter().filter_map(|entry| self.decode_or_report(entry)).collect();
        Ok(!page.is_empty())
    }

    /// Decodes a stored message. Drops the body, which the receiver reads itself.
    pub(super) fn decode_or_report(&self, entry: &Entry) -> Option<(MessageKey, MessageRecord)> {
        let decoded = MessageKey::decode(&entry.key).and_then(|(_, message)| {
            Ok((message, MessageRecord { body: Blob::default(), ..format::decode(&entry.value)? }))
        });
        decoded.inspect_err(|error| self.report_undecodable(error)).ok()
    }

    pub(super) fn report_undecodable(&self, error: &StoreError) {
        warn_limited(&self.name, "cannot decode a stored durable message; skipping it", error);
    }
}
