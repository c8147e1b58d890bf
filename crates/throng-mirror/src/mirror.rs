//! The handle of a mirror, and its process.

use std::{
    error::Error,
    fmt,
    path::{Path, PathBuf},
    sync::{Arc, Weak},
};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use serde::{Serialize, de::DeserializeOwned};
use throng_durable::{__private::store_local, queries::QueryError};
use throng_runtime::{
    ChildSpec, Ctx, Exit, GenServer, Init, IntoChild, ProcessId, readiness::ReadinessCheck,
};
use tokio::time::{Instant, timeout};

use crate::{
    MirrorBuilder, MirrorError, SqlQuery,
    backup_check::{self, SourceGaps},
    console,
    datum::Datum,
    declared::{self, Argument, DeclaredQuery},
    definition::Definition,
    file::Location,
    follower,
    query::{Queries, Request},
    state::{LAG_MAX, Shared},
    status,
};

/// A copy of durable states in SQLite, for filters, joins, text search and reports. Cloning gives another
/// handle.
///
/// Each node has its own file, and computes it from the store. A query sees every call that was answered
/// before it, on any node. Supervise the mirror after its store, or add it with `App::mirror`.
///
/// ```
/// # use throng_durable::{Durable, Persist};
/// # use throng_mirror::{Mirror, query};
/// # async fn example(node: throng_runtime::Node, carts: Durable<impl Persist<State = Vec<String>>, u64>)
/// # -> Result<(), Box<dyn std::error::Error>> {
/// let shop = Mirror::builder("shop", "CREATE TABLE items (cart INTEGER, name TEXT)")
///     .states(&carts, |id, items, rows| {
///         for item in items {
///             rows.insert("items", (id, item));
///         }
///     })
///     .build("data/mirrors")?;
/// node.start(&shop).await?;
/// let with_tea = query!(shop, u64, "SELECT cart FROM items WHERE name = ?", "tea").all().await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Mirror {
    pub(crate) queries: Arc<Queries>,
    folder: Arc<PathBuf>,
}

/// The process of a [`Mirror`] in a supervision tree.
#[derive(Debug)]
pub struct MirrorServer {
    follower: ProcessId,
}

/// The mirrors that were built on one store.
#[derive(Default)]
struct Definitions(Mutex<Vec<Weak<Definition>>>);

/// Marks a mirror as running, until it is dropped.
struct Running(Arc<Queries>);

impl Mirror {
    /// Begins a mirror. The schema is SQL that creates its tables, indexes and views.
    pub fn builder(name: &str, schema: &str) -> MirrorBuilder {
        MirrorBuilder::new(name, schema)
    }

    pub(crate) fn new(definition: Definition, folder: &Path) -> Mirror {
        let queries = Arc::new(Queries::new(Shared::new(definition)));
        status::register(&queries);
        let definition = &queries.shared.definition;
        let built = store_local::<Definitions>(&definition.store);
        built.0.lock().retain(|other| other.strong_count() > 0);
        built.0.lock().push(Arc::downgrade(definition));
        Mirror { queries, folder: Arc::new(folder.to_owned()) }
    }

    /// Begins a query whose rows are structs with the names of the columns, tuples, or single values.
    ///
    /// The parameters are `()`, one value, a tuple for `?` and `?1`, or a struct for `:name`. The SQL is a
    /// constant, so that no text of a user can become a part of it.
    ///
    /// Prefer [`query!`](crate::query!), whose queries are checked before they run.
    pub fn query<T: DeserializeOwned>(&self, sql: &'static str, parameters: impl Serialize) -> SqlQuery<T> {
        self.query_unchecked(sql, parameters)
    }

    /// As [`query`](Self::query), with SQL that the program has put together. Use only constant parts for it.
    pub fn query_unchecked<T: DeserializeOwned>(&self, sql: &str, parameters: impl Serialize) -> SqlQuery<T> {
        SqlQuery::new(&self.queries, Request::new(sql, Datum::of(&parameters)))
    }

    /// For [`query!`](crate::query!).
    #[doc(hidden)]
    pub fn query_declared<T: DeserializeOwned>(
        &self,
        query: &DeclaredQuery,
        arguments: impl IntoIterator<Item = Argument>,
    ) -> SqlQuery<T> {
        SqlQuery::new(&self.queries, Request::new(query.sql, query.parameters(arguments)))
    }

    /// Checks each [`query!`](crate::query!) of the program: its SQL, its parameters and the type of its
    /// rows.
    ///
    /// It needs no data, and the mirror need not run. A query may also fit another mirror of the same store.
    ///
    /// # Errors
    ///
    /// It names the file, the line and the mistake of each query that does not fit.
    pub fn check_queries(&self) -> Result<(), MirrorError> {
        let own = &self.queries.shared.definition;
        let mut mirrors = vec![own.clone()];
        let built = store_local::<Definitions>(&own.store).0.lock().clone();
        mirrors.extend(built.iter().filter_map(Weak::upgrade).filter(|other| !Arc::ptr_eq(other, own)));
        let cause = match declared::mistakes(&mirrors) {
            Ok(mistakes) if mistakes.is_empty() => return Ok(()),
            Ok(mistakes) => format!("these queries do not fit it:\n  {}", mistakes.join("\n  ")),
            Err(cause) => cause,
        };
        Err(MirrorError { mirror: own.name.to_string(), cause })
    }

    /// For `check-data`: the sources of which a backup file has values that would get no rows. It blocks.
    #[doc(hidden)]
    pub fn gaps_in_backup(&self, path: &Path) -> Result<Vec<SourceGaps>, Box<dyn Error + Send + Sync>> {
        backup_check::gaps(&self.queries.shared.definition, path)
    }

    /// Waits until the mirror has all calls that were answered so far, also while it is being built.
    ///
    /// A store can be written faster than a mirror follows. So an import calls this after each thousand
    /// calls.
    ///
    /// # Errors
    ///
    /// [`MirrorUnavailable`](QueryError::MirrorUnavailable) after 30 s, if the mirror is not running, or its
    /// store or its disk fails.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn catch_up(&self) -> Result<(), QueryError> {
        match self.queries.shared.servers.get() {
            Some(servers) => servers().await.map_err(|cause| self.queries.shared.unavailable(cause)),
            None => self.queries.shared.catch_up().await,
        }
    }

    /// For the node of a command: the mirror is built only if it is queried, and [`catch_up`](Self::catch_up)
    /// waits for the mirrors of the servers instead.
    #[doc(hidden)]
    pub fn leave_to_servers(
        &self,
        catch_up: impl Fn() -> BoxFuture<'static, Result<(), String>> + Send + Sync + 'static,
    ) {
        self.queries.shared.servers.get_or_init(|| Box::new(catch_up));
    }
}

impl fmt::Debug for Mirror {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Mirror").field(&self.queries.shared.definition.name).finish()
    }
}

impl GenServer for MirrorServer {
    type Args = Mirror;

    async fn init(Mirror { queries, folder }: Mirror, ctx: &mut Ctx<Self>) -> Init<Self> {
        let shared = queries.shared.clone();
        let label = format!("mirror {}", shared.definition.name);
        // After a kill, the earlier follower ends a moment later than its server.
        let has_ended = shared.state.until(|state| state.started_at.is_none().then_some(()));
        timeout(LAG_MAX, has_ended)
            .await
            .map_err(|_| std::io::Error::other(format!("the {label} is supervised twice")))?;
        let location = Location::lock(&shared.definition, &folder).await?;
        let readiness = ReadinessCheck::new(ctx.node(), label.clone());
        shared.state.modify(|state| {
            state.started_at = Some(Instant::now());
            state.start_progress_at = state.started_at;
        });
        console::register(&queries);
        let running = Running(queries);
        let follower = ctx.spawn_link(async move |ctx| {
            ctx.set_label(label);
            if shared.servers.get().is_some() {
                shared.until_requested().await;
            }
            // The readers close first, so that the writer can merge and delete its log.
            tokio::join!(biased; running.keep_watching(), follower::run(&shared, location, readiness));
        });
        Ok(MirrorServer { follower })
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        ctx.unlink(self.follower);
        ctx.exit(self.follower, Exit::Shutdown);
        ctx.node().wait(self.follower).await;
    }
}

impl IntoChild for &Mirror {
    type Server = MirrorServer;

    fn into_child(self) -> ChildSpec<MirrorServer> {
        MirrorServer::child(self.clone()).id(format!("mirror {}", self.queries.shared.definition.name))
    }
}

impl Running {
    async fn keep_watching(self) {
        tokio::join!(biased; self.0.keep_watching(), self.0.keep_closing_readers());
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.shared.state.modify(|state| {
            state.close_file();
            state.started_at = None;
        });
        self.0.stop();
    }
}
