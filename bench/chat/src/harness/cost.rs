//! Measures what a message costs a new server at a steady load, with its share of the reads of the history.

use crate::{
    Result,
    bench::Bench,
    capacity,
    options::Side,
    server::Server,
    table::{Rounds, Table, Target},
    usage::{self, Usage},
};

const QUIET_USERS: usize = 250;
const MEGABYTES_MAX: f64 = 512.0;
/// The first messages prepare statements and fill caches.
const WARM_UP_SECONDS: u64 = 1;

#[derive(Default)]
struct Costs {
    milliseconds: Rounds,
    context_switches: Rounds,
    written_kilobytes: Rounds,
    peak_megabytes: Rounds,
}

pub(crate) fn quiet(bench: &Bench, table: &mut Table) -> Result<()> {
    let mut costs = Costs::default();
    for round in 1..=bench.options.rounds {
        for side in &bench.options.sides {
            eprintln!("{side} at {QUIET_USERS} messages a second, round {round} of {}", bench.options.rounds);
            costs.measure(bench, *side, QUIET_USERS, 2 * bench.options.seconds)?;
        }
    }
    let load = format!("at {QUIET_USERS} a second");
    let target = Target::AtMost(0.5, Some(0.2));
    table.add_ratio(
        &format!("processor time for a message {load}"),
        &costs.milliseconds,
        Side::Baseline,
        target,
    );
    costs.add_message_rows(table, &load);
    table.add_sides(&format!("peak MB of memory {load}"), &costs.peak_megabytes);
    Ok(())
}

/// The servers are new, because a search has also overloaded its server.
pub(crate) fn at_capacity(bench: &mut Bench, table: &mut Table) -> Result<()> {
    let mut costs = Costs::default();
    for side in bench.options.sides.clone() {
        let users = capacity::of(bench, side)?;
        eprintln!("{side} at its capacity");
        costs.measure(bench, side, users, 4 * bench.options.seconds)?;
        let target = if side == Side::Throng { Target::AtMost(MEGABYTES_MAX, None) } else { Target::None };
        table.add(
            &format!("peak MB of memory at {users} users: {side}"),
            &costs.peak_megabytes[&side],
            target,
        );
    }
    costs.add_message_rows(table, "at the capacity");
    Ok(())
}

impl Costs {
    fn measure(&mut self, bench: &Bench, side: Side, users: usize, seconds: u64) -> Result<()> {
        let end = WARM_UP_SECONDS + seconds;
        let mut samples = Vec::new();
        let mut peak_bytes = 0;
        // The load goes on for a further second, so that the last sample has no departures of users.
        let trial = Server::start(bench, side)?.load(users, &[(end + 1, 1.0)], |server, second| {
            if second == WARM_UP_SECONDS || second == end {
                samples.push(Usage::of(server));
            }
            if second == end {
                peak_bytes = usage::peak_bytes(server);
            }
        })?;
        eprintln!("  {}", trial.summary);
        let [before, after] = &samples[..] else { return Err("the load generator has given up".into()) };
        let used = after.since(before);
        let measured = trial.seconds.iter().skip(WARM_UP_SECONDS as usize).take(seconds as usize);
        let messages = measured.map(|second| second.pushes).sum::<u64>() as f64;
        for (rounds, figure) in [
            (&mut self.milliseconds, used.processor_time.as_secs_f64() * 1e3 / messages),
            (&mut self.context_switches, used.context_switches as f64 / messages),
            (
                &mut self.written_kilobytes,
                used.written_bytes.map_or(f64::NAN, |bytes| bytes as f64) / 1e3 / messages,
            ),
            (&mut self.peak_megabytes, peak_bytes as f64 / 1e6),
        ] {
            rounds.entry(side).or_default().push(figure);
        }
        Ok(())
    }

    fn add_message_rows(&self, table: &mut Table, load: &str) {
        table.add_sides(&format!("ms of processor time for a message {load}"), &self.milliseconds);
        table.add_sides(&format!("context switches for a message {load}"), &self.context_switches);
        table.add_sides(&format!("KB written for a message {load}"), &self.written_kilobytes);
    }
}
