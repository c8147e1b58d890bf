//! Delivers what arrives on a link.
//!
//! A message can take long to decode, and the link must answer the other node meanwhile: its heartbeats wait behind the messages that the
//! system has received. So a process of its own delivers large messages, those after a slow one, and everything that must not overtake them.

use std::{
    borrow::Cow,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use throng_runtime::{Address, Pid, ProcessId};
use tokio::{sync::mpsc, time::Instant};

use super::{ClusterProcess, backlog::Backlog, messages::Arrived};
use crate::{
    link::{
        frame::{
            ADDRESSES, CALL, FRAME_BYTES_MAX, LEAVE, LINK_FAILED, MEMBERSHIP, PART, PUBSUB, PartHeader,
            REPLY, SIGNAL,
        },
        outbox::Outbox,
    },
    remote::Caller,
    shared::Shared,
    state::ConnectionId,
};

/// Messages of all nodes that wait for the cluster's process. Further ones are dropped: the membership protocol repeats them.
const WAITING_MAX: usize = 10_000;

/// The time of one in this many messages is measured. In simulations no time passes meanwhile.
const MEASURED_EVERY: u32 = 16;
/// A message that takes longer to deliver is slow.
const SLOW: Duration = Duration::from_micros(20);

/// Delivers the messages of one link.
pub(super) struct Delivery {
    receivers: Receivers,
    delivered: u32,
    /// Whether the last measured message was slow, and the next one is not delivered by the link.
    is_slow: bool,
    backlog: Arc<Backlog>,
    background: Option<Background>,
}

#[derive(Clone)]
struct Receivers {
    cluster: Arc<Shared>,
    process: Pid<ClusterProcess>,
    connection: ConnectionId,
    node: Arc<str>,
    outbox: Arc<Outbox>,
    caller: Caller,
}

/// The process that delivers large messages, and those after them.
struct Background {
    process: ProcessId,
    messages: mpsc::UnboundedSender<(u8, Vec<u8>)>,
}

impl Delivery {
    pub(super) fn new(
        cluster: &Arc<Shared>,
        process: Pid<ClusterProcess>,
        connection: ConnectionId,
        node: &str,
        outbox: &Arc<Outbox>,
    ) -> Delivery {
        let receivers = Receivers {
            cluster: cluster.clone(),
            process,
            connection,
            node: node.into(),
            outbox: outbox.clone(),
            caller: Caller::OtherNode(outbox.clone()),
        };
        let backlog = Arc::new(Backlog::new(cluster.options.queue_bytes_max, outbox.clone()));
        Delivery { receivers, delivered: 0, is_slow: false, backlog, background: None }
    }

    pub(super) fn deliver(&mut self, kind: u8, message: Cow<'_, [u8]>) {
        // The end of a process or a node comes after its messages, and a failed call after the end of its server.
        let is_ordered = matches!(kind, CALL | SIGNAL | LEAVE) || (kind == REPLY && !self.backlog.is_empty());
        if !is_ordered {
            self.receivers.deliver(kind, &message);
            return;
        }
        if !self.is_slow && self.backlog.is_empty() && message.len() <= FRAME_BYTES_MAX {
            self.delivered = self.delivered.wrapping_add(1);
            let began = self.delivered.is_multiple_of(MEASURED_EVERY).then(Instant::now);
            self.receivers.deliver(kind, &message);
            self.is_slow = began.is_some_and(|began| began.elapsed() > SLOW);
            return;
        }
        self.is_slow = false;
        self.backlog.add(message.len());
        let (receivers, backlog) = (&self.receivers, &self.backlog);
        let background = self.background.get_or_insert_with(|| Background::start(receivers, backlog));
        // An error means that the node ends.
        let _ = background.messages.send((kind, message.into_owned()));
    }

    /// Waits until everything is delivered, so that the next link cannot overtake it.
    pub(super) async fn finish(self) {
        if let Some(Background { process, messages }) = self.background {
            drop(messages);
            self.receivers.cluster.runtime.wait(process).await;
        }
    }
}

impl Receivers {
    fn deliver(&self, kind: u8, message: &[u8]) {
        let Receivers { cluster, node, outbox, caller, .. } = self;
        match kind {
            PUBSUB => cluster.receive(node, message),
            REPLY => cluster.calls.replied(node, message),
            LINK_FAILED if outbox.set_closed_in_order(false) => cluster.connection_lost(node),
            PART => {
                if let Some((PartHeader { kind: CALL, .. }, call)) = PartHeader::split(message) {
                    caller.refuse(call, "the message exceeds `message_bytes_max` of its node");
                }
            }
            CALL | SIGNAL => {
                // Messages and hooks are user code, whose panics must not end the link.
                let delivered = catch_unwind(AssertUnwindSafe(|| match kind {
                    CALL => cluster.servers.call(cluster, node, message, caller),
                    _ => cluster.deliver_signal(node, outbox, message),
                }));
                if delivered.is_err() {
                    tracing::error!(%node, "a message of another node was not delivered, because of a panic");
                    if kind == CALL {
                        caller.refuse(message, "its delivery panicked");
                    }
                }
            }
            MEMBERSHIP | ADDRESSES | LEAVE if cluster.waiting.load(Ordering::Relaxed) < WAITING_MAX => {
                cluster.waiting.fetch_add(1, Ordering::Relaxed);
                let (node, message) = (node.to_string(), message.to_vec());
                let _ = self.process.cast(Arrived { connection: self.connection, node, kind, message });
            }
            // The others belong to a later version.
            _ => {}
        }
    }
}

impl Background {
    fn start(receivers: &Receivers, backlog: &Arc<Backlog>) -> Background {
        let (messages, mut received) = mpsc::unbounded_channel::<(u8, Vec<u8>)>();
        let (receivers, backlog) = (receivers.clone(), backlog.clone());
        let process = receivers.cluster.runtime.clone().spawn(async move |_| {
            while let Some((kind, message)) = received.recv().await {
                receivers.deliver(kind, &message);
                backlog.remove(message.len());
            }
        });
        Background { process, messages }
    }
}
