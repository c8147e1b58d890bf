//! Watches: equal watches of a node share a *reader*, which reads again after a
//! [notice](crate::process::notices) of a key that its result depends on (U42).

mod reader;
mod registry;
mod subject;

use std::{
    fmt,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use futures_util::{
    FutureExt, Stream, StreamExt,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use tokio::sync::watch;

use self::{reader::Reading, registry::Subscription};
pub(crate) use self::{
    registry::Registries,
    subject::{Answer, Subject},
};
use super::QueryError;

/// The results of a query or the states of a key as they change, from
/// [`Query::watch`](crate::queries::Query::watch) or [`Durable::watch`](crate::Durable::watch). It is a
/// `Stream`.
///
/// It yields the current result, and then each different result, usually within 100 ms of its commit. A slow
/// reader gets only the latest. It yields the error of an outage or a building index, and continues. It ends
/// after the error of an invalid query, and with its node.
#[must_use = "a watch does nothing until it is read"]
pub struct Watch<T> {
    results: BoxStream<'static, Result<T, QueryError>>,
    /// Reads the current result without the reader, which limits its rate.
    own_read: Option<BoxFuture<'static, Result<T, QueryError>>>,
}

impl<T: 'static> Watch<T> {
    pub(crate) fn new(
        subject: Result<Subject, QueryError>,
        decode: impl Fn(&Answer) -> Result<T, QueryError> + Clone + Send + 'static,
    ) -> Watch<T> {
        let own_subject = subject.clone();
        let own_decode = decode.clone();
        let own_read = async move {
            let subject = own_subject?;
            subject.wait_until_ready().await?;
            let answer = Box::pin(subject.read()).await?;
            own_decode(&answer)
        };
        let results = answers(subject).map(move |answer| decode(&*answer?));
        Watch { results: results.boxed(), own_read: Some(own_read.boxed()) }
    }

    pub(crate) fn map_results<U: 'static>(self, change: fn(T) -> U) -> Watch<U> {
        Watch {
            results: self.results.map(move |result| result.map(change)).boxed(),
            own_read: self.own_read.map(|read| read.map(move |result| result.map(change)).boxed()),
        }
    }

    /// Returns only the current result, for a plain request to a route that can be watched.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    #[doc(hidden)]
    pub async fn once(self) -> Option<Result<T, QueryError>> {
        let Watch { mut results, own_read } = self;
        let Some(read) = own_read else { return results.next().await };
        drop(results);
        Some(read.await)
    }

    /// Wraps the results of a mirror's query.
    #[doc(hidden)]
    pub fn of_stream(results: BoxStream<'static, Result<T, QueryError>>) -> Watch<T> {
        Watch { results, own_read: None }
    }

    /// Waits for the next result. Returns `None` when the watch has ended.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no result.
    pub async fn next(&mut self) -> Option<Result<T, QueryError>> {
        self.results.next().await
    }
}

impl<T> Stream for Watch<T> {
    type Item = Result<T, QueryError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.results.poll_next_unpin(cx)
    }
}

impl<T> fmt::Debug for Watch<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch").finish_non_exhaustive()
    }
}

fn answers(subject: Result<Subject, QueryError>) -> BoxStream<'static, Result<Arc<Answer>, QueryError>> {
    let Subscription { readings, mut answered, requests } = match subject.and_then(registry::subscribe) {
        Ok(subscribed) => subscribed,
        Err(error) => return stream::iter([Err(error)]).boxed(),
    };
    let next = move |(mut readings, last): (watch::Receiver<Reading>, _)| async move {
        if matches!(last, Some(Err(QueryError::Invalid(_)))) {
            return None;
        }
        let result = readings.wait_for(|reading| reading.result != last).await.ok()?.result.clone();
        Some((result.clone()?, (readings, result)))
    };
    let begin = async move {
        // An earlier read may lack a call that the watch's caller has made.
        let has_reader = answered.wait_for(|answered| *answered >= requests).await.is_ok();
        stream::iter(has_reader.then(|| stream::unfold((readings, None), next))).flatten()
    };
    stream::once(begin).flatten().fuse().boxed()
}
