//! Runs a query of any type, when the mirror is fresh enough for it (U86).

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::SeqCst},
    thread::available_parallelism,
};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use throng_durable::queries::QueryError;
use tokio::time::timeout;

use super::{
    pool::Pool,
    reader::{RawRows, ReadError},
    request::{Access, Job, Request},
    times::QueryTimes,
    watch::Watches,
};
use crate::{
    file::Place,
    lexer::one_line,
    state::{Shared, State},
    statement::Statement,
    versions::Interest,
};

/// With fewer connections, a few reports would hold up all pages.
const THREADS_MIN: usize = 8;
/// The bytes of the SQL whose statements are kept.
const CACHED_SQL_BYTES_MAX: usize = 1 << 20;

/// The reading side of a mirror.
pub(crate) struct Queries {
    pub(crate) shared: Arc<Shared>,
    pub(crate) times: Arc<QueryTimes>,
    pub(crate) watches: Watches,
    pool: Arc<Pool>,
    statements: Mutex<Statements>,
}

#[derive(Default)]
struct Statements {
    by_sql: BTreeMap<Arc<str>, Arc<Statement>>,
    bytes: usize,
}

/// A request whose text and tenant are checked.
pub(super) struct Plan {
    pub(super) request: Request,
    pub(super) statement: Arc<Statement>,
    pub(super) interest: Interest,
    access: Access,
}

impl Queries {
    pub(crate) fn new(shared: Shared) -> Queries {
        let times = Arc::default();
        let threads = available_parallelism().map_or(1, usize::from).max(THREADS_MIN);
        let clock = shared.definition.store.node().clock();
        let pool = Pool::new(&shared.definition.schema, &times, threads, clock);
        Queries {
            shared: Arc::new(shared),
            times,
            watches: Watches::default(),
            pool,
            statements: Mutex::default(),
        }
    }

    /// The box keeps it out of users' crates.
    pub(crate) fn run(&self, request: Request) -> BoxFuture<'_, Result<RawRows, QueryError>> {
        Box::pin(async move {
            let plan = self.plan(request)?;
            self.until_readable(&plan).await?;
            self.read(&plan).await
        })
    }

    pub(super) fn plan(&self, request: Request) -> Result<Plan, QueryError> {
        let statement = self.statement(&request.sql).map_err(|cause| request.invalid(cause))?;
        let access =
            request.access(&statement, &self.shared.definition).map_err(|cause| request.invalid(cause))?;
        Ok(Plan { request, interest: access.interest(&statement), statement, access })
    }

    /// Returns the version that the query's rows have then.
    pub(super) async fn until_readable(
        &self,
        Plan { request, interest, .. }: &Plan,
    ) -> Result<u64, QueryError> {
        // A command's own mirror may have to be built first, which no user waits for.
        if self.shared.servers.get().is_some() {
            self.shared.catch_up().await?;
        }
        let sources = self.shared.definition.sources_of(&interest.tables);
        let number =
            if request.allows_stale { 0 } else { self.shared.request_sources(sources.iter().copied()) };
        let version = |state: &State| {
            let is_fresh = sources.iter().all(|source| state.answered[*source] >= number);
            (is_fresh && request.can_read(state)).then(|| state.versions.of(interest))
        };
        loop {
            let was_starting = self.shared.is_starting();
            match timeout(request.timeout(), self.shared.state.until(version)).await {
                Ok(version) => return Ok(version),
                Err(_)
                    if request.timeout.is_none()
                        && was_starting
                        && !self.shared.state.borrow().is_stuck() => {}
                Err(_) => return Err(self.shared.obstacle()),
            }
        }
    }

    /// Reads the file as it is.
    pub(super) async fn read(&self, plan: &Plan) -> Result<RawRows, QueryError> {
        let Plan { request, statement, interest, access } = plan;
        let definition = &*self.shared.definition;
        let place = self.built_place().ok_or_else(|| self.shared.obstacle())?;
        let summary = self.shared.state.borrow().summary.clone();
        let bound =
            request.bind(statement, access, definition, &summary).map_err(|cause| request.invalid(cause))?;
        let job = Job {
            request: request.clone(),
            bound,
            access: access.clone(),
            interest: interest.clone(),
            summary,
        };
        let result = self.pool.run(job, place.clone()).await;
        // The reader may have opened the successor of the file, which is still empty.
        if self.built_place().is_none_or(|now| !Arc::ptr_eq(&now, &place)) {
            return Err(self.shared.obstacle());
        }
        let (mut rows, gap) = result.map_err(|error| self.explain(request, error))?;
        if let Some(gap) = gap {
            request.accept(&gap, definition).map_err(|cause| request.invalid(cause))?;
            rows.unreadable = rows.unreadable.max(1);
        }
        Ok(rows)
    }

    /// An idle reader would keep a replaced file on the disk.
    pub(crate) async fn keep_closing_readers(&self) {
        loop {
            self.shared.state.until(|state| state.is_built.then_some(())).await;
            self.shared.state.until(|state| (!state.is_built).then_some(())).await;
            self.pool.close_idle();
        }
    }

    pub(crate) fn stop(&self) {
        self.pool.close_idle();
        self.watches.fail_all(&self.shared.obstacle());
    }

    fn statement(&self, sql: &Arc<str>) -> Result<Arc<Statement>, String> {
        if let Some(known) = self.statements.lock().by_sql.get(sql) {
            return Ok(known.clone());
        }
        let statement = Arc::new(Statement::new(sql, &self.shared.definition.schema)?);
        let mut statements = self.statements.lock();
        if statements.bytes > CACHED_SQL_BYTES_MAX {
            *statements = Statements::default();
        }
        statements.bytes += sql.len();
        statements.by_sql.insert(sql.clone(), statement.clone());
        Ok(statement)
    }

    fn built_place(&self) -> Option<Arc<Place>> {
        let state = self.shared.state.borrow();
        if state.is_built { state.place.clone() } else { None }
    }

    fn explain(&self, request: &Request, error: ReadError) -> QueryError {
        match error {
            ReadError::Invalid(cause) => request.invalid(cause),
            ReadError::Failed(cause) => self.shared.unavailable(cause),
            ReadError::TimedOut => self.shared.unavailable(format_args!(
                "`{}` timed out after {:?}; add an index, or raise its timeout",
                one_line(&request.sql),
                request.timeout()
            )),
            ReadError::Damaged => {
                self.shared.is_damaged.store(true, SeqCst);
                self.shared.request();
                self.shared.unavailable("its file is damaged or was deleted, and is being replaced")
            }
        }
    }
}
