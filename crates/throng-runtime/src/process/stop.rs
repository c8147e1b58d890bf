//! Stops processes, and waits for their end.

use std::time::Duration;

use super::{
    attachments::{self, Watcher},
    signal::{ExitSignal, Signal},
};
use crate::{
    address::call::ReplyCell,
    exit::Exit,
    mailbox,
    node::StopError,
    pid::ProcessId,
    process_table,
    scheduler::current,
    server::{Down, MonitorRef},
    timer,
};

/// Asks a process to shut down and waits for its end (G18).
pub(crate) async fn stop(id: ProcessId, reason: Exit, timeout: Option<Duration>) -> Result<(), StopError> {
    if current::id() == Some(id) {
        return Err(StopError::CallingSelf);
    }
    // Before the request, so that an immediate end is not missed.
    let ended = wait(id);
    request_shutdown(id, reason.clone());
    let ended = match timeout {
        None => ended.await,
        Some(limit) => timer::timeout(limit, ended).await.ok_or(StopError::Timeout(limit))?,
    };
    match ended {
        Exit::NoProcess => Err(StopError::NoProcess(id)),
        ended if ended.is_same(&reason) => Ok(()),
        ended => Err(StopError::Exited(ended)),
    }
}

/// Sends an exit signal (P16 to P19).
pub(crate) fn request_exit(from: Option<ProcessId>, to: ProcessId, reason: Exit) {
    let is_kill = matches!(reason, Exit::Kill);
    mailbox::send_signal(to, Signal::Exit(ExitSignal { from, reason, by_link: false }));
    if is_kill {
        process_table::slot(to).mark_killed(to);
    }
}

/// Asks a process to run `terminate` and end, as its supervisor does.
pub(crate) fn request_shutdown(to: ProcessId, reason: Exit) {
    mailbox::send_signal(to, Signal::Shutdown(reason));
}

/// Waits for the end of a process and returns its exit reason; `NoProcess` if it had ended before this call.
pub(crate) fn wait(id: ProcessId) -> impl Future<Output = Exit> + Send {
    struct Forget(ProcessId, MonitorRef);
    impl Drop for Forget {
        fn drop(&mut self) {
            attachments::forget_watcher(self.0, self.1);
        }
    }
    let (tell, told) = ReplyCell::with_waiter();
    let hook = Box::new(move |down: Down| drop(tell.settle(Ok(down.reason))));
    let forget = Forget(id, attachments::monitor(id, Watcher::Hook { owner: None, hook }));
    async move {
        let _forget = forget;
        told.await.unwrap_or(Exit::NoProcess)
    }
}
