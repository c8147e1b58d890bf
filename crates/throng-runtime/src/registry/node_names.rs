//! Registered names of a node.
//!
//! There is one process per name, and one name per process.
//!
//! Stored in a [`Registry`]. A process has at most one name, as its child specification holds only one.

use std::any::TypeId;

use super::Registry;
use crate::{
    address::{Name, Naming, Via},
    pid::{Pid, ProcessId},
    process_table,
    server::GenServer,
};

pub(crate) type Names = Registry<&'static str>;

/// Whether a process is alive. False as soon as it starts to exit.
pub(crate) fn is_alive(id: ProcessId) -> bool {
    process_table::slot(id).is_alive(id)
}

/// Makes an address from a name of a node.
pub(crate) fn via<S: GenServer>(names: &Names, name: Name<S>) -> Via<S> {
    Via::new(OnNode { names: names.clone(), name: name.as_str(), server: TypeId::of::<S>() })
}

struct OnNode {
    names: Names,
    name: &'static str,
    server: TypeId,
}

/// These methods are not generic, so the registry of names is compiled once, and not for each server.
impl OnNode {
    fn holder_of_type(&self) -> Option<ProcessId> {
        self.names.holder_of_type(&self.name, self.server)
    }

    fn holder(&self) -> Option<ProcessId> {
        self.names.lookup(&self.name).map(|(holder, ())| holder)
    }

    fn claim_for(&self, process: ProcessId) -> Result<(), ProcessId> {
        self.names.claim(process, self.server, &self.name, ())
    }
}

impl<S: GenServer> Naming<S> for OnNode {
    fn whereis(&self) -> Option<Pid<S>> {
        self.holder_of_type().map(Pid::of)
    }

    fn claim(&self, pid: Pid<S>) -> Result<(), ProcessId> {
        self.claim_for(pid.id())
    }

    fn describe(&self) -> String {
        self.name.to_owned()
    }

    fn any_holder(&self) -> Option<ProcessId> {
        self.holder()
    }
}
