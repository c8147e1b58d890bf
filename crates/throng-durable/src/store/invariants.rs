//! Checks what a back end reports of a batch, and stops a store whose invariant is broken (U63).

use std::fmt::Display;

use throng_runtime::{
    __private::{catch, warn_limited},
    readiness::ReadinessCheck,
};

use super::{Condition, Outcome, Revision, Store, StoreError, Transaction};

/// What the outcome of one transaction has to look like.
struct Expectation {
    writes: usize,
    has_conditions: bool,
    /// The revision that its first write replaces, if its first condition names it.
    replaced: Option<Revision>,
}

impl Expectation {
    fn of(Transaction { conditions, writes, .. }: &Transaction) -> Expectation {
        let replaced = match (conditions.first(), writes.first()) {
            (Some(Condition::Key { space, key, revision }), Some(write))
                if *key == write.key && *space == write.space && write.value.is_some() =>
            {
                *revision
            }
            _ => None,
        };
        Expectation { writes: writes.len(), has_conditions: !conditions.is_empty(), replaced }
    }

    fn assert_met(&self, outcome: &Outcome) {
        let Outcome::Applied(revisions) = outcome else {
            return assert!(self.has_conditions, "a transaction without conditions has no conflict");
        };
        assert!(revisions.len() == self.writes, "a back end returns one revision for each write");
        if let Some(replaced) = self.replaced {
            let written = revisions[0];
            assert!(written > replaced, "the revisions of a key grow, but {written} follows {replaced}");
        }
    }
}

impl Store {
    /// Commits a batch on the back end. Outcomes that break its contract are not passed on.
    pub(crate) async fn commit_batch(&self, batch: Vec<Transaction>) -> Result<Vec<Outcome>, StoreError> {
        self.check_not_stopped()?;
        let expected = Vec::from_iter(batch.iter().map(Expectation::of));
        let outcomes = self.0.backend.commit(batch).await?;
        self.stop_on_panic(|| {
            assert!(outcomes.len() == expected.len(), "a back end returns one outcome for each transaction");
            for (expectation, outcome) in expected.iter().zip(&outcomes) {
                expectation.assert_met(outcome);
            }
        })?;
        Ok(outcomes)
    }

    /// Runs code that asserts invariants, and no user code. A panic stops this node's store for good, because
    /// each further commit could build on wrong data.
    pub(crate) fn stop_on_panic<T>(&self, code: impl FnOnce() -> T) -> Result<T, StoreError> {
        catch(code).map_err(|panic| self.stop_for(&panic))
    }

    pub(crate) fn check_not_stopped(&self) -> Result<(), StoreError> {
        self.0.violation.get().map_or(Ok(()), |(error, _)| Err(error.clone()))
    }

    #[cold]
    fn stop_for(&self, violation: &dyn Display) -> StoreError {
        let cause = format!(
            "it has stopped on this node because an invariant is broken ({violation}); this is a bug in \
             Throng or in the back end: report it, and restart the program"
        );
        self.0.violation.get_or_init(|| {
            (StoreError::unavailable(&cause), ReadinessCheck::new(self.node(), "store invariants"))
        });
        warn_limited(self.location(), "the store takes no further commits", &cause);
        StoreError::unconfirmed(cause)
    }
}
