//! The status table of voters, for the dashboard, `throng status` and metrics.

use throng_durable::{Voter, VoterRole};
use throng_runtime::status::{Column, Row, StatusTable};

use crate::member::Member;

pub(crate) static VOTERS: StatusTable<Member, 2, 5> = StatusTable::new(
    "store_voter",
    "Voters of replicated stores",
    ["store", "voter"],
    [
        Column::gauge("leads", "1 for the leader. A store without a leader is unavailable."),
        Column::gauge("votes", "1 for a voter that is reachable and has its data."),
        Column::gauge("term", "The number of the leader's term, which grows with each election."),
        Column::gauge("lag", "Log entries that the leader has applied, and this voter has not."),
        Column::bytes("size", "The size of the voter's files."),
    ],
    rows,
);

fn rows(member: &Member) -> Vec<Row<2, 5>> {
    let view = member.view.borrow();
    let replication = view.replication();
    // One row has the outage, so that the dashboard lists it once.
    let mut outage = view.outage().map(|why| format!("the store is unavailable: {why}"));
    let row = |Voter { name, role, lag, bytes, .. }: &Voter| {
        let flags = [*role == VoterRole::Leader, matches!(role, VoterRole::Leader | VoterRole::Follower)];
        let [leads, votes] = flags.map(u64::from);
        let values = [Some(leads), Some(votes), Some(replication.term), *lag, *bytes];
        // A voter that does not answer has no lag of zero.
        let row = Row::new(
            [&member.location, name],
            values.map(|value| value.map_or(f64::NAN, |value| value as f64)),
        );
        match view.problem(name).or_else(|| outage.take()).or_else(|| view.weakness(name)) {
            Some(problem) => row.warn(problem),
            None => row,
        }
    };
    if view.is_closed() { Vec::new() } else { replication.voters.iter().map(row).collect() }
}
