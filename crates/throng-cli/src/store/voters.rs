//! Formats a store's status and the changes of its voters for a terminal (pure).

use std::time::Duration;

use throng_console::{BackupStatusInfo, ReplicationInfo, StoreStatusInfo, VoterChangeInfo, VoterInfo};
use throng_observer::{format, printable};

use super::text::line;
use crate::text::table;

pub(super) const UNKNOWN: &str = "–";

pub(super) fn status(info: &StoreStatusInfo) -> String {
    let mut text = status_without_shards(info);
    for (name, shard) in &info.shards {
        text += &format!("\n{}{}", field("Shard", name), status_without_shards(shard));
    }
    text
}

fn status_without_shards(info: &StoreStatusInfo) -> String {
    let mut text =
        field("Store", info.id.as_deref().unwrap_or("unknown: not created yet, or not found by this node"));
    text += &field("Location", &info.location);
    let serves = match info.shards.iter().find(|(_, shard)| !shard.serves) {
        Some((name, _)) => format!("not all keys: see the shard {} below", line(name)),
        None => if info.serves { "yes" } else { "no" }.to_owned(),
    };
    text += &field("Serves", &serves);
    text.extend(info.backup.as_ref().map(backup));
    let no_voters = if info.id.is_some() { "none: it is not replicated" } else { "unknown" };
    text += &info.replication.as_ref().map_or_else(|| field("Voters", no_voters), replication);
    for warning in info.warning.iter().chain(info.backup.iter().flat_map(|backup| &backup.warning)) {
        text += &format!("\nWarning: {}\n", line(warning));
    }
    text
}

fn backup(info: &BackupStatusInfo) -> String {
    let text = match (&info.location, info.age_seconds) {
        (None, _) => "none".to_owned(),
        (Some(location), None) => format!("none yet, at {location}"),
        (Some(location), Some(age)) => {
            format!("{} old, at {location}", format::time(Duration::from_secs(age)))
        }
    };
    field("Backup", &text)
}

/// Fails unless the store would go on serving if any one node stopped.
pub(super) fn check(info: &StoreStatusInfo) -> Result<(), String> {
    for (name, shard) in &info.shards {
        check_without_shards(shard).map_err(|cause| format!("shard {}: {cause}", line(name)))?;
    }
    Ok(check_without_shards(info)?)
}

fn check_without_shards(info: &StoreStatusInfo) -> Result<(), &'static str> {
    let has_several_voters =
        info.replication.as_ref().is_some_and(|replication| replication.voters.len() > 1);
    // A program of release 0.1.2 has only its warning.
    if info.survives_stop.unwrap_or(info.serves && info.warning.is_none() && has_several_voters) {
        return Ok(());
    }
    Err(match (info.serves, &info.warning) {
        (false, _) => "the store is unavailable",
        (true, Some(_)) => {
            "the store would not survive the stop of a node; remove the cause of the warning first"
        }
        (true, None) if has_several_voters => {
            "the store would not survive the stop of a node, because one is stopping"
        }
        (true, None) => "the store would not survive the stop of a node, because only one node has its data",
    })
}

/// The lag says little while a voter receives a snapshot, but its size grows.
pub(super) fn progress(new_voters: &[VoterInfo]) -> String {
    let describe = |voter| {
        let [name, role, lag, size, _] = row(voter).map(|cell| line(&cell));
        format!("{name}: {role}, lag {lag}, {size}")
    };
    match new_voters {
        [] => "still working".to_owned(),
        _ => Vec::from_iter(new_voters.iter().map(describe)).join("; "),
    }
}

pub(super) fn changed(VoterChangeInfo { voters, removed, .. }: &VoterChangeInfo) -> String {
    let list = |names: &[String]| Vec::from_iter(names.iter().map(|name| line(name))).join(", ");
    let mut text = format!(
        "the voters are now {}\nOnly nodes of Throng 0.1.3 or earlier need them in their settings.\n",
        list(voters)
    );
    if !removed.is_empty() {
        text += &format!("{} can stop, or go on without this data.\n", list(removed));
    }
    text
}

fn replication(ReplicationInfo { leader, term, voters, .. }: &ReplicationInfo) -> String {
    let voters = table(["VOTER", "ROLE", "LAG", "SIZE", ""], voters.iter().map(row), &[2, 3]);
    format!(
        "{}{}\n{voters}",
        field("Leader", leader.as_deref().unwrap_or("none")),
        field("Term", &term.to_string())
    )
}

fn row(voter: &VoterInfo) -> [String; 5] {
    [
        printable(&voter.name).into_owned(),
        printable(&voter.role).into_owned(),
        voter.lag.map_or_else(|| UNKNOWN.to_owned(), |lag| format::count(lag as usize)),
        voter.bytes.map_or_else(|| UNKNOWN.to_owned(), |bytes| format::bytes(bytes as f64)),
        if voter.is_voter { "" } else { "not a voter" }.to_owned(),
    ]
}

fn field(name: &str, value: &str) -> String {
    format!("{name:<9} {}\n", line(value))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_status_has_its_fields_a_table_of_voters_and_the_warning() {
        let voters = json!([
            {"name": "a", "is_voter": true, "role": "leader", "lag": 0, "bytes": 9},
            {"name": "b", "is_voter": true, "role": "missing"},
            {"name": "c", "is_voter": false, "role": "learner", "lag": 1200, "bytes": 5},
        ]);
        let replication = json!({"leader": "a", "term": 7, "voters": voters});
        let info = json!({"id": "1f", "location": "/data", "serves": true, "warning": "b is silent", "replication": replication});
        let expected = [
            "Store     1f",
            "Location  /data",
            "Serves    yes",
            "Leader    a",
            "Term      7",
            "",
            "VOTER  ROLE       LAG  SIZE",
            "a      leader       0   9 B",
            "b      missing      –     –",
            "c      learner  1,200   5 B  not a voter",
            "",
            "Warning: b is silent",
        ];
        assert_eq!(Vec::from_iter(status(&from_value(info).unwrap()).lines()), expected);
    }
}
