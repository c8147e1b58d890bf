//! Streams: lists whose rows only the browser keeps.

mod pending;
#[cfg(test)]
mod tests;

use std::fmt::{self, Display};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use xxhash_rust::xxh3::xxh3_64;

use self::pending::{End, Pending};
use crate::html::tree::{Part, Tree};

/// Bounds the memory of a stream that is changed but not rendered.
const PENDING_CHANGES_MAX: usize = 100_000;

/// A list whose rows the server drops once it has sent them.
///
/// ```
/// use throng_live::{Html, LiveStream, html};
///
/// let mut lines = LiveStream::new("line").limit(500);
/// lines.insert(7, "Started");
/// let log: Html = html! {
///     <ul id="log" phx-update="stream"><li stream={line in &lines}>{line}</li></ul>
/// };
/// assert!(log.to_string().contains(r#"<li id="line-7">Started</li>"#));
/// ```
///
/// Render a stream in one place. A row is rendered only when it is inserted or updated, so the rows are lost
/// if their container leaves the page. That logs a warning.
///
/// Changes wait for the next diff, and those of one row are merged. If more inserted rows wait than the
/// [limit](Self::limit) allows, the latest of them replace the list.
///
/// # Panics
///
/// A change panics if 100,000 other changes wait, as can happen if the template leaves the stream out. The
/// client then mounts the view again.
pub struct LiveStream<T> {
    name: Arc<str>,
    /// Shared with the render, so that its diff can drop the rows.
    pending: Arc<Mutex<Pending<T>>>,
}

impl<T> LiveStream<T> {
    /// Creates an empty stream, which replaces the rows of an earlier stream with this name.
    /// The name has to be unique on its page: the element of a row has the id `name-key`.
    pub fn new(name: impl Into<String>) -> Self {
        LiveStream { name: name.into().into(), pending: Arc::new(Mutex::new(Pending::new())) }
    }

    /// Limits the number of rows. An insert beyond the limit removes a row at the other end.
    ///
    /// A row that the page shows keeps its place when it is inserted again, so other inserts of the same diff
    /// can push it out. To move a row, delete it first.
    #[must_use]
    pub fn limit(self, rows_max: usize) -> Self {
        self.pending.lock().limit = Some(rows_max);
        self
    }

    /// Adds a row at the end, or replaces the row with this key in its place.
    pub fn insert(&mut self, key: impl Display, row: T) {
        self.change().insert(row_id(&self.name, &key), row, End::Last);
    }

    /// Adds a row at the beginning, or replaces the row with this key in its place.
    pub fn insert_first(&mut self, key: impl Display, row: T) {
        self.change().insert(row_id(&self.name, &key), row, End::First);
    }

    /// Replaces the row with this key, if the list has one.
    pub fn update(&mut self, key: impl Display, row: T) {
        self.change().update(row_id(&self.name, &key), row);
    }

    /// Removes the row with this key, if the list has one.
    pub fn delete(&mut self, key: impl Display) {
        self.change().delete(row_id(&self.name, &key));
    }

    /// Removes all rows.
    pub fn reset(&mut self) {
        self.pending.lock().reset();
    }

    fn change(&self) -> MutexGuard<'_, Pending<T>> {
        let pending = self.pending.lock();
        assert!(
            pending.len() < PENDING_CHANGES_MAX,
            "the stream `{}` has {PENDING_CHANGES_MAX} unsent changes: render it, or give it a limit",
            self.name
        );
        pending
    }
}

impl<T> fmt::Debug for LiveStream<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("LiveStream").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Percent-encodes the characters that an id cannot hold.
fn row_id(name: &str, key: &dyn Display) -> String {
    let mut id = String::new();
    for letter in format!("{name}-{key}").chars() {
        match letter {
            '\0'..=' ' | '%' => id.push_str(&format!("%{:02X}", u32::from(letter))),
            _ => id.push(letter),
        }
    }
    id
}

/// The unsent rows of a stream, while `html!` renders them.
#[derive(Debug)]
pub struct PendingRows<'a, T>(MutexGuard<'a, Pending<T>>);

impl<'a, T: Send + 'static> PendingRows<'a, T> {
    /// Adds the stream's changes to the tree.
    ///
    /// # Panics
    ///
    /// If the stream is already being rendered.
    pub fn new(stream: &'a LiveStream<T>, tree: &mut Tree) -> Self {
        let pending = stream.pending.try_lock().expect("a stream is rendered inside of its own rows");
        // The client puts the reference into a CSS selector, where the name would need escaping.
        let reference = xxh3_64(stream.name.as_bytes());
        let instructions = pending.instructions(reference);
        let name_if_filled = pending.has_sent_rows().then(|| stream.name.clone());
        let version = pending.version;
        let shared = Arc::clone(&stream.pending);
        let forget = Box::new(move || shared.lock().forget(version));
        tree.parts.push(Part::Stream(Arc::new(Changes { reference, name_if_filled, instructions, forget })));
        PendingRows(pending)
    }

    /// Returns the rows with their ids.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &T)> {
        self.0.rows().map(|row| (row.id.as_str(), &row.value))
    }
}

/// The changes of a stream in one render.
pub(crate) struct Changes {
    /// The hash of the stream's name.
    pub(crate) reference: u64,
    /// The stream's name, if the client should have rows from earlier diffs.
    pub(crate) name_if_filled: Option<Arc<str>>,
    /// The JSON that tells the client where the rows go, or `None` if nothing has changed.
    pub(crate) instructions: Option<String>,
    forget: Box<dyn Fn() + Send + Sync>,
}

impl Changes {
    pub(crate) fn mark_as_sent(&self) {
        (self.forget)();
    }
}

impl fmt::Debug for Changes {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Changes").field(&self.instructions).finish()
    }
}
