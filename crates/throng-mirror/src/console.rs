//! The operations of `throng sql`.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Weak, atomic::Ordering::SeqCst},
    time::Duration,
};

use parking_lot::Mutex;
use serde_json::Value;
use throng_durable::{__private::store_local, Store, queries::QueryError};

use crate::{
    cell::Cell,
    datum::Datum,
    query::{Gaps, Queries, Request, Tenants},
};

const RESULT_BYTES_MAX: usize = 256 << 20;

#[derive(Default)]
struct StoreMirrors(Mutex<BTreeMap<Arc<str>, Weak<Queries>>>);

/// The rows of a query, whose cells are null, numbers or texts.
#[derive(Debug, PartialEq)]
pub struct ResultSet {
    /// The names of the columns.
    pub columns: Vec<String>,
    /// The rows.
    pub rows: Vec<Vec<Value>>,
    /// As in [`SqlRows`](crate::SqlRows).
    pub unreadable: u64,
}

/// A mirror that this node has started.
pub struct StartedMirror(Arc<Queries>);

pub(crate) fn register(queries: &Arc<Queries>) {
    let definition = &queries.shared.definition;
    store_local::<StoreMirrors>(&definition.store)
        .0
        .lock()
        .insert(definition.name.clone(), Arc::downgrade(queries));
}

impl StartedMirror {
    /// The mirror of this name, or the only mirror of the store.
    ///
    /// # Errors
    ///
    /// There is no such mirror.
    pub fn find(store: &Store, name: Option<&str>) -> Result<StartedMirror, String> {
        let all = store_local::<StoreMirrors>(store).0.lock().clone();
        let named = all.iter().filter(|(known, _)| name.is_none_or(|name| *name == ***known));
        match &Vec::from_iter(named.filter_map(|(_, queries)| queries.upgrade()))[..] {
            [only] => Ok(StartedMirror(only.clone())),
            _ if all.is_empty() => Err("this node runs no mirror; add `.mirror(…)` to its `App`".to_owned()),
            _ => Err(format!("choose one of the mirrors {:?} with `--mirror`", all.keys())),
        }
    }

    /// The SQL that creates its tables.
    pub fn schema(&self) -> &str {
        &self.0.shared.definition.schema.sql
    }

    /// Runs a query that an operator has typed, on the rows of all tenants.
    ///
    /// # Errors
    ///
    /// As [`SqlQuery::all`](crate::SqlQuery::all).
    ///
    /// # Cancel safety
    ///
    /// Dropping the future interrupts the query.
    pub async fn query(
        &self,
        sql: &str,
        allows_stale: bool,
        timeout: Duration,
    ) -> Result<ResultSet, QueryError> {
        let request = Request {
            tenants: Tenants::All,
            gaps: Gaps::Shown,
            allows_stale,
            timeout: Some(timeout),
            bytes_max: RESULT_BYTES_MAX,
            is_timed: false,
            ..Request::new(sql, Ok(Datum::Unit))
        };
        let result = self.0.run(request).await?;
        Ok(ResultSet {
            columns: result.columns.into_iter().map(|column| column.name).collect(),
            rows: result.rows.into_iter().map(|row| row.into_iter().map(Cell::into_json).collect()).collect(),
            unreadable: result.unreadable,
        })
    }

    /// Compares the mirror with its store, and reports the number of values so far.
    ///
    /// # Errors
    ///
    /// The mirror stops or fails.
    ///
    /// # Cancel safety
    ///
    /// The comparison goes on.
    pub async fn compare(&self, progress: impl Fn(u64) + Sync) -> Result<(), QueryError> {
        let shared = &self.0.shared;
        shared.wants_comparison.store(true, SeqCst);
        let request = shared.request();
        let has_succeeded = shared.state.until(|state| {
            progress(state.compared.unwrap_or(0));
            let has_ended = state.has_answered(request) && state.compared.is_none();
            (has_ended || state.is_stuck()).then_some(has_ended)
        });
        if has_succeeded.await { Ok(()) } else { Err(shared.obstacle()) }
    }
}

impl fmt::Debug for StartedMirror {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("StartedMirror").field(&self.0.shared.definition.name).finish()
    }
}
