//! Tells visitors apart, so that each has only a share of a node's budgets (LV23).

use std::{
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash},
    net::IpAddr,
};

/// The hashes under which a visitor's use of a budget is counted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Visitor {
    /// The user, or else the browser.
    pub(crate) person: u64,
    /// A guest can get new cookies at will, but many people can share an address.
    pub(crate) network: u64,
}

impl Visitor {
    pub(crate) fn new(person: &str, address: Option<IpAddr>) -> Visitor {
        let network = match address.map(|address| address.to_canonical()) {
            // One home can have a whole /56 network.
            Some(IpAddr::V6(address)) => hash(address.to_bits() >> 72),
            Some(IpAddr::V4(address)) => hash(address),
            None => hash(("no address", person)),
        };
        Visitor { person: hash(person), network }
    }

    /// Each hash with its share of a budget.
    pub(crate) fn shares(self, budget: u64) -> [(u64, u64); 2] {
        [(self.person, budget / 4), (self.network, budget / 4 * 3)]
    }
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
}
