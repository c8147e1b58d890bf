//! Decides which server is the primary, and which servers may take a request (Q1 to Q3). Pure.

use std::time::{Duration, Instant};

use super::{
    error::ServerProblem,
    log_history::{LogEnd, LogHistory},
    token::WriteToken,
};

/// What a server said about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Report {
    /// The system identifier, which a primary and its replicas share.
    pub(super) cluster: u64,
    pub(super) role: Role,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Each promotion increases the timeline.
    Primary {
        timeline: u32,
        end: LogEnd,
    },
    Replica {
        replayed: u64,
    },
}

/// What a request needs of its server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Requirement {
    Primary,
    /// At most `lag_max` behind, and with all commits before `written` and up to `token`.
    Read {
        written: Option<Instant>,
        token: Option<WriteToken>,
    },
}

/// The state of a server, as status tables and events name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ServerState {
    Primary,
    Replica,
    Behind,
    Down,
    Superseded,
    Foreign,
}

#[derive(Debug)]
pub(super) struct Topology {
    servers: Vec<ServerView>,
    lag_max: Duration,
    /// The system identifier of the database. Without it, no server is the primary.
    cluster: Option<u64>,
    /// The latest primary, also while it is down.
    leader: Option<Leader>,
    history: LogHistory,
    /// When the last probe that found a primary gone began.
    outage_began: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Leader {
    server: usize,
    timeline: u32,
}

#[derive(Clone, Debug)]
struct ServerView {
    probed: Instant,
    report: Result<Report, ServerProblem>,
    following: Following,
}

/// Whether a replica follows the current primary. Positions in the log of an earlier one mean other data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Following {
    Unknown,
    /// It was at this position, and has not moved.
    Waiting(u64),
    Yes,
}

impl Topology {
    pub(super) fn new(servers: usize, lag_max: Duration, now: Instant) -> Self {
        let report = Err(ServerProblem::Unreachable("it has not answered yet".to_owned()));
        let servers = vec![ServerView { probed: now, report, following: Following::Unknown }; servers];
        Self {
            servers,
            lag_max,
            cluster: None,
            leader: None,
            history: LogHistory::default(),
            outage_began: now,
        }
    }

    /// Chooses the primary after the first probes. The first server in the list that has answered identifies the database,
    /// so a wrong URL of a replica cannot win by a faster answer.
    pub(super) fn start(&mut self) {
        self.cluster = self.servers.iter().find_map(|view| Some(view.report.as_ref().ok()?.cluster));
        for (server, view) in self.servers.clone().into_iter().enumerate() {
            self.observe(server, view.probed, view.report);
        }
    }

    /// Takes the result of a probe that began at `began`, unless a later one was faster.
    pub(super) fn observe(&mut self, server: usize, began: Instant, report: Result<Report, ServerProblem>) {
        if began < self.servers[server].probed {
            return;
        }
        let had_primary = self.primary().is_some();
        if let Ok(Report { cluster, role: Role::Primary { timeline, end } }) = report
            && self.cluster == Some(cluster)
        {
            self.observe_primary(Leader { server, timeline }, began, end);
        }
        (self.servers[server].probed, self.servers[server].report) = (began, report);
        if had_primary && self.primary().is_none() {
            self.outage_began = began;
        }
        let end = self.history.last().map(|(_, end)| end.flushed);
        self.servers.iter_mut().for_each(|view| view.update_following(end));
    }

    fn observe_primary(&mut self, candidate: Leader, began: Instant, end: LogEnd) {
        if self.leader.is_none_or(|old| old.timeline < candidate.timeline) {
            (self.leader, self.history) = (Some(candidate), LogHistory::default());
            self.servers.iter_mut().for_each(|view| view.following = Following::Unknown);
        }
        if self.leader == Some(candidate) {
            self.history.record(began, end);
        }
    }

    pub(super) fn primary(&self) -> Option<usize> {
        let leader = self.leader?;
        let Report { cluster, role } = self.servers[leader.server].report.as_ref().ok()?;
        let is_leading = matches!(role, Role::Primary { timeline, .. } if *timeline == leader.timeline);
        (is_leading && self.cluster == Some(*cluster)).then_some(leader.server)
    }

    /// Since when there is no primary. It has no meaning while there is one.
    pub(super) fn outage_began(&self) -> Instant {
        self.outage_began
    }

    /// Chooses the replica with the least load among those that qualify, or else the primary.
    /// `load` returns `None` for a replica to skip.
    pub(super) fn route<L: Ord>(
        &self,
        requirement: Requirement,
        now: Instant,
        load: impl Fn(usize) -> Option<L>,
    ) -> Option<usize> {
        let primary = self.primary();
        let qualifies =
            |server: &usize| Some(*server) != primary && self.check(*server, requirement, now).is_ok();
        let replicas = (0..self.servers.len()).filter(qualifies);
        replicas
            .filter_map(|server| Some((load(server)?, server)))
            .min()
            .map(|(_, server)| server)
            .or(primary)
    }

    /// Says why a server cannot take a request.
    pub(super) fn check(
        &self,
        server: usize,
        requirement: Requirement,
        now: Instant,
    ) -> Result<(), ServerProblem> {
        let Report { cluster, role } = self.servers[server].report.clone()?;
        match (role, requirement) {
            _ if self.cluster != Some(cluster) => Err(ServerProblem::Foreign),
            _ if self.primary() == Some(server) => Ok(()),
            (Role::Primary { .. }, _) => Err(ServerProblem::Superseded),
            (Role::Replica { .. }, Requirement::Primary) => Err(ServerProblem::NotPrimary),
            (Role::Replica { replayed }, Requirement::Read { written, token }) => {
                let is_current = self.lag(server, now).is_some_and(|lag| lag <= self.lag_max)
                    && written.is_none_or(|written| self.history.inserted_until(replayed) > Some(written))
                    && token.is_none_or(|token| token.cluster == cluster && token.position <= replayed);
                if is_current { Ok(()) } else { Err(ServerProblem::Behind) }
            }
        }
    }

    /// An upper bound on the age of a replica's data. Without a primary, it counts to the last sample.
    pub(super) fn lag(&self, server: usize, now: Instant) -> Option<Duration> {
        let view = &self.servers[server];
        let replayed = view.replayed().filter(|_| view.following == Following::Yes)?;
        let until = if self.primary().is_some() { now } else { self.history.last()?.0 };
        Some(until.saturating_duration_since(self.history.flushed_until(replayed)?))
    }

    pub(super) fn state(&self, server: usize, now: Instant) -> ServerState {
        match self.check(server, Requirement::ANY_READ, now) {
            Ok(()) if self.primary() == Some(server) => ServerState::Primary,
            Ok(()) => ServerState::Replica,
            Err(ServerProblem::Behind) => ServerState::Behind,
            Err(ServerProblem::Superseded) => ServerState::Superseded,
            Err(ServerProblem::Foreign) => ServerState::Foreign,
            Err(_) => ServerState::Down,
        }
    }
}

impl ServerView {
    fn replayed(&self) -> Option<u64> {
        if let Ok(Report { role: Role::Replica { replayed }, .. }) = self.report {
            Some(replayed)
        } else {
            None
        }
    }

    fn update_following(&mut self, primary_end: Option<u64>) {
        let Some(replayed) = self.replayed() else { return };
        self.following = match self.following {
            Following::Yes => Following::Yes,
            Following::Waiting(before) if replayed > before => Following::Yes,
            _ if primary_end == Some(replayed) => Following::Yes,
            _ => Following::Waiting(replayed),
        };
    }
}

impl Requirement {
    /// A read of a process that has not written.
    pub(super) const ANY_READ: Self = Self::Read { written: None, token: None };
}

impl ServerState {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Primary => "primary",
            Self::Replica => "replica",
            Self::Behind => "behind",
            Self::Down => "down",
            Self::Superseded => "superseded",
            Self::Foreign => "foreign",
        }
    }

    /// Whether the server takes reads.
    pub(super) fn is_usable(self) -> bool {
        matches!(self, Self::Primary | Self::Replica)
    }
}

#[cfg(test)]
mod tests;
