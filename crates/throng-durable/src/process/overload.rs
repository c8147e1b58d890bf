//! Connects the requests and the handlers of processes to the admission control of their store (U67, U68).

use std::{borrow::Cow, convert::Infallible, future::pending, time::Duration};

use throng_runtime::{CallError, DEFAULT_CALL_TIMEOUT};
use tokio::time::{Instant, sleep};

use super::{
    gate::OutputGate,
    namespace::Namespace,
    request::{Call, Request},
};
use crate::store::{Bottleneck, ClassId, Permit, Rank, Store};

/// A handler that has waited this long lets other keys begin.
const STALL_TIME: Duration = Duration::from_millis(50);
/// Stands for the timeout of a request that has none.
const NO_TIMEOUT: Duration = Duration::from_secs(86_400);

impl Request {
    pub(super) fn class(&self, namespace: &Namespace) -> ClassId {
        let message = match self {
            Request::Call(call) => return call.class(namespace),
            Request::Cast(payload, _) => payload.name,
            Request::Delivery(delivery) => delivery.name,
        };
        ClassId::new(namespace.incarnation, message, Rank::Background, NO_TIMEOUT)
    }

    pub(crate) fn timeout(&self) -> Duration {
        match self {
            Request::Call(call) => call.timeout,
            Request::Cast(..) | Request::Delivery(_) => NO_TIMEOUT,
        }
    }
}

impl Call {
    pub(super) fn class(&self, namespace: &Namespace) -> ClassId {
        ClassId::new(namespace.incarnation, self.payload.name, self.rank, self.timeout)
    }

    /// Whether it may end as `Overloaded`. No handler may have run for it.
    pub(super) fn may_be_refused(&self) -> bool {
        !self.is_retry && self.rank != Rank::Urgent
    }

    /// Whether it may be refused when it arrives. Other calls wait for as long as their timeouts allow.
    pub(super) fn may_be_shed(&self) -> bool {
        self.may_be_refused() && self.rank.is_normal()
    }
}

impl Namespace {
    /// The store that commits a key, as this node last saw it.
    pub(super) fn store_of(&self, key: &str) -> Cow<'_, Store> {
        let shard = self.shard_of(key).and_then(|shard| self.store.sharding().ok()?.shard(&shard));
        shard.map_or(Cow::Borrowed(&self.store), Cow::Owned)
    }

    /// Whether the store and the processors can serve a new request in time.
    pub(super) fn admits(&self, key: &str, request: &Request) -> bool {
        let Request::Call(call) = request else { return true };
        let class = request.class(self);
        !call.may_be_shed()
            || self.store_of(key).admits(class, call.timeout)
            || self.directory.find(key).is_some_and(|queue| queue.has_permit_of(class))
    }

    /// What the class of a request waits for.
    pub(super) fn bottleneck(&self, key: &str, class: ClassId) -> Bottleneck {
        self.store_of(key).class(class).bottleneck()
    }

    /// Reports a request that was not queued, unless its route or the deliverer sends it again.
    pub(super) fn report_refusal(&self, request: &Request, bottleneck: Bottleneck) {
        if matches!(request, Request::Call(_) | Request::Cast(_, None)) {
            self.store.report_refusal(&self.name, bottleneck);
        }
    }

    /// Ends a queued call that no handler has seen.
    pub(crate) fn refuse(&self, call: Call, bottleneck: Bottleneck) {
        assert!(call.may_be_refused(), "a call that may have run never ends as overloaded");
        self.store.report_refusal(&self.name, bottleneck);
        let error = CallError::Overloaded { target: call.target.clone() };
        call.answer(Err(error));
    }
}

impl OutputGate {
    /// Runs a handler under the key's permit.
    pub(crate) async fn run_handler(&self, handler: impl Future<Output = ()>) {
        self.queue.with_permit(Permit::begin_handler);
        let watchdog = async {
            Box::pin(self.free_permit_if_blocked()).await;
            pending::<Infallible>().await
        };
        tokio::select! {
            biased;
            () = Rank::Nested.scope(handler) => {}
            never = watchdog => match never {},
        }
        self.queue.with_permit(Permit::end_handler);
    }

    /// Keeps a process that waits for something else from holding up its class.
    pub(super) async fn free_permit_if_blocked(&self) {
        let since = Instant::now();
        // A process between two turns waits for the store or a processor, which is load.
        for _ in 0..DEFAULT_CALL_TIMEOUT.div_duration_f64(STALL_TIME) as usize {
            sleep(STALL_TIME).await;
            if self.lock().session.turn.is_some() {
                self.queue.with_permit(|permit| permit.stall(since));
                sleep(DEFAULT_CALL_TIMEOUT - STALL_TIME).await;
                break;
            }
        }
        if let Some(permit) = self.queue.take_granted_permit() {
            permit.finish();
        }
    }
}
