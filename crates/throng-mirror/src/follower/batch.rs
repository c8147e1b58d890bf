//! Reads the values of a round's next keys, so that each commit of a process is in them whole (U115).
//!
//! The store has no read of several keys at one moment. But the journal tells afterwards whether a process
//! has committed meanwhile. If it has, its new keys are read too, until it has not: then the process is
//! *settled*. A process that commits too often for that is asked to pause for a few milliseconds.

use std::{collections::BTreeMap, ops::Bound, time::Duration};

use futures_util::{FutureExt, StreamExt, TryStreamExt, future::BoxFuture, stream};
use throng_durable::{
    __private::{FollowedRange, JournalSpace},
    KeyRange, StoreError,
};
use throng_runtime::__private::warn_limited;
use tokio::time::{Instant, sleep};

use super::{
    BATCH_BYTES_MAX,
    backlog::{Backlog, Change, Owner},
    bytes_of,
};
use crate::{definition::Definition, state::Shared};

/// Half of what a node may ask of a leader at once, so that processes can still start.
const CONCURRENT_READS: usize = 16;
/// Beyond this, the changes of one process are written in parts.
const OWNER_BYTES_MAX: usize = 8 * BATCH_BYTES_MAX;
/// A shorter time may be that of one commit's sync.
const HOLD_AFTER: Duration = Duration::from_millis(20);
const HOLD_MIN: Duration = Duration::from_millis(4);
/// A process that has not settled after both, such as one of an earlier release, is written as it was read.
const SETTLE_TIMEOUT: Duration = Duration::from_millis(1_500);
const ATTEMPTS_MIN: u32 = 40;

#[derive(Default)]
struct Batch {
    /// A write that has had no effect has no range.
    values: BTreeMap<Owner, BTreeMap<Change, Option<FollowedRange>>>,
    /// The calls that pause busy processes. Dropping one cancels it.
    holds: BTreeMap<Owner, (Duration, BoxFuture<'static, ()>)>,
}

/// The caller has to write the values. An error loses no key.
pub(super) async fn take(
    backlog: &mut Backlog,
    shared: &Shared,
) -> Result<Vec<(usize, FollowedRange)>, StoreError> {
    let definition = &*shared.definition;
    let mut changes = Vec::new();
    for owner in backlog.next_owners() {
        if definition.has_wide_commits(owner.source) {
            backlog.bring_forward(&owner);
        }
        changes.extend(backlog.changes_in_round(&owner).cloned());
    }
    let mut batch = Batch::default();
    batch.read(definition, changes, true).await?;
    batch.settle(backlog, shared).await?;
    let mut values = Vec::from_iter(batch.values.into_values().flatten());
    // An item of a commit that has failed finds its generation hidden, which a later commit may still create.
    values.sort_by_key(|(change, range)| {
        !(change.key.0 == JournalSpace::Items
            && range.as_ref().is_some_and(|range| is_generation(&range.keys)))
    });
    let mut ranges = Vec::new();
    for (change, range) in values {
        backlog.remove(&change);
        ranges.extend(range.map(|range| (change.source, range)));
    }
    Ok(ranges)
}

impl Batch {
    /// The first read ends at the limit of a batch, between two processes if it can.
    async fn read(
        &mut self,
        definition: &Definition,
        changes: Vec<Change>,
        is_first: bool,
    ) -> Result<(), StoreError> {
        let read = |change: Change| async move {
            let range = definition.sources[change.source].followed.read(change.key.clone()).await?;
            Ok::<_, StoreError>((change, range))
        };
        let mut reads = stream::iter(changes).map(read).buffered(CONCURRENT_READS).boxed();
        let mut bytes = 0;
        while let Some((change, range)) = reads.try_next().await? {
            let limit =
                if self.values.contains_key(&change.owner) { OWNER_BYTES_MAX } else { BATCH_BYTES_MAX };
            if is_first && bytes >= limit {
                break;
            }
            bytes += range.as_ref().map_or(0, bytes_of);
            self.values.entry(change.owner.clone()).or_default().insert(change, range);
        }
        Ok(())
    }

    async fn settle(&mut self, backlog: &mut Backlog, shared: &Shared) -> Result<(), StoreError> {
        let definition = &*shared.definition;
        let can_settle = |owner: &&Owner| {
            definition.has_wide_commits(owner.source)
                && backlog.changes_in_round(owner).count() == self.values[*owner].len()
        };
        let mut unsettled = Vec::from_iter(self.values.keys().filter(can_settle).cloned());
        let began = Instant::now();
        let mut attempts = 0;
        while !unsettled.is_empty() && backlog.read_to_end(shared).await? {
            unsettled.retain(|owner| self.has_changed(owner, backlog));
            let changes = Vec::from_iter(unsettled.iter().flat_map(|owner| backlog.bring_forward(owner)));
            self.read(definition, changes, false).await?;
            attempts += 1;
            if attempts >= ATTEMPTS_MIN && began.elapsed() > SETTLE_TIMEOUT {
                warn_of_busy(definition, &unsettled);
                break;
            }
            if began.elapsed() > HOLD_AFTER {
                self.hold(definition, &unsettled, began.elapsed() / attempts);
            }
            // A commit that is under way stays in each read of the journal until it ends.
            if attempts % 4 == 0 {
                sleep(Duration::from_millis(1)).await;
            }
        }
        Ok(())
    }

    /// The removal of items that were hidden already is no change (U44).
    fn has_changed(&self, owner: &Owner, backlog: &Backlog) -> bool {
        let values =
            || self.values[owner].iter().filter_map(|(change, range)| Some((change, range.as_ref()?)));
        let mut hidden = BTreeMap::<&Vec<u8>, bool>::new();
        for (change, range) in values().filter(|(_, range)| is_generation(&range.keys)) {
            if let Bound::Included(prefix) = &range.keys.start {
                *hidden.entry(prefix).or_default() |= change.key.0 == JournalSpace::Cleanup;
            }
        }
        // An item that was read at another moment may be visible. Only a cleanup task removes it afterwards.
        let keys = || values().flat_map(|(_, range)| &range.values).map(|value| &value.key);
        hidden.retain(|prefix, has_task| *has_task || !keys().any(|key| key.starts_with(prefix)));
        backlog
            .later_changes(owner)
            .any(|change| !hidden.keys().any(|prefix| change.key.1.starts_with(prefix)))
    }

    /// Each further pause of a process is twice as long.
    fn hold(&mut self, definition: &Definition, owners: &[Owner], attempt_time: Duration) {
        for owner in owners {
            // The call would start a deleted process again.
            if self.values[owner].values().flatten().all(|range| range.values.is_empty()) {
                continue;
            }
            let earlier = self.holds.get_mut(owner).map(|(pause, call)| (*pause, call.now_or_never()));
            let pause = match earlier {
                None => HOLD_MIN.max(4 * attempt_time),
                Some((pause, Some(()))) => SETTLE_TIMEOUT.min(2 * pause),
                Some((_, None)) => continue,
            };
            let call = definition.sources[owner.source].followed.hold(&owner.key, pause);
            self.holds.insert(owner.clone(), (pause, call));
        }
    }
}

fn is_generation(keys: &KeyRange) -> bool {
    keys.start != keys.end
}

fn warn_of_busy(definition: &Definition, owners: &[Owner]) {
    for Owner { source, key } in owners {
        let process = format!("{} {key}", definition.sources[*source].followed.name);
        let problem =
            "queries may see a part of a commit, because its process is too busy and does not pause";
        warn_limited(&definition.name, problem, &process);
    }
}
