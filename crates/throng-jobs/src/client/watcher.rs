//! Follows the state and the progress of one job (H36).

use std::time::Duration;

use futures_util::{
    StreamExt,
    stream::{self, BoxStream},
};
use throng_durable::Store;
use throng_runtime::Backoff;
use tokio::time::sleep;

use super::finishes::is_outage;
use crate::{
    error::JobsError,
    format::JobRef,
    lookup::{Lookup, read_progress},
    state::{JobProgress, JobState},
    wakeups::{POLL_INTERVAL, pause_max},
};

const POLL_INTERVAL_MIN: Duration = Duration::from_millis(250);

type Update = Result<(JobState, JobProgress), JobsError>;

struct Watcher {
    store: Store,
    job: JobRef,
    last: Option<Update>,
}

pub(super) fn watch(store: Store, job: JobRef) -> BoxStream<'static, Update> {
    let watcher = Watcher { store, job, last: None };
    stream::unfold(watcher, |mut watcher| async { Some((watcher.next().await?, watcher)) }).fuse().boxed()
}

impl Watcher {
    async fn next(&mut self) -> Option<Update> {
        match self.last {
            None => {}
            Some(Ok((state, _))) if !state.is_finished() => sleep(POLL_INTERVAL_MIN).await,
            Some(_) => return None,
        }
        let backoff = Backoff::new(POLL_INTERVAL_MIN, pause_max(&self.store, POLL_INTERVAL));
        let mut polls = 0;
        loop {
            let update = self.read().await;
            let is_outage = update.as_ref().is_err_and(|error| is_outage(&self.store, error));
            if !is_outage && self.last.as_ref() != Some(&update) {
                self.last = Some(update.clone());
                return Some(update);
            }
            polls += 1;
            sleep(backoff.delay(polls)).await;
        }
    }

    async fn read(&self) -> Update {
        let Watcher { store, job, .. } = self;
        job.check()?;
        let record = Lookup::find(store, job).await?.record.ok_or_else(|| job.not_found())?;
        Ok((record.state(), read_progress(store, job, &record).await?.unwrap_or_default()))
    }
}
