//! Raises the load from half of the capacity to three times the capacity, and lowers it again.

use std::time::Duration;

use throng_load::Second;

use crate::{
    Result,
    bench::Bench,
    capacity,
    options::Side,
    server::Server,
    table::{Table, Target},
};

const NORMAL_PACE: f64 = 0.5;
const SPIKE_PACE: f64 = 3.0;
/// The spike lasts as long as this many runs of a search, so that pushes wait long enough to be refused.
const SPIKE_RUNS: u64 = 3;
const SECONDS_BEFORE: u64 = 2;
const NORMAL_P99: Duration = Duration::from_millis(150);
const RECOVERY_SECONDS_MAX: f64 = 5.0;

pub(crate) fn run(bench: &mut Bench, table: &mut Table) -> Result<()> {
    let users = capacity::of(bench, Side::Throng)?;
    let seconds = SPIKE_RUNS * bench.options.seconds;
    let seconds_after = 5 + seconds;
    eprintln!("a spike of {seconds} s, at {SPIKE_PACE} times the pace of {users} users");
    let periods = [(SECONDS_BEFORE, NORMAL_PACE), (seconds, SPIKE_PACE), (seconds_after, NORMAL_PACE)];
    let trial = Server::start(bench, Side::Throng)?.load(users, &periods, |_, _| {})?;
    eprintln!("  {}", trial.summary);
    for (reason, count) in &trial.errors {
        eprintln!("  {count} × {reason}");
    }
    if trial.seconds.len() < (SECONDS_BEFORE + seconds + seconds_after) as usize {
        return Err("the load generator has given up".into());
    }

    let (spike, after) = trial.seconds[SECONDS_BEFORE as usize..].split_at(seconds as usize);
    let pushes = spike.iter().map(|second| second.pushes).sum::<u64>() as f64;
    let errors = |prefix| trial.errors.iter().filter(move |(reason, _)| reason.starts_with(prefix));
    let percent = |prefix| errors(prefix).map(|(_, count)| count).sum::<u64>() as f64 * 100.0 / pushes;
    let refused = percent("post: refused");
    let longest = trial.longest.get("post").ok_or("no push was served")?.as_secs_f64();
    table.add("spike: refused pushes, in % of the spike's", &[refused], Target::None);
    table.add(
        "spike: pushes that failed otherwise, as by a timeout, in %",
        &[percent("post:") - refused],
        Target::None,
    );
    table.add(
        "spike: the longest wait of a push that was not refused, in s, up to 10",
        &[longest],
        Target::None,
    );
    let measurement = format!("spike: seconds until the latency is normal, up to {seconds_after}");
    table.add(
        &measurement,
        &[seconds_until_normal(after) as f64],
        Target::AtMost(RECOVERY_SECONDS_MAX, None),
    );
    Ok(())
}

/// The seconds up to the last one with a failure or a high p99.
fn seconds_until_normal(seconds: &[Second]) -> usize {
    let is_abnormal = |second: &Second| second.failures > 0 || second.p99 >= NORMAL_P99;
    seconds.iter().rposition(is_abnormal).map_or(0, |last| last + 1)
}
