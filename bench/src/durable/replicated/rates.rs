//! Writes and reads per second on three nodes, beside etcd.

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
        Failure,
        cli::Options,
        row::{self, Row},
    },
    folder::Folder,
    statistics::human,
    usage::total_processor_time,
};

const WRITES: &str = "three nodes, 64 callers with a key each";
const READS: &str = "three nodes, reads";

type Case = (Peer, Call);

const ROWS: [Row<Case>; 2] = [
    Row::new((Peer::Throng, Call::Add), WRITES, (Peer::Etcd, Call::Add), "etcd, compare-and-set")
        .targets(0.7, 1.5),
    Row::new((Peer::Throng, Call::Read), READS, (Peer::Etcd, Call::Read), "etcd, linearizable")
        .targets(1.0, 2.0),
];

#[derive(Clone, Copy, Debug)]
struct Sample {
    per_second: f64,
    /// The processor time of the three servers for each call.
    servers_microseconds: f64,
    /// The processor time of this program for each call. It is the client of etcd.
    client_microseconds: f64,
}

/// The totals at one moment.
struct Reading {
    at: Instant,
    calls: u64,
    servers: Duration,
    client: Duration,
}

/// Measures both rows, and prints their table.
pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let mut samples: BTreeMap<Case, Vec<Sample>> = BTreeMap::new();
    for round in 1..=options.rounds {
        eprintln!("three nodes, round {round} of {}", options.rounds);
        for call in [Call::Add, Call::Read] {
            for peer in Peer::in_turn(round) {
                let sample =
                    measure(peer, call, options.time).map_err(|error| format!("{peer:?}: {error}"))?;
                eprintln!("  {peer:?}, {call:?}: {}", human(sample.per_second));
                samples.entry((peer, call)).or_default().push(sample);
            }
        }
    }
    print(&samples);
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
        "\n| processor time for a call, µs | Throng's nodes with their callers | etcd's members | etcd's client |"
    );
    println!("|---|---|---|---|");
    for (label, call) in [("write", Call::Add), ("read", Call::Read)] {
        let servers = |peer| row::cell(&figures((peer, call), |sample| sample.servers_microseconds));
        let client = row::cell(&figures((Peer::Etcd, call), |sample| sample.client_microseconds));
        println!("| {label} | {} | {} | {client} |", servers(Peer::Throng), servers(Peer::Etcd));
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
    match group.stop_callers()?.error {
        Some(error) => Err(format!("a call failed: {error}").into()),
        None => Ok(after.since(&before)),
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

    fn since(&self, before: &Reading) -> Sample {
        let calls = (self.calls - before.calls) as f64;
        Sample {
            per_second: calls / (self.at - before.at).as_secs_f64(),
            servers_microseconds: (self.servers - before.servers).as_micros() as f64 / calls,
            client_microseconds: (self.client - before.client).as_micros() as f64 / calls,
        }
    }
}
