//! Gives each request a connection to the server that the [topology](super::topology) chooses (Q1, Q3).

use std::{
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    panic::Location,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use throng_runtime::overload::Priority;
use tokio::{sync::watch, time::timeout};

use super::{
    connection::PooledConnection,
    error::{AcquireError, ServerError, ServerProblem},
    pool::{Lease, Pool},
    session::Session,
    status::StateReporter,
    topology::{Report, Requirement, Topology},
};

/// The pools of a database, and what is known about their servers.
pub(super) struct Router {
    pub(super) name: Arc<str>,
    pub(super) pools: Vec<Arc<Pool>>,
    pub(super) connect_timeout: Duration,
    pub(super) topology: Mutex<Topology>,
    /// Set when the database has opened.
    pub(super) reporter: OnceLock<StateReporter>,
    /// Changes after each probe.
    probed: watch::Sender<()>,
    /// Counts requests, to spread them over replicas with the same load.
    turn: AtomicUsize,
}

/// A request for a connection.
#[derive(Clone, Copy)]
pub(super) struct Request {
    pub(super) requirement: Requirement,
    pub(super) priority: Priority,
    pub(super) caller: &'static Location<'static>,
    /// How long after the loss of the primary it still waits for one.
    pub(super) outage_wait: Duration,
}

impl Router {
    pub(super) fn new(
        name: Arc<str>,
        pools: Vec<Arc<Pool>>,
        connect_timeout: Duration,
        lag_max: Duration,
    ) -> Self {
        let topology = Mutex::new(Topology::new(pools.len(), lag_max, Instant::now()));
        let (reporter, probed, turn) = Default::default();
        Self { name, pools, connect_timeout, topology, reporter, probed, turn }
    }

    pub(super) fn has_replicas(&self) -> bool {
        self.pools.len() > 1
    }

    pub(super) async fn acquire(
        self: &Arc<Self>,
        request: Request,
    ) -> Result<PooledConnection, AcquireError> {
        let mut failed = Vec::new();
        loop {
            let server = self.choose(request, &failed).await?;
            let leased = tokio::select! {
                biased;
                leased = self.lease(server, request) => leased,
                _ = self.wait_until_unusable(server, request.requirement) => continue,
            };
            let topology = self.topology.lock();
            // A new connection may have found the server in another role.
            let is_usable = topology.check(server, request.requirement, Instant::now()).is_ok();
            let is_replica = topology.primary() != Some(server);
            drop(topology);
            match leased {
                Ok(lease) if is_usable => {
                    return Ok(PooledConnection { lease, server, is_replica, write: None });
                }
                Ok(_) => {}
                Err(AcquireError::Unavailable(errors)) if is_replica && failed.len() < self.pools.len() => {
                    failed.extend(errors.into_iter().map(|error| (server, error)))
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Chooses a server other than the replicas that `failed`. Waits for one during the beginning of an outage.
    async fn choose(&self, request: Request, failed: &[(usize, ServerError)]) -> Result<usize, AcquireError> {
        let (mut probed, turn) = (self.probed.subscribe(), self.turn.fetch_add(1, Relaxed));
        let failure =
            |server| failed.iter().find(|(failed, _)| *failed == server).map(|(_, error)| error.clone());
        let rank = |server: usize| (self.pools[server].load(), tie_break(server, turn));
        loop {
            let remaining = {
                let (topology, now) = (self.topology.lock(), Instant::now());
                let load = |server| failure(server).is_none().then(|| rank(server));
                if let Some(server) = topology.route(request.requirement, now, load) {
                    return Ok(server);
                }
                let remaining = request.outage_wait.saturating_sub(now - topology.outage_began());
                if remaining.is_zero() {
                    let error = |server| {
                        self.check(&topology, server, request.requirement).err().or_else(|| failure(server))
                    };
                    return Err(AcquireError::Unavailable((0..self.pools.len()).filter_map(error).collect()));
                }
                remaining
            };
            let _ = timeout(remaining, probed.changed()).await;
        }
    }

    /// Waits for admission to a server, and then for a connection that works.
    async fn lease(self: &Arc<Self>, server: usize, request: Request) -> Result<Lease, AcquireError> {
        let pool = &self.pools[server];
        let mut lease = pool.admit(request.priority, request.caller).await?;
        let router = self.clone();
        let leased = match timeout(self.connect_timeout, lease.take_idle()).await {
            Ok(true) => Ok(lease),
            // In a task, so that the pool fills even if each caller gives up before its connection is ready.
            Ok(false) => {
                let connect =
                    async move { router.connect(server).await.map(|session| lease.with_session(session)) };
                let stopped = || Err(ServerProblem::Unreachable("the tokio runtime has stopped".to_owned()));
                pool.runtime.spawn(connect).await.unwrap_or_else(|_| stopped())
            }
            Err(_) => Err(ServerProblem::TimedOut(self.connect_timeout)),
        };
        let problem = match leased {
            Ok(lease) => return Ok(lease),
            Err(problem) => problem,
        };
        self.wait_for_probe(server, &problem).await;
        Err(AcquireError::Unavailable(vec![self.error(server, problem)]))
    }

    /// After a failed connection to the primary, waits for its next probe, which decides whether a failover is due. A failed
    /// connection alone does not: the cause can be on this machine, and open connections may work.
    async fn wait_for_probe(&self, server: usize, problem: &ServerProblem) {
        if matches!(problem, ServerProblem::Refused | ServerProblem::Restarting(_)) {
            self.pools[server].reconnect_prober.notify_one();
        } else if !matches!(problem, ServerProblem::Unreachable(_)) {
            return;
        }
        let (mut probed, failed_at) = (self.probed.subscribe(), Instant::now());
        let is_pending =
            |topology: &Topology| topology.primary() == Some(server) && topology.probed(server) < failed_at;
        let next_probe = probed.wait_for(|()| !is_pending(&self.topology.lock()));
        let _ = timeout(self.connect_timeout, next_probe).await;
    }

    /// Opens a connection, and probes the server: after a restart it may have another role, or less data.
    pub(super) async fn connect(&self, server: usize) -> Result<Session, ServerProblem> {
        let connect = async {
            let mut session = Session::connect(&self.pools[server].options).await?;
            self.probe(server, &mut session).await?;
            Ok(session)
        };
        self.with_timeout(server, connect).await
    }

    pub(super) async fn probe(&self, server: usize, session: &mut Session) -> sqlx::Result<Report> {
        let began = Instant::now();
        let report = session.probe(self.has_replicas()).await?;
        self.observe(server, began, Ok(report));
        Ok(report)
    }

    /// Limits work on a server to `connect_timeout`, and names the cause of its failure.
    pub(super) async fn with_timeout<T>(
        &self,
        server: usize,
        work: impl Future<Output = sqlx::Result<T>>,
    ) -> Result<T, ServerProblem> {
        let done = timeout(self.connect_timeout, work)
            .await
            .map_err(|_| ServerProblem::TimedOut(self.connect_timeout))?;
        done.map_err(|error| ServerProblem::of(&error, self.pools[server].options.get_username()))
    }

    pub(super) fn observe(&self, server: usize, began: Instant, report: Result<Report, ServerProblem>) {
        if report.as_ref().is_err_and(ServerProblem::is_outage) {
            self.pools[server].close_all_idle();
        }
        self.topology.lock().observe(server, began, report);
        if let Some(reporter) = self.reporter.get() {
            reporter.report(self);
        }
        self.probed.send_replace(());
    }

    /// Returns when a server no longer meets a requirement.
    pub(super) async fn wait_until_unusable(&self, server: usize, requirement: Requirement) -> ServerError {
        let mut probed = self.probed.subscribe();
        loop {
            if let Err(error) = self.check(&self.topology.lock(), server, requirement) {
                return error;
            }
            let _ = probed.changed().await;
        }
    }

    /// Returns the primary as soon as there is one.
    pub(super) async fn primary(&self) -> usize {
        let mut probed = self.probed.subscribe();
        loop {
            if let Some(server) = self.topology.lock().primary() {
                return server;
            }
            let _ = probed.changed().await;
        }
    }

    pub(super) fn check(
        &self,
        topology: &Topology,
        server: usize,
        requirement: Requirement,
    ) -> Result<(), ServerError> {
        topology.check(server, requirement, Instant::now()).map_err(|problem| self.error(server, problem))
    }

    pub(super) fn error(&self, server: usize, problem: ServerProblem) -> ServerError {
        ServerError { server: self.pools[server].address.clone(), problem }
    }
}

/// A pseudo-random rank among servers with the same load. A rotation would favour the replica after the primary.
fn tie_break(server: usize, turn: usize) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((server, turn))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn q1_replicas_with_the_same_load_share_the_reads_evenly() {
        let first = (0..10_000).filter(|turn| tie_break(1, *turn) < tie_break(2, *turn)).count();
        assert!((4_700..5_300).contains(&first), "{first}");
    }
}
