//! The keeper's part of an erasure (U45, U46).

use std::time::Duration;

use throng_runtime::Exit;

use super::{Ending, Keeper};
use crate::{
    cleanup::finish_erasure,
    erasure::Erasure,
    format::{Record, StoredState},
    process::{
        DurableError,
        request::{Call, Request},
        session::expiry,
        trace::step::Step,
    },
    server::encode_checked,
    store::{Revision, StoreError},
};

impl Keeper {
    /// Answers the call, or queues it again after a passing error.
    pub(super) async fn erase(&self, mut call: Box<Call>) -> Result<(), StoreError> {
        let namespace = &self.namespace;
        let remaining = call.deadline.saturating_duration_since(namespace.instant());
        if remaining == Duration::ZERO || call.safe_until < namespace.elapsed() {
            call.give_up(&Exit::Timeout);
            return Ok(());
        }
        call.trace.enter(Step::Commit);
        call.is_retry = true;
        let erasure = Erasure {
            store: &namespace.store,
            name: &namespace.name,
            key: &self.queue.key,
            is_aggregate: namespace.settings.read().is_aggregate,
            call: call.origin.as_ref().map(|origin| (origin, expiry(&call, namespace.latest_time()))),
        };
        let erased = tokio::time::timeout(remaining, erasure.commit()).await;
        // The caller finishes the cleanup too, unless it has gone.
        namespace.cleanup_due.notify_one();
        match erased {
            Ok(Ok(())) => {
                self.drop_deliveries();
                namespace.report_change(&self.queue.key, "erased");
                call.answer(Ok(encode_checked("the reply", &()).expect("a unit can be encoded")));
            }
            Ok(Err(error @ (StoreError::Damaged(_) | StoreError::Invalid(_)))) => call.fail(&error.into()),
            Ok(Err(error)) => {
                self.queue.retry([Request::Call(call)].into_iter());
                return Err(error);
            }
            Err(_) => call.give_up(&Exit::Timeout),
        }
        Ok(())
    }

    /// Loads the record. An interrupted erasure is finished first, or the new process would get the
    /// messages and replies of the erased process.
    pub(super) async fn load_unless_erased(&self) -> Result<Option<(Record, Revision)>, Ending> {
        let stored = self.load().await?;
        let Some((record, _)) = &stored else { return Ok(None) };
        if record.state.as_ref().is_some_and(StoredState::is_erased) {
            return Err(Ending::Refused(DurableError::Erased.into()));
        }
        if !record.has_only_calls() {
            return Ok(stored);
        }
        if Box::pin(finish_erasure(&self.namespace.store, &self.namespace.name, &self.queue.key)).await? {
            self.drop_deliveries();
        }
        // The end of an erasure removes a record without calls.
        Ok(if record.calls.is_empty() { self.load().await? } else { stored })
    }

    /// A removed message must not run `init`. The deliverer finds the other messages again.
    fn drop_deliveries(&self) {
        drop(self.queue.remove(|request| matches!(request, Request::Delivery(_))));
    }
}
