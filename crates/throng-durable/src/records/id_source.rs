//! Makes UUIDs of version 7 (U118).
//!
//! After the 48 bits of the milliseconds, 12 bits have the fraction of a millisecond, as in method 3 of RFC
//! 9562. The crate `uuid` would take its random bits from the system in tests too.

use std::{
    collections::HashMap,
    sync::LazyLock,
    time::{Duration, SystemTime},
};

use parking_lot::Mutex;
use siphasher::sip::SipHasher13;
use throng_runtime::{__private::node_local, Node};
use tokio::{runtime, time::Instant};

use super::id::Id;

/// The time of a test's first id: the beginning of 2030. Its wall clock differs in each run.
const TEST_EPOCH: Duration = Duration::from_secs(1_893_456_000);

/// The sequence of each paused test. It outlives the nodes, so a restart repeats no id.
static TESTS: LazyLock<Mutex<HashMap<runtime::Id, (Instant, Sequence)>>> = LazyLock::new(Mutex::default);

/// The last time of an id, in 4096ths of a millisecond.
#[derive(Default)]
struct Sequence(u64);

/// `salt` tells apart the requests of tests that share a store.
pub(super) fn new_id<T>(node: &Node, salt: u64) -> Id<T> {
    let clock = node.clock();
    if clock.is_virtual()
        && let Ok(runtime) = runtime::Handle::try_current()
    {
        let mut tests = TESTS.lock();
        let (began, sequence) = tests.entry(runtime.id()).or_insert_with(|| (Instant::now(), Sequence(0)));
        let ticks = sequence.next(TEST_EPOCH + began.elapsed());
        return Id::of_uuid(uuid(ticks, SipHasher13::new_with_keys(ticks, salt).hash(&[])));
    }
    let now = clock.system_time().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let ticks = node_local::<Mutex<Sequence>>(node).lock().next(now);
    Id::of_uuid(uuid(ticks, getrandom::u64().expect("the operating system has random numbers")))
}

impl Sequence {
    /// It rises also while the clock stands still or goes back.
    fn next(&mut self, since_epoch: Duration) -> u64 {
        let ticks = (since_epoch.as_nanos() * 4096 / 1_000_000) as u64;
        self.0 = ticks.max(self.0 + 1);
        self.0
    }
}

fn uuid(ticks: u64, random: u64) -> u128 {
    let high = (ticks >> 12) << 16 | 0x7000 | (ticks & 0xfff);
    let low = 1 << 63 | random >> 2;
    u128::from(high) << 64 | u128::from(low)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u118_an_id_has_the_layout_of_rfc_9562_and_rises_against_the_clock() {
        let mut sequence = Sequence::default();
        let time = Duration::from_millis(0x017f_22e2_79b0) + Duration::from_micros(500);
        let first = Id::<()>::of_uuid(uuid(sequence.next(time), u64::MAX));
        assert_eq!(first.as_str(), "017f22e2-79b0-7800-bfff-ffffffffffff");
        let second = Id::<()>::of_uuid(uuid(sequence.next(time - Duration::from_secs(9)), 0));
        assert_eq!(second.as_str(), "017f22e2-79b0-7801-8000-000000000000");
    }
}
