//! The status table of voters, for the dashboard, `throng status` and metrics.

use throng_durable::{Voter, VoterRole};
use throng_runtime::status::{Column, Row, StatusTable};

use crate::member::Member;

pub(crate) static VOTERS: StatusTable<Member, 2, 5> = StatusTable::new(
    "store_voter",
    "Voters of replicated stores",
    ["store", "voter"],
    [
        Column::gauge("leads", "1 for the leader. A store without a leader does not serve."),
        Column::gauge("votes", "1 for a voter that answers and has its data."),
        Column::gauge("term", "The number of the leader's term, which grows with each election."),
        Column::gauge("lag", "Log entries that the leader has applied, and this voter has not."),
        Column::bytes("size", "The size of the voter's files."),
    ],
    rows,
);

fn rows(member: &Member) -> Vec<Row<2, 5>> {
    let view = member.view.borrow();
    let replication = view.replication();
    let row = |Voter { name, role, lag, bytes, .. }: &Voter| {
        let flags = [*role == VoterRole::Leader, matches!(role, VoterRole::Leader | VoterRole::Follower)];
        let [leads, votes] = flags.map(u64::from);
        let values = [leads, votes, replication.term, lag.unwrap_or(0), bytes.unwrap_or(0)];
        let row = Row::new([&member.location, name], values.map(|value| value as f64));
        match view.problem(name).or_else(|| view.outage()) {
            Some(problem) => row.warn(problem),
            None => row,
        }
    };
    if view.is_closed() { Vec::new() } else { replication.voters.iter().map(row).collect() }
}
