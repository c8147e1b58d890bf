//! Checks the inventories of restored backups, and of the store at the end (pure).

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
};

use throng::jobs::JobState;
use throng_chaos::{
    WriteId,
    durable::{
        Entry, JournalKey,
        shards::{IDLE_ACCOUNTS, Inventory, SaleId, TILLS, has_job},
    },
};

use crate::durable::verdict::Verdict;

/// What was acknowledged before an inventory was asked for.
pub(super) struct Acknowledged {
    pub(super) writes: Vec<(JournalKey, Entry)>,
    /// The version of each sale's event.
    pub(super) sales: Vec<Option<usize>>,
}

/// Checks what holds at each moment (Z5, Z6, Z9).
pub(super) fn check_moment(
    place: &str,
    found: &Inventory,
    acknowledged: &Acknowledged,
    verdict: &mut Verdict,
) {
    let mut require_none = |violation: &str, examples: Vec<String>| {
        for example in examples {
            verdict.require(false, &format!("{violation} in {place}"), format_args!("{example}"));
        }
    };
    let balances: i64 = found.accounts.values().map(|account| account.balance).sum();
    let in_transit = found.waiting.iter().filter(|(_, entry)| matches!(entry, Entry::Post(_))).count();
    let total = balances + in_transit as i64;
    require_none("totals are wrong", Vec::from_iter((total != 0).then(|| total.to_string())));
    require_none("accounts are missing", surplus(IDLE_ACCOUNTS, found.accounts.keys().copied()));
    require_none("acknowledged writes are missing", surplus(acknowledged.writes.clone(), entries(found)));

    let sent = Vec::from_iter(found.accounts.values().flat_map(|account| account.sent.clone()));
    let mut stored = found.waiting.clone();
    stored.extend(entries(found).filter(|(_, entry)| !matches!(entry, Entry::Call(_))));
    require_none("messages are lost", surplus(&sent, &stored));
    require_none("messages are doubled or have no sender", surplus(&stored, &sent));

    let jobs = || found.jobs.iter().map(|(write, _)| *write);
    require_none("jobs are lost", surplus(writes_with_jobs(found), jobs()));
    require_none("jobs are doubled or have no cause", surplus(jobs(), writes_with_jobs(found)));

    let events = found.events.concat();
    let versions =
        acknowledged.sales.iter().enumerate().filter_map(|(sale, version)| Some((sale, (*version)?)));
    require_none("acknowledged events are missing", surplus(versions, numbered(&found.events)));
    require_none("events are doubled", surplus(&events, BTreeSet::from_iter(&events)));
    require_none("projected events are wrong", surplus(numbered(&found.projected), numbered(&found.events)));
    let notices = notices(found).chain(&found.waiting_notices);
    require_none("notices are doubled or have no event", surplus(notices, &events));
}

/// Checks that all work is done, and that each backup is a past of the store.
pub(super) fn check_end(last: &Inventory, backups: &[Inventory], verdict: &mut Verdict) {
    let unfinished = unfinished(last);
    verdict.require(unfinished.is_none(), "runs have left work undone", unfinished);
    for backup in backups {
        for (key, account) in &backup.accounts {
            let is_past =
                last.accounts.get(key).is_some_and(|last| last.entries.starts_with(&account.entries));
            verdict.require(is_past, "journals of backups have entries that the store lacks", key);
        }
        verdict.counts.add("restored", "waiting messages", backup.waiting.len());
    }
    let counts = [
        ("restored", "backups", backups.len()),
        ("delivered", "jobs", last.jobs.len()),
        ("delivered", "events to both projectors", notices(last).count()),
    ];
    for (group, name, count) in counts {
        verdict.require(count > 0, "parts of the workload have done nothing", name);
        verdict.counts.add(group, name, count);
    }
}

/// The first kind of work that is not done, with its items.
pub(super) fn unfinished(found: &Inventory) -> Option<(&'static str, Vec<String>)> {
    let succeeded = found.jobs.iter().filter(|(_, state)| *state == JobState::Succeeded);
    let kinds = [
        ("messages", surplus(&found.waiting, [])),
        ("jobs", surplus(writes_with_jobs(found), succeeded.map(|(write, _)| *write))),
        ("projections", surplus(numbered(&found.events), numbered(&found.projected))),
        ("notices", surplus(found.events.iter().flatten(), notices(found))),
    ];
    kinds.into_iter().find(|(_, items)| !items.is_empty())
}

/// The items that are more often in the first list than in the second, as texts.
pub(super) fn surplus<T: Ord + Debug>(
    first: impl IntoIterator<Item = T>,
    second: impl IntoIterator<Item = T>,
) -> Vec<String> {
    let mut counts = BTreeMap::<T, i32>::new();
    for item in first {
        *counts.entry(item).or_default() += 1;
    }
    for item in second {
        *counts.entry(item).or_default() -= 1;
    }
    counts.into_iter().filter(|(_, count)| *count > 0).map(|(item, _)| format!("{item:?}")).collect()
}

pub(super) fn entries(found: &Inventory) -> impl Iterator<Item = (JournalKey, Entry)> {
    found.accounts.iter().flat_map(|(key, account)| account.entries.iter().map(|entry| (*key, *entry)))
}

fn writes_with_jobs(found: &Inventory) -> impl Iterator<Item = WriteId> {
    entries(found).filter_map(|(_, entry)| match entry {
        Entry::Call(write) if has_job(write) => Some(write),
        _ => None,
    })
}

fn notices(found: &Inventory) -> impl Iterator<Item = &SaleId> {
    found.accounts.values().flat_map(|account| &account.notices)
}

/// Each sale with its place in the list of its till, from 1.
fn numbered(tills: &[Vec<SaleId>; TILLS]) -> impl Iterator<Item = (SaleId, usize)> {
    tills.iter().flat_map(|sales| sales.iter().copied().zip(1..))
}
