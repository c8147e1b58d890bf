//! A child process, together with the processes that it starts.

use std::{
    io,
    process::{ExitStatus, Stdio},
};

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::{
    io::AsyncReadExt,
    process::{Child, Command},
};

use super::error::DevError;

/// The terminal's Ctrl-C does not reach the group. Dropping the value kills the group.
pub(super) struct ProcessGroup {
    leader: Child,
    id: Pid,
}

impl ProcessGroup {
    pub(super) fn spawn(command: &mut Command) -> Result<ProcessGroup, DevError> {
        let program = command.as_std().get_program().to_owned();
        // A background group that reads from the terminal would be suspended.
        command.process_group(0).stdin(Stdio::null());
        let leader = command.spawn().map_err(|cause| DevError::Spawn { program, cause })?;
        let id = leader.id().and_then(|id| Pid::from_raw(id.cast_signed())).expect("a new child has an id");
        Ok(ProcessGroup { leader, id })
    }

    /// Runs a command, and returns its standard output if it succeeds.
    pub(super) async fn output(command: &mut Command) -> Result<Option<String>, DevError> {
        let mut group = ProcessGroup::spawn(command.stdout(Stdio::piped()))?;
        let mut output = String::new();
        group.leader.stdout.take().expect("the output is piped").read_to_string(&mut output).await?;
        Ok(group.wait().await?.success().then_some(output))
    }

    pub(super) async fn wait(&mut self) -> io::Result<ExitStatus> {
        self.leader.wait().await
    }

    /// Sends SIGTERM, and waits for the leader's end.
    pub(super) async fn terminate(&mut self) {
        self.signal(Signal::TERM);
        let _ = self.wait().await;
    }

    /// Sends SIGKILL, and waits for the leader's end.
    pub(super) async fn kill(mut self) {
        self.signal(Signal::KILL);
        let _ = self.wait().await;
    }

    fn signal(&self, signal: Signal) {
        // It fails if all processes have ended.
        let _ = kill_process_group(self.id, signal);
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
    }
}
