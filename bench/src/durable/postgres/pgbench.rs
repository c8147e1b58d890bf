//! The counters as rows of a table, which 64 clients of pgbench update.
//!
//! The rate comes from two readings of the table while pgbench runs. pgbench's own figure would have no warm-up.

use std::{fs, thread, time::Duration};

use super::server::Server;
use crate::durable::{CALLERS, Failure, counter::STATE_BYTES, servers::wait_until_clear};

/// A client keeps its variables from one transaction to the next, so it knows the version of its row.
const SCRIPT: &str = r"
UPDATE counters SET version = version + 1, state = :state WHERE key = :client_id AND version = :version;
\set version :version + 1
";
const SCRIPT_FILE: &str = "update.sql";
/// pgbench runs this much longer than the measurement, to connect and to warm up.
const EXTRA_TIME: Duration = Duration::from_secs(5);

/// The table at one moment.
struct Reading {
    /// The time of the server's clock.
    seconds: f64,
    updates: u64,
}

/// Returns the transactions per second.
pub(super) fn measure(server: &Server, time: Duration) -> Result<f64, Failure> {
    fs::write(server.folder().join(SCRIPT_FILE), SCRIPT)?;
    server.query(&format!(
        "CREATE TABLE counters (key integer PRIMARY KEY, version bigint NOT NULL, state bytea NOT NULL);
         INSERT INTO counters SELECT key, 0, '' FROM generate_series(0, {CALLERS} - 1) AS key"
    ))?;
    let (report, readings) = thread::scope(|scope| {
        let readings = scope.spawn(|| read_twice(server, time));
        (run_clients(server, time + EXTRA_TIME), readings.join().expect("a reading does not panic"))
    });
    let (transactions, [before, after]) = (transactions(&report?)?, readings?);
    let updates = Reading::of(server)?.updates;
    if updates != transactions {
        return Err(format!("{transactions} transactions have made {updates} updates").into());
    }
    if after.updates == updates {
        return Err("it ended before the measurement did, because the machine is too busy".into());
    }
    Ok((after.updates - before.updates) as f64 / (after.seconds - before.seconds))
}

/// Returns the report of pgbench.
fn run_clients(server: &Server, time: Duration) -> Result<String, Failure> {
    let arguments = format!(
        "--no-vacuum --protocol=prepared --client={CALLERS} --jobs={} --time={} --file={SCRIPT_FILE} \
         --define=version=0 --define=state={}",
        thread::available_parallelism()?,
        time.as_secs(),
        "x".repeat(STATE_BYTES),
    );
    server.run_client("pgbench", &Vec::from_iter(arguments.split(' ')))
}

/// Reads the table before and after `time`, once all clients have started and warmed up.
fn read_twice(server: &Server, time: Duration) -> Result<[Reading; 2], Failure> {
    wait_until_clear(EXTRA_TIME, || {
        let idle = server.query("SELECT count(*) FROM counters WHERE version = 0")?;
        Ok((idle.trim() != "0").then(|| format!("{} clients have not started", idle.trim())))
    })?;
    thread::sleep(time / 2);
    let before = Reading::of(server)?;
    thread::sleep(time);
    Ok([before, Reading::of(server)?])
}

fn transactions(report: &str) -> Result<u64, Failure> {
    let number =
        report.lines().find_map(|line| line.strip_prefix("number of transactions actually processed: "));
    Ok(number.ok_or("its report has no number of transactions")?.parse()?)
}

impl Reading {
    fn of(server: &Server) -> Result<Reading, Failure> {
        let row = server.query("SELECT extract(epoch FROM clock_timestamp()), sum(version) FROM counters")?;
        let (seconds, updates) = row.trim().split_once('|').ok_or("psql printed no row")?;
        Ok(Reading { seconds: seconds.parse()?, updates: updates.parse()? })
    }
}
