//! Probes one server at intervals, over a connection outside of its pool (Q1).

use std::{
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use tokio::time::{sleep, timeout};

use super::{error::ServerProblem, router::Router, session::Session};

/// Time between two attempts to reach a server that is down, at most.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct Prober {
    router: Weak<Router>,
    server: usize,
    session: Option<Session>,
}

impl Prober {
    pub(super) fn new(router: &Arc<Router>, server: usize) -> Self {
        Self { router: Arc::downgrade(router), server, session: None }
    }

    /// Probes until the database is dropped. A task and not a process, because no process owns a database.
    pub(super) async fn run(mut self, interval: Duration) {
        while let Some(pool) = self.router.upgrade().map(|router| router.pools[self.server].clone()) {
            if self.session.is_none() {
                sleep(interval.min(RETRY_INTERVAL)).await;
            } else if timeout(interval, pool.reconnect_prober.notified()).await.is_ok() {
                self.close().await;
            }
            let Some(router) = self.router.upgrade() else { break };
            self.probe(&router).await;
            pool.close_expired();
            if let Some(session) = &mut self.session {
                let _ = timeout(interval, pool.describe_longest_use(session)).await;
            }
        }
        self.close().await;
    }

    async fn close(&mut self) {
        if let Some(session) = self.session.take() {
            session.close().await;
        }
    }

    pub(super) async fn probe(&mut self, router: &Router) {
        let began = Instant::now();
        match self.probed_session(router).await {
            Ok(session) => self.session = Some(session),
            Err(problem) => router.observe(self.server, began, Err(problem)),
        }
    }

    /// A broken connection alone is not an outage, so it tries a new one at once.
    async fn probed_session(&mut self, router: &Router) -> Result<Session, ServerProblem> {
        if let Some(mut session) = self.session.take() {
            match router.with_timeout(self.server, router.probe(self.server, &mut session)).await {
                Ok(_) => return Ok(session),
                Err(silent @ ServerProblem::TimedOut(_)) => return Err(silent),
                Err(_) => {}
            }
        }
        router.connect(self.server).await
    }
}
