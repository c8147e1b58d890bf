//! Registered names of a node.
//!
//! There is one process per name, and one name per process.
//!
//! Stored in a [`Registry`]. A process has at most one name, as its child specification holds only one.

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
    Via::new(OnNode { names: names.clone(), name })
}

struct OnNode<S> {
    names: Names,
    name: Name<S>,
}

impl<S: GenServer> Naming<S> for OnNode<S> {
    fn whereis(&self) -> Option<Pid<S>> {
        self.names.whereis(&self.name.as_str())
    }

    fn claim(&self, pid: Pid<S>) -> Result<(), ProcessId> {
        self.names.claim::<S>(pid.id(), &self.name.as_str(), ())
    }

    fn describe(&self) -> String {
        self.name.as_str().to_owned()
    }

    fn any_holder(&self) -> Option<ProcessId> {
        self.names.lookup(&self.name.as_str()).map(|(holder, ())| holder)
    }
}
