//! Alternating measurements of the cases on one node, and their table.

use std::{collections::BTreeMap, env, path::Path, process::Command, time::Duration};

use super::{
    case::Case,
    cli::Options,
    row::{self, ROWS},
};
use crate::{child, folder::Folder, statistics::human};

const LIMIT: Duration = Duration::from_secs(120);

/// Measures everything, and prints the table. Progress goes to standard error.
pub(super) fn run(options: &Options) -> Result<(), String> {
    let mut rates: BTreeMap<Case, Vec<f64>> = BTreeMap::new();
    let mut order = Case::ALL;
    for round in 1..=options.rounds {
        eprintln!("one node, round {round} of {}", options.rounds);
        for case in order {
            let rate = measure(case, options.time).map_err(|error| format!("{}: {error}", case.word()))?;
            eprintln!("  {}: {}", case.word(), human(rate));
            rates.entry(case).or_default().push(rate);
        }
        order.reverse();
    }
    print_syncs(&rates[&Case::Syncs]);
    println!("{}", row::HEADER);
    for row in ROWS {
        println!("{}", row.line(&rates[&row.case], &rates[&row.other]));
    }
    Ok(())
}

/// Measures and prints only the disk's syncs.
pub(super) fn run_syncs(options: &Options) -> Result<(), String> {
    let rates = (0..options.rounds).map(|_| measure(Case::Syncs, options.time / 4));
    print_syncs(&rates.collect::<Result<Vec<_>, _>>()?);
    Ok(())
}

fn print_syncs(rates: &[f64]) {
    println!("Syncs per second in {}: {}.\n", env::temp_dir().display(), row::cell(rates));
}

fn measure(case: Case, time: Duration) -> Result<f64, String> {
    let folder = Folder::create()?;
    let mut command;
    if matches!(case, Case::Mnesia | Case::MnesiaSharedSyncs) {
        command = Command::new("escript");
        command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/durable/mnesia.escript"));
    } else {
        command = Command::new(env::current_exe().map_err(|error| error.to_string())?);
        command.args(["durable", "measure"]);
    }
    command.args([case.word(), &time.as_millis().to_string()]).arg(folder.path());
    let (status, output) = child::run(&mut command, LIMIT)?;
    let rate = output.trim().parse().ok().filter(|_| status.success());
    rate.ok_or_else(|| format!("the measurement failed ({status}) {}", output.trim()))
}
