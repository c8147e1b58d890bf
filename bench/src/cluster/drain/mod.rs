//! Starts and moves of distributed processes: one node starts them on another, which then shuts down.

mod node;
mod table;

use std::time::Duration;

pub(super) use self::node::run as run_node;
use self::table::Round;
use super::{measurement::Sample, peer::Role, throng};
use crate::{folder::Folder, program::Program};

/// Its name on the command line.
pub(super) const WORD: &str = "drain";
/// The command that runs one of its nodes.
pub(super) const NODE_WORD: &str = "drain-node";
pub(super) const PROCESSES: u32 = 30_000;

/// Measures the drain of this number of processes, and prints the table. Progress goes to standard error.
pub(super) fn run(processes: u32, rounds: u32) -> Result<(), String> {
    let folder = Folder::create()?;
    let mut measured = Vec::new();
    for round in 1..=rounds {
        eprintln!("drain, round {round} of {rounds}");
        measured.push(measure(processes, &folder).map_err(|error| format!("{WORD}: {error}"))?);
    }
    println!("{}", table::text(processes, &measured));
    Ok(())
}

fn measure(processes: u32, folder: &Folder) -> Result<Round, String> {
    let start = |role| Program::start(throng::command(NODE_WORD, role, folder)?);
    let (mut receiver, mut sender) = (start(Role::Receiver)?, start(Role::Sender)?);
    let ask = |program: &mut Program, request: &str| {
        let answer = program.ask(&format!("{request} {processes}"))?;
        let sample = Sample::parse(&answer, Duration::ZERO);
        sample.map(|sample| sample.time).ok_or_else(|| format!("a node printed `{answer}`"))
    };
    let (start_time, drain_time) = (ask(&mut sender, node::START)?, ask(&mut receiver, node::STOP)?);
    drop(receiver);
    let moved = sender.ask(&format!("{} {processes}", node::COUNT))?;
    let moved = moved.parse().map_err(|_| format!("a node printed `{moved}`"))?;
    Ok(Round { start_time, drain_time, moved })
}
