//! The same orders as rows with a covering index, and the scripts of pgbench.

use std::time::Instant;

use super::orders::{COUNTED, Operation, STAGES, VALUES};
use crate::durable::{Failure, counter::STATE_BYTES, postgres::server::Server};

/// Returns the rows per second of `CREATE INDEX CONCURRENTLY`.
pub(crate) fn create(server: &Server, keys: u64) -> Result<f64, Failure> {
    server.query(&format!(
        "CREATE TABLE orders (key bigint PRIMARY KEY, stage bigint, since bigint, total bigint, state bytea);
         CREATE TABLE lines (key bigint, number bigserial, line bytea, PRIMARY KEY (key, number));
         INSERT INTO orders SELECT key, key % {STAGES}, key % {VALUES}, 0, repeat('x', {STATE_BYTES})::bytea
         FROM generate_series(0, {keys} - 1) AS key"
    ))?;
    server.query("VACUUM ANALYZE orders")?;
    build_index(server, keys)
}

/// Builds the index anew, and returns the rows per second.
pub(crate) fn build_index(server: &Server, keys: u64) -> Result<f64, Failure> {
    server.query("SET client_min_messages = warning; DROP INDEX IF EXISTS board")?;
    let began = Instant::now();
    server.query("CREATE INDEX CONCURRENTLY board ON orders (stage, since, key) INCLUDE (total)")?;
    Ok(keys as f64 / began.elapsed().as_secs_f64())
}

pub(crate) fn script(operation: Operation, key_step: u64) -> String {
    let statement = match operation {
        Operation::Move => {
            "UPDATE orders SET stage = :stage, since = :since, state = :state WHERE key = :key"
        }
        Operation::Full => unreachable!("a full call has a script of its own"),
        Operation::Touch => "UPDATE orders SET state = :state WHERE key = :key",
        Operation::Append => "INSERT INTO lines (key, line) VALUES (:key, :state)",
        Operation::Page => {
            "SELECT key, stage, since, total FROM orders WHERE stage = :stage AND since >= :first \
             ORDER BY since, key LIMIT 50"
        }
        Operation::Count => &format!(
            "SELECT count(*) \
             FROM (SELECT FROM orders WHERE stage >= :low ORDER BY stage LIMIT {COUNTED}) AS found"
        ),
    };
    format!(
        "\\set key :client_id * {key_step}\n\\set since random(0, {VALUES} - 1)\n\
         \\set stage :since % {STAGES}\n\
         \\set first :since * 9 / 10\n\\set low :stage / 2\n{statement};\n"
    )
}
