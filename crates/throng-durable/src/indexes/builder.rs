//! The builder: keeps the status of the indexes current, and repairs them page by page (U40, U41).
//!
//! Each host with indexes has one. Any builder stores that a host lacks an index, and one builder repairs it.
//! Their writes have conditions, so two builders that repair at once only waste work.

use std::{
    mem,
    sync::{
        Arc,
        atomic::Ordering::{Acquire, Release},
    },
    time::Duration,
};

use throng_runtime::__private::warn_limited;
use tokio::time::{Instant, sleep, timeout};

use super::{
    build::Build,
    readiness::DeclaredIndex,
    repair::Repair,
    status::{StoredRecords, mark_building, read_records},
};
use crate::{
    format::{self, EXPIRY, ExpiryKey, INDEXES, IndexId, IndexRecord},
    process::{Namespace, scan_interval},
    store::{StoreError, Transaction},
};

const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Runs this host's builder for ever. `prepare` has to succeed before the first round.
pub(crate) async fn run<F>(namespace: Arc<Namespace>, prepare: impl Fn() -> F)
where
    F: Future<Output = Result<(), StoreError>>,
{
    let mut has_canary = false;
    let mut has_sampled = false;
    let mut logged_at = Instant::now();
    loop {
        let began = Instant::now();
        let mut digest = namespace.lists_digest();
        let result = async {
            if namespace.host().is_some_and(|host| !host.is_settled()) {
                return Ok(false);
            }
            if !has_canary {
                prepare().await?;
                renew_canary(&namespace).await?;
                has_canary = true;
            }
            let has_more = round(&namespace).await?;
            if !has_sampled {
                let is_settled = |index: &DeclaredIndex| index.is_settled(namespace.server.version);
                if namespace.indexes().declared.iter().any(is_settled) {
                    Repair { namespace: &namespace, settled: &[] }.check_sample().await?;
                }
                has_sampled = true;
            }
            Ok(has_more)
        };
        match result.await {
            Ok(true) | Err(StoreError::Conflict) => {
                log_progress(&namespace, &mut logged_at);
                // Calls get at least half of the store's time.
                sleep(if namespace.directory.len() > 0 { began.elapsed() } else { Duration::ZERO }).await;
                continue;
            }
            Ok(false) => {}
            Err(error) => {
                digest = None;
                warn_limited(&namespace.name, "failed to check or repair the indexes; retrying", &error);
            }
        }
        wait_for_next_round(&namespace, digest).await;
    }
}

/// Waits until the builder is woken, or for one scan interval. It waits on while all indexes are ready, no
/// repair runs, and `digest`, the scanner's hash that covers their stored status, is still current (K32).
async fn wait_for_next_round(namespace: &Arc<Namespace>, digest: Option<u64>) {
    let is_idle = |index: &DeclaredIndex| index.is_settled(namespace.server.version);
    while timeout(scan_interval(namespace), namespace.indexes().due.notified()).await.is_err() {
        let is_current = digest.is_some() && digest == namespace.lists_digest();
        if !is_current || !namespace.indexes().declared.iter().all(is_idle) {
            return;
        }
    }
}

impl Namespace {
    /// Marks the stored indexes that this program lacks as building. No process starts before that.
    pub(crate) async fn mark_undeclared_indexes(&self) -> Result<(), StoreError> {
        if self.indexes().has_marked_undeclared.load(Acquire) {
            return Ok(());
        }
        let is_lacking = |id: &IndexId| !self.indexes().ids().any(|declared| declared == id);
        Box::pin(mark_building(&self.store, &self.name, Transaction::new(), is_lacking)).await?;
        self.indexes().has_marked_undeclared.store(true, Release);
        Ok(())
    }
}

/// Marks all indexes as building if the [canary](ExpiryKey::CANARY) is gone, and stores it again.
///
/// Release 0.1.2 writes states without their entries. Its sweeper removes the canary, which reveals that.
async fn renew_canary(Namespace { store, name, .. }: &Namespace) -> Result<(), StoreError> {
    let key = ExpiryKey::CANARY.encode(name);
    if store.get(&EXPIRY, &key).await?.is_some() {
        return Ok(());
    }
    let canary = Transaction::new().require(&EXPIRY, key.clone(), None).put(&EXPIRY, key, []);
    mark_building(store, name, canary, |_| true).await
}

/// Reads the records, repairs one page, and stores the progress. Returns whether there is more to do at once.
async fn round(namespace: &Arc<Namespace>) -> Result<bool, StoreError> {
    let stored = read_records(&namespace.store, &namespace.name).await?;
    let mut builds = Vec::from_iter(
        namespace.indexes().declared.iter().map(|index| Build::new(namespace, index, &stored)),
    );
    // A change of the hosts is stored first, so that a repair that fails does not hide it.
    if builds.iter().all(|build| build.is_stored(&stored)) {
        publish(namespace, &builds);
        let everywhere = builds.iter().filter(|build| build.record.is_on_all_hosts);
        let settled = Vec::from_iter(everywhere.map(|build| build.id().clone()));
        let repair = Repair { namespace, settled: &settled };
        for build in builds.iter_mut().filter(|build| build.is_own && !build.record.is_repairing) {
            build.check_findings(repair).await?;
        }
        for build in &mut builds {
            build.settle_drift(namespace).await?;
        }
        repair_page(repair, &mut builds).await?;
    }
    save(namespace, &builds, &stored).await?;
    publish(namespace, &builds);
    Ok(builds.iter().any(|build| build.has_work() || build.adds_drift))
}

/// Advances the repairs that are furthest behind. Those that began together share their pages.
async fn repair_page(repair: Repair<'_>, builds: &mut [Build<'_>]) -> Result<(), StoreError> {
    let cursors = builds.iter().filter(|build| build.has_work()).map(|build| build.record.after.clone());
    let Some(after) = cursors.min() else { return Ok(()) };
    let (outcomes, is_last) = repair.page(after.as_deref()).await?;
    for build in builds.iter_mut().filter(|build| build.has_work() && build.record.after == after) {
        for (key, outcome) in &outcomes {
            build.count(key, outcome)?;
        }
        match outcomes.last() {
            Some((key, _)) if !is_last => build.record.advance_repair(key),
            _ => build.record.end_repair(build.id()),
        }
    }
    Ok(())
}

/// Stores the changed records. An index that is ready replaces the records of its other versions.
async fn save(namespace: &Namespace, builds: &[Build<'_>], stored: &StoredRecords) -> Result<(), StoreError> {
    let name = &namespace.name;
    let mut transaction = Transaction::new();
    for build in builds.iter().filter(|build| !build.is_stored(stored)) {
        let id = build.id();
        build.record.assert_invariants();
        // The news that a host lacks the index has no condition, so that it wins against a running repair.
        if build.record.is_on_all_hosts {
            transaction = transaction.require(&INDEXES, id.prefix(name), stored.get(id).map(|(_, at)| *at));
        }
        transaction = transaction.put(&INDEXES, id.prefix(name), format::encode(&build.record));
        if build.record.is_ready {
            transaction = transaction.put(&EXPIRY, ExpiryKey::CANARY.encode(name), []);
            for replaced in stored.keys().filter(|other| other.name == id.name && *other != id) {
                transaction = transaction.remove(&INDEXES, replaced.prefix(name));
            }
        }
    }
    if !transaction.is_check() {
        namespace.store.commit_from_reserve(transaction).await?;
    }
    Ok(())
}

/// Shows the stored records to this node's queries and status table.
fn publish(namespace: &Namespace, builds: &[Build<'_>]) {
    for build in builds {
        let before = {
            let mut known = build.index.known.lock();
            known.absences_stored = build.absences_heard;
            if build.adds_drift {
                known.drift_stored_at = Some(Instant::now());
            }
            if build.record.drift.is_some() {
                known.drifted_key = None;
            }
            mem::replace(&mut known.record, build.record.clone())
        };
        if before != build.record {
            namespace.report_status(build.id(), &build.record);
        }
        if build.is_own && before.is_repairing && !build.record.is_repairing {
            namespace.report_repaired(build.id(), &build.record);
        }
    }
    namespace.indexes().changed.notify_waiters();
}

fn log_progress(namespace: &Namespace, logged_at: &mut Instant) {
    if logged_at.elapsed() < PROGRESS_INTERVAL {
        return;
    }
    *logged_at = Instant::now();
    for index in &namespace.indexes().declared {
        let IndexRecord { is_repairing, checked, .. } = index.known.lock().record;
        if is_repairing {
            tracing::info!(
                name = &*namespace.name,
                index = &*index.declaration.id.name,
                checked,
                "repairing an index"
            );
        }
    }
}
