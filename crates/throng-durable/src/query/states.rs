//! `States`: all stored states of a `Durable`, with their types (U43).

use std::{
    fmt,
    future::poll_fn,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use futures_util::{
    Stream, StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};
use serde::{Serialize, de::DeserializeOwned};
use throng_codec::key;
use throng_runtime::__private::catch;

use super::error::{QueryError, UnreadableRow};
use crate::{
    format::{self, PROCESSES, Record, StoredState, name_prefix, process_key},
    process::{DurableError, Namespace},
    store::{Entry, Scan},
};

type Entries = BoxStream<'static, Result<Entry, QueryError>>;

/// The keys and states of a `Durable`, from [`Durable::states`](crate::Durable::states). It is a `Stream`.
///
/// It returns each key that has a stored state throughout exactly once, in the order of the keys' JSON. It is
/// no snapshot. An unreadable state is one error, and the stream continues. It ends after an error of the
/// store: resume it with [`after`](States::after).
#[must_use = "a stream does nothing until it is read"]
pub struct States<K, State> {
    namespace: Arc<Namespace>,
    entries: Entries,
    decode_key: fn(&str) -> Result<K, String>,
    decode_state: fn(Option<&StoredState>) -> Result<State, DurableError>,
}

impl<K: Serialize + DeserializeOwned, State> States<K, State> {
    pub(crate) fn new(
        namespace: &Arc<Namespace>,
        decode_state: fn(Option<&StoredState>) -> Result<State, DurableError>,
    ) -> Self {
        let entries = entries_after(namespace, Ok(String::new()));
        States { namespace: namespace.clone(), entries, decode_key: key::decode, decode_state }
    }

    /// Begins after this key.
    pub fn after(self, key: &K) -> Self {
        States { entries: entries_after(&self.namespace, key::encode(key)), ..self }
    }
}

impl<K, State> States<K, State> {
    /// Returns the next key with its state, or `None` after the last.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no state.
    pub async fn next(&mut self) -> Option<Result<(K, State), QueryError>> {
        poll_fn(|cx| self.poll_next_unpin(cx)).await
    }

    fn decode(&self, entry: &Entry) -> Result<Option<(K, State)>, QueryError> {
        let key = String::from_utf8_lossy(&entry.key[self.namespace.name.len() + 1..]);
        let decoded = catch(|| {
            let record: Record = format::decode(&entry.value).map_err(|error| error.to_string())?;
            let Some(stored) = record.state else { return Ok(None) };
            let state = (self.decode_state)(Some(&stored)).map_err(|error| error.to_string())?;
            Ok(Some(((self.decode_key)(&key)?, state)))
        });
        let unreadable =
            |cause| QueryError::Unreadable(UnreadableRow { key: key::text(&key).to_owned(), cause });
        decoded.unwrap_or_else(|panic| Err(panic.to_string())).map_err(unreadable)
    }
}

impl<K, State> Stream for States<K, State> {
    type Item = Result<(K, State), QueryError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        while let Some(entry) = ready!(self.entries.poll_next_unpin(cx)) {
            if let Some(item) = entry.and_then(|entry| self.decode(&entry)).transpose() {
                return Poll::Ready(Some(item));
            }
        }
        Poll::Ready(None)
    }
}

impl<K, State> fmt::Debug for States<K, State> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("States").field(&self.namespace.name).finish()
    }
}

fn entries_after(Namespace { store, name, .. }: &Namespace, key: Result<String, String>) -> Entries {
    let scan = match key {
        Ok(key) => Scan::new(store, &PROCESSES, name_prefix(name)).after(process_key(name, &key)),
        Err(reason) => return stream::iter([Err(QueryError::invalid(reason))]).boxed(),
    };
    let pages = stream::try_unfold(scan, |mut scan| async {
        let page = scan.next_page().await?;
        Ok::<_, QueryError>(page.map(|entries| (stream::iter(entries).map(Ok), scan)))
    });
    pages.try_flatten().boxed()
}
