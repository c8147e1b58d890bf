//! The default ids of listeners in their supervisors.
//!
//! The first listener of a node has its type as its id, as every child without a name has, because programs find it by that id. Each
//! further one is named after its address.

use std::{
    net::SocketAddr,
    sync::{Arc, Weak},
};

use parking_lot::Mutex;
use throng_runtime::{__private::node_local, ChildSpec, Registry};

use super::{Listener, Shared};

/// The listeners that were specified on a node.
#[derive(Default)]
struct Listeners {
    first: Option<(Weak<Shared>, SocketAddr)>,
    /// The number of further listeners with port 0, whose addresses are not known yet.
    unbound: u64,
}

/// Gives a listener a default id that no listener on another address has.
pub(super) fn assign(
    spec: ChildSpec<Listener>,
    shared: &Arc<Shared>,
    addr: SocketAddr,
) -> ChildSpec<Listener> {
    let Some(id) = node_local::<Mutex<Listeners>>(&shared.node).lock().id(shared, addr) else { return spec };
    // A name in a registry of its own, because an id would take precedence over a name that the program adds.
    spec.via(Registry::<String, ()>::new().via(id))
}

impl Listeners {
    /// `None` for the first listener, until its endpoint is dropped.
    fn id(&mut self, shared: &Arc<Shared>, addr: SocketAddr) -> Option<String> {
        self.first.take_if(|(endpoint, _)| endpoint.strong_count() == 0);
        let (endpoint, first_addr) = self.first.get_or_insert_with(|| (Arc::downgrade(shared), addr));
        if endpoint.as_ptr() == Arc::as_ptr(shared) && *first_addr == addr {
            return None;
        }
        if addr.port() != 0 {
            return Some(format!("listener {addr}"));
        }
        self.unbound += 1;
        Some(format!("listener {addr} #{}", self.unbound))
    }
}
