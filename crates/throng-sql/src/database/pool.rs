//! The connections to one address: admission, idle connections, and their return (Q5, Q7, Q16).
//!
//! The pool is a list of sqlx's connections behind a concurrency limit. The pool of sqlx is not used: it
//! retries failed connections, then reports a timeout without the cause, and has no priorities.
//!
//! An idle connection is pinged before it is used, so that a dead server does not fail a later read. A
//! returned connection is checked for an open transaction, because sqlx does not know of a plain `BEGIN`.

use std::{
    collections::BTreeMap,
    mem,
    panic::Location,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use sqlx::Connection;
use throng_runtime::overload::{Admission, ConcurrencyLimit, Limit, Priority};
use tokio::{runtime::Handle, sync::Notify};

use super::{
    endpoint::Endpoint,
    error::{AcquireError, ConnectionUse},
    options::DatabaseOptions,
    server_options::address,
    session::{Backend, Session},
    topology::ServerId,
};

/// Idle connections are closed after this time, before firewalls drop them silently.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// The prober asks for the statement of a lease that has lasted this long. Requests are refused only later.
const SLOW_LEASE: Duration = Duration::from_millis(500);

pub(super) struct Pool {
    pub(super) address: Arc<str>,
    pub(super) endpoint: Endpoint,
    pub(super) limit: ConcurrencyLimit,
    pub(super) runtime: Handle,
    pub(super) age_max: Duration,
    /// Makes the prober act at once, because a new connection was refused or has reached another server.
    pub(super) wake_prober: Notify,
    state: Mutex<PoolState>,
}

#[derive(Default)]
struct PoolState {
    /// The server that the address leads to. Only connections to it become idle.
    server: ServerId,
    /// The one that was returned last is at the end, and is used first.
    idle: Vec<Session>,
    /// By the number of the lease, so the oldest is first.
    leases: BTreeMap<u64, LeaseInfo>,
    last_number: u64,
    refused: u64,
}

struct LeaseInfo {
    since: Instant,
    caller: &'static Location<'static>,
    backend: Option<(ServerId, Backend)>,
    statement: Option<String>,
}

/// The right to one connection. Dropping it returns the connection.
pub(super) struct Lease {
    pub(super) pool: Arc<Pool>,
    number: u64,
    /// `None` until the router has connected it, which it does before it returns the lease.
    session: Option<Session>,
    /// `None` only in `drop`.
    admission: Option<Admission>,
}

impl Pool {
    pub(super) fn new(endpoint: Endpoint, options: &DatabaseOptions) -> Self {
        let address: Arc<str> = address(&endpoint.options).into();
        let limit = ConcurrencyLimit::new(format!("sql {address}"), Limit::Fixed(options.connections_max));
        Self {
            address,
            endpoint,
            limit,
            runtime: Handle::current(),
            age_max: options.connection_age_max,
            wake_prober: Notify::new(),
            state: Mutex::default(),
        }
    }

    /// Waits for a lease, which has no connection yet.
    pub(super) async fn admit(
        self: &Arc<Self>,
        priority: Priority,
        caller: &'static Location<'static>,
    ) -> Result<Lease, AcquireError> {
        let Ok(admission) = self.limit.admit(priority).await else {
            self.state.lock().refused += 1;
            let (server, connections) = (self.address.clone(), self.limit.limit());
            return Err(AcquireError::Busy { server, connections, longest: self.longest_use() });
        };
        let mut state = self.state.lock();
        state.last_number += 1;
        let number = state.last_number;
        state
            .leases
            .insert(number, LeaseInfo { since: Instant::now(), caller, backend: None, statement: None });
        Ok(Lease { pool: self.clone(), number, session: None, admission: Some(admission) })
    }

    /// The requests that have a connection or wait for one.
    pub(super) fn load(&self) -> usize {
        self.limit.admitted() + self.limit.waiting()
    }

    /// The number of idle connections, and of refused requests.
    pub(super) fn counts(&self) -> (usize, u64) {
        let state = self.state.lock();
        (state.idle.len(), state.refused)
    }

    pub(super) fn longest_use(&self) -> Option<ConnectionUse> {
        let state = self.state.lock();
        let (_, LeaseInfo { since, caller, statement, .. }) = state.leases.first_key_value()?;
        Some(ConnectionUse { duration: since.elapsed(), caller, statement: statement.clone() })
    }

    /// Asks the server, over another connection, for the statement of the oldest lease (Q6).
    pub(super) async fn describe_longest_use(&self, prober: &mut Session) {
        let slow = |(number, longest): (&u64, &LeaseInfo)| {
            let (server, backend) = longest.backend.clone()?;
            (server == prober.server && longest.since.elapsed() >= SLOW_LEASE).then_some((*number, backend))
        };
        let Some((number, backend)) = self.state.lock().leases.first_key_value().and_then(slow) else {
            return;
        };
        let statement = prober.statement_of(backend).await;
        if let Some(longest) = self.state.lock().leases.get_mut(&number) {
            longest.statement = statement;
        }
    }

    pub(super) fn has_leases_on(&self, server: ServerId) -> bool {
        self.state
            .lock()
            .leases
            .values()
            .any(|lease| lease.backend.as_ref().is_some_and(|(on, _)| *on == server))
    }

    /// Returns the backends of the leases on one server, for the caller to end.
    pub(super) fn take_backends_on(&self, server: ServerId) -> Vec<Backend> {
        let mut state = self.state.lock();
        let taken =
            state.leases.values_mut().filter_map(|lease| lease.backend.take_if(|(on, _)| *on == server));
        taken.map(|(_, backend)| backend).collect()
    }

    /// Notes the server that the address leads to, and closes the idle connections to another.
    pub(super) fn lead_to(&self, server: ServerId) {
        let mut state = self.state.lock();
        if mem::replace(&mut state.server, server) != server {
            self.close(mem::take(&mut state.idle));
        }
    }

    /// Closes the connections that are too old, or have been idle for too long.
    pub(super) fn close_expired(&self) {
        let unused =
            |session: &mut Session| session.idle_since.elapsed() >= IDLE_MAX || self.is_outdated(session);
        let sessions: Vec<_> = self.state.lock().idle.extract_if(.., unused).collect();
        self.close(sessions);
    }

    fn is_outdated(&self, session: &Session) -> bool {
        session.is_retired
            || session.opened.elapsed() >= self.age_max
            || session.is_relayed() != self.endpoint.shares_processes()
    }

    pub(super) fn close_all_idle(&self) {
        let sessions = mem::take(&mut self.state.lock().idle);
        self.close(sessions);
    }

    fn close(&self, sessions: impl IntoIterator<Item = Session>) {
        for session in sessions {
            self.runtime.spawn(session.close());
        }
    }

    /// The admission ends last, so that the next request finds the connection.
    async fn take_back(self: Arc<Self>, mut session: Session, _admission: Option<Admission>) {
        if !session.reset().await {
            return;
        }
        session.idle_since = Instant::now();
        let mut state = self.state.lock();
        let is_current = session.server == state.server && !self.is_outdated(&session);
        // Critical requests open connections beyond the limit.
        if is_current && state.idle.len() < self.limit.limit() {
            state.idle.push(session);
        } else {
            drop(state);
            self.close([session]);
        }
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        self.close_all_idle();
    }
}

impl Lease {
    /// Takes an idle connection that still works. Returns whether there was one.
    pub(super) async fn take_idle(&mut self) -> bool {
        loop {
            let Some(session) = self.pool.state.lock().idle.pop() else { return false };
            if self.attach(session).connection.ping().await.is_ok() {
                return true;
            }
            self.session = None;
        }
    }

    /// Adds a new connection.
    pub(super) fn with_session(mut self, session: Session) -> Self {
        self.attach(session);
        self
    }

    fn attach(&mut self, session: Session) -> &mut Session {
        if let Some(info) = self.pool.state.lock().leases.get_mut(&self.number) {
            info.backend = Some((session.server, session.backend.clone()));
        }
        self.session.insert(session)
    }

    pub(super) fn session(&self) -> &Session {
        self.session.as_ref().expect("a lease is handed out with its connection")
    }

    pub(super) fn session_mut(&mut self) -> &mut Session {
        self.session.as_mut().expect("a lease is handed out with its connection")
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.pool.state.lock().leases.remove(&self.number);
        if let Some(session) = self.session.take() {
            self.pool.runtime.spawn(self.pool.clone().take_back(session, self.admission.take()));
        }
    }
}
