//! Decides which server is the primary, and which servers may take a request (Q1 to Q3). Pure.

use std::time::{Duration, Instant};

use super::{
    error::ServerProblem,
    log_samples::{LogEnd, LogSamples},
    token::WriteToken,
};

/// Reads prefer the primary to a replica that has not answered a probe for this long, or for `lag_max`.
const SILENCE_MAX: Duration = Duration::from_secs(4);

/// What a server said about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Report {
    /// Combines the system identifier, which a primary and its replicas share, with the id of the database in it.
    pub(super) database_id: u64,
    /// Each promotion increases it. Positions in the log of another timeline mean other data.
    pub(super) timeline: u32,
    pub(super) role: Role,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Primary { end: LogEnd },
    Replica { replayed: u64 },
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
    /// The id that all servers have to report. Without it, no server is the primary.
    database_id: Option<u64>,
    /// The latest primary, also while it is down.
    latest_primary: Option<LatestPrimary>,
    samples: LogSamples,
    /// The start of the probe that detected the loss of the primary.
    outage_began: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LatestPrimary {
    server: usize,
    timeline: u32,
}

#[derive(Clone, Debug)]
struct ServerView {
    probed: Instant,
    report: Result<Report, ServerProblem>,
}

impl Topology {
    pub(super) fn new(servers: usize, lag_max: Duration, now: Instant) -> Self {
        let report = Err(ServerProblem::Unreachable("it has not answered yet".to_owned()));
        let servers = vec![ServerView { probed: now, report }; servers];
        Self {
            servers,
            lag_max,
            database_id: None,
            latest_primary: None,
            samples: LogSamples::default(),
            outage_began: now,
        }
    }

    /// Chooses the primary after the first probes. The first server in the list that has answered identifies the database,
    /// so a wrong URL of a replica cannot win by a faster answer.
    pub(super) fn start(&mut self) {
        self.database_id = self.servers.iter().find_map(|view| Some(view.report.as_ref().ok()?.database_id));
        for (server, view) in self.servers.clone().into_iter().enumerate() {
            self.observe(server, view.probed, view.report);
        }
    }

    /// Takes the result of a probe that began at `began`. Ignores it if a newer probe has reported.
    pub(super) fn observe(&mut self, server: usize, began: Instant, report: Result<Report, ServerProblem>) {
        if began < self.servers[server].probed {
            return;
        }
        let had_primary = self.primary().is_some();
        if let Ok(Report { database_id, timeline, role: Role::Primary { end } }) = report
            && self.database_id == Some(database_id)
        {
            self.observe_primary(LatestPrimary { server, timeline }, began, end);
        }
        (self.servers[server].probed, self.servers[server].report) = (began, report);
        if had_primary && self.primary().is_none() {
            self.outage_began = began;
        }
    }

    fn observe_primary(&mut self, candidate: LatestPrimary, began: Instant, end: LogEnd) {
        if self.latest_primary.is_none_or(|old| old.timeline < candidate.timeline) {
            (self.latest_primary, self.samples) = (Some(candidate), LogSamples::default());
        }
        if self.latest_primary == Some(candidate) {
            self.samples.record(began, end);
        }
    }

    pub(super) fn primary(&self) -> Option<usize> {
        let latest = self.latest_primary?;
        let Report { database_id, timeline, role } = self.servers[latest.server].report.as_ref().ok()?;
        let is_primary = matches!(role, Role::Primary { .. }) && *timeline == latest.timeline;
        (is_primary && self.database_id == Some(*database_id)).then_some(latest.server)
    }

    /// The start of the last probe of a server that has reported.
    pub(super) fn probed(&self, server: usize) -> Instant {
        self.servers[server].probed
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
        let Report { database_id, role, .. } = self.servers[server].report.clone()?;
        match (role, requirement) {
            _ if self.database_id != Some(database_id) => Err(ServerProblem::Foreign),
            _ if self.primary() == Some(server) => Ok(()),
            (Role::Primary { .. }, _) => Err(ServerProblem::Superseded),
            (Role::Replica { .. }, Requirement::Primary) => Err(ServerProblem::NotPrimary),
            (Role::Replica { replayed }, Requirement::Read { written, token }) => {
                // Beside an idle primary, a frozen replica never falls behind.
                let is_silent = now - self.servers[server].probed > self.lag_max.min(SILENCE_MAX);
                let is_current = !(is_silent && self.primary().is_some())
                    && self.lag(server, now).is_some_and(|lag| lag <= self.lag_max)
                    && written.is_none_or(|written| self.samples.inserted_until(replayed) > Some(written))
                    && token
                        .is_none_or(|token| token.database_id == database_id && token.position <= replayed);
                if is_current { Ok(()) } else { Err(ServerProblem::Behind) }
            }
        }
    }

    /// An upper bound on the age of a replica's data. Without a primary, it counts to the last sample.
    pub(super) fn lag(&self, server: usize, now: Instant) -> Option<Duration> {
        let Ok(Report { timeline, role: Role::Replica { replayed }, .. }) = self.servers[server].report
        else {
            return None;
        };
        self.latest_primary.filter(|latest| latest.timeline == timeline)?;
        let until = if self.primary().is_some() { now } else { self.samples.last()?.0 };
        Some(until.saturating_duration_since(self.samples.flushed_until(replayed)?))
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
