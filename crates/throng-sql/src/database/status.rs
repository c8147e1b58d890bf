//! Reports the servers of a database: status table, events, log and readiness.

use std::{sync::Arc, time::Instant};

use parking_lot::Mutex;
use throng_runtime::{
    __private::warn_limited,
    readiness::ReadinessCheck,
    status::{Column, Row, StatusTable},
    telemetry::events::SQL_REPLICA_CHANGED,
};

use super::{
    router::Router,
    topology::{Requirement, ServerState},
};

static SERVERS: StatusTable<Router, 2, 7> = StatusTable::new(
    "sql_server",
    "Database servers",
    ["database", "server"],
    [
        Column::gauge("primary", "1 for the primary, 0 for others."),
        Column::seconds("lag", "Upper bound on the age of a replica's data."),
        Column::gauge("busy", "Connections in use."),
        Column::gauge("idle", "Open connections that are not in use."),
        Column::gauge("waiting", "Requests that wait for a connection."),
        Column::seconds("longest", "Time since the oldest connection in use was acquired."),
        Column::counter("refused", "Requests that were refused because all connections were busy."),
    ],
    rows,
);

/// Reports each change of a server's state once.
pub(super) struct StateReporter {
    reported: Mutex<Vec<Option<ServerState>>>,
    readiness: Option<ReadinessCheck>,
}

/// Begins to report a database that has opened.
pub(super) fn register(router: &Arc<Router>, readiness: Option<ReadinessCheck>) {
    let reported = Mutex::new(vec![None; router.pools.len()]);
    router.reporter.get_or_init(|| StateReporter { reported, readiness }).report(router);
    SERVERS.register(router);
}

impl StateReporter {
    pub(super) fn report(&self, router: &Router) {
        // Held to the end, so that events are in the order of the changes.
        let mut reported = self.reported.lock();
        let (topology, now) = (router.topology.lock(), Instant::now());
        let state =
            |server| (topology.state(server, now), topology.check(server, Requirement::ANY_READ, now));
        let states: Vec<_> = (0..reported.len()).map(state).collect();
        drop(topology);
        if let Some(readiness) = &self.readiness {
            readiness.set_ready(states.iter().any(|(state, _)| state.is_usable()));
        }
        for (server, (state, usable)) in states.into_iter().enumerate() {
            let before = reported[server].replace(state);
            // A replica may need a second probe to reach the first sample.
            if before == Some(state) || (before.is_none() && state == ServerState::Behind) {
                continue;
            }
            let (database, address, state) = (&*router.name, &*router.pools[server].address, state.as_str());
            SQL_REPLICA_CHANGED.emit([], [&database, &address, &state]);
            match usable {
                Ok(()) => tracing::info!(database, server = address, state, "a database server is in use"),
                Err(problem) => {
                    warn_limited(database, "a database server is not in use", &router.error(server, problem))
                }
            }
        }
    }
}

fn rows(router: &Router) -> Vec<Row<2, 7>> {
    let row = |server: usize| {
        let (topology, now) = (router.topology.lock(), Instant::now());
        let (state, lag) = (topology.state(server, now), topology.lag(server, now));
        drop(topology);
        let pool = &router.pools[server];
        let ((idle, refused), waiting) = (pool.counts(), pool.limit.waiting());
        let values = [
            f64::from(state == ServerState::Primary),
            lag.map_or(f64::NAN, |lag| lag.as_secs_f64()),
            pool.limit.admitted() as f64,
            idle as f64,
            waiting as f64,
            pool.longest_use().map_or(0.0, |longest| longest.duration.as_secs_f64()),
            refused as f64,
        ];
        let row = Row::new([&router.name, &pool.address], values);
        match state {
            _ if !state.is_usable() => row.warn(state.as_str()),
            _ if waiting >= pool.limit.limit() => row.warn("all connections busy"),
            _ => row,
        }
    };
    (0..router.pools.len()).map(row).collect()
}
