//! A store that is larger than the memory of its nodes: one voter is replaced, and restarts after SIGKILL.
//!
//! At the end that voter becomes the only voter, so that its copy has to show every acknowledged commit.

use std::{
    fs::{self, File},
    io,
    ops::Range,
    path::Path,
    time::{Duration, Instant},
};

use rustix::fs::{Advice, fadvise};

use super::{
    NODES,
    group::Group,
    load::{Call, Tally},
    throng::{Nodes, Request},
};
use crate::{
    durable::{Failure, counter::STATE_BYTES},
    folder::Folder,
    memory::WITHOUT_HUGE_PAGES,
    statistics,
    statistics::human,
    usage::{peak_resident_bytes, reset_peak_resident_bytes},
};

const MEGABYTE: u64 = 1_000_000;
const RESIDENT_MEGABYTES_MAX: f64 = 256.0;
/// A node answers each request within the timeout of its program.
const RECORDS_PER_REQUEST: u64 = 100_000;
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1_800);
/// The keys of the light load. Each is written up to 50 times a second.
const WRITTEN_KEYS: Range<usize> = 0..8;

#[derive(Clone, Copy, Debug)]
enum Step {
    Fill,
    Replace,
    Restart { verify_at_start: bool },
    Verify,
}

struct Run {
    nodes: Nodes,
    records: u64,
    /// The voter that is replaced and restarted. It leads at the start.
    victim: usize,
    /// The node that writes, and is never killed.
    writer: usize,
}

/// Measures each step once, and prints their table.
pub(in crate::durable) fn run(megabytes: u64) -> Result<(), Failure> {
    let folder = Folder::create()?;
    let mut nodes = Nodes::start(&folder, &[WITHOUT_HUGE_PAGES])?;
    let (victim, records) = (nodes.leader()?, megabytes * MEGABYTE / STATE_BYTES as u64);
    let mut run = Run { nodes, records, victim, writer: (victim + 1) % NODES };

    println!(
        "| {megabytes} MB on three nodes | time, s | peak memory of a node, MB | must |\n|---|---|---|---|"
    );
    run.measure(Step::Fill)?;
    let request = Request::StartCallers { call: Call::AddSlowly, keys: WRITTEN_KEYS.collect() };
    run.nodes.ask::<()>(run.writer, &request)?;
    run.measure(Step::Replace)?;
    run.measure(Step::Restart { verify_at_start: true })?;
    run.measure(Step::Restart { verify_at_start: false })?;
    run.measure(Step::Verify)?;
    run.finish()
}

impl Run {
    fn measure(&mut self, step: Step) -> Result<(), Failure> {
        let context = |error: Failure| format!("{}: {error}", step.label());
        self.nodes.process_ids().into_iter().try_for_each(reset_peak_resident_bytes)?;
        self.prepare(step).map_err(context)?;
        let began = Instant::now();
        self.carry_out(step).map_err(context)?;
        let time = began.elapsed();
        let peaks = self.nodes.process_ids().into_iter().map(peak_resident_bytes);
        println!("{}", step.line(time, &peaks.collect::<Result<Vec<_>, _>>()?));
        Ok(())
    }

    fn prepare(&mut self, step: Step) -> Result<(), Failure> {
        if matches!(step, Step::Replace | Step::Restart { .. }) {
            self.nodes.kill(self.victim);
            (0..NODES).try_for_each(|node| drop_from_page_cache(&self.nodes.folder_of(node)))?;
        }
        if matches!(step, Step::Replace) {
            fs::remove_dir_all(self.nodes.folder_of(self.victim))?;
        }
        Ok(())
    }

    fn carry_out(&mut self, step: Step) -> Result<(), Failure> {
        match step {
            Step::Fill => self.ask_in_parts(self.writer, Request::WriteRecords),
            Step::Replace => self.restart(true),
            Step::Restart { verify_at_start } => self.restart(verify_at_start),
            Step::Verify => {
                self.nodes.ask::<()>(self.victim, &Request::BecomeOnlyVoter)?;
                self.ask_in_parts(self.victim, Request::VerifyRecords)
            }
        }
    }

    fn restart(&mut self, verify_at_start: bool) -> Result<(), Failure> {
        self.nodes.restart(self.victim, verify_at_start)?;
        self.nodes.wait_until_ready(CATCH_UP_TIMEOUT)
    }

    fn ask_in_parts(&mut self, node: usize, request: fn(Range<u64>) -> Request) -> Result<(), Failure> {
        for first in (0..self.records).step_by(RECORDS_PER_REQUEST as usize) {
            self.nodes.ask::<()>(node, &request(first..self.records.min(first + RECORDS_PER_REQUEST)))?;
        }
        Ok(())
    }

    /// Verifies the counters of the light load.
    fn finish(mut self) -> Result<(), Failure> {
        let calls: u64 = self.nodes.ask(self.writer, &Request::Calls)?;
        let tally: Tally = self.nodes.ask(self.writer, &Request::StopCallers)?;
        let files = fs::read_dir(self.nodes.folder_of(self.victim))?.map(|file| Ok(file?.metadata()?.len()));
        println!(
            "\nNo commit was lost: {} records, and {calls} calls meanwhile. The longest call took {:.2?}{}. \
             The voter's files have {} MB.",
            self.records,
            tally.longest_call,
            tally.remark(),
            files.sum::<io::Result<u64>>()? / MEGABYTE,
        );
        Ok(())
    }
}

impl Step {
    fn label(self) -> &'static str {
        match self {
            Step::Fill => "writing the data",
            Step::Replace => "replacing a voter whose folder was wiped",
            Step::Restart { verify_at_start: true } => "restart after SIGKILL",
            Step::Restart { verify_at_start: false } => "restart after SIGKILL, without `verify_at_start`",
            Step::Verify => "reading all data from that voter",
        }
    }

    /// The line of the table, for the peak bytes of each node.
    fn line(self, time: Duration, peaks: &[f64]) -> String {
        let peak = peaks.iter().copied().fold(0.0, f64::max) / MEGABYTE as f64;
        let must = statistics::target(RESIDENT_MEGABYTES_MAX, peak <= RESIDENT_MEGABYTES_MAX);
        format!("| {} | {} | {} | {must} |", self.label(), human(time.as_secs_f64()), human(peak))
    }
}

/// A machine with so little memory would have to read the files from its disk.
pub(in crate::durable) fn drop_from_page_cache(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let file = match File::open(entry?.path()) {
            // A running voter has removed it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            file => file?,
        };
        // The kernel drops only clean pages.
        file.sync_data()?;
        fadvise(&file, 0, None, Advice::DontNeed)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_node_with_the_most_memory_is_compared_with_the_limit() {
        let line = |peak| Step::Fill.line(Duration::from_secs(3), &[90e6, peak, 80e6]);
        assert_eq!(line(256e6), "| writing the data | 3.00 | 256 | 256 |");
        assert_eq!(line(257e6), "| writing the data | 3.00 | 257 | 256 (**not reached**) |");
    }
}
