//! Formats the shards of a store, and the plan and the progress of a rebalance (pure).

use std::collections::{BTreeMap, BTreeSet};

use throng_console::{RebalanceInfo, RebalancePlanInfo, ShardInfo, ShardsInfo, SlotMoveInfo};
use throng_observer::{format, printable};

use super::{text::line, voters::UNKNOWN};
use crate::text::table;

const BAR_COLUMNS: usize = 20;

const NOTHING_SHARDED: &str =
    "No Durable is sharded, so all data is at the home. `.sharded()` lets a Durable use the other shards.\n";
const ENDS_ROLLBACK: &str = "\nThe first rebalance of a store ends the possibility of a rollback: programs \
    that know\nno shards can never open it again. Name the shards in the settings of all nodes first.\n";

pub(super) fn list(ShardsInfo { shards, rebalance, .. }: &ShardsInfo) -> String {
    let header = ["SHARD", "STATE", "SLOTS", "SIZE", "WRITES/S", "OUTBOX", "LOCATION"];
    let mut text = table(header, shards.iter().map(row), &[2, 3, 4, 5]) + "\n" + &durables(shards);
    text.extend(shards.iter().filter_map(remark));
    if let Some(info) = rebalance {
        let goal =
            info.retiring.as_ref().map_or("Rebalance".to_owned(), |name| format!("Retiring {}", line(name)));
        text += &format!("\n{goal}: {}\n", progress(info));
        text.extend(info.problem.iter().map(|problem| stall(problem) + "\n"));
    }
    text
}

/// Has one row for all moves of a `Durable` between two shards.
pub(super) fn plan(info: &RebalancePlanInfo) -> String {
    if info.moves.is_empty() {
        return "no slot has to move; `throng store shards` shows where the slots are\n".to_owned();
    }
    let mut sums = BTreeMap::new();
    for SlotMoveInfo { durable, from, to, slots, .. } in &info.moves {
        *sums.entry([durable, from, to].map(|name| printable(name).into_owned())).or_insert(0) += slots;
    }
    let rows = sums.into_iter().map(|([durable, from, to], slots)| [durable, from, to, format::count(slots)]);
    table(["DURABLE", "FROM", "TO", "SLOTS"], rows, &[3])
        + if info.ends_rollback { ENDS_ROLLBACK } else { "" }
}

pub(super) fn bar(info: &RebalanceInfo) -> String {
    let filled = (BAR_COLUMNS * info.slots_moved / info.slots_total.max(1)).min(BAR_COLUMNS);
    "█".repeat(filled) + &"░".repeat(BAR_COLUMNS - filled)
}

pub(super) fn progress(info: &RebalanceInfo) -> String {
    let step = match &info.current {
        _ if info.is_cancelled => "cancelling".to_owned(),
        _ if info.problem.is_some() => "stalled".to_owned(),
        _ if info.is_cleaning => "deleting old copies".to_owned(),
        Some(SlotMoveInfo { durable, from, to, .. }) => {
            let entries = format::count(info.entries_copied as usize);
            format!("{} from {} to {}, {entries} entries", line(durable), line(from), line(to))
        }
        None if info.slots_moved < info.slots_total => "preparing".to_owned(),
        None => "finishing".to_owned(),
    };
    format!("{} of {} slots, {step}", format::count(info.slots_moved), format::count(info.slots_total))
}

pub(super) fn stall(problem: &str) -> String {
    format!("The rebalance is stalled, and keeps trying: {}", line(problem))
}

pub(super) fn retired(name: &str) -> String {
    format!(
        "the shard {} is retired\nRemove it from the settings that name it, or the next rebalance fills it \
         again. Then its voters or its database can stop.\n",
        line(name)
    )
}

fn row(shard: &ShardInfo) -> [String; 7] {
    let state = match (shard.has_joined, &shard.problem) {
        (false, _) => "not joined",
        (true, Some(_)) => "has a problem",
        (true, None) => "serves",
    };
    let or_unknown = |text: Option<String>| text.unwrap_or_else(|| UNKNOWN.to_owned());
    [
        printable(&shard.name).into_owned(),
        state.to_owned(),
        format::count(shard.slots.values().sum()),
        or_unknown(shard.bytes.map(|bytes| format::bytes(bytes as f64))),
        or_unknown(shard.writes_per_second.map(|rate| format::count(rate.round() as usize))),
        or_unknown((shard.problem.is_none() || shard.outbox > 0).then(|| format::count(shard.outbox))),
        printable(&shard.location).into_owned(),
    ]
}

fn durables(shards: &[ShardInfo]) -> String {
    let names = BTreeSet::from_iter(shards.iter().flat_map(|shard| shard.slots.keys()));
    if names.is_empty() {
        return NOTHING_SHARDED.to_owned();
    }
    let describe = |durable: &String| {
        let share = |shard: &ShardInfo| {
            let slots = shard.slots.get(durable).filter(|slots| **slots > 0)?;
            Some(format!("{} on {}", format::count(*slots), line(&shard.name)))
        };
        format!(
            "Slots of {}: {}\n",
            line(durable),
            Vec::from_iter(shards.iter().filter_map(share)).join(", ")
        )
    };
    names.into_iter().map(describe).collect()
}

fn remark(shard: &ShardInfo) -> Option<String> {
    let name = line(&shard.name);
    match (shard.has_joined, &shard.problem) {
        (true, None) => None,
        (true, Some(problem)) => Some(format!("\nWarning: {name}: {}\n", line(problem))),
        (false, Some(problem)) => Some(format!("\n{name} cannot join yet: {}\n", line(problem))),
        (false, None) => Some(format!("\n{name} joins the store at the next `throng store rebalance`.\n")),
    }
}
