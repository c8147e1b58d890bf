//! Timeouts of an HTTP connection: request header, request, and keep-alive.
//!
//! ```text
//!   first byte ──► header ──► handler ──► response taken by hyper ──► response written ──► next request's first byte
//!   └ header_timeout ─┘       └──────────────── request_timeout ────────────────────┘      └─ keep_alive_timeout
//! ```
//!
//! Transferred bytes give used time back to a request, so a transfer ends only if it stalls or is too slow.
//!
//! hyper reports none of these moments, so they are observed from both sides of it: the service sees requests
//! begin and responses handed over, the stream sees bytes arrive and the write buffer run empty.

use std::{
    future::poll_fn,
    io::{self, IoSlice},
    pin::{Pin, pin},
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::body::Body as AxumBody;
use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::Instant,
};

use super::Limits;

/// Tracks the requests of one connection.
pub(super) struct RequestTimer(Mutex<Timing>);

struct Timing {
    /// When the request began that the handler works on.
    handling: Option<Instant>,
    /// When the oldest request began whose response is not fully written.
    unwritten: Option<Instant>,
    /// When the first byte of an incomplete request header arrived.
    header: Option<Instant>,
    /// Since when the connection has been idle.
    idle: Instant,
    has_answered: bool,
    /// The bytes since the deadline was last computed.
    transferred: usize,
}

impl Timing {
    /// Moves the start of each request forwards, at most to the present.
    fn credit_transfer(&mut self, bytes_per_second: u32) {
        let bytes = std::mem::take(&mut self.transferred);
        let credit = Duration::from_secs(bytes as u64) / bytes_per_second.max(1);
        for began in [&mut self.handling, &mut self.unwritten].into_iter().flatten() {
            *began += credit.min(began.elapsed());
        }
    }
}

impl RequestTimer {
    /// The timer of a new connection.
    pub(super) fn new() -> RequestTimer {
        let idle = Instant::now();
        RequestTimer(Mutex::new(Timing {
            handling: None,
            unwritten: None,
            header: None,
            idle,
            has_answered: false,
            transferred: 0,
        }))
    }

    /// Starts a request. Dropping the guard marks its response as handed over.
    pub(super) fn begin(self: &Arc<Self>) -> RequestGuard {
        let mut timing = self.0.lock();
        timing.handling = Some(Instant::now());
        timing.header = None;
        RequestGuard(self.clone())
    }

    /// Resolves when the connection has ended or exceeded a timeout.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses nothing: the connection keeps its state.
    pub(super) async fn run(&self, mut connection: Pin<&mut impl Future>, limits: &Limits) {
        let mut alarm = pin!(tokio::time::sleep(limits.header_timeout));
        poll_fn(|cx| {
            if connection.as_mut().poll(cx).is_ready() {
                return Poll::Ready(());
            }
            // Only polling the connection changes the deadline.
            let Some(deadline) = self.deadline(limits) else { return Poll::Pending };
            // Moving the alarm takes a lock, so one that is too early is moved only when it rings.
            if deadline < alarm.deadline()
                || (alarm.as_mut().poll(cx).is_ready() && deadline > alarm.deadline())
            {
                alarm.as_mut().reset(deadline);
            }
            alarm.as_mut().poll(cx)
        })
        .await;
    }

    /// When the current timeout expires; `None` if it is unlimited.
    fn deadline(&self, limits: &Limits) -> Option<Instant> {
        let mut timing = self.0.lock();
        timing.credit_transfer(limits.transfer_bytes_per_second_min);
        let (since, timeout) = match (timing.unwritten.or(timing.handling), timing.header) {
            (Some(began), _) => (began, limits.request_timeout),
            (None, Some(began)) => (began, limits.header_timeout),
            (None, None) if timing.has_answered => (timing.idle, limits.keep_alive_timeout),
            (None, None) => (timing.idle, limits.header_timeout),
        };
        since.checked_add(timeout)
    }

    /// The response was handed to hyper, which has yet to write it.
    fn on_response(&self) {
        let mut timing = self.0.lock();
        let began = timing.handling.take();
        timing.unwritten = timing.unwritten.or(began);
    }

    fn on_transfer(&self, bytes: usize) {
        self.0.lock().transferred += bytes;
    }

    /// Bytes arrived: outside a request they belong to the next header.
    fn on_read(&self) {
        let mut timing = self.0.lock();
        if timing.handling.is_none() && timing.header.is_none() {
            timing.header = Some(Instant::now());
        }
    }

    /// The write buffer is empty. hyper flushes after reads as well, so this ends a request only if one was
    /// unwritten.
    fn on_flushed(&self) {
        let mut timing = self.0.lock();
        if timing.unwritten.take().is_some() {
            // Bytes read during the request were the rest of its body.
            timing.header = None;
            timing.idle = Instant::now();
            timing.has_answered = true;
        }
    }
}

/// A request that is being handled.
pub(super) struct RequestGuard(Arc<RequestTimer>);

impl RequestGuard {
    /// Wraps the response body, so that the guard lives until hyper has taken all of it.
    pub(super) fn into_body(self, body: AxumBody) -> TimedBody {
        TimedBody { body, _guard: self }
    }
}

impl Drop for RequestGuard {
    fn drop(&mut self) {
        self.0.on_response();
    }
}

/// A response body that holds its request's guard.
pub(super) struct TimedBody {
    body: AxumBody,
    _guard: RequestGuard,
}

impl Body for TimedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A stream that reports reads and flushes to a [`RequestTimer`]: hyper flushes it when its own buffers are
/// empty.
pub(crate) struct TimedStream<S> {
    stream: S,
    timer: Arc<RequestTimer>,
}

impl<S> TimedStream<S> {
    pub(super) fn new(stream: S, timer: Arc<RequestTimer>) -> TimedStream<S> {
        TimedStream { stream, timer }
    }

    pub(crate) fn into_inner(self) -> S {
        self.stream
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TimedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buf))?;
        if buf.filled().len() > before {
            self.timer.on_read();
            self.timer.on_transfer(buf.filled().len() - before);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TimedStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let bytes = ready!(Pin::new(&mut self.stream).poll_write(cx, buf))?;
        self.timer.on_transfer(bytes);
        Poll::Ready(Ok(bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let bytes = ready!(Pin::new(&mut self.stream).poll_write_vectored(cx, bufs))?;
        self.timer.on_transfer(bytes);
        Poll::Ready(Ok(bytes))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.timer.on_flushed();
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    const HEAD: Duration = Duration::from_secs(10);
    const KEEP_ALIVE: Duration = Duration::from_secs(75);
    const REQUEST: Duration = Duration::from_secs(30);

    fn left(timer: &RequestTimer) -> Duration {
        timer.deadline(&Limits::default()).unwrap().duration_since(Instant::now())
    }

    async fn a_second_later() {
        tokio::time::advance(Duration::from_secs(1)).await;
    }

    #[tokio::test(start_paused = true)]
    async fn the_oldest_unwritten_response_determines_the_timeout() {
        let timer = Arc::new(RequestTimer::new());
        let first = timer.begin();
        assert_eq!(left(&timer), REQUEST);
        // A pipelined request must not extend the time of the response that the client does not read.
        drop(first);
        a_second_later().await;
        let second = timer.begin();
        assert_eq!(left(&timer), REQUEST - Duration::from_secs(1));
        timer.on_flushed();
        assert_eq!(left(&timer), REQUEST);
        drop(second);
        timer.on_flushed();
        assert_eq!(left(&timer), KEEP_ALIVE);
    }

    /// Whether a request survives the transfer of each of these amounts in one second.
    async fn survives(is_upload: bool, amounts: &[usize]) -> bool {
        let timer = Arc::new(RequestTimer::new());
        let mut stream =
            TimedStream::new(tokio::io::join(tokio::io::repeat(0), tokio::io::sink()), timer.clone());
        let mut is_complete = false;
        let transfer = async {
            let _request = timer.begin();
            for amount in amounts {
                tokio::time::sleep(Duration::from_secs(1)).await;
                let mut bytes = vec![0; *amount];
                if is_upload {
                    stream.read_exact(&mut bytes).await.unwrap();
                } else {
                    stream.write_all(&bytes).await.unwrap();
                }
            }
            is_complete = true;
        };
        timer.run(pin!(transfer), &Limits::default()).await;
        is_complete
    }

    #[tokio::test(start_paused = true)]
    async fn a_transfer_ends_only_if_it_stalls_or_is_too_slow() {
        for is_upload in [true, false] {
            assert!(survives(is_upload, &[400_000; 50]).await);
            assert!(survives(is_upload, &[4_096; 600]).await);
            assert!(!survives(is_upload, &[1_000; 50]).await);
            assert!(!survives(is_upload, &[&[400_000; 5][..], &[0; 31]].concat()).await);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_byte_of_a_header_starts_its_timeout() {
        let timer = Arc::new(RequestTimer::new());
        assert_eq!(left(&timer), HEAD, "a new connection has the same time for its first byte");
        for _ in 0..2 {
            a_second_later().await;
            timer.on_read();
            assert_eq!(left(&timer), HEAD);
            a_second_later().await;
            timer.on_read();
            timer.on_flushed();
            assert_eq!(left(&timer), HEAD - Duration::from_secs(1));
            let request = timer.begin();
            // Its body.
            timer.on_read();
            drop(request);
            timer.on_read();
            timer.on_flushed();
            assert_eq!(left(&timer), KEEP_ALIVE);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_timeout_beyond_the_range_of_the_clock_is_unlimited() {
        let limits = Limits::default().with(|limits| {
            limits.header_timeout = Duration::MAX;
            limits.keep_alive_timeout = Duration::MAX;
            limits.request_timeout = Duration::MAX;
        });
        let timer = Arc::new(RequestTimer::new());
        assert_eq!(timer.deadline(&limits), None);
        let request = timer.begin();
        assert_eq!(timer.deadline(&limits), None);
        drop(request);
        timer.on_flushed();
        assert_eq!(timer.deadline(&limits), None);
    }
}
