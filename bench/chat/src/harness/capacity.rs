//! Searches for the most users at which the scenario's thresholds hold.

use std::thread;

use throng_load::highest_load;

use crate::{
    Result,
    bench::Bench,
    options::{Side, USERS_MAX},
    server::Server,
    table::{Rounds, Table, Target, median},
};

const FIRST_USERS: usize = 2_000;
const FIRST_STEP: f64 = 1.5;
/// For a search that begins at an earlier result.
const NEAR_STEP: f64 = 1.1;

pub(crate) fn compare(bench: &mut Bench, table: &mut Table) -> Result<()> {
    let mut rounds = Rounds::new();
    for round in 1..=bench.options.rounds {
        for side in &bench.options.sides {
            eprintln!("capacity of {side}, round {round} of {}", bench.options.rounds);
            let results = rounds.entry(*side).or_default();
            results.push(search(bench, Server::start(bench, *side)?, results.last())?);
        }
    }
    table.add_ratio("highest load", &rounds, Side::Peer, Target::AtLeast(2.0, 5.0));
    table.add_ratio("highest load", &rounds, Side::Baseline, Target::AtLeast(1.5, 3.0));
    table.add_sides("highest load, in users and in messages a second", &rounds);
    let cores = thread::available_parallelism()?.get() as f64;
    for (side, results) in rounds {
        let users = median(&results);
        table.add(&format!("users for each core: {side}"), &[users / cores], Target::None);
        bench.capacities.insert(side, users as usize);
    }
    Ok(())
}

pub(crate) fn on_three_voters(bench: &Bench, table: &mut Table) -> Result<()> {
    let mut results = Vec::new();
    for round in 1..=bench.options.rounds {
        eprintln!("capacity of three voters, round {round} of {}", bench.options.rounds);
        results.push(search(bench, Server::start_three_voters(bench)?, results.last())?);
    }
    table.add("highest load on three voters, in users", &results, Target::None);
    Ok(())
}

/// The capacity that was found, or that of `--users`, or else the result of one search.
pub(crate) fn of(bench: &mut Bench, side: Side) -> Result<usize> {
    let users = match (bench.capacities.get(&side), bench.options.users) {
        (Some(users), _) => *users,
        (None, Some(users)) => users as usize,
        (None, None) => {
            eprintln!("capacity of {side}");
            search(bench, Server::start(bench, side)?, None)? as usize
        }
    };
    bench.capacities.insert(side, users);
    Ok(users)
}

fn search(bench: &Bench, mut server: Server, earlier: Option<&f64>) -> Result<f64> {
    let (first, step) = match earlier {
        Some(users) => (*users as usize, NEAR_STEP),
        None => (bench.options.users.map_or(FIRST_USERS, |users| users as usize), FIRST_STEP),
    };
    let users = highest_load(first, step, |users| {
        if users > USERS_MAX {
            eprintln!("  {users} clients: not tried, because the benchmark ends at {USERS_MAX}");
            return Result::Ok(false);
        }
        let trial = server.load(users, &[(bench.options.seconds, 1.0)], |_, _| {})?;
        eprintln!("  {}", trial.summary);
        Ok(trial.has_passed)
    })?;
    if users == 0 {
        return Err("the server has passed at no load".into());
    }
    eprintln!("  the highest load is {users} users");
    Ok(users as f64)
}
