//! Stops distributed processes.

use std::{sync::Arc, time::Duration};

use throng_runtime::{Exit, ProcessId, StopError};

use super::{
    attempts::Attempts,
    eager_future::join_all,
    key::Key,
    namespace::Namespace,
    protocol::{Failure, Request},
    table::ProcessEntry,
};

/// A process that takes longer to end is killed.
pub(super) const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a stop may take on all nodes.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(10);

impl Namespace {
    /// Stops the processes of a key on all nodes, and keeps them from being relocated.
    pub(super) async fn stop(&self, key: &Key) -> Result<(), Failure> {
        let mut attempts = Attempts::within(STOP_TIMEOUT);
        loop {
            let change = self.watchers.watch(key);
            match self.stop_everywhere(key).await {
                // Its successor may have started after the request arrived there.
                Err(Failure::Moving) if attempts.pause(change).await => {}
                stopped => return stopped,
            }
        }
    }

    async fn stop_everywhere(&self, key: &Key) -> Result<(), Failure> {
        let members: Vec<_> = self.state.read().table.members().collect();
        let requests = members
            .iter()
            .map(|member| self.ask(&member.node, Request::Stop { key: key.clone() }, STOP_TIMEOUT));
        let replies = join_all(requests.collect()).await;
        let table = &self.state.read().table;
        // The failure of another node does not matter.
        let may_have_key = |node: &str| table.holder_on(key, node).is_some() || table.orphans().contains(key);
        let relevant = members
            .iter()
            .zip(replies)
            .filter(|(member, reply)| may_have_key(&member.node) || *reply == Err(Failure::Moving));
        relevant.map(|(_, reply)| reply).find(Result::is_err).unwrap_or(Ok(()))
    }

    /// Handles [`Request::Stop`].
    pub(super) async fn stop_here(self: &Arc<Self>, key: &Key) -> Result<(), Failure> {
        self.state.write().table.mark_stopped(key);
        let Some(own) = self.update_own(key, |own| Some(ProcessEntry { is_permanent: false, ..own })) else {
            return Ok(());
        };
        if let Some(process) = self.remoting.local_process(own.process) {
            self.stop_process(process).await;
        }
        self.remove_own(key, &own);
        self.barrier().await;
        if own.is_leaving() { Err(Failure::Moving) } else { Ok(()) }
    }

    /// Lets a process handle its messages and run `terminate`.
    pub(super) async fn stop_process(&self, process: ProcessId) {
        if let Err(StopError::Timeout { .. }) =
            self.runtime().stop(process, Exit::Shutdown, Some(SHUTDOWN_TIMEOUT)).await
        {
            self.runtime().exit(process, Exit::Kill);
            self.runtime().wait(process).await;
        }
    }
}
