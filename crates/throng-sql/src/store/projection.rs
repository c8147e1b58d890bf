//! Projections into SQL tables, which commit their position in their own SQL transaction (U27).

use std::{any::type_name, collections::BTreeSet, error::Error, iter, time::Duration};

use sqlx::{
    Connection, Executor, PgConnection, PgTransaction, Postgres, Row, error::DatabaseError,
    postgres::PgArguments, query::Query,
};
use throng_durable::{
    __private::{Advance, Checkpoint, ExternalModel, Failure, Feed, ModelFuture, ModelInput},
    StoreError,
    events::{Aggregate, Aggregates, ErasedAggregate, ProjectionResult, Projector, RecordedEvent},
};
use throng_runtime::__private::warn_limited;
use tokio::{sync::Mutex, time::timeout};

use super::session::{READ_ONLY, Session, column, time_limit};
use crate::Database;

/// The SQL that creates the table with the positions of [SQL projections](projector).
///
/// A projector runs it if the table is missing. Put it into a migration if the program's user may not create
/// tables.
pub const PROJECTIONS_SCHEMA: &str = include_str!("projections.sql");

/// Earlier users of the connection may have changed its settings. The server ends the transaction of a node
/// that is frozen or cut off, so that another node gets the row of the position. It ends a wait for a lock
/// before this node gives up, so that abandoned transactions do not pile up. `READ WRITE` only overrides
/// the earlier users: the last statement applies the setting of the database or the role.
const BEGIN: &str = "BEGIN READ WRITE; SET LOCAL SESSION AUTHORIZATION DEFAULT; SET LOCAL role TO DEFAULT;
    SET LOCAL search_path TO DEFAULT; SET LOCAL statement_timeout TO DEFAULT; SET LOCAL synchronous_commit TO DEFAULT;
    SET LOCAL idle_in_transaction_session_timeout = '10s'; SET LOCAL tcp_user_timeout = '10s'; SET LOCAL lock_timeout = '5s';
    SET LOCAL throng.is_projecting = on; SET LOCAL default_transaction_read_only TO DEFAULT;
    SELECT set_config('transaction_read_only', current_setting('default_transaction_read_only'), true)";
/// Whether the transaction of `BEGIN` is still open. It fails if a statement of that transaction has failed.
const IS_OPEN: &str = "SELECT current_setting('throng.is_projecting', true) IS NOT DISTINCT FROM 'on'";
const READ: &str = "SELECT position, fingerprint
    FROM unnest($1::text[]) WITH ORDINALITY wanted(name, number) JOIN throng_projections USING (name)
    ORDER BY number";
const CREATE: &str = "INSERT INTO throng_projections (name) SELECT unnest($1::text[]) ON CONFLICT DO NOTHING";
const MOVE: &str = "UPDATE throng_projections p SET position = to_position, fingerprint = to_fingerprint
    FROM unnest($1::text[], $2::int8[], $3::int8[], $4::int8[], $5::int8[])
        advance(name, from_position, from_fingerprint, to_position, to_fingerprint)
    WHERE p.name = advance.name AND position = from_position
        AND fingerprint IS NOT DISTINCT FROM from_fingerprint";
const TAKE_TURN: &str = "SELECT pg_advisory_xact_lock(hashtext('throng_projections'), hashtext($1))";
const RESET: &str = "UPDATE throng_projections SET position = 0, fingerprint = NULL WHERE name = ANY($1)";

/// Without these limits, a connection that has gone silent would hold up the projector for ever.
const PROJECT_TIMEOUT: Duration = Duration::from_secs(60);
const CLEAR_TIMEOUT: Duration = Duration::from_secs(600);

/// The errors for which no event is to blame: a lost connection, a server that became a replica, a deadlock
/// or a failure to serialize, a lack of resources, a timeout of a lock or a statement, and a failure of the
/// server's system.
const PASSING_CODES: [&str; 7] = ["080", READ_ONLY, "40", "53", "55P03", "57014", "58"];
/// The errors that later events would get too: a missing table, column, function, schema or right, a
/// statement that the table does not support or is not ready for, a column that has become required, an
/// argument of another type, a sequence at its end, and damaged data.
const GENERAL_CODES: [&str; 8] = ["42", "3F", "0A", "55000", "23502", "22P03", "2200H", "XX"];
/// The error with which the server ends a transaction that was idle for too long.
const IDLE: &str = "25P03";
/// The error of each statement after a failed statement of the same transaction.
const ABORTED: &str = "25P02";
const DEADLOCK: &str = "40P01";

/// The statements that keep SQL tables in step with the events of one kind of aggregate. The example is at
/// [`projector`].
pub trait SqlProjection: Send + Sync + 'static {
    /// The aggregate whose events it follows.
    type Aggregate: Aggregate;

    /// Writes the effects of one event, in a transaction that it must not end.
    ///
    /// It can run again for an event whose transaction was rolled back, so it should have no other effects.
    /// It may take a minute, and leave the connection idle for 10 s. `connection.begin()` makes a savepoint.
    /// For a [sharded](Aggregates::sharded) kind, transactions of several nodes run at the same time.
    ///
    /// # Errors
    ///
    /// The event is tried again. The fifth error stops the projector, unless the database was at fault.
    ///
    /// # Cancel safety
    ///
    /// The future is dropped when the projector ends, and the transaction is then rolled back.
    fn project(
        &self,
        recorded: &RecordedEvent<<Self::Aggregate as Aggregate>::Event>,
        connection: &mut PgConnection,
    ) -> impl Future<Output = ProjectionResult> + Send;

    /// Removes the rows of an [erased](Aggregates::erase) aggregate. By default it only logs a warning.
    ///
    /// In a rebuild, or after a forced erasure, it also gets aggregates whose events `project` has not seen.
    ///
    /// # Errors
    ///
    /// As for `project`.
    ///
    /// # Cancel safety
    ///
    /// As for `project`.
    fn on_erased(
        &self,
        erased: &ErasedAggregate,
        connection: &mut PgConnection,
    ) -> impl Future<Output = ProjectionResult> + Send {
        let _ = (erased, connection);
        let advice = "implement `SqlProjection::on_erased`, or rebuild the projection";
        warn_limited(type_name::<Self>(), "a projection may keep data of an erased aggregate", &advice);
        async { Ok(()) }
    }

    /// Removes all that [`project`](Self::project) has written, for a [rebuild](Projector::rebuild). It may
    /// take ten minutes.
    ///
    /// # Errors
    ///
    /// As for `project`.
    ///
    /// # Cancel safety
    ///
    /// As for `project`.
    fn clear(&self, connection: &mut PgConnection) -> impl Future<Output = ProjectionResult> + Send;
}

/// Makes a projector into SQL tables, which have to exist. The aggregates may be in any store.
///
/// The name is as in [`Projector::tables`], and no other store has a projector of this name in the database.
/// After a wait for the projector, read with [`Database::read_latest`].
///
/// ```
/// # use throng_durable::events::{Aggregate, Commands};
/// # #[derive(Default, serde::Serialize, serde::Deserialize)] struct Account;
/// # #[derive(serde::Serialize, serde::Deserialize)] struct Booked { cents: i64 }
/// # impl Aggregate for Account {
/// #     const KIND: &'static str = "account";
/// #     type Event = Booked;
/// #     fn apply(&mut self, _: &Booked) {}
/// #     fn commands(_: &mut Commands<'_, Self>) {}
/// # }
/// # use throng_durable::events::{Aggregates, ProjectionResult, Projector, RecordedEvent};
/// # use throng_sql::{Database, SqlProjection, sqlx::{self, PgConnection}};
/// struct Bookings;
///
/// impl SqlProjection for Bookings {
///     type Aggregate = Account;
///
///     async fn project(&self, recorded: &RecordedEvent<Booked>, db: &mut PgConnection) -> ProjectionResult {
///         let insert = sqlx::query("INSERT INTO bookings VALUES ($1, $2)");
///         insert.bind(&recorded.id).bind(recorded.event.cents).execute(db).await?;
///         Ok(())
///     }
///
///     async fn clear(&self, db: &mut PgConnection) -> ProjectionResult {
///         sqlx::query("TRUNCATE bookings").execute(db).await?;
///         Ok(())
///     }
/// }
///
/// fn bookings(accounts: &Aggregates<Account>, db: &Database) -> Projector {
///     throng_sql::projector("bookings", accounts, db, Bookings)
/// }
/// ```
pub fn projector<P: SqlProjection>(
    name: &str,
    aggregates: &Aggregates<P::Aggregate>,
    database: &Database,
    projection: P,
) -> Projector {
    let position = Position { name: name.to_owned(), database: database.clone() };
    Projector::external(name, aggregates, SqlModel { position, projection, attempts: Mutex::default() })
}

struct SqlModel<P> {
    position: Position,
    projection: P,
    /// A transaction holds the lock, so that the partitions on one node do not exhaust the pool.
    attempts: Mutex<Attempts>,
}

/// What this node has learned from earlier transactions.
#[derive(Default)]
struct Attempts {
    /// Whether a partition has had a deadlock. The partitions then share rows, and so take turns.
    takes_turns: bool,
    /// The first feed of each transaction that runs or has failed. Its next attempt has the same first feed.
    /// A table may then have been altered after its statements were prepared. The error does not tell,
    /// because the application may have replaced it or panicked.
    unfinished: BTreeSet<Option<Feed>>,
}

/// The rows of one projection, one for each feed.
struct Position {
    name: String,
    database: Database,
}

/// What a transaction does.
enum Work<'a, E> {
    Project(&'a [ModelInput<E>], &'a [Advance]),
    Clear(&'a [Feed]),
}

type Update = Query<'static, Postgres, PgArguments>;
type EventOf<P> = <<P as SqlProjection>::Aggregate as Aggregate>::Event;

impl<P: SqlProjection> ExternalModel<EventOf<P>> for SqlModel<P> {
    fn checkpoints<'a>(&'a self, feeds: &'a [Feed]) -> ModelFuture<'a, Vec<(Feed, Checkpoint)>> {
        Box::pin(async { self.position.read(feeds).await.map_err(of_database) })
    }

    fn project<'a>(
        &'a self,
        events: &'a [ModelInput<EventOf<P>>],
        advances: &'a [Advance],
    ) -> ModelFuture<'a, ()> {
        Box::pin(self.commit(Work::Project(events, advances)))
    }

    fn clear<'a>(&'a self, feeds: &'a [Feed]) -> ModelFuture<'a, ()> {
        Box::pin(async {
            self.checkpoints(feeds).await?;
            self.commit(Work::Clear(feeds)).await
        })
    }
}

impl<P: SqlProjection> SqlModel<P> {
    /// Dropping the connection rolls the transaction back.
    async fn commit(&self, work: Work<'_, EventOf<P>>) -> Result<(), Failure> {
        let mut attempts = self.attempts.lock().await;
        let database = &self.position.database;
        let mut connection = database.write().await.map_err(unavailable)?;
        let lost = database.primary_lost(&connection);
        let limit = time_limit(database);
        let transaction = async {
            let first_feed = work.first_feed();
            if !attempts.unfinished.insert(first_feed) {
                within(limit, connection.clear_cached_statements()).await?.map_err(unavailable)?;
            }
            let (update, rows) = self.position.update(&work);
            let mut transaction = within(limit, begin(&mut connection, update, rows)).await??;
            if attempts.takes_turns {
                let turn = sqlx::query(TAKE_TURN).bind(&self.position.name).execute(&mut *transaction);
                within(limit, turn).await?.map_err(unavailable)?;
            }
            let result = self.run(work, &mut transaction).await?;
            if let Err(error) = within(limit, end(transaction, result)).await?? {
                attempts.takes_turns |= first_feed != Some(Feed::Common) && has_code(&*error, &[DEADLOCK]);
                let is_connected = within(limit, connection.ping()).await?.is_ok();
                return Err(blame(&*error, is_connected));
            }
            attempts.unfinished.remove(&first_feed);
            Ok(())
        };
        let result = tokio::select! {
            biased;
            result = transaction => result,
            error = lost => Err(unavailable(error)),
        };
        if matches!(result, Err(Failure::Unavailable(_))) {
            connection.retire();
        }
        result
    }

    /// Returns the application's result.
    async fn run(
        &self,
        work: Work<'_, EventOf<P>>,
        connection: &mut PgConnection,
    ) -> Result<ProjectionResult, Failure> {
        let Work::Project(events, _) = work else {
            return within(CLEAR_TIMEOUT, self.projection.clear(connection)).await;
        };
        for event in events {
            let projected = async {
                match event {
                    ModelInput::Event(recorded) => self.projection.project(recorded, connection).await,
                    ModelInput::Erased(erased) => self.projection.on_erased(erased, connection).await,
                }
            };
            if let Err(error) = within(PROJECT_TIMEOUT, projected).await? {
                return Ok(Err(error));
            }
        }
        Ok(Ok(()))
    }
}

impl<E> Work<'_, E> {
    fn first_feed(&self) -> Option<Feed> {
        match self {
            Work::Project(_, advances) => advances.first().map(|advance| advance.feed),
            Work::Clear(feeds) => feeds.first().copied(),
        }
    }
}

impl Position {
    /// Creates the table and the rows if they are missing.
    async fn read(&self, feeds: &[Feed]) -> Result<Vec<(Feed, Checkpoint)>, StoreError> {
        let names = self.row_names(feeds.iter().copied());
        let mut session = Session::begin(&self.database).await?;
        let rows = match session.fetch(sqlx::query(READ).bind(&names)).await {
            Ok(rows) if rows.len() == feeds.len() => rows,
            _ => {
                session.restart().await?;
                session.create_schema("throng_projections", PROJECTIONS_SCHEMA).await?;
                session.fetch(sqlx::query(CREATE).bind(&names)).await?;
                session.fetch(sqlx::query(READ).bind(&names)).await?
            }
        };
        session.finish().await?;
        if rows.len() != feeds.len() {
            return Err(StoreError::unavailable("the projection's row in `throng_projections` was deleted"));
        }
        let mut checkpoints = Vec::new();
        for (feed, row) in feeds.iter().zip(&rows) {
            let position = column::<i64>(row, 0)?.cast_unsigned();
            let fingerprint = column::<Option<i64>>(row, 1)?.map(i64::cast_unsigned);
            checkpoints.push((*feed, Checkpoint { position, fingerprint }));
        }
        Ok(checkpoints)
    }

    /// The statement that moves the positions, and the number of rows that it has to change.
    fn update<E>(&self, work: &Work<'_, E>) -> (Update, usize) {
        match work {
            Work::Clear(feeds) => {
                (sqlx::query(RESET).bind(self.row_names(feeds.iter().copied())), feeds.len())
            }
            Work::Project(_, advances) => {
                let numbers = |number: fn(&Advance) -> Option<u64>| {
                    Vec::from_iter(advances.iter().map(|advance| number(advance).map(u64::cast_signed)))
                };
                let update = sqlx::query(MOVE)
                    .bind(self.row_names(advances.iter().map(|advance| advance.feed)))
                    .bind(numbers(|advance| Some(advance.from.position)))
                    .bind(numbers(|advance| advance.from.fingerprint))
                    .bind(numbers(|advance| Some(advance.to.position)))
                    .bind(numbers(|advance| advance.to.fingerprint));
                (update, advances.len())
            }
        }
    }

    /// The name of a projector has no tab, so the row of a slot belongs to no other projector.
    fn row_names(&self, feeds: impl Iterator<Item = Feed>) -> Vec<String> {
        let row_name = |feed| match feed {
            Feed::Common => self.name.clone(),
            Feed::Slot(slot) => format!("{}\t{slot}", self.name),
        };
        feeds.map(row_name).collect()
    }
}

/// Begins a transaction that moves positions, and so holds the locks of their rows.
async fn begin(
    connection: &mut PgConnection,
    update: Update,
    rows: usize,
) -> Result<PgTransaction<'_>, Failure> {
    // sqlx has to know of the transaction, or the application's `begin` and `commit` would end it.
    let mut transaction = connection.begin_with(BEGIN).await.map_err(unavailable)?;
    let moved = update.execute(&mut *transaction).await.map_err(unavailable)?;
    if moved.rows_affected() == rows as u64 {
        return Ok(transaction);
    }
    // Some of the rows may have moved, and their locks would hold up the other runner.
    transaction.rollback().await.map_err(unavailable)?;
    Err(Failure::Conflict)
}

/// Commits if the application has succeeded. Returns its result, or that of the commit.
async fn end(
    mut transaction: PgTransaction<'_>,
    result: ProjectionResult,
) -> Result<ProjectionResult, Failure> {
    let is_open = transaction.fetch_one(IS_OPEN).await.and_then(|row| row.try_get(0));
    Ok(match (is_open, result) {
        (Ok(false), _) => {
            let cause = "the projection's code has ended the transaction, so its tables may be \
                 inconsistent; remove the COMMIT or ROLLBACK, and rebuild the projection";
            return Err(Failure::Damaged(cause.to_owned()));
        }
        (_, Err(error)) => Err(error),
        // A COMMIT would roll back, and report success.
        (Err(error), Ok(())) if has_code(&error, &[ABORTED]) => {
            Err("an SQL statement failed, and the projection ignored its error; return the error, or use a \
             savepoint"
                .into())
        }
        (Err(error), Ok(())) => Err(error.into()),
        (Ok(true), Ok(())) => transaction.commit().await.map_err(Into::into),
    })
}

/// Decides whether the events or the database are at fault.
fn blame(error: &(dyn Error + 'static), is_connected: bool) -> Failure {
    if !has_code(error, &[IDLE]) && (!is_connected || has_code(error, &PASSING_CODES)) {
        unavailable(error)
    } else if has_code(error, &GENERAL_CODES) || has_other_columns(error) {
        Failure::Misconfigured(error.to_string())
    } else {
        Failure::Failed(error.to_string())
    }
}

/// Whether an error or one of its causes is from the server, with a code that has one of these beginnings.
fn has_code(error: &(dyn Error + 'static), beginnings: &[&str]) -> bool {
    // A transparent wrapper hides the `sqlx::Error`, but not its source.
    let mut codes = causes(error).filter_map(|error| error.downcast_ref::<Box<dyn DatabaseError>>()?.code());
    codes.any(|code| beginnings.iter().any(|beginning| code.starts_with(beginning)))
}

/// Whether a result lacks a column that the application reads, or has it with another type.
fn has_other_columns(error: &(dyn Error + 'static)) -> bool {
    use sqlx::Error::{ColumnDecode, ColumnIndexOutOfBounds, ColumnNotFound, TypeNotFound};
    causes(error).any(|error| match error.downcast_ref() {
        Some(ColumnNotFound(_) | ColumnIndexOutOfBounds { .. } | TypeNotFound { .. }) => true,
        Some(ColumnDecode { source, .. }) => source.to_string().starts_with("mismatched types"),
        _ => false,
    })
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    iter::successors(Some(error), |&error| error.source())
}

async fn within<T>(limit: Duration, work: impl Future<Output = T>) -> Result<T, Failure> {
    timeout(limit, work)
        .await
        .map_err(|_| unavailable(format!("a step of the projection's transaction timed out after {limit:?}")))
}

/// The text of a [`StoreError`] would blame the store, which may be elsewhere.
fn of_database(error: StoreError) -> Failure {
    match error {
        StoreError::Unavailable(cause) => {
            unavailable(format!("the projection's database is unavailable: {cause}"))
        }
        other => unavailable(other),
    }
}

fn unavailable(error: impl ToString) -> Failure {
    Failure::Unavailable(error.to_string())
}
