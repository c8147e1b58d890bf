//! Hands a part of a view's state to the next view of its page (LV8).
//!
//! A client often reconnects before its previous view has saved, or before that view's node has noticed the
//! lost connection. So the next view asks the previous one to end, by a broadcast, and waits for its record.
//! A view with nothing to save writes an empty record, which ends the wait.

use std::{any::type_name, fmt::Display, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use serde::{Serialize, de::DeserializeOwned};
use throng_pubsub::{Payload, Subscription};
use throng_runtime::{__private::warn_limited, Address, Exit};
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use super::{LiveView, PageState, View};
use crate::{counts::Counter, live::Shared, server::HandOver, url};

const STATE_BYTES_MAX: usize = 64 << 10;
const VERSION: u8 = 1;
/// Below the default grace period of a channel, so that a failure is still counted.
const SAVE_TIMEOUT: Duration = Duration::from_secs(4);
/// How long events wait for the removal of a record. One that stays expires.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(10);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(500);

type Encoded = Result<Vec<u8>, throng_codec::Error>;

/// Saves the state of one view.
pub(super) struct Keeper<V> {
    encode: Box<dyn Fn(&V) -> Encoded + Send>,
    _handover_requests: Subscription,
}

impl<V: LiveView> View<V> {
    /// Keeps a part of the state through reconnects and deploys. Call it once, in `mount`.
    ///
    /// `select` runs when the view's connection or node ends, or a callback returns an error. Its value, of
    /// at most 64 KiB, is what this method returns in the next mount of the same page: on any node, if there
    /// is a [store](crate::LiveBuilder::store).
    ///
    /// It returns `None` for a page load or a navigation, after a panic or a kill, and if the value has
    /// expired or no longer decodes. If the previous view has left no record, it first waits for up to 4 s.
    ///
    /// # Panics
    ///
    /// When the view has called it before.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the view keeps nothing.
    pub async fn keep<T>(&mut self, select: impl Fn(&V) -> T + Send + 'static) -> Option<T>
    where
        T: Serialize + DeserializeOwned + Send,
    {
        assert!(self.keeper.is_none(), "`keep` was called twice: keep a struct with both values instead");
        let bytes = restore(&mut self.page, type_name::<V>()).await;
        let process = self.process;
        let hand_over = move |_: &_| drop(process.cast(HandOver));
        self.keeper = Some(Keeper {
            encode: Box::new(move |state| encode(&select(state))),
            _handover_requests: self.pubsub().subscribe_with(self, topic(&self.page), hand_over),
        });
        let shared = &self.page.shared;
        let Ok(state) = throng_codec::stored::decode(&bytes?) else {
            // The decoder's message may quote what the user has typed.
            let cause = format!("it is no valid `{}`: give new fields a default", type_name::<T>());
            report_loss(shared, type_name::<V>(), &cause);
            return None;
        };
        shared.counters.add(Counter::StateRestored);
        Some(state)
    }
}

impl<V> Keeper<V> {
    pub(super) fn save(&self, state: &V, page: &PageState, reason: &Exit) -> BoxFuture<'static, ()> {
        let encoded = match reason {
            // The state may be the cause, or half changed.
            Exit::Panic(_) => Err("the view has panicked".to_owned()),
            _ => check_size((self.encode)(state)),
        };
        save(page, type_name::<V>(), encoded)
    }
}

impl PageState {
    /// Removes the record of the previous view. After a navigation the numbers of joins begin again, and a
    /// later view would take it for its own.
    pub(crate) async fn remove_record(&mut self) {
        if self.expects_record {
            drop(Box::pin(timeout(REMOVE_TIMEOUT, self.shared.saved.remove(&self.id))).await);
        }
    }
}

fn encode<T: Serialize + DeserializeOwned>(state: &T) -> Encoded {
    let mut bytes = Vec::new();
    throng_codec::stored::encode(state, &mut bytes)?;
    Ok(bytes)
}

fn check_size(encoded: Encoded) -> Result<Vec<u8>, String> {
    let bytes = encoded.map_err(|error| error.to_string())?;
    if bytes.len() > STATE_BYTES_MAX {
        return Err(format!("it has {} bytes, and the limit is {STATE_BYTES_MAX}: keep less", bytes.len()));
    }
    Ok(bytes)
}

fn save(page: &PageState, view: &'static str, encoded: Result<Vec<u8>, String>) -> BoxFuture<'static, ()> {
    let mut record = header(page.earlier_joins, &page.target);
    record.extend_from_slice(encoded.as_deref().unwrap_or_default());
    let shared = Arc::clone(&page.shared);
    let id = page.id.clone();
    Box::pin(async move {
        let stored = timeout(SAVE_TIMEOUT, shared.saved.put(&id, record)).await;
        match (encoded, stored) {
            (Ok(_), Ok(Ok(()))) => shared.counters.add(Counter::StateSaved),
            (Err(cause), _) => report_loss(&shared, view, &cause),
            (_, Ok(Err(error))) => report_loss(&shared, view, &error),
            (_, Err(_elapsed)) => report_loss(&shared, view, &"saving it timed out: check the store"),
        }
    })
}

/// The encoded state of the page's previous view.
fn restore<'a>(page: &'a mut PageState, view: &'static str) -> BoxFuture<'a, Option<Vec<u8>>> {
    Box::pin(async move {
        if page.earlier_joins == 0 {
            return None;
        }
        page.expects_record = true;
        let Ok(state) = timeout(page.shared.restore_timeout, wait_for_record(page)).await else {
            let cause = "none was found: it has expired, its node was killed, or no store could be read";
            report_loss(&page.shared, view, &cause);
            return None;
        };
        Some(state).filter(|state| !state.is_empty())
    })
}

async fn wait_for_record(page: &mut PageState) -> Vec<u8> {
    let shared = Arc::clone(&page.shared);
    let mut interval = POLL_INTERVAL_MIN;
    loop {
        // Both steps are repeated after an error.
        if let Ok(Some(record)) = shared.saved.get(&page.id).await
            && let Some(state) = state_in(&record, page.earlier_joins, &page.target)
        {
            return state.to_vec();
        }
        let _ = shared.pubsub.broadcast(topic(page), "hand_over", Payload::empty());
        sleep(interval).await;
        interval = POLL_INTERVAL_MAX.min(interval * 2);
    }
}

/// A record is the version, the number of the view's join, a hash of its path, and then its state.
fn header(join: u64, target: &str) -> Vec<u8> {
    let path = xxh3_64(url::path(target).as_bytes());
    [&[VERSION][..], &join.to_be_bytes(), &path.to_be_bytes()].concat()
}

/// The state in a record, unless that is outdated. The client repeats a number if it has missed a reply.
fn state_in<'a>(record: &'a [u8], join: u64, target: &str) -> Option<&'a [u8]> {
    [join - 1, join].into_iter().find_map(|saved| record.strip_prefix(header(saved, target).as_slice()))
}

fn topic(page: &PageState) -> String {
    format!("throng:live:{}", page.id)
}

fn report_loss(shared: &Shared, view: &str, cause: &dyn Display) {
    shared.counters.add(Counter::StateLost);
    warn_limited(view, "the kept state of a live view is lost", cause);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv8_a_record_of_version_1_is_given_only_to_the_next_join_of_its_path() {
        let fixture = b"\x01\0\0\0\0\0\0\0\x02\x1d\xa8\x49\x27\x2f\xe1\x38\x0d\xa2hi";
        let state = Some(&b"\xa2hi"[..]);
        assert_eq!(state_in(fixture, 3, "/board?filter=a"), state);
        assert_eq!(state_in(fixture, 2, "/board"), state);
        assert_eq!(state_in(fixture, 1, "/board"), None);
        assert_eq!(state_in(fixture, 4, "/board"), None);
        assert_eq!(state_in(fixture, 3, "/other"), None);
    }
}
