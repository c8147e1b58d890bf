//! Hands a part of a view's state to the next view of its page (LV8).
//!
//! A client often reconnects before its previous view has saved, or before that view's node has noticed the
//! lost connection. So the next view asks the previous one to end, by a broadcast, and waits for its record.
//! A view with nothing to save writes an empty record, which ends the wait.
//!
//! Each view has a random id, which its client sends back in the next join. The page's id would not do: a
//! join that the client has given up starts a view too, whose state is soon outdated.

use std::{any::type_name, fmt::Display, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use serde::{Serialize, de::DeserializeOwned};
use throng_pubsub::{Payload, Subscription};
use throng_runtime::{__private::warn_limited, Address, Exit};
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use super::{LiveView, PageState, Shared, View};
use crate::{
    Flash, counts::Counter, form::with_records, language::translate, server::HandOver, token,
    visitor::Visitor,
};

const STATE_BYTES_MAX: usize = 256 << 10;
const VERSION: u8 = 1;
/// Below the default grace period of a channel, so that a failure is still counted.
const SAVE_TIMEOUT: Duration = Duration::from_secs(4);
/// How long a mount waits for a busy view on this node. The client gives up a join after 10 s.
const BUSY_VIEW_TIMEOUT: Duration = Duration::from_secs(8);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(10);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(500);

type Encoded = Result<Vec<u8>, throng_codec::Error>;

/// Saves the state of one view.
pub(super) struct Keeper<V> {
    encode: Box<dyn Fn(&V) -> Encoded + Send>,
    key: String,
    _handover_requests: Subscription,
}

impl<V: LiveView> View<V> {
    /// Keeps a part of the state through reconnects and deploys. Call it once, in `mount`.
    ///
    /// `select` runs when the view's connection or node ends, or a callback returns an error. Its value, of
    /// up to 256 KiB, is what this method returns in the next mount of the same page and URL: on any node,
    /// if there is a [store](crate::LiveBuilder::store).
    ///
    /// It returns `None` for a page load or a navigation, after a panic or a kill, and if the value has
    /// expired or no longer decodes. If the previous view has left no record, it first waits for up to 8 s.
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
        let view_id = token::random_id();
        let key = key(&self.page, &view_id);
        self.page.new_view_id = Some(view_id);
        let process = self.process;
        let hand_over = move |_: &_| drop(process.cast(HandOver));
        self.keeper = Some(Keeper {
            encode: Box::new(move |state| encode(&select(state))),
            _handover_requests: self.pubsub().subscribe_with(self, topic(&key), hand_over),
            key,
        });
        let state = bytes.and_then(|bytes| self.decode(&bytes));
        if state.is_none() && self.page.previous_view_id.is_some() && self.page.has_typed_text {
            self.flash(Flash::error(translate("Some unsaved entries may be lost. Please check them.")));
        }
        state
    }

    fn decode<T: DeserializeOwned + Send>(&self, bytes: &[u8]) -> Option<T> {
        let shared = &self.page.shared;
        let Ok(state) = with_records(&shared.tokens, || throng_codec::stored::decode(bytes)) else {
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
    pub(super) fn save(
        &self,
        state: &V,
        page: &PageState,
        visitor: Visitor,
        reason: &Exit,
    ) -> BoxFuture<'static, ()> {
        let encoded = match reason {
            // The state may be the cause, or half changed.
            Exit::Panic(_) => Err("the view has panicked".to_owned()),
            _ => check_size(with_records(&page.shared.tokens, || (self.encode)(state))),
        };
        save(page, visitor, self.key.clone(), type_name::<V>(), encoded)
    }
}

impl PageState {
    /// Removes the record of the previous view, when a push shows that the client knows the id of this one.
    /// A record that stays expires.
    pub(crate) fn remove_previous_record(&mut self) {
        let Some(previous) = self.previous_view_id.take() else { return };
        let key = key(self, &previous);
        let shared = Arc::clone(&self.shared);
        self.shared.node.spawn(async move |_| drop(timeout(SAVE_TIMEOUT, shared.saved.remove(&key)).await));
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

fn save(
    page: &PageState,
    visitor: Visitor,
    key: String,
    view: &'static str,
    encoded: Result<Vec<u8>, String>,
) -> BoxFuture<'static, ()> {
    let mut record = header(&page.target);
    record.extend_from_slice(encoded.as_deref().unwrap_or_default());
    let shared = Arc::clone(&page.shared);
    Box::pin(async move {
        let stored = timeout(SAVE_TIMEOUT, shared.saved.put(&key, visitor, record)).await;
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
        let key = key(page, page.previous_view_id.as_ref()?);
        let record = tokio::select! {
            biased;
            record = wait_for_record(&page.shared, &key) => Some(record),
            () = give_up(&page.shared, &key) => None,
        };
        let Some(record) = record else {
            let cause = "none was found: it has expired, its node was killed, or no store could be read";
            report_loss(&page.shared, view, &cause);
            return None;
        };
        let Some(state) = state_in(&record, &page.target) else {
            report_loss(&page.shared, view, &"it was saved for another URL, or by a later version of Throng");
            return None;
        };
        (!state.is_empty()).then(|| state.to_vec())
    })
}

async fn wait_for_record(shared: &Shared, key: &str) -> Vec<u8> {
    let mut interval = POLL_INTERVAL_MIN;
    loop {
        // Both steps are repeated after an error.
        if let Ok(Some(record)) = shared.saved.get(key).await {
            return record;
        }
        let _ = shared.pubsub.broadcast(topic(key), "hand_over", Payload::empty());
        sleep(interval).await;
        interval = POLL_INTERVAL_MAX.min(interval * 2);
    }
}

/// Ends when no record can be expected any more.
async fn give_up(shared: &Shared, key: &str) {
    let topic = topic(key);
    let ended = async {
        // A view is subscribed until it has saved.
        while shared.pubsub.subscribers(&topic) > 0 {
            sleep(POLL_INTERVAL_MAX).await;
        }
        sleep(shared.restore_timeout).await;
    };
    let _ = timeout(BUSY_VIEW_TIMEOUT, ended).await;
}

/// A record is the version, a hash of the view's path and query, and then its state.
fn header(target: &str) -> Vec<u8> {
    let hash = xxh3_64(target.as_bytes());
    [&[VERSION][..], &hash.to_be_bytes()].concat()
}

fn state_in<'a>(record: &'a [u8], target: &str) -> Option<&'a [u8]> {
    record.strip_prefix(header(target).as_slice())
}

/// The page's id comes from its token, so a client can name only the views of its own page.
fn key(page: &PageState, view_id: &str) -> String {
    format!("{}:{view_id}", page.id)
}

fn topic(key: &str) -> String {
    format!("throng:live:{key}")
}

fn report_loss(shared: &Shared, view: &str, cause: &dyn Display) {
    shared.counters.add(Counter::StateLost);
    warn_limited(view, "the kept state of a live view is lost", cause);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv8_a_record_of_version_1_is_given_only_to_a_view_of_its_url() {
        let fixture = b"\x01\x1d\xa8\x49\x27\x2f\xe1\x38\x0d\xa2hi";
        let state = Some(&b"\xa2hi"[..]);
        assert_eq!(state_in(fixture, "/board"), state);
        assert_eq!(state_in(fixture, "/board?id=2"), None);
        assert_eq!(state_in(fixture, "/other"), None);
    }
}
