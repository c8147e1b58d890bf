//! In-flight budget: limits the unhandled events of a connection's channels.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use tokio::time::Instant;

use super::Outbox;
use crate::endpoint::Limits;

/// Memory that an event takes in a mailbox beside its text.
const EVENT_OVERHEAD_BYTES: usize = 256;

/// One event of a client that its channel has not handled yet. To be dropped when it is handled.
#[derive(Debug)]
pub(crate) struct InFlight {
    outbox: Arc<Outbox>,
    bytes: usize,
    pub(crate) received: Instant,
}

impl InFlight {
    pub(crate) fn new(outbox: &Arc<Outbox>, bytes: usize) -> InFlight {
        outbox.add_in_flight(bytes);
        InFlight { outbox: outbox.clone(), bytes, received: Instant::now() }
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.outbox.remove_in_flight(self.bytes);
    }
}

/// The number and size of the events in flight of one connection, and their limits.
pub(super) struct InFlightBudget {
    /// An [`EventLoad`].
    load: AtomicU64,
    max: EventLoad,
}

/// A number of events and their bytes in one word: 24 bits and 40.
#[derive(Clone, Copy)]
struct EventLoad(u64);

const BYTES_BITS: u32 = 40;

impl EventLoad {
    fn new(events: usize, bytes: usize) -> EventLoad {
        let saturated = |number: usize, bits: u32| (number as u64).min((1 << bits) - 1);
        EventLoad(saturated(events, u64::BITS - BYTES_BITS) << BYTES_BITS | saturated(bytes, BYTES_BITS))
    }

    fn of_event(bytes: usize) -> EventLoad {
        EventLoad::new(1, bytes + EVENT_OVERHEAD_BYTES)
    }

    /// Whether the number or the size reaches its limit.
    fn reaches(self, max: EventLoad) -> bool {
        let bytes = |load: EventLoad| load.0 & ((1 << BYTES_BITS) - 1);
        self.0 >> BYTES_BITS >= max.0 >> BYTES_BITS || bytes(self) >= bytes(max)
    }
}

impl InFlightBudget {
    /// Limits are capped at half of what the word can hold, because the last events exceed the limit and must
    /// not overflow the word.
    pub(super) fn new(limits: &Limits) -> InFlightBudget {
        let events_max = limits.events_in_flight_max.clamp(1, 1 << (u64::BITS - BYTES_BITS - 1));
        let bytes_max = limits.bytes_in_flight_max.clamp(1, 1 << (BYTES_BITS - 1));
        InFlightBudget { load: AtomicU64::new(0), max: EventLoad::new(events_max, bytes_max) }
    }

    pub(super) fn add(&self, bytes: usize) {
        self.load.fetch_add(EventLoad::of_event(bytes).0, Ordering::AcqRel);
    }

    /// Removes an event. True if this brings the load back below the limit.
    pub(super) fn remove(&self, bytes: usize) -> bool {
        let event = EventLoad::of_event(bytes);
        let before = EventLoad(self.load.fetch_sub(event.0, Ordering::AcqRel));
        before.reaches(self.max) && !EventLoad(before.0 - event.0).reaches(self.max)
    }

    pub(super) fn is_exceeded(&self) -> bool {
        EventLoad(self.load.load(Ordering::Acquire)).reaches(self.max)
    }
}

/// Outbound budget that is reserved for a broadcast in a channel's mailbox, until the reservation is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    outbox: Arc<Outbox>,
    bytes: usize,
}

impl Reservation {
    /// `None` if the client's budget is exceeded, which closes its connection.
    pub(crate) fn new(outbox: &Arc<Outbox>, bytes: usize) -> Option<Reservation> {
        outbox.reserve(bytes).then(|| Reservation { outbox: outbox.clone(), bytes })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.outbox.unreserve(self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::close::CloseReason;

    fn outbox(change: impl FnOnce(&mut Limits)) -> Arc<Outbox> {
        Arc::new(Outbox::new(&Limits::default().with(change)))
    }

    #[test]
    fn events_in_flight_are_counted() {
        let outbox = outbox(|limits| limits.events_in_flight_max = 2);
        let one = InFlight::new(&outbox, 0);
        assert!(!outbox.is_behind());
        let two = InFlight::new(&outbox, 0);
        assert!(outbox.is_behind());
        drop((one, two));
        assert!(!outbox.is_behind());
    }

    #[test]
    fn limits_of_any_size_are_kept() {
        let outbox = outbox(|limits| {
            (limits.events_in_flight_max, limits.bytes_in_flight_max) = (usize::MAX, usize::MAX);
        });
        let large = InFlight::new(&outbox, 1 << 38);
        assert!(!outbox.is_behind());
        let larger = InFlight::new(&outbox, 1 << 38);
        assert!(outbox.is_behind());
        drop((large, larger));
        assert!(!outbox.is_behind());
    }

    #[test]
    fn the_bytes_of_events_in_flight_are_counted() {
        let outbox = outbox(|limits| limits.bytes_in_flight_max = 100_000);
        let one = InFlight::new(&outbox, 99_000);
        assert!(!outbox.is_behind());
        let two = InFlight::new(&outbox, 1_000);
        assert!(outbox.is_behind());
        drop(one);
        assert!(!outbox.is_behind());
        drop(two);
    }

    #[tokio::test]
    async fn the_connection_is_woken_only_when_the_load_falls_below_the_limit() {
        use futures_util::FutureExt;
        let outbox = outbox(|limits| {
            limits.events_in_flight_max = 3;
            limits.bytes_in_flight_max = 10_000;
        });
        let mut events: Vec<_> = [100, 100, 9_000].map(|bytes| InFlight::new(&outbox, bytes)).into();
        // Both limits are reached. The wake-up comes when both the number and the bytes are below theirs.
        events.push(InFlight::new(&outbox, 1_000));
        for is_woken in [false, false, true] {
            drop(events.remove(0));
            assert_eq!(outbox.signals_ready().now_or_never().is_some(), is_woken);
        }
        drop(events);
        assert!(outbox.signals_ready().now_or_never().is_none());
    }

    #[test]
    fn a_channel_with_too_many_broadcasts_in_its_mailbox_closes_its_connection() {
        let outbox = outbox(|limits| limits.outbound_bytes_max = 1_000);
        let reservations: Vec<_> = std::iter::from_fn(|| Reservation::new(&outbox, 100)).collect();
        assert_eq!(reservations.len(), 6, "each costs its bytes and an overhead");
        assert_eq!(outbox.next_signal(), Err(CloseReason::SlowReader));
    }

    #[test]
    fn a_dropped_reservation_frees_its_budget() {
        let outbox = outbox(|limits| limits.outbound_bytes_max = 200);
        for _ in 0..10 {
            assert!(Reservation::new(&outbox, 100).is_some());
        }
        assert_eq!(outbox.next_signal(), Ok(None));
        assert_eq!(outbox.queued_bytes(), 0);
    }
}
