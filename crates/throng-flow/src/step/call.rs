//! The step that awaits a future for each item.

use std::{future::poll_fn, pin::pin, sync::Arc, task::Poll, time::Duration};

use throng_runtime::{
    __private::catch,
    Exit,
    breaker::{Breaker, BreakerError},
};
use tokio::time::{sleep, timeout};

use super::{Push, Step, StepInfo};
use crate::{batch::Batch, element::Element, error::BoxError, kind::Item, stage::StageContext};

/// The range of the time after which a step asks an open breaker again. A breaker may be reset before it said.
const BREAKER_RETRY_MIN: Duration = Duration::from_millis(10);
const BREAKER_RETRY_MAX: Duration = Duration::from_secs(1);

/// Limits for the calls of [`map_async`](crate::Flow::map_async) and [`for_each`](crate::Flow::for_each).
///
/// A number converts into it, as the most calls at a time.
#[derive(Clone, Debug)]
#[must_use]
pub struct CallOptions {
    pub(crate) max_concurrency: usize,
    timeout: Option<Duration>,
    breaker: Option<Breaker>,
}

impl CallOptions {
    /// Allows this many calls at a time, from 1 to 10,000. The step has as many stages, and each makes one call at a time.
    pub fn max_concurrency(calls: usize) -> Self {
        Self { max_concurrency: calls, timeout: None, breaker: None }
    }

    /// Cancels a call after this time, and fails its item with [`Exit::Timeout`]. Default: no limit.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = Some(timeout);
        self
    }

    /// Makes the calls through a circuit breaker. While it is open, the step waits and no item fails.
    pub fn breaker(mut self, breaker: &Breaker) -> Self {
        self.breaker = Some(breaker.clone());
        self
    }
}

impl From<usize> for CallOptions {
    fn from(calls: usize) -> Self {
        Self::max_concurrency(calls)
    }
}

/// What the future of [`for_each`](crate::Flow::for_each) returns: `()`, or `Result<(), E>` with any error.
#[diagnostic::on_unimplemented(
    message = "the future of `for_each` returns `{Self}`",
    label = "has to return `()` or `Result<(), E>`",
    note = "to pass a value on to further steps, use `.map_async(…)`"
)]
pub trait SinkResult {
    /// Converts it into a result.
    ///
    /// # Errors
    ///
    /// Its error, if it has one.
    fn into_result(self) -> Result<(), BoxError>;
}

impl SinkResult for () {
    fn into_result(self) -> Result<(), BoxError> {
        Ok(())
    }
}

impl<E: Into<BoxError>> SinkResult for Result<(), E> {
    fn into_result(self) -> Result<(), BoxError> {
        self.map_err(Into::into)
    }
}

pub(crate) struct Call<U, F> {
    pub(crate) info: StepInfo,
    pub(crate) options: CallOptions,
    /// Whether its results are dropped.
    pub(crate) is_sink: bool,
    pub(crate) code: Arc<F>,
    pub(crate) next: Box<dyn Step<U>>,
}

impl<T: Item, U: Item, F, Fut> Step<T> for Call<U, F>
where
    F: Fn(T) -> Fut + Send + Sync,
    Fut: Future<Output = Result<U, Exit>> + Send,
{
    fn push<'a>(&'a mut self, element: Element<T>, stage: &'a mut StageContext) -> Push<'a> {
        let batch = match element {
            Element::Items(batch) => batch,
            Element::Marker(marker) => return self.next.push_marker(marker, stage),
        };
        Push::waiting(async move {
            for (item, tag) in batch {
                stage.halt_if_stopped().await;
                match call_when_allowed(&*self.code, item, &self.options).await {
                    Ok(output) => {
                        self.next.push(Element::Items(Batch::from_iter([(output, tag)])), stage).await
                    }
                    Err(cause) if self.is_sink => stage.fail_in_sink(&self.info, tag, cause),
                    Err(cause) => stage.fail(&self.info, tag, cause),
                }
            }
        })
    }
}

/// Waits while the breaker is open (B7), then calls.
async fn call_when_allowed<T, U, Fut>(
    code: &impl Fn(T) -> Fut,
    item: T,
    options: &CallOptions,
) -> Result<U, Exit>
where
    Fut: Future<Output = Result<U, Exit>>,
{
    let Some(breaker) = &options.breaker else { return call(code, item, options.timeout).await };
    let mut item = Some(item);
    loop {
        let attempt = async {
            call(code, item.take().expect("an open breaker does not poll the attempt"), options.timeout).await
        };
        match breaker.run(attempt).await {
            Ok(output) => return Ok(output),
            Err(BreakerError::Failed(cause)) => return Err(cause),
            Err(BreakerError::Open(refused)) => {
                let wait = refused.retry_after.unwrap_or(BREAKER_RETRY_MAX / 10);
                sleep(wait.clamp(BREAKER_RETRY_MIN, BREAKER_RETRY_MAX)).await;
            }
            Err(_) => return Err(Exit::Timeout),
        }
    }
}

async fn call<T, U, Fut>(code: &impl Fn(T) -> Fut, item: T, limit: Option<Duration>) -> Result<U, Exit>
where
    Fut: Future<Output = Result<U, Exit>>,
{
    let mut future = pin!(catch(|| code(item))?);
    let caught =
        poll_fn(|cx| catch(|| future.as_mut().poll(cx)).unwrap_or_else(|panic| Poll::Ready(Err(panic))));
    match limit {
        Some(limit) => timeout(limit, caught).await.unwrap_or(Err(Exit::Timeout)),
        None => caught.await,
    }
}
