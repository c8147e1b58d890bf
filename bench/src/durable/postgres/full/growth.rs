//! Full calls and starts after `kill -9`, on a full store and on a store of ten times its size.

use std::{fs, os::unix::fs::MetadataExt, time::Instant};

use super::{LONG, Load, Nodes, Operation, Request, Tally, nodes::NAMES, print_at_most};
use crate::{
    durable::{Failure, cli::Options, replicated::large::drop_from_page_cache, row::cell},
    folder::Folder,
};

/// Few processes stay in memory, so that the program's memory is mostly that of its store.
const HOST: Request = Request::Host { memory_bytes_max: Some(16 << 20) };

#[derive(Default)]
struct Figures {
    rates: Vec<f64>,
    megabytes: Vec<f64>,
    start_seconds: Vec<f64>,
}

pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    println!("| keys | GB | full calls per second, from a cold cache | seconds to the first reply |");
    println!("|---|---|---|---|");
    let small = measure(options, options.keys)?;
    let large = measure(options, 10 * options.keys)?;
    let ratios = large.start_seconds.iter().zip(small.start_seconds).map(|(large, small)| large / small);
    println!("\n| | measured | must | goal |\n|---|---|---|---|");
    print_at_most("a start after `kill -9`, large ÷ small", &Vec::from_iter(ratios), 2.0, 1.0);
    print_at_most("MB of the large store's program", &large.megabytes, 400.0, 400.0);
    Ok(())
}

fn measure(options: &Options, keys: u64) -> Result<Figures, Failure> {
    let folder = Folder::create()?;
    let files = folder.path().join(NAMES[0]);
    Nodes::fill(&folder, options.storage, keys)?;
    let time = options.time * LONG / 2;
    let load = Load { operation: Operation::Full, keys, busy_keys: keys, time, per_second: None };
    let mut figures = Figures::default();
    let mut nodes = Nodes::start(&folder, options.storage)?;
    nodes.ask::<()>(&HOST)?;
    for round in 1..=options.rounds {
        eprintln!("  {keys} keys, round {round} of {}", options.rounds);
        drop_from_page_cache(&files)?;
        figures.rates.push(nodes.ask::<Tally>(&Request::Call(load))?.per_second);
        figures.megabytes.push(nodes.peak_bytes()? / 1e6);
        drop(nodes);
        let began = Instant::now();
        nodes = Nodes::start(&folder, options.storage)?;
        nodes.ask::<()>(&HOST)?;
        figures.start_seconds.push(began.elapsed().as_secs_f64());
    }
    let mut gigabytes = 0.0;
    for file in fs::read_dir(files)? {
        gigabytes += file?.metadata()?.blocks() as f64 * 512.0 / 1e9;
    }
    println!("| {keys} | {gigabytes:.1} | {} | {} |", cell(&figures.rates), cell(&figures.start_seconds));
    Ok(figures)
}
