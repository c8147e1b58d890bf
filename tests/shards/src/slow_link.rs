//! A slow link to a server on loopback. It makes that server the bottleneck, instead of the processors.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_test_support::proxy::{Direction, Proxy, loopback};
use tokio::time::Instant;

/// For all connections and both directions together.
const BYTES_PER_SECOND: f64 = 60_000.0;
/// The unused time that the link makes up for, so that late timers do not lower its rate.
const BURST: Duration = Duration::from_millis(50);

/// It has no limit at first. Dropping it closes its connections.
#[derive(Debug)]
pub(crate) struct SlowLink {
    pub(crate) proxy: Proxy,
    link: Arc<Mutex<Link>>,
}

#[derive(Debug, Default)]
struct Link {
    /// When the bytes so far will have passed, if the rate is limited.
    free_at: Option<Instant>,
    /// By [`Direction`].
    bytes: [usize; 2],
}

impl SlowLink {
    pub(crate) fn start(server_port: u16) -> SlowLink {
        let link = Arc::<Mutex<Link>>::default();
        let shared = link.clone();
        let proxy = Proxy::builder(loopback(server_port))
            .on_packet(move |direction, packet| shared.lock().send(direction, packet.len(), Instant::now()))
            .start();
        SlowLink { proxy, link }
    }

    pub(crate) fn limit(&self) {
        *self.link.lock() = Link { free_at: Some(Instant::now()), bytes: [0; 2] };
    }

    /// Ends the limit, and returns the bytes that have passed under it: to the server, and from it.
    pub(crate) fn release(&self) -> [usize; 2] {
        std::mem::take(&mut *self.link.lock()).bytes
    }
}

impl Link {
    /// Returns when a packet arrives, or `None` without a limit.
    fn send(&mut self, direction: Direction, bytes: usize, now: Instant) -> Option<Instant> {
        let start = self.free_at?.max(now - BURST);
        self.bytes[direction as usize] += bytes;
        self.free_at = Some(start + Duration::from_secs_f64(bytes as f64 / BYTES_PER_SECOND));
        self.free_at
    }
}
