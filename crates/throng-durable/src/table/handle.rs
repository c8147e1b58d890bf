//! The handle by which tables reach their [writer](super::writer).

use std::{
    fmt,
    sync::{Arc, OnceLock, Weak},
};

use parking_lot::Mutex;
use tokio::{
    sync::{
        Notify,
        mpsc::{self, error::TrySendError},
        oneshot,
    },
    time::Instant,
};

use super::{
    SharedTableError,
    copy::AnyTable,
    status::TableInfo,
    storage::TableStorage,
    writer::{NewTables, Reader, Request, Writer},
};
use crate::store::Store;

/// Requests that wait for the writer, at most.
const QUEUE_MAX: usize = 10_000;
pub(super) const STOPPED: &str = "the table's writer is not running: its node or tokio runtime has shut down";

/// The way to a writer, which runs until its last handle is dropped and its last jobs are done.
#[derive(Clone)]
pub struct WriterHandle(Arc<Shared>);

struct Shared {
    storage: Arc<dyn TableStorage>,
    queue: mpsc::Sender<Request>,
    /// The tables that the writer does not follow yet.
    new_tables: NewTables,
    wake: Arc<Notify>,
    /// The store whose stop also stops this writer (U63). A back end's own storage commits past the store.
    store: OnceLock<Store>,
}

/// The writer of a store, while the store has tables.
#[derive(Default)]
pub(crate) struct RunningWriter(Mutex<Weak<Shared>>);

impl WriterHandle {
    /// Starts a writer.
    pub fn start(storage: Arc<dyn TableStorage>) -> WriterHandle {
        let (sender, queue) = mpsc::channel(QUEUE_MAX);
        let new_tables = Arc::default();
        let wake = Arc::default();
        let handle = Arc::new(Shared {
            storage: storage.clone(),
            queue: sender,
            new_tables,
            wake,
            store: OnceLock::new(),
        });
        let writer = Writer::new(storage, queue, handle.new_tables.clone(), handle.wake.clone());
        handle.storage.spawn(Box::pin(writer.run()));
        WriterHandle(handle)
    }

    pub(super) fn stopping_with(self, store: &Store) -> WriterHandle {
        self.0.store.get_or_init(|| store.clone());
        self
    }

    pub(super) fn new_info(&self, name: Arc<str>) -> Arc<TableInfo> {
        let subscription = self.0.storage.announcements().subscribe(&name, self.0.wake.clone());
        Arc::new(TableInfo::new(self.0.storage.name().to_owned(), name, subscription))
    }

    pub(super) fn add(&self, table: Weak<dyn AnyTable>) {
        self.0.new_tables.lock().push(table);
        self.0.wake.notify_one();
    }

    /// Waits until a copy has all that was committed before.
    pub(super) async fn catch_up(&self, table: &Arc<TableInfo>) -> Result<(), SharedTableError> {
        table.failure().map_or(Ok(()), Err)?;
        self.request_read(table).await
    }

    /// Reads a table that has failed, without waiting for the end of its pause.
    pub(super) async fn retry(&self, table: &Arc<TableInfo>) -> Result<(), SharedTableError> {
        table.status.lock().read_at = Instant::now();
        self.request_read(table).await
    }

    async fn request_read(&self, table: &Arc<TableInfo>) -> Result<(), SharedTableError> {
        let (reply, caught_up) = oneshot::channel();
        self.send(Request::CatchUp(Reader(table.clone(), reply)))?;
        self.answer(caught_up).await.ok_or_else(|| SharedTableError::Unavailable(STOPPED.to_owned()))?
    }

    /// Waits for the answer to a request that was sent. Returns `None` if the writer has ended without one.
    pub(super) async fn answer<T>(&self, answer: oneshot::Receiver<T>) -> Option<T> {
        answer_unless_closed(answer, &self.0.queue).await
    }

    pub(super) fn send(&self, request: Request) -> Result<(), SharedTableError> {
        if let Some(store) = self.0.store.get() {
            store.check_not_stopped()?;
        }
        self.0.queue.try_send(request).map_err(|error| match error {
            TrySendError::Full(_) => SharedTableError::Overloaded(QUEUE_MAX),
            TrySendError::Closed(_) => SharedTableError::Unavailable(STOPPED.to_owned()),
        })
    }

    /// It is missing for a table on a database.
    pub(super) fn store(&self) -> Option<&Store> {
        self.0.store.get()
    }

    pub(super) fn storage(&self) -> &Arc<dyn TableStorage> {
        &self.0.storage
    }

    pub(super) fn is_same(&self, other: &WriterHandle) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for WriterHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("WriterHandle").field(&self.0.storage.name()).finish()
    }
}

impl RunningWriter {
    pub(super) fn get_or_start(&self, storage: impl FnOnce() -> Arc<dyn TableStorage>) -> WriterHandle {
        let mut current = self.0.lock();
        let running = current.upgrade().filter(|writer| !writer.queue.is_closed());
        let writer = running.map_or_else(|| WriterHandle::start(storage()), WriterHandle);
        *current = Arc::downgrade(&writer.0);
        writer
    }

    pub(super) fn is(&self, writer: &WriterHandle) -> bool {
        self.0.lock().as_ptr() == Arc::as_ptr(&writer.0)
    }
}

/// A request that is sent just as the receiver is dropped stays in the queue, and keeps the sender of its
/// answer alive. So the end of the queue ends the wait as well.
async fn answer_unless_closed<T, R>(mut answer: oneshot::Receiver<T>, queue: &mpsc::Sender<R>) -> Option<T> {
    tokio::select! {
        biased;
        answered = &mut answer => answered.ok(),
        () = queue.closed() => answer.try_recv().ok(),
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_request_that_is_sent_as_the_writer_ends_does_not_wait_forever() {
        let (queue, requests) = mpsc::channel(1);
        let (reply, answer) = oneshot::channel::<()>();
        // These are the two steps of `try_send`, with the end of the writer between them.
        let permit = queue.try_reserve().unwrap();
        drop(requests);
        permit.send(reply);
        let waited = timeout(std::time::Duration::from_secs(1), answer_unless_closed(answer, &queue)).await;
        assert_eq!(waited, Ok(None));
    }
}
