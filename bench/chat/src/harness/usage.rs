//! What the processes of a server have used, from `/proc` and `/sys`.

use std::{collections::HashMap, env, fs, path::PathBuf, time::Duration};

use rustix::fs::{major, minor, stat};

use crate::server::Server;

const SECTOR_BYTES: u64 = 512;

/// The counters of all processes at one moment.
pub(crate) struct Usage {
    processor_time: HashMap<u32, Duration>,
    /// By the folder of each thread. The switches of a thread that has ended are missing.
    context_switches: HashMap<PathBuf, u64>,
    written_bytes: Option<u64>,
}

/// The use of all processes between two moments.
pub(crate) struct Used {
    pub(crate) processor_time: Duration,
    pub(crate) context_switches: u64,
    /// It is `None` if the stores are on no block device.
    pub(crate) written_bytes: Option<u64>,
}

impl Usage {
    pub(crate) fn of(server: &Server) -> Usage {
        let mut processor_time = HashMap::new();
        let mut context_switches = HashMap::new();
        for pid in programs(server).chain(database_processes(server)) {
            processor_time.insert(pid, throng_load::processor_time(pid).unwrap_or_default());
            for thread in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
                let fields = ["voluntary_ctxt_switches", "nonvoluntary_ctxt_switches"];
                context_switches.insert(thread.path(), sum(thread.path().join("status"), &fields));
            }
        }
        Usage { processor_time, context_switches, written_bytes: written_bytes() }
    }

    pub(crate) fn since(&self, earlier: &Usage) -> Used {
        let written_bytes = self.written_bytes.zip(earlier.written_bytes).map(|(now, then)| now - then);
        let mut used = Used { processor_time: Duration::ZERO, context_switches: 0, written_bytes };
        for (pid, time) in &self.processor_time {
            let before = earlier.processor_time.get(pid).copied().unwrap_or_default();
            used.processor_time += time.saturating_sub(before);
        }
        for (thread, count) in &self.context_switches {
            let before = earlier.context_switches.get(thread).copied().unwrap_or_default();
            used.context_switches += count.saturating_sub(before);
        }
        used
    }
}

/// All that was written to the disk of the stores, by any program.
///
/// The `write_bytes` of a process count each changed folio of the page cache as a whole, which can be many
/// times what reaches the disk.
fn written_bytes() -> Option<u64> {
    let device = stat(env::temp_dir()).ok()?.st_dev;
    let counters =
        fs::read_to_string(format!("/sys/dev/block/{}:{}/stat", major(device), minor(device))).ok()?;
    let sectors: u64 = counters.split_whitespace().nth(6)?.parse().ok()?;
    Some(sectors * SECTOR_BYTES)
}

/// The peak of each program's resident memory, plus the present proportional set size (PSS) of PostgreSQL,
/// whose processes share their buffers.
pub(crate) fn peak_bytes(server: &Server) -> u64 {
    let programs = programs(server).map(|pid| sum(format!("/proc/{pid}/status").into(), &["VmHWM"]));
    let database =
        database_processes(server).map(|pid| sum(format!("/proc/{pid}/smaps_rollup").into(), &["Pss"]));
    programs.chain(database).sum::<u64>() * 1_024
}

fn programs(server: &Server) -> impl Iterator<Item = u32> {
    server.nodes.iter().map(|node| node.program.id())
}

fn database_processes(server: &Server) -> impl Iterator<Item = u32> {
    server.postgres.iter().flat_map(|postgres| postgres.processes())
}

/// Adds up the named lines of a file. A process that has just ended has none.
fn sum(file: PathBuf, fields: &[&str]) -> u64 {
    let text = fs::read_to_string(file).unwrap_or_default();
    let lines = text.lines().filter_map(|line| line.split_once(':'));
    let values = lines.filter(|(field, _)| fields.contains(field));
    values.filter_map(|(_, value)| value.split_whitespace().next()?.parse::<u64>().ok()).sum()
}
