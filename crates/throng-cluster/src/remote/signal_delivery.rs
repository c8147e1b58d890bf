//! Delivers the signals of other nodes to processes of this one.

use std::sync::Arc;

use throng_runtime::{Exit, ProxyProcess};

use super::signal::{GlobalProcessId, Reason, Signal};
use crate::{
    link::{frame::SIGNAL, outbox::Outbox},
    remote::Remoting,
};

impl Remoting {
    /// Delivers a signal of another node to a process of this one.
    pub(crate) fn deliver_signal(&self, node: &Arc<str>, outbox: &Arc<Outbox>, message: &[u8]) {
        let observe = |process: GlobalProcessId| {
            let id = self.local_process(process);
            let id = id.filter(|id| self.monitoring_nodes.add(&self.links.runtime, *id, node, outbox));
            if id.is_none() {
                let ended = Signal::Ended { process, reason: Reason::NoProcess };
                outbox.send_final(SIGNAL, ended.encode());
            }
            id
        };
        match Signal::decode(message) {
            Some(Signal::Monitor { process }) => drop(observe(process)),
            Some(Signal::Demonitor { process }) => {
                if let Some(process) = self.local_process(process) {
                    self.monitoring_nodes.remove(process, node);
                }
            }
            Some(Signal::Link { from, to }) => {
                if let Some(to) = observe(to) {
                    self.proxies.link(self, node, from, to);
                }
            }
            Some(Signal::Unlink { from, to }) => {
                if let Some(to) = self.local_process(to) {
                    self.proxies.unlink(node, from, to);
                }
            }
            Some(Signal::Exit { to, reason }) => {
                if let Some(to) = self.local_process(to) {
                    ProxyProcess::new().exit(to, Exit::from(reason));
                }
            }
            Some(Signal::Ended { process, reason }) => self.proxies.ended(node, process, reason.into()),
            // Of a later version.
            None => {}
        }
    }
}
