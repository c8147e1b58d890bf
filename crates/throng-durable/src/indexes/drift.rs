//! Drift: the stored entries of a ready index are not those that this program computes (U40).
//!
//! A new version of the states causes that, and so does a function that has changed without a new version of
//! its index. During a deploy the hosts would undo each other's repairs, so they first vote.

use std::{sync::Arc, time::Duration};

use throng_codec::key;
use throng_runtime::__private::warn_limited;

use super::{
    readiness::{DeclaredIndex, LocalStatus},
    repair::Repair,
};
use crate::{
    format::{Drift, IndexId, IndexRecord},
    process::Namespace,
    store::StoreError,
};

/// A function that is not pure, or two programs that do not know each other, would cause repairs without end.
const DRIFT_INTERVAL_MIN: Duration = Duration::from_secs(600);

impl Namespace {
    /// Notes a key whose stored entries differ from the computed entries.
    pub(super) fn suspect_drift(&self, index: &DeclaredIndex, key: &str) {
        let mut known = index.known.lock();
        if !known.record.is_settled(self.server.version) || known.drifted_key.is_some() {
            return;
        }
        known.drifted_key = Some(key.to_owned());
        drop(known);
        let detail = format!(
            "as for the key {:?}; it is repaired once all hosts compute the same entries. Its function has \
             changed without a new `version`, or is not pure",
            key::text(key)
        );
        warn_limited(
            &format!("{}.{}", self.name, index.declaration.id.name),
            "an index has outdated entries",
            &detail,
        );
        self.indexes().due.notify_one();
    }
}

impl LocalStatus {
    /// The drift that this host has to add to a record now.
    pub(super) fn new_drift(&self, record: &IndexRecord, state_version: u32) -> Option<Drift> {
        let is_recent = self.drift_stored_at.is_some_and(|at| at.elapsed() < DRIFT_INTERVAL_MIN);
        let has_drifted = self.drifted_key.is_some() || !record.is_of_version(state_version);
        let is_new = has_drifted && !is_recent && record.is_on_all_hosts && record.drift.is_none();
        is_new.then(|| Drift { key: self.drifted_key.clone(), ..Drift::default() })
    }
}

/// Updates this host's vote. Returns whether all hosts agree.
pub(super) async fn vote(
    namespace: &Arc<Namespace>,
    index: &IndexId,
    drift: &mut Drift,
) -> Result<bool, StoreError> {
    let Some(host) = namespace.host() else { return Ok(true) };
    let difference = match &drift.key {
        Some(key) => Repair { namespace, settled: &[] }.difference(key, index).await?,
        None => 0,
    };
    let own = (namespace.server.version, difference);
    let (me, others) = host.names();
    drift.votes.insert(me.to_string(), own);
    Ok(others.iter().all(|other| drift.votes.get(&**other) == Some(&own)))
}
