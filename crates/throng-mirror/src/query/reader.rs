//! A read-only connection, which runs one query within its limits (U87). It blocks.

use std::sync::Arc;

use parking_lot::Mutex;
use rusqlite::{
    CachedStatement, Connection, ErrorCode, Statement, StatementStatus,
    hooks::{AuthAction, AuthContext, Authorization},
    limits::Limit,
};
use throng_runtime::NodeClock;

use super::{
    clock::use_clock,
    limits::{CHECKED_STEPS, Exceeded, Limits},
    request::{Access, Gaps, Job},
    tenant::CurrentTenant,
};
use crate::{
    cell::Cell,
    column::ColumnKind,
    connection::describe,
    file::{FoundGap, find_gap},
    schema::Schema,
};

const VALUE_BYTES_MAX: i32 = 64 << 20;
const READ_ONLY: &str = "a mirror takes only one SELECT; change data by a call to its process";

/// The result of a query, before it has the user's types.
#[derive(Debug, PartialEq)]
pub(crate) struct RawRows {
    pub(crate) columns: Vec<ResultColumn>,
    pub(crate) rows: Vec<Vec<Cell>>,
    pub(crate) total: u64,
    pub(crate) unreadable: u64,
}

#[derive(Debug, PartialEq)]
pub(crate) struct ResultColumn {
    pub(crate) name: String,
    /// It is `Any` for an expression.
    pub(crate) kind: ColumnKind,
}

pub(super) struct Reader {
    schema: Arc<Schema>,
    connection: Connection,
    /// It is set if the connection is limited to one tenant at a time.
    tenant: Option<CurrentTenant>,
    /// Why the authorizer or a limit has stopped the last statement.
    refusal: Arc<Mutex<Option<ReadError>>>,
    /// The rows that the last query has read without an index.
    pub(super) scanned: u64,
}

pub(super) enum ReadError {
    Invalid(String),
    TimedOut,
    Damaged,
    Failed(String),
}

impl Reader {
    pub(super) fn new(
        schema: &Arc<Schema>,
        mut connection: Connection,
        access: &Access,
        clock: &NodeClock,
    ) -> Result<Reader, ReadError> {
        let tenant = match access {
            Access::Tenant(_) => Some(CurrentTenant::limit(&connection, schema)?),
            Access::All => None,
        };
        connection.execute_batch("PRAGMA query_only = ON")?;
        connection.set_limit(Limit::SQLITE_LIMIT_LENGTH, VALUE_BYTES_MAX)?;
        if clock.is_virtual() {
            use_clock(&connection, clock)?;
        }
        let refusal = Arc::new(Mutex::new(None));
        let last_refusal = refusal.clone();
        let checked_schema = schema.clone();
        connection.authorizer(Some(move |context: AuthContext<'_>| {
            let Some(reason) = refusal_of(&checked_schema, context.action) else {
                return Authorization::Allow;
            };
            *last_refusal.lock() = Some(ReadError::Invalid(reason));
            Authorization::Deny
        }))?;
        Ok(Reader { schema: schema.clone(), connection, tenant, refusal, scanned: 0 })
    }

    /// Whether it can run a query with this access now.
    pub(super) fn serves(&self, access: &Access) -> bool {
        self.tenant.is_some() == matches!(access, Access::Tenant(_))
    }

    /// Whether its last transaction has ended.
    pub(super) fn is_reusable(&self) -> bool {
        self.connection.is_autocommit()
    }

    /// Compiles a query without running it.
    pub(super) fn describe(&self, sql: &str) -> Result<Vec<ResultColumn>, ReadError> {
        let columns = self.prepare(sql).map(|statement| self.columns_of(&statement));
        self.with_refusal(columns)
    }

    /// The rows, their total and the gap are of one moment.
    pub(super) fn read(
        &mut self,
        job: &Job,
        limits: Limits,
    ) -> Result<(RawRows, Option<FoundGap>), ReadError> {
        assert!(self.serves(&job.access), "a tenant's query runs only on a limited connection");
        if let (Some(current), Access::Tenant(tenant)) = (&self.tenant, &job.access) {
            current.set(tenant.clone());
        }
        self.connection.prepare_cached("BEGIN")?.execute([])?;
        let result = self.read_in_transaction(job, limits);
        self.connection.progress_handler(0, None::<fn() -> bool>)?;
        if !self.connection.is_autocommit() {
            self.connection.prepare_cached("ROLLBACK")?.execute([])?;
        }
        self.with_refusal(result)
    }

    fn read_in_transaction(
        &mut self,
        job: &Job,
        limits: Limits,
    ) -> Result<(RawRows, Option<FoundGap>), ReadError> {
        let Job { request, bound, interest, summary, .. } = job;
        let mut gap = None;
        if request.gaps != Gaps::Allowed {
            gap = find_gap(
                &self.connection,
                &self.schema,
                summary,
                &interest.tables,
                interest.tenant.as_deref(),
            )?;
        }
        self.enforce(limits)?;
        let mut statement = self.prepare(&bound.sql)?;
        let rows = self.read_rows(&mut statement, job);
        let scans = [StatementStatus::FullscanStep, StatementStatus::AutoIndex];
        let scanned = scans.map(|status| u64::from(statement.reset_status(status).cast_unsigned()));
        let columns = self.columns_of(&statement);
        drop(statement);
        self.scanned = scanned.into_iter().sum();
        let rows = rows?;
        let mut total = rows.len() as u64;
        if let Some(count) = &bound.count
            && let [Cell::Integer(all)] = self.read_rows(&mut *self.prepare(count)?, job)?.concat()[..]
        {
            total = all.cast_unsigned();
        }
        Ok((RawRows { columns, rows, total, unreadable: summary.unreadable }, gap))
    }

    fn enforce(&mut self, mut limits: Limits) -> rusqlite::Result<()> {
        let refusal = self.refusal.clone();
        let should_stop = move || {
            let Err(exceeded) = limits.check() else { return false };
            *refusal.lock() = Some(exceeded.into());
            true
        };
        self.connection.progress_handler(CHECKED_STEPS.into(), Some(should_stop))
    }

    fn prepare(&self, sql: &str) -> Result<CachedStatement<'_>, ReadError> {
        let statement = self.connection.prepare_cached(sql)?;
        if statement.column_count() == 0 || !statement.readonly() {
            return Err(ReadError::Invalid(READ_ONLY.to_owned()));
        }
        Ok(statement)
    }

    fn columns_of(&self, statement: &Statement<'_>) -> Vec<ResultColumn> {
        let describe = |column: rusqlite::Column<'_>| ResultColumn {
            // An expression without an alias is named by its text, to which a collation may have been added.
            name: column.name().split(" COLLATE throng_").next().unwrap_or_default().to_owned(),
            kind: self.schema.kind_of(column.decl_type()),
        };
        statement.columns().map(describe).collect()
    }

    fn read_rows(&self, statement: &mut Statement<'_>, job: &Job) -> Result<Vec<Vec<Cell>>, ReadError> {
        for (index, cell) in job.bound.cells.iter().enumerate().take(statement.parameter_count()) {
            statement.raw_bind_parameter(index + 1, cell)?;
        }
        let bytes_max = job.request.bytes_max;
        let columns = statement.column_count();
        let mut found = statement.raw_query();
        let mut rows = Vec::new();
        let mut bytes = 0;
        while rows.len() < job.request.rows_max
            && let Some(row) = found.next().map_err(|error| self.without_values(error.into()))?
        {
            let mut cells = Vec::with_capacity(columns);
            for column in 0..columns {
                let cell = Cell::from(row.get_ref(column)?);
                bytes += size_of::<Cell>() + cell.as_text().map_or(0, str::len);
                if bytes > bytes_max {
                    let cause = format!("the result exceeds `bytes_max`, {bytes_max} bytes; add a LIMIT");
                    return Err(ReadError::Invalid(cause));
                }
                cells.push(cell);
            }
            rows.push(cells);
        }
        Ok(rows)
    }

    /// SQLite may try a condition on another tenant's row first, and some of its errors quote the value.
    fn without_values(&self, error: ReadError) -> ReadError {
        match error {
            ReadError::Invalid(cause) if self.tenant.is_some() => {
                ReadError::Invalid(cause.split(['\'', '"']).next().unwrap_or_default().to_owned())
            }
            error => error,
        }
    }

    fn with_refusal<T>(&self, result: Result<T, ReadError>) -> Result<T, ReadError> {
        let refusal = self.refusal.lock().take();
        result.map_err(|error| refusal.unwrap_or(error))
    }
}

impl From<Exceeded> for ReadError {
    fn from(exceeded: Exceeded) -> ReadError {
        match exceeded {
            Exceeded::Time => ReadError::TimedOut,
            Exceeded::TemporaryBytes(limit) => ReadError::Invalid(format!(
                "sorting needs more than {} MiB of temporary files; add the condition of each join, an index, or \
                 a higher `bytes_max`",
                limit >> 20
            )),
        }
    }
}

impl From<rusqlite::Error> for ReadError {
    fn from(error: rusqlite::Error) -> ReadError {
        match error.sqlite_error_code() {
            Some(ErrorCode::OperationInterrupted) => ReadError::TimedOut,
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => ReadError::Damaged,
            None | Some(ErrorCode::Unknown | ErrorCode::TooBig | ErrorCode::TypeMismatch) => {
                ReadError::Invalid(describe(&error))
            }
            Some(_) => ReadError::Failed(error.to_string()),
        }
    }
}

/// A pragma takes effect when it is compiled. FTS5 itself asks for the `data_version`.
fn refusal_of(schema: &Schema, action: AuthAction<'_>) -> Option<String> {
    match action {
        AuthAction::Pragma { pragma_name: "data_version" | "table_info", .. } => None,
        AuthAction::Attach { .. } | AuthAction::Pragma { .. } => Some(READ_ONLY.to_owned()),
        AuthAction::Function { function_name: name @ ("snippet" | "highlight") } => {
            Some(format!("`{name}` would show folded words; select a copy of the text instead"))
        }
        AuthAction::Read { table_name, column_name } => {
            let column = schema.tables[schema.index_of(table_name)?]
                .columns
                .iter()
                .find(|column| column.name == column_name)?;
            matches!(column.kind, ColumnKind::Words | ColumnKind::Scope).then(|| {
                format!(
                    "`{table_name}.{column_name}` has folded words, which only \
                     `{table_name}(search_words(?))` can use; to select or compare a value, put it into \
                     an UNINDEXED column"
                )
            })
        }
        _ => None,
    }
}
