//! Limits the attempts on this node. They count whether an account exists or not.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use throng::overload::{Quota, RateLimited, RateLimiter};

const MINUTE: Duration = Duration::from_secs(60);
/// 10 failures at once, and then 1 a minute.
const PER_EMAIL: Quota = Quota::per(1, MINUTE, 10);
/// 100 at once, and then 30 a minute. A whole office can share one IP address.
const PER_CLIENT: Quota = Quota::per(30, MINUTE, 100);
/// 10 at once, and then 5 an hour.
const PER_MAILBOX: Quota = Quota::per(5, Duration::from_secs(3600), 10);
const ACTIVE_KEYS_MAX: usize = 50_000;

pub(super) struct Attempts {
    emails: RateLimiter,
    clients: RateLimiter,
    mailboxes: RateLimiter,
}

impl Attempts {
    pub(super) fn new() -> Attempts {
        Attempts {
            emails: RateLimiter::new(PER_EMAIL, ACTIVE_KEYS_MAX),
            clients: RateLimiter::new(PER_CLIENT, ACTIVE_KEYS_MAX),
            mailboxes: RateLimiter::new(PER_MAILBOX, ACTIVE_KEYS_MAX),
        }
    }

    pub(super) fn count_for_email(&self, email: &str) -> Result<(), RateLimited> {
        self.emails.take(email)
    }

    pub(super) fn forgive(&self, email: &str) {
        self.emails.reset(email);
    }

    /// `ada+1@` and `ada+2@` are two accounts, whose mails reach the same person.
    pub(super) fn count_for_mailbox(&self, email: &str) -> Result<(), RateLimited> {
        match (email.split_once('+'), email.split_once('@')) {
            (Some((name, _)), Some((_, domain))) => self.mailboxes.take((name, domain)),
            _ => Ok(()),
        }
    }

    pub(super) fn count_for_client(&self, client: SocketAddr) -> Result<(), RateLimited> {
        match client.ip().to_canonical() {
            IpAddr::V4(address) => self.clients.take(address),
            // One home can have a whole /56 network.
            IpAddr::V6(address) => self.clients.take(address.to_bits() >> 72),
        }
    }
}
