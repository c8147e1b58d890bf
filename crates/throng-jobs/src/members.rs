//! The live workers of a store, and what follows from them (H12, H18).

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use siphasher::sip::SipHasher13;
use throng_durable::{KeyRange, NamedClaim, Store, StoreError, Transaction};
use tokio::sync::{Mutex, watch};

use crate::{
    error::JobsError,
    format::{
        CONTROLS, Declaration, INBOX, Key, Needs, QUEUES, QueueRecord, WORKERS, WorkerId, decode,
        key_after_prefix,
    },
    queue::{Limit, Limits},
    reading::scan,
};

pub(crate) const CLAIM_PREFIX: &str = "throng-jobs.worker/";
/// About this many workers read all members at each poll.
const READERS_PER_POLL: usize = 4;

/// The workers whose claims count, and the names of all queues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Members {
    pub(crate) workers: BTreeMap<WorkerId, Declaration>,
    pub(crate) queues: BTreeSet<String>,
    /// The limits that operators have set, by queue.
    overrides: BTreeMap<String, Vec<Limit>>,
}

/// The latest [`Members`] that one worker has read.
#[derive(Default)]
pub(crate) struct Membership {
    pub(crate) latest: watch::Sender<Arc<Members>>,
    /// Keeps an earlier read from replacing a later read.
    reading: Mutex<()>,
}

impl Members {
    /// Reads the live workers and all queues, and removes the declarations of dead workers.
    pub(crate) async fn read(store: &Store) -> Result<Members, StoreError> {
        // A worker takes its claim before it declares itself, so the declarations are read first.
        let declared = scan(store, &WORKERS, KeyRange::prefix([])).read_all().await?;
        let claims = NamedClaim::held(store, CLAIM_PREFIX).await?;
        let queues = stored_queues(store).await?;
        let mut members =
            Members { workers: BTreeMap::new(), queues, overrides: stored_overrides(store).await? };
        for entry in declared {
            let Some((id, claim)) = entry.key.split_first_chunk() else { continue };
            if claims.contains(&*String::from_utf8_lossy(claim)) {
                let declaration: Declaration = decode(&entry.value)?;
                members.queues.extend(declaration.queues.keys().cloned());
                members.workers.insert(u64::from_be_bytes(*id), declaration);
            } else {
                // The next reader repeats a removal that has failed.
                let _ = store.commit(Transaction::new().remove(&WORKERS, entry.key)).await;
            }
        }
        Ok(members)
    }

    /// Whether the workers take turns to read all members, so that the cost for each stays constant (K38).
    pub(crate) fn take_turns(&self) -> bool {
        self.workers.len() >= 2 * READERS_PER_POLL
    }

    /// Whether a worker reads all members at its poll of this number.
    pub(crate) fn is_turn_of(&self, worker: WorkerId, poll: usize) -> bool {
        let period = (self.workers.len() / READERS_PER_POLL).max(1);
        (poll + self.workers.range(..worker).count()).is_multiple_of(period)
    }

    /// Whether a declaration was added or removed since. A new worker has the highest id.
    pub(crate) async fn is_outdated(&self, store: &Store) -> Result<bool, StoreError> {
        let Some(newest) = self.workers.keys().next_back() else { return Ok(true) };
        let newer = KeyRange::prefix([]).after(newest.saturating_add(1).to_be_bytes());
        let count = store.count(&WORKERS, KeyRange::prefix([]), self.workers.len() + 1).await?;
        Ok(count != self.workers.len() || store.count(&WORKERS, newer, 1).await? > 0)
    }

    /// Chooses a queue's dispatcher by rendezvous hashing, preferring active workers that declare the queue.
    /// An undeclared queue gets a dispatcher too, so that its jobs are blocked, can be cancelled, and expire.
    pub(crate) fn dispatcher(&self, queue: &str) -> Option<WorkerId> {
        let best = self.workers.iter().max_by_key(|(id, worker)| {
            let score = SipHasher13::new().hash(&Key::queue(queue).end(&worker.node));
            (!worker.is_stopping, worker.queues.contains_key(queue), score, Reverse(**id))
        });
        best.map(|(id, _)| *id)
    }

    /// The newest worker that declares a schedule.
    pub(crate) fn ticker(&self, schedule: &str) -> Option<WorkerId> {
        self.active().filter(|(_, worker)| worker.schedules.contains(schedule)).map(|(id, _)| id).max()
    }

    pub(crate) fn has_queue(&self, queue: &str) -> bool {
        self.workers.values().any(|worker| worker.queues.contains_key(queue))
    }

    /// Whether the attempts of a queue may have to share a limit beyond that of their node.
    pub(crate) fn limits_concurrency(&self, queue: &str) -> bool {
        let mut declared = self.workers.values().filter_map(|worker| worker.queues.get(queue)?.limits);
        self.overrides.contains_key(queue)
            || declared.any(|limits| limits.concurrency.is_some() || limits.concurrency_per_key.is_some())
    }

    /// Whether a worker of an earlier release may become a dispatcher, and drop what it does not know.
    pub(crate) fn has_older_release(&self) -> bool {
        !self.workers.values().all(Declaration::is_current)
    }

    /// Sets a queue's limits to the strictest that its workers declare, or to the defaults if they declare
    /// none. An operator's limits replace those. Without a worker, the stored limits stay.
    pub(crate) fn update_limits(&self, queue: &str, record: &mut QueueRecord) {
        let workers =
            self.workers.iter().filter_map(|(id, worker)| Some((*id, worker.queues.get(queue)?.limits)));
        let (ids, limits): (Vec<_>, Vec<_>) = workers.unzip();
        let Some((&oldest, &newest)) = ids.first().zip(ids.last()) else { return };
        if let Some(limits) = limits.into_iter().flatten().reduce(Limits::strictest) {
            record.limits = limits;
            record.limits_until = newest;
        } else if oldest > record.limits_until {
            record.limits = Limits::default();
        } else {
            // The declaring worker may only be restarting, and a shorter retention would remove jobs for
            // good.
            let Limits { keep_succeeded, keep_failed, .. } = record.limits;
            record.limits =
                Limits::default().strictest(Limits { keep_succeeded, keep_failed, ..Limits::default() });
        }
        record.limits = record.limits.with(self.overrides(queue));
    }

    pub(crate) fn declared_limits(&self, worker: WorkerId, queue: &str) -> Option<Limits> {
        Some(self.workers.get(&worker)?.queues.get(queue)?.limits?.with(self.overrides(queue)))
    }

    pub(crate) fn overrides(&self, queue: &str) -> &[Limit] {
        self.overrides.get(queue).map_or(&[], Vec::as_slice)
    }

    /// The workers that take jobs of a queue, each with the versions of its job types.
    pub(crate) fn serving(&self, queue: &str) -> impl Iterator<Item = (WorkerId, &BTreeMap<String, u32>)> {
        let declaring =
            self.active().filter_map(move |(id, worker)| Some((id, &worker.queues.get(queue)?.types)));
        declaring.filter(|(_, types)| !types.is_empty())
    }

    /// The workers that may run a job of this type, each with its version.
    pub(crate) fn able(
        &self,
        queue: &str,
        name: &str,
        needs: Needs,
    ) -> impl Iterator<Item = (WorkerId, u32)> {
        let with_type = self.serving(queue).filter_map(move |(id, types)| Some((id, *types.get(name)?)));
        // When a faulty worker is withdrawn, the earlier workers get its jobs.
        let after = if self.workers.contains_key(&needs.after_worker) { needs.after_worker } else { 0 };
        let is_quarantined = needs.is_quarantined && !self.has_survived(needs.after_worker);
        with_type.filter(move |(id, version)| !is_quarantined && *version >= needs.version && *id > after)
    }

    /// The workers that are not stopping.
    pub(crate) fn active(&self) -> impl Iterator<Item = (WorkerId, &Declaration)> {
        self.workers.iter().filter(|(_, worker)| !worker.is_stopping).map(|(id, worker)| (*id, worker))
    }

    /// Whether a lost worker has come back without a restart, so that no job has ended its program.
    pub(crate) fn has_survived(&self, lost: WorkerId) -> bool {
        self.workers.values().any(|worker| worker.earlier_ids.contains(&lost))
    }
}

impl Membership {
    pub(crate) async fn refresh(&self, store: &Store) -> Result<Arc<Members>, StoreError> {
        let _reading = self.reading.lock().await;
        let members = Members::read(store).await?;
        if members != *self.current() {
            self.latest.send_replace(Arc::new(members));
        }
        Ok(self.current())
    }

    pub(crate) fn current(&self) -> Arc<Members> {
        self.latest.borrow().clone()
    }
}

/// The queues that have a record or an inbox.
async fn stored_queues(store: &Store) -> Result<BTreeSet<String>, StoreError> {
    let records = scan(store, &QUEUES, KeyRange::prefix([])).read_all().await?;
    let mut names = BTreeSet::from_iter(records.iter().map(|entry| queue_of(&entry.key)));
    let mut rest = KeyRange::prefix([]);
    while let Some(entry) = store.scan(&INBOX, rest.clone(), 1).await?.pop() {
        let name = queue_of(&entry.key);
        rest = rest.after(key_after_prefix(&Key::queue(&name).0).max(entry.key));
        names.insert(name);
    }
    Ok(names)
}

async fn stored_overrides(store: &Store) -> Result<BTreeMap<String, Vec<Limit>>, StoreError> {
    let prefix = Key::limits().0;
    let mut overrides = BTreeMap::<_, Vec<_>>::new();
    for entry in scan(store, &CONTROLS, KeyRange::prefix(&*prefix)).read_all().await? {
        overrides.entry(queue_of(&entry.key[prefix.len()..])).or_default().push(decode(&entry.value)?);
    }
    Ok(overrides)
}

fn queue_of(key: &[u8]) -> String {
    String::from_utf8_lossy(key.split(|byte| *byte == 0).next().unwrap_or(key)).into_owned()
}

/// Refuses a request that a live worker of an earlier release would ignore.
pub(crate) async fn expect_current_workers(store: &Store, what: &str) -> Result<(), JobsError> {
    let declared = scan(store, &WORKERS, KeyRange::prefix([])).read_all().await?;
    if declared
        .iter()
        .all(|entry| decode::<Declaration>(&entry.value).is_ok_and(|worker| worker.is_current()))
    {
        return Ok(());
    }
    // That worker may be dead.
    let earlier = Members::read(store).await?.workers.into_values().find(|worker| !worker.is_current());
    let Some(Declaration { node, .. }) = earlier else { return Ok(()) };
    Err(JobsError::Invalid(format!(
        "the node {node:?} runs release 0.1.3, which ignores {what}; upgrade it first"
    )))
}
