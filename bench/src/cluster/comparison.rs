//! Alternating measurements of Throng and Erlang, and their table.

use std::array;

use super::{
    cli::Options,
    measurement::{Measurement, Sample},
    peer::{Pair, Peer},
    row::ROWS,
};
use crate::{
    folder::Folder,
    statistics::{Spread, human},
};

/// The share of each measurement that is done before it, so that connections and memory have their size.
const WARM_UP_DIVISOR: u32 = 10;

/// The samples of a measurement, for each peer.
type Samples = [Vec<Sample>; Peer::ALL.len()];

/// Measures everything, and prints the table. Progress goes to standard error.
pub(super) fn run(options: &Options) -> Result<(), String> {
    let folder = Folder::create()?;
    let mut samples: Vec<Samples> = options.measurements.iter().map(|_| Samples::default()).collect();
    for round in 1..=options.rounds {
        eprintln!("round {round} of {}", options.rounds);
        let mut pairs = [Peer::Throng.start(&folder)?, Peer::Erlang.start(&folder)?];
        for (measurement, samples) in options.measurements.iter().zip(&mut samples) {
            for ((peer, pair), samples) in Peer::ALL.into_iter().zip(&mut pairs).zip(samples) {
                samples.push(measure(peer, pair, *measurement, options)?);
            }
        }
    }
    print_table(options, &samples);
    Ok(())
}

fn measure(
    peer: Peer,
    pair: &mut Pair,
    measurement: Measurement,
    options: &Options,
) -> Result<Sample, String> {
    let sample = pair
        .measure(measurement, options.time / WARM_UP_DIVISOR)
        .and_then(|_| pair.measure(measurement, options.time))
        .map_err(|error| format!("{}, {}: {error}", peer.label(), measurement.word()))?;
    for row in ROWS.iter().filter(|row| row.measurement == measurement) {
        eprintln!("  {}, {}: {}", peer.label(), row.label, human((row.value)(&sample)));
    }
    Ok(sample)
}

fn print_table(options: &Options, samples: &[Samples]) {
    let [throng, erlang] = Peer::ALL.map(Peer::label);
    println!("| | {throng} | {erlang} | ratio | required |\n|---|---|---|---|---|");
    for (measurement, samples) in options.measurements.iter().zip(samples) {
        for row in ROWS.iter().filter(|row| row.measurement == *measurement) {
            let spreads: [_; Peer::ALL.len()] =
                array::from_fn(|peer| Spread::of(&samples[peer].iter().map(row.value).collect::<Vec<_>>()));
            if let [Some(throng), Some(erlang)] = spreads {
                println!("{}", row.line(throng, erlang));
            }
        }
    }
    println!(
        "\nMedians of {} rounds (lowest to highest); ratio: Throng's median divided by Erlang's.",
        options.rounds
    );
}
