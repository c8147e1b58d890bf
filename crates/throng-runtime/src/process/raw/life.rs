//! Runs a raw process: its code, then its end.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
};

use pin_project_lite::pin_project;

use crate::{
    address::call::Unanswered,
    exit::Exit,
    node::Node,
    observe::report,
    pid::ProcessId,
    process::{
        guarded::{Interrupted, SignalSource, poll_guarded},
        lifecycle::{self, AbandonOnDrop},
    },
    process_table,
    scheduler::Next,
};

pin_project! {
    #[project = RawLifeNow]
    /// Written by hand, because an `async` block would store the code twice.
    ///
    /// The fields are in the order in which they have to be dropped: the code first.
    pub(super) struct RawLife<C, I> {
        id: ProcessId,
        #[pin]
        code: Option<C>,
        // `None` once the process has ended.
        watched: Option<(I, AbandonOnDrop<dyn Unanswered>)>,
        // Keeps the node alive, which has the process' timers.
        node: Node,
    }
}

impl<C, I> RawLife<C, I> {
    pub(super) fn new(
        id: ProcessId,
        node: &Node,
        code: C,
        inbox: I,
        promise: AbandonOnDrop<dyn Unanswered>,
    ) -> Self {
        Self { id, code: Some(code), watched: Some((inbox, promise)), node: node.clone() }
    }
}

impl<C: Future<Output = Exit>, I: SignalSource> Future for RawLife<C, I> {
    type Output = Next;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Next> {
        let RawLifeNow { id, code, watched, .. } = self.project();
        let Some((inbox, _)) = watched else { return Poll::Pending };
        let ended = ready!(poll_guarded(code, inbox, cx));
        let Some((inbox, promise)) = watched.take() else { return Poll::Pending };
        end(*id, ended, inbox, promise);
        Poll::Ready(Next::Exited)
    }
}

/// It is apart from `poll`, which is compiled again for the code of each process.
fn end(
    id: ProcessId,
    ended: Result<Exit, Box<Interrupted>>,
    inbox: impl SignalSource,
    mut promise: AbandonOnDrop<dyn Unanswered>,
) {
    // Still part of the queue length, also in a crash report.
    let rest = inbox.into_remaining();
    let reason = match ended.map_err(|interrupted| *interrupted) {
        Ok(reason) | Err(Interrupted::Panicked(reason)) => {
            report::crash(id, None, &reason);
            reason
        }
        Err(Interrupted::Ended(reason)) => reason,
    };
    process_table::slot(id).begin_exit();
    lifecycle::end(id, &reason, rest, promise.0.take().into_iter().collect());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{mailbox::inbox::Inbox, process::RawCode};

    #[test]
    fn a_raw_process_takes_at_most_104_bytes_besides_its_code() {
        let besides = size_of::<RawLife<RawCode, Inbox>>();
        assert!(besides <= 104, "it takes {besides} bytes");
    }
}
