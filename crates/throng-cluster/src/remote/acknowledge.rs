//! Acknowledges the sends of other nodes when their messages reach the mailbox.

use std::sync::{Arc, atomic::Ordering};

use throng_runtime::{Call, Enqueued, Handler, Message, WaitingMessage};

use super::{
    replier::Replier,
    wire::{Acknowledgement, Outcome},
};
use crate::shared::Shared;

/// Memory that a waiting send takes besides its message.
const OVERHEAD_BYTES: usize = 512;

/// A share of the bytes that may wait for room in mailboxes.
///
/// Senders that stop waiting leave their messages here, so the number of senders is no limit.
struct Reservation {
    cluster: Arc<Shared>,
    bytes: usize,
}

/// Delivers a send whose message has this length, and answers it now or when there is room.
pub(super) fn deliver_send<S: Handler<M>, M: Message>(
    cluster: &Arc<Shared>,
    request: Call<S, M>,
    bytes: usize,
    replier: Replier,
) {
    let acknowledged = match Reservation::new(cluster, bytes) {
        None => request.send_only().map(|()| Acknowledgement { is_bounded: true }),
        Some(reservation) => match request.enqueue() {
            Ok(Enqueued::Waiting(message)) => return acknowledge_later(message, reservation, replier),
            enqueued => {
                enqueued.map(|enqueued| Acknowledgement { is_bounded: matches!(enqueued, Enqueued::Bounded) })
            }
        },
    };
    replier.answer(acknowledged);
}

/// Waits in a separate process, so that the link goes on.
fn acknowledge_later(message: WaitingMessage, reservation: Reservation, replier: Replier) {
    reservation.cluster.runtime.clone().spawn(async move |_| {
        let is_admitted = message.admitted().await;
        drop(reservation);
        if is_admitted {
            replier.reply(&Acknowledgement { is_bounded: true });
        } else {
            replier.send(Outcome::NoProcess, &[]);
        }
    });
}

impl Reservation {
    fn new(cluster: &Arc<Shared>, message_bytes: usize) -> Option<Reservation> {
        let reservation = Reservation { cluster: cluster.clone(), bytes: message_bytes + OVERHEAD_BYTES };
        let before = cluster.waiting_send_bytes.fetch_add(reservation.bytes, Ordering::Relaxed);
        (before < cluster.options.queue_bytes_max).then_some(reservation)
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.cluster.waiting_send_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
