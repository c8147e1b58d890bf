//! A planted fault: a back end that drops the conditions of commits, checks or repairs.

use std::sync::Mutex;

use futures_util::future::join_all;
use throng::durable::{Backend, BackendFuture, Condition, Outcome, Store, StoreError, Transaction};
use throng_test_support::backend::{Hooks, StoreBackend, drop_conditions_of_repairs};

/// Which transactions lose their conditions.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Unconditional {
    Commits,
    Checks,
    Repairs,
}

#[derive(Debug)]
pub(super) struct CarelessBackend {
    store: StoreBackend,
    unconditional: Unconditional,
    /// The conditions of failed commits. A process with indexes checks them to learn the cause. With a wrong
    /// answer it would hang, which hides the stale reads.
    conflicted: Mutex<Vec<Condition>>,
}

impl CarelessBackend {
    pub(super) fn new(store: &Store, unconditional: Unconditional) -> CarelessBackend {
        CarelessBackend { store: StoreBackend(store.clone()), unconditional, conflicted: Mutex::default() }
    }
}

impl Hooks for CarelessBackend {
    fn inner(&self) -> &dyn Backend {
        &self.store
    }

    fn location(&self) -> String {
        format!("careless {}", self.store.location())
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        let commit = move |mut transaction: Transaction| async move {
            if self.unconditional == Unconditional::Repairs {
                drop_conditions_of_repairs(&mut transaction);
            } else if transaction.is_check() == (self.unconditional == Unconditional::Checks) {
                transaction.conditions.retain(|condition| {
                    transaction.writes.is_empty() && self.conflicted.lock().unwrap().contains(condition)
                });
            }
            let conditions = transaction.conditions.clone();
            let outcome = self.store.commit_one(transaction).await;
            if matches!(outcome, Ok(Outcome::Conflict)) {
                self.conflicted.lock().unwrap().extend(conditions);
            }
            outcome
        };
        Box::pin(async move { join_all(batch.into_iter().map(commit)).await.into_iter().collect() })
    }

    fn outage(&self) -> Option<StoreError> {
        self.store.0.outage()
    }
}
