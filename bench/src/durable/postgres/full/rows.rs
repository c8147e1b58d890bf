//! The same data and calls in PostgreSQL, with its default settings.

use std::{thread, time::Instant};

use super::{
    BUSY, Load, Operation, Server,
    queries::{
        self,
        orders::{ITEM_BYTES, STAGES, VALUES},
    },
};
use crate::durable::{CALLERS, Failure, postgres::pgbench};

/// Gives each order the state, the line and the reply of one full call.
pub(super) fn complete(server: &Server) -> Result<(), Failure> {
    server.query("UPDATE orders SET state = repeat('x', (256 + key % 769)::int)::bytea")?;
    server.query("VACUUM FULL orders")?;
    server.query(&format!(
        "INSERT INTO lines (key, line) SELECT key, repeat('x', {ITEM_BYTES})::bytea FROM orders;
         CREATE TABLE replies AS SELECT key, md5(key::text) AS token, now() + '1 day' AS expires,
             repeat('x', 40) AS reply FROM orders;
         ALTER TABLE replies ADD PRIMARY KEY (key, token);
         CREATE INDEX ON replies (expires)"
    ))?;
    settle(server)
}

/// Returns the calls per second.
pub(super) fn measure(server: &Server, load: Load) -> Result<f64, Failure> {
    let began = Instant::now();
    let rate = thread::scope(|scope| {
        let expiry = scope.spawn(|| server.query("DELETE FROM replies WHERE expires < now()"));
        let rate = pgbench::rate(server, &script(load), CALLERS, load.time)?;
        let calling = began.elapsed();
        expiry.join().expect("a query does not panic")?;
        Ok::<_, Failure>(rate * calling.div_duration_f64(began.elapsed()))
    })?;
    settle(server)?;
    Ok(rate)
}

/// Otherwise PostgreSQL would do this while Throng is measured. It does not count as PostgreSQL's time.
fn settle(server: &Server) -> Result<(), Failure> {
    server.query("VACUUM ANALYZE")?;
    server.query("CHECKPOINT").map(drop)
}

fn script(load: Load) -> String {
    let step = load.key_step();
    if load.operation != Operation::Full {
        return queries::rows::script(load.operation, step);
    }
    let choice = match load.busy_keys {
        BUSY => ":client_id".to_owned(),
        keys => format!("random(0, {keys} - 1)"),
    };
    format!(
        "\\set key {choice} * {step}\n\\set since random(0, {VALUES} - 1)\n\\set stage :since % {STAGES}\n\
         \\set token random(0, 9000000000000000000)\n\
         WITH changed AS (UPDATE orders SET stage = :stage, since = :since,
                 state = repeat('y', (256 + key % 769)::int)::bytea WHERE key = :key RETURNING key),
             reply AS (INSERT INTO replies SELECT key, md5(:token), now(), repeat('x', 40) FROM changed)
         INSERT INTO lines (key, line) SELECT key, repeat('x', {ITEM_BYTES})::bytea FROM changed;\n"
    )
}
