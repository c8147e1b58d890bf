//! The names and pids that peers can reach.

use std::sync::Arc;

use foldhash::HashMap;
use parking_lot::RwLock;
use throng_etf::{ErlangPid, Term};
use throng_runtime::ProcessId;

use super::{Incoming, node_services::NodeServices};
use crate::connection::frame::Addressee;

/// Takes the messages for a name or a pid.
pub(crate) trait Inbox: Send + Sync {
    fn owner(&self) -> Owner;

    fn deliver(&self, incoming: Incoming<'_>, message: Term);
}

/// What the monitors, links and exit signals for an inbox apply to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Owner {
    /// The inbox lasts as long as the connection, and ignores exit signals.
    Node,
    /// A process, if it is running.
    Process(Option<ProcessId>),
}

#[derive(Default)]
pub(crate) struct Directory {
    names: RwLock<HashMap<String, Arc<dyn Inbox>>>,
    pids: RwLock<HashMap<ErlangPid, Arc<dyn Inbox>>>,
}

impl Directory {
    pub(crate) fn new(node_pid: &ErlangPid) -> Directory {
        let directory = Directory::default();
        directory.add_pid(node_pid, Arc::new(NodeServices));
        for name in NodeServices::NAMES {
            directory.add_name(name, Arc::new(NodeServices));
        }
        directory
    }

    pub(crate) fn add_name(&self, name: &str, inbox: Arc<dyn Inbox>) {
        self.names.write().insert(name.to_owned(), inbox);
    }

    pub(crate) fn add_pid(&self, pid: &ErlangPid, inbox: Arc<dyn Inbox>) {
        self.pids.write().insert(pid.clone(), inbox);
    }

    /// Returns whether the pid is new.
    pub(crate) fn add_process(
        &self,
        pid: &ErlangPid,
        process: ProcessId,
        inbox: Option<Arc<dyn Inbox>>,
    ) -> bool {
        let mut pids = self.pids.write();
        let is_new = !pids.contains_key(pid);
        if is_new || inbox.is_some() {
            pids.insert(pid.clone(), inbox.unwrap_or_else(|| Arc::new(AnyProcess(process))));
        }
        is_new
    }

    pub(crate) fn remove_pid(&self, pid: &ErlangPid) {
        self.pids.write().remove(pid);
    }

    pub(crate) fn inbox(&self, addressee: &Addressee) -> Option<Arc<dyn Inbox>> {
        match addressee {
            Addressee::Pid(pid) => self.pids.read().get(pid).cloned(),
            Addressee::Name(name) => self.names.read().get(name.as_str()).cloned(),
        }
    }
}

/// A process whose pid a peer has got from a call or a link. It takes messages if it is served under a name.
struct AnyProcess(ProcessId);

impl Inbox for AnyProcess {
    fn owner(&self) -> Owner {
        Owner::Process(Some(self.0))
    }

    fn deliver(&self, incoming: Incoming<'_>, message: Term) {
        let named = incoming
            .shared
            .directory
            .names
            .read()
            .values()
            .find(|inbox| inbox.owner() == self.owner())
            .cloned();
        match named {
            Some(inbox) => inbox.deliver(incoming, message),
            None => incoming.report_dropped(format_args!(
                "process {} does not accept messages from Erlang nodes; publish it with `Erlang::pid`",
                self.0
            )),
        }
    }
}
