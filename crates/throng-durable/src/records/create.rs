//! Creates a record with a new id (U117).
//!
//! With an idempotency key, that takes two calls. The first stores a new id as its reply to that key. The
//! second creates the record, which remembers that. A repeat after a crash continues with the same id.

use std::{
    fmt,
    time::{Duration, SystemTime},
};

use futures_util::future::BoxFuture;
use siphasher::sip::SipHasher13;
use throng_runtime::{CallError, DEFAULT_CALL_TIMEOUT};

use super::{
    handle::Records,
    id::Id,
    messages::{Insert, ReserveId},
    record::Record,
};
use crate::{calls::DurableAddress, format::references::CREATION_KEY};

/// The number of keys that store the reserved ids. It is a stored format.
const RESERVING_KEYS: u64 = 64;

/// The creation of a record, from [`Records::create`]. Await it to get the new id.
///
/// # Errors
///
/// Those of a [call](crate::DurableCall). A taken unique value and a reference to a missing record are
/// [errors of their fields](super::FieldError).
///
/// # Cancel safety
///
/// A dropped future may still create the record. Repeat it with the same idempotency key.
#[must_use = "a record is not created until this is awaited"]
pub struct Create<T: Record> {
    records: Records<T>,
    record: T,
    timeout: Duration,
    idempotency_key: Option<String>,
}

impl<T: Record<Key = Id<T>>> Create<T> {
    pub(super) fn new(records: Records<T>, record: T) -> Self {
        Create { records, record, timeout: DEFAULT_CALL_TIMEOUT, idempotency_key: None }
    }

    /// Sets the timeout of each of its calls. Default: 5 s.
    pub fn timeout(self, timeout: Duration) -> Self {
        Create { timeout, ..self }
    }

    /// Makes one record, however often the request is repeated within 24 hours: a repeat gets the same id. It
    /// creates nothing, even if the record was deleted or erased meanwhile.
    ///
    /// The key has 1 to 256 bytes, and counts for all records of this type. A repeat with other values fails,
    /// unless no record was made.
    pub fn idempotency_key(self, key: impl Into<String>) -> Self {
        Create { idempotency_key: Some(key.into()), ..self }
    }

    async fn create(self) -> Result<Id<T>, CallError> {
        let Create { records, record, timeout, .. } = self;
        let is_test = records.durable().namespace.clock.is_virtual();
        loop {
            let id = records.new_id();
            if !is_test {
                return records.create_at(id, record).timeout(timeout).await.map(|()| id);
            }
            // Each test gets the same ids, and an earlier one may have used this store.
            if records.create_at(id, record.clone()).timeout(timeout).unless_exists().await?.is_some() {
                return Ok(id);
            }
        }
    }

    async fn create_once(self, key: String) -> Result<Id<T>, CallError> {
        let Create { records, mut record, timeout, .. } = self;
        let reserving = Id::of_uuid((SipHasher13::new().hash(key.as_bytes()) % RESERVING_KEYS).into());
        let reserved = records.via(reserving).call(ReserveId).idempotency_key(&*key).timeout(timeout).await?;
        let id = reserved.as_str().parse().expect("the ids of all record types have the same syntax");
        // The process sets this time, and a repeat has to have the same values.
        record.set_creation_time(SystemTime::UNIX_EPOCH);
        match records.via(id).call(Insert { record }).idempotency_key(CREATION_KEY).timeout(timeout).await {
            Ok(()) => Ok(id),
            Err(CallError::NotAccepted { target, reason }) if reason.contains(CREATION_KEY) => {
                let reason = format!(
                    "the idempotency key {key:?} has already created a record with different values; if they \
                     differ by the time of the request, mark that field `#[record(created_at)]`"
                );
                Err(CallError::NotAccepted { target, reason: reason.into() })
            }
            Err(error) => Err(error),
        }
    }
}

impl<T: Record<Key = Id<T>>> IntoFuture for Create<T> {
    type Output = Result<Id<T>, CallError>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(mut self) -> Self::IntoFuture {
        match self.idempotency_key.take() {
            Some(key) => Box::pin(self.create_once(key)),
            None => Box::pin(self.create()),
        }
    }
}

impl<T: Record> fmt::Debug for Create<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Create").field(&T::NAME).finish()
    }
}
