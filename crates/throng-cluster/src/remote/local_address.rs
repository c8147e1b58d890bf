//! `LocalAddress`: a server of this node, as other nodes and the cluster's own addresses name it.

use std::sync::Arc;

use throng_runtime::{Address, GenServer, Name, Pid, Target, Via};

use super::destination::NameOrId;
use crate::remote::Remoting;

/// The address of a server of this node.
pub(super) enum LocalAddress<S> {
    Via(Via<S>),
    Pid(Pid<S>),
    /// A process with its description in errors.
    Labelled(Pid<S>, Arc<str>),
}

impl<S: GenServer> LocalAddress<S> {
    /// `None` if the process has ended.
    pub(super) fn new(remoting: &Remoting, process: NameOrId) -> Option<LocalAddress<S>> {
        match process {
            NameOrId::Name(name) => Some(LocalAddress::Via(remoting.links.runtime.via(Name::new(name)))),
            NameOrId::Id(process) => remoting.local_pid(process).map(LocalAddress::Pid),
        }
    }

    fn address(&self) -> &dyn Address<S> {
        match self {
            LocalAddress::Via(via) => via,
            LocalAddress::Pid(pid) | LocalAddress::Labelled(pid, _) => pid,
        }
    }
}

impl<S: GenServer> Address<S> for LocalAddress<S> {
    fn resolve(&self) -> Option<Pid<S>> {
        self.address().resolve()
    }

    fn target(&self) -> Target {
        match self {
            LocalAddress::Labelled(_, label) => Target::Name(label.clone()),
            _ => self.address().target(),
        }
    }

    fn target_if_absent(&self) -> Target {
        self.address().target_if_absent()
    }
}
