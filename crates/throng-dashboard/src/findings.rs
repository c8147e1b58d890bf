//! Finds the problems that need attention (pure).

use std::time::SystemTime;

use throng_observer::{
    HOG_PERCENT, ProcessLoad, Snapshot, SortBy,
    cluster::{Member, MemberState},
};
use throng_runtime::status::{RowSnapshot, TableSnapshot};

use crate::{
    breaker_groups::BreakerGroup,
    recorder::{Incident, Kind},
};

/// Queue length from which a growing queue is a finding.
const QUEUE_MIN: usize = 100;
/// Growth in messages per second from which a long queue is a finding.
const GROWTH_MIN: usize = 20;
/// Restarts, each less than a minute after the previous one, that count as a restart loop.
const RESTARTS_MIN: usize = 3;
/// Findings of each kind.
const LISTED_MAX: usize = 5;

/// A problem that needs attention.
#[derive(Debug)]
pub(crate) enum Finding<'a> {
    /// A child did not start again, or its supervisor gave up.
    Down(&'a Incident),
    /// The node sheds load.
    Overloaded(&'a Incident),
    /// The node is not connected to others.
    Disconnected(&'a Incident),
    /// Requests for a route have recently got a 5xx status.
    ServerErrors(&'a Incident),
    /// A process uses a whole core.
    Hog(&'a ProcessLoad),
    /// A process has a long queue that keeps growing.
    Behind(&'a ProcessLoad),
    /// A child is in a restart loop.
    Loop(&'a Incident),
    /// A breaker refuses calls.
    Refusing(&'a BreakerGroup),
    /// Other nodes have the same problem.
    Nodes(MemberState, &'a [Member]),
    /// A row of a status table has a warning.
    Warning(&'a TableSnapshot, &'a RowSnapshot),
}

impl Finding<'_> {
    /// Identifies the finding in updates of the page.
    pub(crate) fn key(&self) -> String {
        match self {
            Finding::Down(incident)
            | Finding::Overloaded(incident)
            | Finding::Disconnected(incident)
            | Finding::ServerErrors(incident)
            | Finding::Loop(incident) => incident.key(),
            Finding::Hog(process) => format!("hog {}", process.info.id),
            Finding::Behind(process) => format!("behind {}", process.info.id),
            Finding::Refusing(breaker) => format!("breaker {}", breaker.name),
            Finding::Nodes(state, _) => format!("nodes {state:?}"),
            Finding::Warning(table, row) => format!("status {} {:?}", table.name, row.labels),
        }
    }
}

/// All findings, the most urgent kinds first. `is_over` says whether an outage has ended.
pub(crate) fn findings<'a>(
    snapshot: &'a Snapshot,
    incidents: &'a [Incident],
    breakers: &'a [BreakerGroup],
    is_over: impl Fn(&Incident) -> bool,
    now: SystemTime,
) -> Vec<Finding<'a>> {
    let hogs = snapshot.by(SortBy::Busy).iter().filter(|load| load.busy_percent >= HOG_PERCENT);
    let is_behind =
        |load: &&ProcessLoad| load.growth_per_second >= GROWTH_MIN && load.info.queue_len >= QUEUE_MIN;
    let behind = snapshot.by(SortBy::Growing).iter().filter(is_behind);
    let loops = incidents.iter().filter(|incident| is_loop(incident, now));
    let refusing = breakers.iter().filter(|breaker| !breaker.is_closed());
    let processes =
        hogs.take(LISTED_MAX).map(Finding::Hog).chain(behind.take(LISTED_MAX).map(Finding::Behind));
    let others =
        loops.take(LISTED_MAX).map(Finding::Loop).chain(refusing.take(LISTED_MAX).map(Finding::Refusing));
    let down = outages(incidents, is_over, now).take(LISTED_MAX).map(Finding::Down);
    let lasting = |kind| {
        let lasts = move |incident: &&Incident| incident.kind == kind && !incident.has_recovered;
        incidents.iter().filter(lasts).take(LISTED_MAX)
    };
    let overloaded = lasting(Kind::Overloaded).map(Finding::Overloaded);
    let disconnected = lasting(Kind::Disconnected).map(Finding::Disconnected);
    let failing = incidents.iter().filter(|incident| is_recent_server_error(incident, now));
    let failing = failing.take(LISTED_MAX).map(Finding::ServerErrors);
    down.chain(disconnected).chain(overloaded).chain(failing).chain(processes).chain(others).collect()
}

/// One finding for each problem of other nodes. The members are sorted by their states.
pub(crate) fn node_problems(members: &[Member]) -> impl Iterator<Item = Finding<'_>> {
    let groups = members.chunk_by(|one, other| one.state == other.state);
    groups
        .filter(|group| group[0].state != MemberState::Up)
        .map(|group| Finding::Nodes(group[0].state, group))
}

/// The warnings of status tables. Breakers have findings of their own.
pub(crate) fn warnings(tables: &[TableSnapshot]) -> impl Iterator<Item = Finding<'_>> {
    tables.iter().filter(|table| table.name != "breaker").flat_map(|table| {
        let rows = table.rows.iter().filter(|row| row.warning.is_some());
        rows.take(LISTED_MAX).map(move |row| Finding::Warning(table, row))
    })
}

/// Incidents whose child is probably still down.
fn outages(
    incidents: &[Incident],
    is_over: impl Fn(&Incident) -> bool,
    now: SystemTime,
) -> impl Iterator<Item = &Incident> {
    let may_last = move |incident: &&Incident| incident.kind.is_outage() && incident.may_continue(now);
    incidents.iter().filter(may_last).filter(move |outage| outage.kind == Kind::GaveUp || !is_over(outage))
}

fn is_recent_server_error(incident: &Incident, now: SystemTime) -> bool {
    incident.kind == Kind::ServerError && incident.may_continue(now)
}

fn is_loop(incident: &Incident, now: SystemTime) -> bool {
    incident.kind == Kind::Restarted && incident.times >= RESTARTS_MIN && incident.is_recent(now)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_server_error_needs_attention_for_fifteen_minutes() {
        let first = SystemTime::UNIX_EPOCH;
        let error = Incident::new(Kind::ServerError, String::new(), "GET /".to_owned(), String::new(), first);
        for (minutes, is_listed) in [(0, true), (15, true), (16, false)] {
            assert_eq!(is_recent_server_error(&error, first + Duration::from_secs(60 * minutes)), is_listed);
        }
    }

    #[test]
    fn a_child_that_did_not_start_is_down_until_it_runs() {
        let first = SystemTime::UNIX_EPOCH;
        for (kind, minutes, is_over, is_down) in [
            (Kind::NotRestarted, 0, true, false),
            (Kind::NotRestarted, 30, false, true),
            (Kind::NotRestarted, 30, true, false),
            (Kind::GaveUp, 30, true, true),
            (Kind::GaveUp, 90, false, false),
            (Kind::Restarted, 0, false, false),
        ] {
            let (process, who, why) = ("<1.1>".to_owned(), "orders".to_owned(), String::new());
            let incident = Incident::new(kind, process, who, why, first);
            let now = first + Duration::from_secs(60 * minutes);
            let found = outages(&[incident], |_| is_over, now).count();
            assert_eq!(found == 1, is_down, "{kind:?} {minutes} minutes ago, over: {is_over}");
        }
    }
}
