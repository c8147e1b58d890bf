//! Sends signals (H23, H34).

use throng_durable::{__private::Timestamp, KeyRange, Store, Write};

use super::requests::send;
use crate::{
    error::JobsError,
    format::{AT_ONCE, JobRef, RECORDS, Received, Request, Status, Uid, time_of, value_name},
    job::{JobValue, encode_value},
    limits::check_name,
    lookup::Lookup,
    reading::now,
    signal::Signal,
};

/// A sender reads at most about this number of waiting requests, which pile up while no worker runs.
const REQUESTS_READ_MAX: usize = 16;

/// An encoded value of a signal.
pub(crate) struct Outgoing {
    request: Request,
    repeats: bool,
}

impl Outgoing {
    pub(crate) fn new<T: JobValue>(
        store: &Store,
        job: &JobRef,
        signal: &Signal<T>,
        value: &T,
    ) -> Result<Outgoing, JobsError> {
        job.check()?;
        check_name("signal", signal.name())?;
        let value = Received::new(now(store), Ok(encode_value("the signal", value)?));
        let name = if signal.repeats {
            value_name(signal.name(), Uid::new(value.at))
        } else {
            signal.name().to_owned()
        };
        Ok(Outgoing { request: Request::Signal { name, value }, repeats: signal.repeats })
    }

    /// The writes that send it in another commit.
    pub(super) fn writes(&self, store: &Store, job: &JobRef) -> [Write; 2] {
        self.request.writes(job, Uid::new(now(store)))
    }

    pub(crate) async fn send(self, store: &Store, job: &JobRef) -> Result<(), JobsError> {
        let requests = KeyRange::prefix(job.record()).after(job.record());
        if self.repeats
            && store.count(&RECORDS, requests.clone(), REQUESTS_READ_MAX).await? < REQUESTS_READ_MAX
        {
            expect_not_ended(store, job).await?;
        }
        let last = store.scan_reverse(&RECORDS, requests, 1).await?.pop();
        let earliest = last.map_or(AT_ONCE, |last| Timestamp(time_of(&last.key).0 + 1));
        send(store, job, &self.request, earliest).await
    }
}

async fn expect_not_ended(store: &Store, job: &JobRef) -> Result<(), JobsError> {
    let Some(record) = Lookup::find(store, job).await?.record else { return Ok(()) };
    match &record.status {
        Status::Closing(ending, _) | Status::Finished(ending) if !record.is_being_replaced() => {
            Err(JobsError::Ended(ending.state().as_str()))
        }
        _ => Ok(()),
    }
}
