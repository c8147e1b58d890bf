//! Where another node accepts links, and how certain that is (pure).

use std::net::SocketAddr;

use crate::link::hello::Hello;

#[derive(Debug, Default)]
pub(super) struct Location {
    /// The address that the node announces, or else the one at which it was seen.
    pub(super) address: Option<SocketAddr>,
    /// Where it was seen, if it announces another address. One of the two may be behind NAT.
    seen: Option<SocketAddr>,
    /// Whether this start of the node is known to accept links at `address`. Only then does a refused
    /// connection prove a crash.
    pub(super) is_verified: bool,
    /// The last address that another node has named for it.
    pub(super) reported: Option<SocketAddr>,
}

impl Location {
    /// The node has introduced itself. It accepts links at `seen`, or that is a guess.
    pub(super) fn update(&mut self, hello: &Hello, seen: SocketAddr, is_guess: bool) {
        let announced = hello.announced(seen.ip());
        if announced.is_none() && is_guess && self.is_verified {
            return;
        }
        let address = announced.unwrap_or(seen);
        self.is_verified = (address == seen && !is_guess) || self.is_verified_at(address);
        self.address = Some(address);
        if address != seen && (!is_guess || self.seen.is_none()) {
            self.seen = Some(seen);
        }
    }

    /// The next start of the node may be elsewhere.
    pub(super) fn mark_outdated(&mut self) {
        (self.is_verified, self.seen) = (false, None);
    }

    pub(super) fn is_verified_at(&self, address: SocketAddr) -> bool {
        self.is_verified && self.address == Some(address)
    }

    /// The addresses that are worth a try.
    pub(super) fn candidates(&self) -> impl Iterator<Item = SocketAddr> + use<> {
        self.address.into_iter().chain(self.seen)
    }
}
