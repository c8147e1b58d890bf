//! The first commit of an erasure: removes the state, the entries and the timers, and stores the tasks.

use std::mem;

use crate::{
    cleanup::{events, tasks},
    format::{
        self, CLEANUP, CallId, Cleanup, EventKey, EventRecord, Feed, MESSAGES, MessageKey, PROCESSES, Record,
        Seen, StoredState, Timer, process_key, process_prefix,
    },
    indexes::list::{StoredList, WantedList},
    process::{Origin, notices::Notices},
    store::{Store, StoreError, Transaction},
    time::Timestamp,
};

/// Only a process of another program can conflict.
const ATTEMPTS_MAX: usize = 100;

pub(crate) struct Erasure<'a> {
    pub(crate) store: &'a Store,
    pub(crate) name: &'a str,
    pub(crate) key: &'a str,
    pub(crate) is_aggregate: bool,
    /// Whether records may refer to the key.
    pub(crate) is_target: bool,
    /// The call is logged until this time, so that a late copy erases no later state.
    pub(crate) call: Option<(&'a Origin, Timestamp)>,
    /// It is missing if this node does not run the `Durable`.
    pub(crate) notices: Option<&'a Notices>,
}

impl Erasure<'_> {
    /// Removes all but the items and the events.
    pub(crate) async fn commit(self) -> Result<(), StoreError> {
        self.flush_posts().await?;
        for _ in 0..ATTEMPTS_MAX {
            match self.clear_record().await {
                Ok(()) => return tasks::finish_erasure(self.store, self.name, self.key).await.map(drop),
                Err(StoreError::Conflict) => {}
                Err(error) => return Err(error),
            }
        }
        Err(StoreError::Conflict)
    }

    /// A message that is still in the outbox of another shard would arrive after the erasure. Only an erased
    /// aggregate refuses it then.
    pub(super) async fn flush_posts(&self) -> Result<(), StoreError> {
        match self.store.flush_posts(self.name, self.key).await? {
            Some(shard) if !self.is_aggregate => Err(StoreError::unavailable(format_args!(
                "the shard {shard:?} is down, and may have messages for the key; erase it when that is back"
            ))),
            _ => Ok(()),
        }
    }

    async fn clear_record(&self) -> Result<(), StoreError> {
        let Erasure { store, name, key, .. } = *self;
        let record_key = process_key(name, key);
        let task_key = process_prefix(name, key);
        let entry = store.get(&PROCESSES, &record_key).await?;
        let decoded = entry.as_ref().map_or(Ok(Record::default()), |entry| format::decode(&entry.value));
        let flag = match decoded {
            // This task replaces that of an unfinished erasure.
            Ok(_) => store.get(&CLEANUP, &task_key).await?.map(|task| task.value).unwrap_or_default(),
            Err(_) => Cleanup::TIMERS_UNKNOWN.to_vec(),
        };
        let mut record = decoded.unwrap_or_default();
        if self.is_repeat(&record) {
            return Ok(());
        }
        let timers = mem::take(&mut record.timers);
        let list = StoredList::read(store, name, key).await?;
        let mut transaction = list
            .update((name, key), &WantedList::default(), |_| true, &Default::default())
            .transaction
            .require(&PROCESSES, record_key.clone(), entry.map(|entry| entry.revision))
            .put(&PROCESSES, record_key, format::encode(&self.cleared(record)))
            .put(&CLEANUP, task_key, flag);
        for Timer { due, id } in timers.into_values() {
            transaction = transaction.remove(&MESSAGES, MessageKey { due, id, key: key.into() }.encode(name));
        }
        if self.is_target {
            transaction = transaction.put(&CLEANUP, Cleanup::references_key(name, key), Cleanup::ERASED);
        }
        if self.is_aggregate {
            transaction = self.with_marker(transaction, events::feed_of(store, name, key).await?);
        }
        let Some(notices) = self.notices else { return tasks::commit(store, transaction).await };
        notices.listen();
        let written = notices.before_commit(&transaction);
        let result = tasks::commit(store, transaction).await;
        notices.after_commit(written, &result);
        result
    }

    fn is_repeat(&self, record: &Record) -> bool {
        record.state.as_ref().is_some_and(StoredState::is_erased)
            || self.call.is_some_and(|(origin, _)| record.calls.look_up(origin.id) != Seen::Never)
    }

    fn cleared(&self, mut record: Record) -> Record {
        if self.is_aggregate {
            // It is never written again, so its replies would never expire.
            return Record { state: Some(StoredState::erased()), ..Record::default() };
        }
        record.calls.erase_replies();
        if let Some((origin, expires)) = self.call {
            record.calls.record(origin.id, None, expires);
            record.calls.confirm_below(CallId { number: origin.lowest, ..origin.id });
        }
        Record { state: None, ..record }
    }

    fn with_marker(&self, transaction: Transaction, feed: Feed) -> Transaction {
        let marker = EventRecord::marker(Timestamp::now(&self.store.node().clock()));
        let transaction = transaction.put(&CLEANUP, Cleanup::events_key(self.name, self.key), []);
        let key = EventKey::marker(self.name, self.key).encode();
        transaction.put(&feed.space(self.name), key, format::encode(&marker))
    }
}
