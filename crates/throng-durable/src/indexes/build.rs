//! One declared index during one round of the builder (U40, U41).

use std::sync::Arc;

use super::{
    drift,
    readiness::DeclaredIndex,
    repair::{Outcome, Repair},
    status::StoredRecords,
};
use crate::{
    format::{IndexId, IndexRecord},
    process::Namespace,
    store::StoreError,
};

/// One declared index during one round.
pub(super) struct Build<'a> {
    pub(super) index: &'a DeclaredIndex,
    pub(super) record: IndexRecord,
    pub(super) absences_heard: u64,
    /// Whether this host repairs it.
    pub(super) is_own: bool,
    pub(super) adds_drift: bool,
}

impl<'a> Build<'a> {
    /// Applies what this node knows of the hosts to the stored record.
    pub(super) fn new(
        namespace: &Arc<Namespace>,
        index: &'a DeclaredIndex,
        stored: &StoredRecords,
    ) -> Build<'a> {
        let id = &index.declaration.id;
        let known = index.known.lock().clone();
        let (lacking, is_own) = namespace.host().map_or((Vec::new(), true), |host| host.hosts_of_index(id));
        let first = || IndexRecord { is_repairing: true, ..IndexRecord::default() };
        let mut record = stored.get(id).map_or_else(first, |(record, _)| record.clone());
        let is_absent_somewhere = !lacking.is_empty() || known.absences_heard != known.absences_stored;
        if is_absent_somewhere {
            record.invalidate();
        } else if is_own && !record.is_on_all_hosts {
            record.is_on_all_hosts = true;
            record.begin_repair_for(namespace.server.version);
        } else if is_own && record.skipped.count > 0 && !record.has_own_skips {
            record.begin_repair();
        }
        if is_own {
            record.lacking = lacking;
        }
        let drift = known.new_drift(&record, namespace.server.version);
        let adds_drift = drift.is_some();
        record.drift = drift.or(record.drift);
        Build { index, record, absences_heard: known.absences_heard, is_own, adds_drift }
    }

    pub(super) fn count(&mut self, key: &str, outcome: &Outcome) -> Result<(), StoreError> {
        self.record.checked += 1;
        self.add_findings(key, outcome)
    }

    pub(super) async fn settle_drift(&mut self, namespace: &Arc<Namespace>) -> Result<(), StoreError> {
        let id = self.id();
        if self.record.is_on_all_hosts
            && let Some(drift) = &mut self.record.drift
            && drift::vote(namespace, id, drift).await?
            && self.is_own
        {
            self.record.begin_repair_for(namespace.server.version);
        }
        Ok(())
    }

    /// Repairs the listed keys again that keep the index from being ready, and forgets the resolved keys. The
    /// record lists only the first few, so a new repair begins if only unlisted keys remain.
    pub(super) async fn check_findings(&mut self, repair: Repair<'_>) -> Result<(), StoreError> {
        if self.record.duplicates.count == 0 && !self.record.has_gaps(self.id()) {
            return Ok(());
        }
        let mut listed = Vec::new();
        for findings in [&mut self.record.duplicates, &mut self.record.skipped] {
            findings.count -= findings.first.len() as u64;
            listed.append(&mut findings.first);
        }
        for (key, _) in listed {
            self.add_findings(&key, &repair.key(&key).await?)?;
        }
        let IndexRecord { duplicates, skipped, .. } = &self.record;
        match (duplicates.count + skipped.count, duplicates.first.len() + skipped.first.len()) {
            (0, _) => self.record.end_repair(self.id()),
            (_, 0) => self.record.begin_repair(),
            _ => {}
        }
        Ok(())
    }

    fn add_findings(&mut self, key: &str, outcome: &Outcome) -> Result<(), StoreError> {
        let cause = match outcome {
            Outcome::Skipped(cause) => Some(cause.clone()),
            Outcome::Repaired(_, failures) => failures.get(&*self.id().name).map(ToString::to_string),
            Outcome::Busy => None,
        };
        if let Some(cause) = cause {
            self.record.skipped.add(key, &cause);
            self.record.has_own_skips = true;
            // An unreadable state has the entries of a program that could read it, and is no gap.
            self.record.is_ready &= !(self.id().is_unique && matches!(outcome, Outcome::Repaired(..)));
        }
        if let Some(holder) = self.holder(outcome)? {
            self.record.duplicates.add(key, holder);
        }
        Ok(())
    }

    /// Returns the other key that has a unique value of the repaired key in this index. If all hosts have the
    /// index, a busy key fails with a conflict, so that the round is repeated.
    fn holder<'b>(&self, outcome: &'b Outcome) -> Result<Option<&'b str>, StoreError> {
        match outcome {
            Outcome::Repaired(taken, _) => {
                Ok(taken.iter().find(|(id, _)| id.is_of(self.id())).map(|(_, key)| &**key))
            }
            Outcome::Busy if self.record.is_on_all_hosts => Err(StoreError::Conflict),
            Outcome::Busy | Outcome::Skipped(_) => Ok(None),
        }
    }

    pub(super) fn has_work(&self) -> bool {
        self.is_own && self.record.is_repairing
    }

    pub(super) fn is_stored(&self, stored: &StoredRecords) -> bool {
        stored.get(self.id()).is_some_and(|(record, _)| *record == self.record)
    }

    pub(super) fn id(&self) -> &'a IndexId {
        &self.index.declaration.id
    }
}
