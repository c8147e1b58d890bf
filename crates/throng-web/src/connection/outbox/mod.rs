//! Outbox: the frames that wait for one client.
//!
//! It also carries the signals of the client's channels to its connection.
//!
//! Frames leave in the order in which they were queued, and senders never wait. The outbox is bounded by
//! bytes: a client that reads too slowly is closed and its frames are freed, so that no client takes more
//! than its share of memory (§18.3).

mod bounded_queue;
mod budget;
mod event_policy;
mod flush_deadlines;
mod frame_policy;
mod frame_queue;

use std::{
    fmt,
    future::poll_fn,
    pin::pin,
    sync::{Arc, OnceLock},
    task::{Context, Poll},
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::__private::WakeFlag;
use tokio::sync::Notify;

use self::bounded_queue::{OutboundQueue, OutboundStats};
pub use self::event_policy::{OutboundCounts, WhenSlow};
pub(crate) use self::{
    event_policy::WhenSlowRules,
    frame_policy::{FramePolicy, Mergeable},
};
use super::{ChannelId, in_flight::InFlightBudget};
use crate::{close::CloseReason, endpoint::Limits, protocol::Frame};

/// A change of a channel's state, sent to its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChannelSignal {
    /// The join was accepted and answered.
    Joined(ChannelId),
    /// The channel is about to end, and has told the client.
    Closing(ChannelId),
    /// The channel's process ended.
    Down(ChannelId),
}

/// A transport that any task may write to, without waking the connection's process.
pub(crate) trait WriteThrough: Send + Sync {
    /// Writes the queued frames as far as the client takes them at once. False if the connection's process
    /// has to write the rest.
    fn write(&self, outbox: &Outbox) -> bool;
}

/// The outbox of one connection, shared by its channels and their subscriptions.
pub(crate) struct Outbox {
    queue: Mutex<OutboundQueue>,
    /// Wakes the task that sends the frames.
    sender: WakeFlag,
    /// Wakes the connection's process.
    connection: WakeFlag,
    /// Set by transports that any task may write to.
    writer: OnceLock<Arc<dyn WriteThrough>>,
    /// Created when a channel first replays missed messages.
    replay: OnceLock<Box<Replay>>,
    in_flight: InFlightBudget,
}

/// Coordinates the channels that replay missed messages to one client.
#[derive(Default)]
struct Replay {
    /// Held by the channel that replays.
    lock: tokio::sync::Mutex<()>,
    /// Wakes the channel when frames were sent.
    sent: Notify,
}

impl Outbox {
    pub(crate) fn new(limits: &Limits) -> Outbox {
        Outbox {
            queue: Mutex::new(OutboundQueue::new(limits.outbound_bytes_max)),
            sender: WakeFlag::default(),
            connection: WakeFlag::default(),
            writer: OnceLock::new(),
            replay: OnceLock::new(),
            in_flight: InFlightBudget::new(limits),
        }
    }

    /// Has the outbox collect [statistics](Outbox::stats).
    pub(crate) fn collecting_stats(self) -> Outbox {
        self.queue.lock().collect_stats();
        self
    }

    /// Allows other tasks to write queued frames to the transport.
    pub(crate) fn write_through(&self, writer: Arc<dyn WriteThrough>) {
        // A connection has one transport, which calls this once.
        let _ = self.writer.set(writer);
    }

    /// Queues a frame.
    pub(crate) fn send(&self, frame: Frame) {
        self.send_with_policy(frame, None);
    }

    /// Queues a frame that may have a policy for slow clients.
    pub(crate) fn send_with_policy(&self, frame: Frame, policy: Option<Box<FramePolicy>>) {
        self.change_and_wake(|queue| queue.push(frame, policy));
    }

    /// Holds the broadcasts to a channel until [`Outbox::release`] queues its join reply.
    pub(crate) fn hold(&self, channel: ChannelId) {
        self.queue.lock().hold(channel);
    }

    /// Queues a channel's join reply, and behind it the broadcasts that were held.
    pub(crate) fn release(&self, channel: ChannelId, join_reply: Frame) {
        self.change_and_wake(|queue| {
            queue.push(join_reply, None);
            queue.release(channel);
        });
    }

    /// Drops the held broadcasts of a channel that ended before its join was answered.
    pub(crate) fn drop_held(&self, channel: ChannelId) {
        self.queue.lock().drop_held(channel);
    }

    /// Waits until no other channel of this client replays missed messages, and keeps others waiting until
    /// the guard is dropped. Otherwise a client that does not read would have a copy of every topic's history
    /// in its outbox.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses its place in the queue of waiting channels.
    pub(crate) async fn lock_replay(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.replay.get_or_init(Box::default).lock.lock().await
    }

    /// Waits until half of the budget is free, or the connection is closed.
    pub(crate) async fn wait_for_room(&self) {
        self.wait_until(OutboundQueue::has_room).await;
    }

    /// Waits until the transport has taken all frames, or the connection is closed.
    pub(crate) async fn wait_until_empty(&self) {
        self.wait_until(|queue| queue.is_empty() || queue.is_closed()).await;
    }

    async fn wait_until(&self, is_ready: fn(&OutboundQueue) -> bool) {
        let replay = self.replay.get_or_init(Box::default);
        loop {
            let mut sent = pin!(replay.sent.notified());
            sent.as_mut().enable();
            if is_ready(&self.queue.lock()) {
                return;
            }
            sent.await;
        }
    }

    /// Queues a broadcast to a channel, which may wait for the delay.
    ///
    /// `is_open` is called under the lock of the queue. If the channel is closed, the broadcast is dropped,
    /// so that none follows its `phx_close`.
    ///
    /// True if the caller has to [flush](Outbox::flush) the outbox after the delay. False if a flush is
    /// scheduled by then, or if the transport does not let other tasks write.
    #[must_use]
    pub(crate) fn broadcast(
        &self,
        channel: ChannelId,
        frame: Frame,
        policy: Option<Box<FramePolicy>>,
        delay: Duration,
        is_open: impl FnOnce() -> bool,
    ) -> bool {
        let mut may_write = self.writer.get().is_some();
        let mut needs_flush = false;
        self.change(|queue| {
            if !is_open() {
                return;
            }
            let was_empty = queue.is_empty();
            queue.push_or_hold(channel, frame, policy);
            may_write &= !queue.has_full_batch();
            needs_flush = queue.needs_flush(was_empty, if may_write { delay } else { Duration::ZERO });
        });
        if needs_flush && !may_write {
            self.sender.wake();
        }
        needs_flush && may_write
    }

    /// Writes the queued frames to the transport, or wakes the connection's process to do so. To be called
    /// when [`Outbox::broadcast`] asks for it, with the same delay.
    pub(crate) fn flush(&self, delay: Duration) {
        self.begin_flush(delay);
        if !self.writer.get().is_some_and(|writer| writer.write(self)) {
            self.sender.wake();
        }
    }

    /// As [`Outbox::flush`], but always wakes the connection's process.
    pub(crate) fn flush_by_connection(&self, delay: Duration) {
        self.begin_flush(delay);
        self.sender.wake();
    }

    /// Has to come before the frames are taken: frames that are queued later need another flush.
    fn begin_flush(&self, delay: Duration) {
        if !delay.is_zero() {
            self.queue.lock().begin_flush(delay);
        }
    }

    /// Signals the connection's process.
    pub(crate) fn signal(&self, signal: ChannelSignal) {
        self.send_and_signal([], signal);
    }

    /// Queues frames, and signals the connection's process.
    ///
    /// Frames that the connection sends because of the signal follow these frames. Messages that the client
    /// sends because of these frames are handled after the signal.
    pub(crate) fn send_and_signal(&self, frames: impl IntoIterator<Item = Frame>, signal: ChannelSignal) {
        let mut queue = self.queue.lock();
        for frame in frames {
            queue.push(frame, None);
        }
        queue.signal(signal);
        drop(queue);
        self.sender.wake();
        self.connection.wake();
    }

    /// Asks the connection to close. The first reason counts.
    pub(crate) fn close(&self, reason: CloseReason) {
        self.queue.lock().close(reason);
        self.connection.wake();
        self.notify_replay();
    }

    /// Takes the next frame. The one before it counts as written from now on.
    pub(crate) fn next_frame(&self) -> Option<Frame> {
        let frame = self.queue.lock().next_frame();
        self.notify_replay();
        frame
    }

    /// Takes the next frames; false if there are none. Those before them count as written from now on.
    pub(crate) fn next_batch(&self, take: impl FnMut(Frame)) -> bool {
        let has_frames = self.queue.lock().next_batch(take);
        self.notify_replay();
        has_frames
    }

    /// Whether there are no frames to be sent.
    pub(crate) fn is_empty(&self) -> bool {
        self.queue.lock().is_empty()
    }

    /// The next signal, or the reason to close once there is none.
    pub(crate) fn next_signal(&self) -> Result<Option<ChannelSignal>, CloseReason> {
        self.queue.lock().next_signal()
    }

    /// Waits until frames may have been queued since the last call.
    pub(crate) async fn frames_ready(&self) {
        poll_fn(|cx| self.sender.poll_woken(cx)).await;
    }

    /// Waits until there may be a signal, a reason to close, or fewer events in flight.
    pub(crate) async fn signals_ready(&self) {
        poll_fn(|cx| self.connection.poll_woken(cx)).await;
    }

    /// The poll of [`Outbox::signals_ready`].
    pub(crate) fn poll_signals(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.connection.poll_woken(cx)
    }

    /// Wakes the connection's process, for something that its transport has received.
    pub(crate) fn wake_connection(&self) {
        self.connection.wake();
    }

    /// Wakes the task that sends the frames.
    pub(crate) fn wake_sender(&self) {
        self.sender.wake();
    }

    /// Registers the task's waker for frames and signals.
    ///
    /// The task has to check for both after this call and after each wake-up.
    pub(crate) fn register_waker(&self, cx: &mut Context<'_>) {
        self.sender.register(cx);
        self.connection.register(cx);
    }

    /// Drops the queued frames, and refuses new ones.
    pub(crate) fn shut(&self) {
        let mut queue = self.queue.lock();
        queue.close(CloseReason::Internal);
        queue.clear();
        drop(queue);
        self.notify_replay();
    }

    /// Statistics of the outbound frames, if they are [collected](Outbox::collecting_stats).
    pub(crate) fn stats(&self) -> OutboundStats {
        self.queue.lock().stats()
    }

    /// The number of bytes that wait for the client.
    pub(crate) fn queued_bytes(&self) -> usize {
        self.queue.lock().bytes()
    }

    /// Events that were dropped, replaced or merged because the client was slow.
    pub(crate) fn counts(&self) -> OutboundCounts {
        self.queue.lock().counts()
    }

    /// Whether too many events are in flight for the client to be read.
    pub(crate) fn is_behind(&self) -> bool {
        self.in_flight.is_exceeded()
    }

    pub(super) fn add_in_flight(&self, bytes: usize) {
        self.in_flight.add(bytes);
    }

    pub(super) fn remove_in_flight(&self, bytes: usize) {
        // The connection's process waits only for the step back below the limit.
        if self.in_flight.remove(bytes) {
            self.connection.wake();
        }
    }

    /// Reserves budget for bytes that wait in a channel's mailbox. False if the budget is exceeded, which
    /// closes the connection.
    pub(super) fn reserve(&self, bytes: usize) -> bool {
        let mut is_reserved = false;
        self.change_and_wake(|queue| is_reserved = queue.reserve(bytes));
        is_reserved
    }

    pub(super) fn unreserve(&self, bytes: usize) {
        self.queue.lock().unreserve(bytes);
    }

    /// Wakes a channel that waits for frames to be sent.
    fn notify_replay(&self) {
        if let Some(replay) = self.replay.get() {
            replay.sent.notify_waiters();
        }
    }

    /// Changes the queue, and wakes the task that sends the frames.
    fn change_and_wake(&self, change: impl FnOnce(&mut OutboundQueue)) {
        self.change(change);
        self.sender.wake();
    }

    /// Changes the queue, unless the connection is closed.
    fn change(&self, change: impl FnOnce(&mut OutboundQueue)) {
        let mut queue = self.queue.lock();
        if queue.is_closed() {
            return;
        }
        change(&mut queue);
        let is_closed = queue.is_closed();
        drop(queue);
        if is_closed {
            self.connection.wake();
            self.notify_replay();
        }
    }
}

/// Shows counts alone: the frames are private.
impl fmt::Debug for Outbox {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut outbox = f.debug_struct("Outbox");
        // The caller may hold the lock.
        if let Some(queue) = self.queue.try_lock() {
            outbox.field("frames", &queue.frame_count()).field("bytes", &queue.bytes());
        }
        outbox.finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ChannelId = ChannelId(1);
    const B: ChannelId = ChannelId(2);

    fn outbox(bytes_max: usize) -> Outbox {
        Outbox::new(&Limits::default().with(|limits| limits.outbound_bytes_max = bytes_max))
    }

    fn written(outbox: &Outbox) -> Vec<String> {
        std::iter::from_fn(|| outbox.next_frame())
            .map(|frame| frame.as_text().unwrap().into_owned())
            .collect()
    }

    /// Queues a broadcast to an open channel.
    fn broadcast(outbox: &Outbox, channel: ChannelId, frame: Frame, delay: Duration) -> bool {
        outbox.broadcast(channel, frame, None, delay, || true)
    }

    #[test]
    fn frames_leave_in_order() {
        let outbox = outbox(10_000);
        outbox.send("1".into());
        outbox.send_and_signal(["2".into(), "3".into()], ChannelSignal::Closing(A));
        assert!(!broadcast(&outbox, A, "4".into(), Duration::ZERO));
        assert_eq!(written(&outbox), ["1", "2", "3", "4"]);
    }

    #[test]
    fn a_broadcast_never_precedes_the_join_reply() {
        // §4.2
        let outbox = outbox(10_000);
        outbox.hold(A);
        assert!(!broadcast(&outbox, A, "a1".into(), Duration::ZERO));
        assert!(!broadcast(&outbox, B, "b1".into(), Duration::ZERO));
        assert!(!broadcast(&outbox, A, "a2".into(), Duration::ZERO));
        outbox.release(A, "joined".into());
        assert!(!broadcast(&outbox, A, "a3".into(), Duration::ZERO));
        assert_eq!(written(&outbox), ["b1", "joined", "a1", "a2", "a3"]);
        assert_eq!(outbox.queued_bytes(), 0);
    }

    #[test]
    fn a_broadcast_to_a_closed_channel_is_dropped() {
        let outbox = outbox(10_000);
        assert!(!outbox.broadcast(A, "late".into(), None, Duration::ZERO, || false));
        assert!(written(&outbox).is_empty());
    }

    /// An outbox whose transport lets other tasks write, but never takes anything at once.
    fn writable_outbox() -> Outbox {
        struct Blocked;
        impl WriteThrough for Blocked {
            fn write(&self, _: &Outbox) -> bool {
                false
            }
        }
        let outbox = outbox(100_000);
        outbox.write_through(Arc::new(Blocked));
        outbox
    }

    #[test]
    fn the_sender_of_the_first_frame_has_to_flush_a_writable_outbox() {
        let outbox = writable_outbox();
        outbox.hold(A);
        assert!(!broadcast(&outbox, A, "a1".into(), Duration::ZERO), "it cannot be sent yet");
        assert!(broadcast(&outbox, B, "b1".into(), Duration::ZERO));
        assert!(
            !broadcast(&outbox, B, "b2".into(), Duration::ZERO),
            "the flush of the frame before takes it along"
        );
        assert_eq!(written(&outbox), ["b1", "b2"]);
        assert!(broadcast(&outbox, B, "b3".into(), Duration::ZERO));
    }

    #[test]
    fn delayed_broadcasts_share_the_flushes_that_come_in_time() {
        let (soon, late) = (Duration::from_secs(1), Duration::from_secs(2));
        let outbox = writable_outbox();
        let needs_flush = |delay| broadcast(&outbox, A, "a".into(), delay);
        assert!(needs_flush(late));
        assert!(!needs_flush(late), "the scheduled flush comes in time");
        assert!(needs_flush(soon), "the scheduled flush comes too late");
        assert!(!needs_flush(late) && !needs_flush(soon));
        assert!(needs_flush(Duration::ZERO));
        assert!(!needs_flush(Duration::ZERO) && !needs_flush(soon));
        assert_eq!(written(&outbox).len(), 8);
        assert!(!needs_flush(soon) && !needs_flush(late), "both flushes are still scheduled");
        outbox.flush(soon);
        assert_eq!(written(&outbox).len(), 2);
        assert!(!needs_flush(late) && needs_flush(soon));
        outbox.flush_by_connection(late);
        outbox.flush_by_connection(soon);
        assert_eq!(written(&outbox).len(), 2);
        assert!(needs_flush(late));
    }

    #[test]
    fn a_delay_is_ignored_when_much_of_the_budget_is_reserved() {
        use futures_util::FutureExt;
        let outbox = writable_outbox();
        assert!(outbox.reserve(90_000));
        assert!(outbox.frames_ready().now_or_never().is_some());
        assert!(!broadcast(&outbox, A, "a".into(), Duration::from_secs(1)));
        assert!(outbox.frames_ready().now_or_never().is_some(), "the connection is not woken");
    }

    #[test]
    fn a_full_queue_ends_the_connection_and_is_freed() {
        // §18.3
        let outbox = outbox(300);
        for frame in ["1", "2", "3", "4"] {
            outbox.send(frame.into());
        }
        assert_eq!(outbox.next_signal(), Ok(None));
        outbox.send("5".into());
        assert_eq!(outbox.next_signal(), Err(CloseReason::SlowReader));
        assert!(written(&outbox).is_empty());
        outbox.send("6".into());
        assert!(written(&outbox).is_empty());
        assert_eq!(outbox.queued_bytes(), 0);
    }

    #[test]
    fn its_debug_output_has_counts_alone() {
        let outbox = outbox(10_000);
        outbox.send("hunter2".into());
        outbox.hold(A);
        assert!(!broadcast(&outbox, A, "hunter2".into(), Duration::ZERO));
        let shown = format!("{outbox:?}");
        assert!(!shown.contains("hunter2") && shown.contains("frames: 2"), "{shown}");
    }

    /// A long-poll session waits for signals in its process, and for frames in the request that polls.
    #[tokio::test(start_paused = true)]
    async fn two_tasks_may_wait_for_frames_and_signals() {
        let outbox = Arc::new(outbox(10_000));
        for first in ["frames", "signals"] {
            let mut waiting = Vec::new();
            for what in [first, if first == "signals" { "frames" } else { "signals" }] {
                let outbox = outbox.clone();
                waiting.push(tokio::spawn(async move {
                    match what {
                        "frames" => outbox.frames_ready().await,
                        _ => outbox.signals_ready().await,
                    }
                }));
                tokio::task::yield_now().await;
            }
            outbox.send("1".into());
            outbox.signal(ChannelSignal::Joined(A));
            for task in waiting {
                let woken = tokio::time::timeout(Duration::from_secs(10), task).await;
                assert!(woken.is_ok(), "one of them was not woken, with {first} first");
            }
            while outbox.next_frame().is_some() {}
        }
    }

    #[test]
    fn signals_come_before_the_first_reason_to_close() {
        let outbox = outbox(100);
        outbox.signal(ChannelSignal::Joined(A));
        outbox.close(CloseReason::Restart { retry_in: Duration::ZERO });
        outbox.close(CloseReason::Disconnected);
        assert_eq!(outbox.next_signal(), Ok(Some(ChannelSignal::Joined(A))));
        assert_eq!(outbox.next_signal(), Err(CloseReason::Restart { retry_in: Duration::ZERO }));
    }
}
