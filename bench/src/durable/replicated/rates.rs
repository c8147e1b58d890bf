//! Rates and latencies on three nodes, beside etcd.

use std::{
    collections::BTreeMap,
    process, thread,
    time::{Duration, Instant},
};

use super::{
    group::{Group, Peer},
    load::Call,
};
use crate::{
    durable::{
        CALLERS, Failure,
        cli::Options,
        row::{self, Row},
    },
    folder::Folder,
    statistics::{Spread, human, quantile, target},
    usage::total_processor_time,
};

const WRITES: &str = "three nodes, 64 callers with a key each";
const READS: &str = "three nodes, reads";

type Case = (Peer, Call);

const ROWS: [Row<Case>; 3] = [
    Row::new((Peer::Throng, Call::Add), WRITES, (Peer::Etcd, Call::Add), "etcd, compare-and-set")
        .targets(3.0, 6.0),
    Row::new((Peer::Throng, Call::Read), READS, (Peer::Etcd, Call::Read), "etcd, linearizable")
        .targets(1.0, 2.0),
    Row::new(
        (Peer::Throng, Call::AddToLarge),
        "three nodes, states of 64 KiB",
        (Peer::Etcd, Call::AddToLarge),
        "etcd, compare-and-set",
    ),
];
/// The must and the goal for the processor time of a write, as a share of that of etcd's members.
const PROCESSOR_TARGETS: [f64; 2] = [0.3, 0.15];

#[derive(Clone, Copy, Debug)]
struct Sample {
    per_second: f64,
    /// The processor time of the three servers for each call.
    servers_microseconds: f64,
    /// The processor time of this program for each call. It is the client of etcd.
    client_microseconds: f64,
    /// The median and the 99th percentile of calls at a fixed rate.
    latency_milliseconds: [f64; 2],
}

/// The totals at one moment.
struct Reading {
    at: Instant,
    calls: u64,
    servers: Duration,
    client: Duration,
}

/// Measures all rows, and prints their tables.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let mut samples: BTreeMap<Case, Vec<Sample>> = BTreeMap::new();
    let mut half_rates: BTreeMap<Peer, Vec<Sample>> = BTreeMap::new();
    for round in 1..=options.rounds {
        eprintln!("three nodes, round {round} of {}", options.rounds);
        for call in [Call::Add, Call::Read, Call::AddToLarge] {
            for peer in Peer::in_turn(round) {
                let sample =
                    measure(peer, call, options.time).map_err(|error| format!("{peer:?}: {error}"))?;
                eprintln!("  {peer:?}, {call:?}: {}", human(sample.per_second));
                samples.entry((peer, call)).or_default().push(sample);
            }
        }
        for peer in Peer::in_turn(round) {
            let highest = samples[&(peer, Call::Add)][round as usize - 1].per_second;
            let call = Call::AddEvery(Duration::from_secs_f64(2.0 * CALLERS as f64 / highest));
            let sample = measure(peer, call, options.time).map_err(|error| format!("{peer:?}: {error}"))?;
            eprintln!("  {peer:?}, at half its rate: {:.1?} ms", sample.latency_milliseconds);
            half_rates.entry(peer).or_default().push(sample);
        }
    }
    print(&samples);
    print_latencies(&half_rates);
    Ok(())
}

fn print(samples: &BTreeMap<Case, Vec<Sample>>) {
    let figures = |case, figure: fn(&Sample) -> f64| Vec::from_iter(samples[&case].iter().map(figure));
    println!("{}", row::HEADER);
    for row in ROWS {
        let [rates, other_rates] =
            [row.case, row.other].map(|case| figures(case, |sample| sample.per_second));
        println!("{}", row.line(&rates, &other_rates));
    }
    println!(
        "\n| processor time for a call, µs | Throng's nodes with their callers | etcd's members | etcd's client | ratio | must | goal |"
    );
    println!("|---|---|---|---|---|---|---|");
    for (label, call) in [("write", Call::Add), ("read", Call::Read)] {
        let [own, etcd] = [Peer::Throng, Peer::Etcd]
            .map(|peer| figures((peer, call), |sample| sample.servers_microseconds));
        let client = figures((Peer::Etcd, call), |sample| sample.client_microseconds);
        let ratios = Vec::from_iter(own.iter().zip(&etcd).map(|(own, etcd)| own / etcd));
        let median = Spread::of(&ratios).map_or(f64::MAX, |spread| spread.median);
        let [must, goal] = PROCESSOR_TARGETS.map(|limit| match call {
            Call::Add => target(limit, median <= limit),
            _ => "–".to_owned(),
        });
        let [own, etcd, client, ratio] = [own, etcd, client, ratios].map(|values| row::cell(&values));
        println!("| {label} | {own} | {etcd} | {client} | {ratio} | {must} | {goal} |");
    }
}

fn print_latencies(samples: &BTreeMap<Peer, Vec<Sample>>) {
    println!("\n| writes at half the peer's highest rate | per second | p50, ms | p99, ms |");
    println!("|---|---|---|---|");
    for (peer, samples) in samples {
        let cell = |figure: fn(&Sample) -> f64| row::cell(&Vec::from_iter(samples.iter().map(figure)));
        let rate = cell(|sample| sample.per_second);
        let median = cell(|sample| sample.latency_milliseconds[0]);
        let tail = cell(|sample| sample.latency_milliseconds[1]);
        println!("| {peer:?} | {rate} | {median} | {tail} |");
    }
}

fn measure(peer: Peer, call: Call, time: Duration) -> Result<Sample, Failure> {
    let folder = Folder::create()?;
    let mut group = peer.start(&folder)?;
    group.start_callers(call)?;
    thread::sleep(time / 2);
    let before = Reading::of(&mut *group)?;
    thread::sleep(time);
    let after = Reading::of(&mut *group)?;
    let tally = group.stop_callers()?;
    match tally.error {
        Some(error) => Err(format!("a call failed: {error}").into()),
        None => Ok(after.since(&before, &tally.latencies)),
    }
}

impl Reading {
    fn of(group: &mut dyn Group) -> Result<Reading, Failure> {
        Ok(Reading {
            calls: group.calls()?,
            at: Instant::now(),
            servers: group.process_ids().into_iter().map(total_processor_time).sum::<Result<_, _>>()?,
            client: total_processor_time(process::id())?,
        })
    }

    fn since(&self, before: &Reading, latencies: &[f64]) -> Sample {
        let calls = (self.calls - before.calls) as f64;
        Sample {
            latency_milliseconds: [0.5, 0.99].map(|share| quantile(latencies, share).unwrap_or_default()),
            per_second: calls / (self.at - before.at).as_secs_f64(),
            servers_microseconds: (self.servers - before.servers).as_micros() as f64 / calls,
            client_microseconds: (self.client - before.client).as_micros() as f64 / calls,
        }
    }
}
