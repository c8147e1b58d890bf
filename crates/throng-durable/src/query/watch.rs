//! Watches: one poller reads a query twice a second, for all equal watches of its node (U42).

use std::{
    collections::BTreeMap,
    fmt,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
    task::{Context, Poll},
    time::Duration,
};

use futures_util::{
    Stream, StreamExt,
    stream::{self, BoxStream},
};
use parking_lot::Mutex;
use throng_runtime::__private::node_local;
use tokio::{
    sync::{Notify, watch},
    time::{Instant, timeout_at},
};

use super::{
    error::QueryError,
    page::{Count, EncodedPage},
    reader::IndexReader,
    selection::Selection,
};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const POLLERS_MAX: usize = 1_000;

/// The results of a query as they change, from [`Query::watch`](crate::queries::Query::watch). It is a
/// `Stream`.
///
/// It yields the current result, and then each different result within a second of its commit. A slow reader
/// gets only the latest. It yields the error of an outage or a building index, and continues. It ends after
/// the error of an invalid query, after `Overloaded`, and with its node.
#[must_use = "a watch does nothing until it is read"]
pub struct Watch<T>(BoxStream<'static, Result<T, QueryError>>);

#[derive(PartialEq, Eq)]
pub(super) enum Answer {
    Page(EncodedPage),
    Count(Count),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Question {
    /// Identifies the `Durable`.
    incarnation: u64,
    selection: Selection,
    allows_stale: bool,
    count_max: Option<usize>,
}

#[derive(Clone, Default, PartialEq, Eq)]
struct Reading {
    /// The number of watches that had begun before the read.
    watches: u64,
    result: Option<Result<Arc<Answer>, QueryError>>,
}

#[derive(Default)]
struct Poller {
    readings: watch::Sender<Reading>,
    watches: AtomicU64,
    has_new_watch: Notify,
}

#[derive(Default)]
struct Pollers(Mutex<BTreeMap<Question, Arc<Poller>>>);

/// Removes a poller when its process ends.
struct Registration {
    pollers: Arc<Pollers>,
    question: Question,
    poller: Arc<Poller>,
}

impl<T: 'static> Watch<T> {
    pub(super) fn new(
        reader: Result<IndexReader, QueryError>,
        count_max: Option<usize>,
        decode: fn(&Answer) -> T,
    ) -> Watch<T> {
        Watch(answers(reader, count_max).map(move |answer| answer.map(|answer| decode(&answer))).boxed())
    }

    /// Waits for the next result. Returns `None` when the watch has ended.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no result.
    pub async fn next(&mut self) -> Option<Result<T, QueryError>> {
        self.0.next().await
    }
}

impl<T> Stream for Watch<T> {
    type Item = Result<T, QueryError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_next_unpin(cx)
    }
}

impl<T> fmt::Debug for Watch<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch").finish_non_exhaustive()
    }
}

fn answers(
    reader: Result<IndexReader, QueryError>,
    count_max: Option<usize>,
) -> BoxStream<'static, Result<Arc<Answer>, QueryError>> {
    let (readings, number) = match reader.and_then(|reader| subscribe(reader, count_max)) {
        Ok(subscribed) => subscribed,
        Err(error) => return stream::iter([Err(error)]).boxed(),
    };
    let next = move |(mut readings, last): (watch::Receiver<Reading>, _)| async move {
        if matches!(last, Some(Err(QueryError::Invalid(_) | QueryError::InvalidCursor))) {
            return None;
        }
        // A read from before this watch may lack a call that its caller has made.
        let is_news = |reading: &Reading| reading.watches >= number && reading.result != last;
        let result = readings.wait_for(is_news).await.ok()?.result.clone();
        Some((result.clone()?, (readings, result)))
    };
    stream::unfold((readings, None), next).fuse().boxed()
}

/// Also returns the number of the watch.
fn subscribe(
    reader: IndexReader,
    count_max: Option<usize>,
) -> Result<(watch::Receiver<Reading>, u64), QueryError> {
    let node = reader.namespace.node().clone();
    let pollers = node_local::<Pollers>(&node);
    let IndexReader { selection, allows_stale, .. } = reader.clone();
    let question = Question { incarnation: reader.namespace.incarnation, selection, allows_stale, count_max };
    let mut all = pollers.0.lock();
    if all.len() >= POLLERS_MAX {
        all.retain(|_, poller| !poller.readings.is_closed());
    }
    // The process of a poller without watches is ending.
    if let Some(poller) = all.get(&question).filter(|poller| !poller.readings.is_closed()) {
        let subscribed = (poller.readings.subscribe(), poller.watches.fetch_add(1, SeqCst) + 1);
        poller.has_new_watch.notify_one();
        return Ok(subscribed);
    }
    if all.len() >= POLLERS_MAX {
        return Err(QueryError::Overloaded(POLLERS_MAX));
    }
    let poller = Arc::<Poller>::default();
    let readings = poller.readings.subscribe();
    all.insert(question.clone(), poller.clone());
    drop(all);
    let registration = Registration { pollers, question, poller };
    node.spawn(async move |ctx| {
        ctx.set_label(format!("{} watch", reader.namespace.name));
        registration.run(&reader).await;
    });
    Ok((readings, 0))
}

impl Registration {
    async fn run(&self, reader: &IndexReader) {
        loop {
            tokio::select! {
                biased;
                () = self.poller.readings.closed() => {}
                () = self.poll(reader) => {}
            }
            // Under the lock, because a watch may be subscribing.
            let _all = self.pollers.0.lock();
            if self.poller.readings.is_closed() {
                return;
            }
        }
    }

    async fn poll(&self, reader: &IndexReader) {
        let next_at = Instant::now() + POLL_INTERVAL;
        let watches = self.poller.watches.load(SeqCst);
        let answer = match self.question.count_max {
            Some(max) => reader.count(max).await.map(Answer::Count),
            None => reader.page().await.map(Answer::Page),
        };
        let reading = Reading { watches, result: Some(answer.map(Arc::new)) };
        if *self.poller.readings.borrow() != reading {
            self.poller.readings.send_replace(reading);
        }
        let _ = timeout_at(next_at, self.poller.has_new_watch.notified()).await;
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut all = self.pollers.0.lock();
        if all.get(&self.question).is_some_and(|listed| Arc::ptr_eq(listed, &self.poller)) {
            all.remove(&self.question);
        }
    }
}
