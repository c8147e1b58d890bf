//! Writes a broadcast to the sockets of its clients.
//!
//! Short-lived processes write to 64 clients each.
//!
//! A write to a socket costs many times what it costs to queue a frame. A broadcaster that wrote to all
//! clients of a large topic would block its worker thread for that long, and waking every connection takes up
//! to a tenth more processor time than the writes alone.

use std::{future::poll_fn, mem, ptr, sync::Arc, task::Poll, time::Duration, vec};

use throng_pubsub::Batch;
use throng_runtime::Node;

use crate::{channel::Membership, connection::Outbox};

/// Clients that one process writes to.
const CLIENTS_PER_PROCESS: usize = 64;
/// Clients that a process writes to before it yields, where there are several processes.
///
/// tokio polls its sockets once in 61 polls of a busy worker, so each poll has to be short: this one takes a
/// tenth of a millisecond. A batch that fits into one process is written without a yield: on a busy node the
/// last members of a small room would otherwise get everything much later than the first.
const CLIENTS_PER_POLL: usize = 8;
/// Below this number the connections are woken instead, unless the batch has a delay.
const CLIENTS_MIN: usize = 4;

/// Clients that a broadcast was queued for, and whose sockets are written to after the last delivery.
#[derive(Default)]
pub(crate) struct WriteBatch {
    /// Not the memberships, which would stay in memory for the delay after a client has left.
    outboxes: Vec<Arc<Outbox>>,
    /// Runs the process that writes.
    node: Option<Node>,
    /// How long the broadcast may wait for others.
    delay: Duration,
}

impl WriteBatch {
    /// Adds a client whose outbox is to be flushed after the delay. The delay begins after the last delivery
    /// at the latest.
    pub(crate) fn push(&mut self, membership: &Membership, delay: Duration) {
        let node = membership.connection.node();
        if !self.accepts(node, delay) {
            mem::take(self).start_writing();
        }
        self.node.get_or_insert_with(|| node.clone());
        self.outboxes.push(membership.outbox.clone());
        self.delay = delay;
    }

    /// Whether a client fits into this batch. Nodes that share topics may run on different runtimes, one of
    /// which may be busy, so each node writes to its own clients.
    fn accepts(&self, node: &Node, delay: Duration) -> bool {
        // Each node has its own allocation for its name.
        let is_same = |first: &Node| ptr::eq(first.name(), node.name());
        self.outboxes.len() < CLIENTS_PER_PROCESS
            && self.delay == delay
            && self.node.as_ref().is_none_or(is_same)
    }

    /// Spawns a process that writes to the clients, or wakes their connections if they are few.
    fn start_writing(self) {
        let WriteBatch { outboxes, node, delay } = self;
        let needs_process = outboxes.len() >= CLIENTS_MIN || !delay.is_zero();
        let writes = PendingWrites { outboxes: outboxes.into_iter(), delay };
        if let Some(node) = node.filter(|_| needs_process) {
            node.spawn(async move |_| {
                if !delay.is_zero() {
                    tokio::time::sleep(delay).await;
                }
                writes.run().await;
            });
        }
    }
}

impl Batch for WriteBatch {
    fn flush(mut self: Box<Self>) {
        // Other workers cannot steal the task that a worker was given last, and the broadcaster may keep this
        // worker busy for long. So the last task is the connection of a single client, and not a process that
        // writes to 64.
        let last = if self.delay.is_zero() { self.outboxes.pop() } else { None };
        self.start_writing();
        if let Some(last) = last {
            last.flush_by_connection(Duration::ZERO);
        }
    }
}

/// Outboxes that have yet to be flushed. When it is dropped, it wakes the connections of those that are left.
struct PendingWrites {
    outboxes: vec::IntoIter<Arc<Outbox>>,
    delay: Duration,
}

impl PendingWrites {
    /// Flushes the outboxes. Each is removed after its flush, so that one whose transport panics is left to
    /// its connection as well.
    async fn run(mut self) {
        let is_only_process = self.outboxes.len() < CLIENTS_PER_PROCESS;
        let clients_per_poll = if is_only_process { CLIENTS_PER_PROCESS } else { CLIENTS_PER_POLL };
        loop {
            for _ in 0..clients_per_poll {
                let Some(outbox) = self.outboxes.as_slice().first() else { return };
                outbox.flush(self.delay);
                self.outboxes.next();
            }
            yield_now().await;
        }
    }
}

impl Drop for PendingWrites {
    fn drop(&mut self) {
        self.outboxes.by_ref().for_each(|outbox| outbox.flush_by_connection(self.delay));
    }
}

/// Yields to the tasks that are already queued.
///
/// `tokio::task::yield_now` would wait for those that are queued in the meantime as well.
async fn yield_now() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        if mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use futures_util::FutureExt;

    use super::*;
    use crate::{connection::WriteThrough, endpoint::Limits};

    #[test]
    fn outboxes_that_are_not_flushed_are_left_to_their_connections() {
        struct Broken;
        impl WriteThrough for Broken {
            fn write(&self, _: &Outbox) -> bool {
                panic!("told to")
            }
        }
        let outboxes = [(); 3].map(|()| Arc::new(Outbox::new(&Limits::default())));
        for outbox in outboxes.iter() {
            outbox.write_through(Arc::new(Broken));
        }
        let writes =
            PendingWrites { outboxes: Vec::from(outboxes.clone()).into_iter(), delay: Duration::ZERO };
        assert!(catch_unwind(AssertUnwindSafe(|| writes.run().now_or_never())).is_err());
        let is_woken = |outbox: &Arc<Outbox>| outbox.frames_ready().now_or_never().is_some();
        assert!(outboxes.iter().all(is_woken));
    }
}
