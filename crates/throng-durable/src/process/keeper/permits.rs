//! What a keeper does for admission: waits for its key's permits, and refuses the calls that cannot (U67).

use std::{convert::Infallible, future::poll_fn};

use throng_runtime::Exit;
use tokio::time::sleep;

use super::Keeper;
use crate::process::{
    gate::OutputGate,
    queue::Standing,
    request::{DeliveryResult, Request},
};

impl Keeper {
    /// Returns when the key has its permit, or needs none any more.
    pub(super) async fn wait_for_permit(&self) {
        let Keeper { namespace, queue, .. } = self;
        loop {
            let changed = queue.changed();
            let Standing::Waiting(refuse_at) = queue.standing() else { return };
            if queue.is_stopping()
                && namespace.hosts.get().is_some_and(|hosts| hosts.is_foreign(namespace, &queue.key))
            {
                self.hand_back_waiting();
                if !queue.needs_process() {
                    queue.release_unused_permit();
                    return queue.notify();
                }
            }
            let rest = refuse_at.map(|at| at - namespace.instant());
            let late = tokio::select! {
                biased;
                late = poll_fn(|cx| queue.poll_granted(cx, namespace.instant())) => late,
                () = sleep(rest.unwrap_or_default()), if rest.is_some() => queue.remove_late(namespace.instant()),
                () = changed => continue,
            };
            for call in late {
                let bottleneck = namespace.bottleneck(&queue.key, call.class(namespace));
                match namespace.outage_of(&queue.key) {
                    Some(outage) => call.give_up(&outage.into()),
                    None => namespace.refuse(call, bottleneck),
                }
            }
        }
    }

    /// Looks after each permit of a running process until the process takes a request with it.
    pub(super) async fn watch_permits(&self, gate: &OutputGate) -> Infallible {
        loop {
            self.queue.until(|| self.queue.has_unused_permit().then_some(())).await;
            // Boxed, so that an idle process does not keep room for it.
            Box::pin(self.watch_permit(gate)).await;
        }
    }

    /// A move waits only seconds for the previous owner, and later messages would then overtake these.
    fn hand_back_waiting(&self) {
        let has_sender = |request: &Request| !matches!(request, Request::Cast(_, None));
        self.fail_requests(has_sender, &Exit::Shutdown, DeliveryResult::Postponed);
    }

    async fn watch_permit(&self, gate: &OutputGate) {
        self.wait_for_permit().await;
        let is_gone =
            || !self.queue.has_unused_permit() || !matches!(self.queue.standing(), Standing::Admitted);
        tokio::select! {
            biased;
            () = self.queue.until(|| is_gone().then_some(())) => {}
            () = gate.free_permit_if_blocked() => {}
        }
    }
}
