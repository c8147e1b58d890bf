//! The addresses at which other nodes may accept links (pure).

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
};

/// After this number of rounds without a link, an address that discovery does not name any more is forgotten.
const IDLE_ROUNDS_MAX: u32 = 600;

/// Which addresses are known, and which node is there.
#[derive(Debug, Default)]
pub(super) struct Addresses {
    known: BTreeMap<SocketAddr, Entry>,
    /// Those to which a connection is being opened.
    dialing: BTreeSet<SocketAddr>,
}

#[derive(Debug, Default)]
struct Entry {
    /// The node that answered there last.
    node: Option<String>,
    idle_rounds: u32,
    /// Why the last connection to it did not become a link.
    error: Option<String>,
}

impl Addresses {
    /// Adds an address, of which the node may be known.
    pub(super) fn add(&mut self, address: SocketAddr, node: Option<&str>) {
        let entry = self.known.entry(address).or_default();
        if let Some(node) = node {
            entry.node = Some(node.to_owned());
        }
    }

    /// No node is there any more.
    pub(super) fn forget(&mut self, address: SocketAddr) {
        self.known.remove(&address);
    }

    /// Returns whether to dial the address: nothing else does so.
    pub(super) fn begin_dialing(&mut self, address: SocketAddr) -> bool {
        self.dialing.insert(address)
    }

    pub(super) fn end_dialing(&mut self, address: SocketAddr) {
        self.dialing.remove(&address);
    }

    pub(super) fn set_error(&mut self, address: SocketAddr, error: String) {
        if let Some(entry) = self.known.get_mut(&address) {
            entry.error = Some(error);
        }
    }

    pub(super) fn error_at(&self, address: SocketAddr) -> Option<&str> {
        self.known.get(&address)?.error.as_deref()
    }

    pub(super) fn node_at(&self, address: SocketAddr) -> Option<&str> {
        self.known.get(&address)?.node.as_deref()
    }

    pub(super) fn of(&self, node: &str) -> impl Iterator<Item = SocketAddr> {
        self.known.keys().copied().filter(move |address| self.node_at(*address) == Some(node))
    }

    /// The addresses of nodes that are not linked.
    pub(super) fn unlinked(
        &mut self,
        discovered: &[SocketAddr],
        is_linked: impl Fn(&str) -> bool,
    ) -> Vec<SocketAddr> {
        for address in discovered {
            self.add(*address, None);
        }
        for entry in self.known.values_mut() {
            let is_linked = entry.node.as_deref().is_some_and(&is_linked);
            entry.idle_rounds = if is_linked { 0 } else { entry.idle_rounds + 1 };
        }
        self.known
            .retain(|address, entry| entry.idle_rounds < IDLE_ROUNDS_MAX || discovered.contains(address));
        let unlinked = self.known.iter().filter(|(_, entry)| entry.idle_rounds > 0);
        unlinked.map(|(address, _)| *address).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(port: u16) -> SocketAddr {
        ([127, 0, 0, 1], port).into()
    }

    #[test]
    fn addresses_of_linked_nodes_are_not_dialed_again() {
        let mut addresses = Addresses::default();
        addresses.add(address(1), Some("a"));
        let unlinked = addresses.unlinked(&[address(1), address(2)], |node| node == "a");
        assert_eq!(unlinked, [address(2)]);
    }

    #[test]
    fn an_address_is_forgotten_when_nothing_answers_and_discovery_does_not_name_it() {
        let mut addresses = Addresses::default();
        addresses.add(address(1), Some("a"));
        for _ in 0..IDLE_ROUNDS_MAX {
            addresses.unlinked(&[address(2)], |_| false);
        }
        assert_eq!(addresses.unlinked(&[address(2)], |_| false), [address(2)]);
    }
}
