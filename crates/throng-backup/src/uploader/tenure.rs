//! Lets one node upload (U76).
//!
//! The uploader saves the record in each interval anyway, so that all nodes know the age. Another node takes
//! over when that stops. A lease would keep an idle store busy, and two uploaders at once do no harm.

use std::{pin::pin, time::Duration};

use throng_durable::{
    __private::{BACKUPS, decode, encode, random_u64},
    Revision, StoreError, Transaction,
};
use throng_runtime::__private::warn_limited;
use tokio::time::{Instant, sleep, timeout};

use super::{
    Backups, RETRY_PAUSE,
    record::{Record, State},
};
use crate::object::hash;

const KEY: &[u8] = b"progress";
/// A node takes over when the record has not changed for two intervals and this time.
const SILENCE_MARGIN: Duration = Duration::from_secs(2);

pub(super) struct Tenure {
    backups: Backups,
    uploader: (String, u64),
    record: Record,
}

/// Another node has taken over, or may do so.
pub(super) struct Replaced;

/// What a waiting node has seen of the record.
struct Watch {
    revision: Option<Revision>,
    changed_at: Instant,
    /// Whether an uploader of this node's name is the program before a restart.
    is_first: bool,
}

impl Tenure {
    /// Reports the status of another uploader until this node takes over.
    pub(super) async fn wait(backups: &Backups, is_first: bool) -> Tenure {
        let uploader = (backups.store.node().name().to_owned(), random_u64());
        let record = Record {
            store: backups.store.id(),
            location: backups.bucket.location.clone(),
            keys: hash(backups.options.public_key.trim().as_bytes()),
            uploader: Some(uploader.clone()),
            state: State::default(),
        };
        let mut tenure = Tenure { backups: backups.clone(), uploader, record };
        let mut watch = Watch { revision: None, changed_at: Instant::now(), is_first };
        loop {
            match tenure.try_take(&mut watch).await {
                Ok(true) => return tenure,
                Ok(false) => sleep(backups.options.interval).await,
                Err(error) => {
                    // The uploader cannot save in an outage either.
                    watch.changed_at = Instant::now();
                    tenure.pause_after(&error).await;
                }
            }
        }
    }

    pub(super) fn state(&self) -> State {
        self.record.state.clone()
    }

    /// Retries until the store has the state.
    pub(super) async fn save(&mut self, state: State) -> Result<(), Replaced> {
        self.record.state = state;
        loop {
            let saved = match self.read().await {
                Ok((revision, Some(stored))) if stored.uploader.as_ref() == Some(&self.uploader) => {
                    self.write(revision).await
                }
                Ok(_) => return Err(Replaced),
                Err(error) => Err(error),
            };
            let Err(error) = saved else { return Ok(()) };
            self.pause_after(&error).await;
        }
    }

    pub(super) async fn keep_during(&mut self, work: impl Future<Output = ()>) -> Result<(), Replaced> {
        let mut work = pin!(work);
        while timeout(self.backups.options.interval, &mut work).await.is_err() {
            // The work goes on meanwhile, because it may hold what the commit waits for.
            let mut save = pin!(self.save(self.state()));
            tokio::select! {
                saved = &mut save => saved?,
                () = &mut work => return save.await,
            }
        }
        Ok(())
    }

    pub(super) async fn release(mut self, state: State) -> Result<(), Replaced> {
        self.record.uploader = None;
        self.save(state).await
    }

    async fn try_take(&mut self, watch: &mut Watch) -> Result<bool, StoreError> {
        let (revision, stored) = self.read().await?;
        if revision != watch.revision {
            watch.revision = revision;
            watch.changed_at = Instant::now();
        }
        if let Some(stored) = stored {
            stored.status(&self.backups.options).report(&self.backups.store);
            let is_silent = watch.changed_at.elapsed() > 2 * self.backups.options.interval + SILENCE_MARGIN;
            let is_free = stored.uploader.is_none_or(|(node, _)| watch.is_first && node == self.uploader.0);
            if !is_free && !is_silent {
                return Ok(false);
            }
            let continues = stored.location == self.record.location && stored.keys == self.record.keys;
            self.record.state = if continues { stored.state } else { State::default() };
            self.record.state.abandon_base();
        }
        self.write(revision).await.map(|()| true)
    }

    async fn read(&self) -> Result<(Option<Revision>, Option<Record>), StoreError> {
        let Some(entry) = self.backups.store.get(&BACKUPS, KEY).await? else { return Ok((None, None)) };
        let record: Record = decode(&entry.value)?;
        Ok((Some(entry.revision), (record.store == self.record.store).then_some(record)))
    }

    async fn write(&self, revision: Option<Revision>) -> Result<(), StoreError> {
        let Backups { store, options, .. } = &self.backups;
        let transaction = Transaction::new().require(&BACKUPS, KEY, revision);
        store.commit_from_reserve(transaction.put(&BACKUPS, KEY, encode(&self.record))).await?;
        self.record.status(options).report(store);
        Ok(())
    }

    async fn pause_after(&self, error: &StoreError) {
        if *error != StoreError::Conflict {
            warn_limited(&self.record.location, "backups wait for the store", error);
        }
        sleep(RETRY_PAUSE.min(self.backups.options.interval)).await;
    }
}
