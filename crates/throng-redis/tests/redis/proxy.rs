//! A slow connection to Redis.

use std::{sync::Mutex, time::Duration};

use throng_test_support::proxy::{Direction, Proxy, loopback};
use tokio::time::Instant;

/// The unused time that a line makes up for, because timers are too coarse for single packets.
const BURST: Duration = Duration::from_millis(50);

/// Bytes a second in each direction, or no limit.
#[derive(Clone, Copy, Default)]
pub(crate) struct Rates {
    pub(crate) to_redis: Option<usize>,
    pub(crate) from_redis: Option<usize>,
}

/// The URL of a proxy that passes bytes to and from a port at these rates.
pub(crate) fn slow_url(port: u16, rates: Rates) -> String {
    let lines = [rates.to_redis, rates.from_redis].map(|rate| (rate, Mutex::new(Instant::now())));
    let proxy = Proxy::builder(loopback(port)).on_packet(move |direction, packet| {
        let (rate, busy_until) = match direction {
            Direction::ToServer => &lines[0],
            Direction::FromServer => &lines[1],
        };
        let transfer = Duration::from_secs_f64(packet.len() as f64 / (*rate)? as f64);
        let now = Instant::now();
        let mut busy_until = busy_until.lock().unwrap();
        *busy_until = (*busy_until).max(now - BURST) + transfer;
        (*busy_until > now).then_some(*busy_until)
    });
    format!("redis://{}", loopback(proxy.start().detach()))
}
