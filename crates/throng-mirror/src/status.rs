//! The status tables of mirrors, and of their slowest queries (U91).

use std::sync::Arc;

use throng_runtime::status::{Column, Row, StatusTable};

use crate::{
    lexer::one_line,
    query::{Queries, Times},
    state::LAG_MAX,
};

const SHOWN_QUERIES_MAX: usize = 10;

static MIRRORS: StatusTable<Queries, 1, 8> = StatusTable::new(
    "mirror",
    "Mirrors",
    ["name"],
    [
        Column::seconds("lag", "The time since the mirror last had all changes."),
        Column::gauge("waiting", "Changed states and items that it has yet to read."),
        Column::gauge("compared", "States and items that the running build or comparison has read."),
        Column::gauge("rows", "The rows of all tables."),
        Column::bytes("size", "The size of its file and its log."),
        Column::gauge("unreadable", "States and items that have no rows because of an error."),
        Column::gauge("watches", "Different queries that are watched."),
        Column::seconds("watch_delay", "How long it last took to repeat the watched queries."),
    ],
    mirror_rows,
);

static SLOWEST: StatusTable<Queries, 2, 4> = StatusTable::new(
    "mirror_query",
    "Slowest queries of mirrors",
    ["mirror", "query"],
    [
        Column::counter("runs", "How often the query has run."),
        Column::seconds("mean", "Its mean time."),
        Column::seconds("longest", "Its longest time."),
        Column::gauge("scanned", "The rows that its last run has read without a fitting index."),
    ],
    query_rows,
);

pub(crate) fn register(queries: &Arc<Queries>) {
    MIRRORS.register(queries);
    SLOWEST.register(queries);
}

fn mirror_rows(Queries { shared, watches, .. }: &Queries) -> Vec<Row<1, 8>> {
    let watch_delay = *watches.delay.lock();
    let state = shared.state.borrow();
    if state.started_at.is_none() {
        return Vec::new();
    }
    let values = [
        state.lag().as_secs_f64(),
        state.waiting_keys as f64,
        state.compared.map_or(f64::NAN, |compared| compared as f64),
        state.summary.rows as f64,
        state.summary.bytes as f64,
        state.summary.unreadable as f64,
        watches.len() as f64,
        watch_delay.as_secs_f64(),
    ];
    let problem = state.summary.problem.as_ref().map(|problem| format!("lacks the rows of {problem}"));
    let warning = match &state.failure {
        Some(failure) => Some(failure.as_str()),
        None if !state.is_built => Some("building"),
        None if !state.is_complete => Some("comparing with the store"),
        None if state.lag() > LAG_MAX => Some("behind the store"),
        None if watch_delay > LAG_MAX => Some("watches are overloaded"),
        None => problem.as_deref(),
    };
    let row = Row::new([&shared.definition.name], values);
    vec![match warning {
        Some(warning) => row.warn(warning),
        None => row,
    }]
}

fn query_rows(Queries { shared, times, .. }: &Queries) -> Vec<Row<2, 4>> {
    let row = |(sql, Times { runs, total, longest, scanned, .. }): (Arc<str>, Times)| {
        let values = [runs as f64, total.as_secs_f64() / runs as f64, longest.as_secs_f64(), scanned as f64];
        Row::new([&shared.definition.name, &one_line(&sql)], values)
    };
    times.slowest_first().into_iter().take(SHOWN_QUERIES_MAX).map(row).collect()
}
