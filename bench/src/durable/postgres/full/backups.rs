//! Full calls with and without a continuous backup. The base is complete before the calls begin.

use std::time::Instant;

use super::{BUSY, LONG, Load, Nodes, Operation, Request, Tally};
use crate::{
    durable::{
        Failure,
        cli::Options,
        row::{self, Row},
    },
    folder::Folder,
};

/// An older backup has not kept up, so its rate would say nothing.
const AGE_SECONDS_MAX: f64 = 30.0;

pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let Options { keys, storage, time, .. } = *options;
    let folder = Folder::create()?;
    Nodes::fill(&folder, storage, keys)?;
    println!("{}", row::HEADER);
    for (label, busy_keys) in [("full calls to 64 busy keys", BUSY), ("full calls to random keys", keys)] {
        let load = Load { operation: Operation::Full, keys, busy_keys, time: time * LONG, per_second: None };
        let mut rates = Vec::new();
        let mut plain_rates = Vec::new();
        for _ in 0..options.rounds {
            plain_rates.push(measure(Nodes::start(&folder, storage)?, load, None)?);
            rates.push(measure(Nodes::start(&folder, storage)?, load, Some(&Folder::create()?))?);
        }
        println!("{}", Row::new((), label, (), "no backup").targets(0.9, 0.95).line(&rates, &plain_rates));
    }
    Ok(())
}

fn measure(mut nodes: Nodes, load: Load, bucket: Option<&Folder>) -> Result<f64, Failure> {
    if let Some(bucket) = bucket {
        let began = Instant::now();
        nodes.ask::<()>(&Request::BackUp(bucket.path().to_owned()))?;
        eprintln!("  the base took {:.0?}", began.elapsed());
    }
    nodes.ask::<()>(&Request::Host { memory_bytes_max: None })?;
    let tally: Tally = nodes.ask(&Request::Call(load))?;
    if bucket.is_some() && nodes.ask::<f64>(&Request::BackupAge)? > AGE_SECONDS_MAX {
        return Err("the backup has fallen behind the calls".into());
    }
    nodes.stop()?;
    Ok(tally.per_second)
}
