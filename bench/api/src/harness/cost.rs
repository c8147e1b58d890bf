//! What the processes of one side use during a run, from `/proc`.

use std::{collections::BTreeMap, env, fs, path::PathBuf, time::Duration};

use rustix::fs::{major, minor, stat, sync};
use tokio::time::sleep;

use crate::usage;

/// Servers are quiet when they use at most a tenth of a core for this long.
const QUIET_PERIOD: Duration = Duration::from_millis(200);
const QUIET_ATTEMPTS: u32 = 50;

pub(crate) struct Meter {
    processes: Vec<u32>,
    before: Counters,
}

pub(crate) struct Cost {
    pub(crate) processor_time: Duration,
    pub(crate) context_switches: u64,
    /// The bytes that the processes have passed to `write` and its relatives, also for sockets.
    pub(crate) written_bytes: u64,
    /// The bytes that have reached the disk, from any program.
    pub(crate) disk_bytes: u64,
    pub(crate) peak_bytes: u64,
}

/// Totals since the start of the processes.
#[derive(Default)]
struct Counters {
    processor_time: Duration,
    written_bytes: u64,
    disk_bytes: u64,
    /// By thread, because a thread that ends takes its count with it.
    context_switches: BTreeMap<PathBuf, u64>,
}

impl Meter {
    pub(crate) async fn start(processes: Vec<u32>) -> Self {
        wait_until_quiet(&processes).await;
        for process in &processes {
            // A worker of PostgreSQL may have ended.
            let _ = usage::reset_peak_resident_bytes(*process);
        }
        Self { before: Counters::read(&processes), processes }
    }

    pub(crate) async fn stop(self) -> Cost {
        wait_until_quiet(&self.processes).await;
        let after = Counters::read(&self.processes);
        let mut context_switches = 0;
        for (thread, count) in &after.context_switches {
            context_switches += count.saturating_sub(*self.before.context_switches.get(thread).unwrap_or(&0));
        }
        Cost {
            processor_time: after.processor_time.saturating_sub(self.before.processor_time),
            context_switches,
            written_bytes: after.written_bytes.saturating_sub(self.before.written_bytes),
            disk_bytes: after.disk_bytes.saturating_sub(self.before.disk_bytes),
            peak_bytes: self.processes.iter().copied().map(peak_bytes).sum(),
        }
    }
}

impl Counters {
    fn read(processes: &[u32]) -> Self {
        let mut counters = Self { processor_time: processor_time(processes), ..Self::default() };
        for process in processes {
            counters.written_bytes += field(&read(*process, "io"), "wchar:");
            for thread in fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten() {
                let status = fs::read_to_string(thread.path().join("status")).unwrap_or_default();
                let voluntary = field(&status, "voluntary_ctxt_switches:");
                let forced = field(&status, "nonvoluntary_ctxt_switches:");
                counters.context_switches.insert(thread.path(), voluntary + forced);
            }
        }
        counters.disk_bytes = disk_bytes().unwrap_or_default();
        counters
    }
}

/// The resident memory of the processes, once they are quiet.
pub(crate) async fn resident_bytes(processes: &[u32]) -> u64 {
    wait_until_quiet(processes).await;
    processes.iter().map(|process| field(&read(*process, "status"), "VmRSS:") * 1024).sum()
}

async fn wait_until_quiet(processes: &[u32]) {
    for _ in 0..QUIET_ATTEMPTS {
        let before = processor_time(processes);
        sleep(QUIET_PERIOD).await;
        if processor_time(processes).saturating_sub(before) <= QUIET_PERIOD / 10 {
            return;
        }
    }
}

fn processor_time(processes: &[u32]) -> Duration {
    processes.iter().filter_map(|process| usage::total_processor_time(*process).ok()).sum()
}

/// What was written to the disk of the temporary folder, after a sync.
///
/// The `write_bytes` of a process would count each changed folio of the page cache as a whole.
fn disk_bytes() -> Option<u64> {
    sync();
    let device = stat(env::temp_dir()).ok()?.st_dev;
    let path = format!("/sys/dev/block/{}:{}/stat", major(device), minor(device));
    let sectors: u64 = fs::read_to_string(path).ok()?.split_whitespace().nth(6)?.parse().ok()?;
    Some(sectors * 512)
}

/// The peak of resident memory. Of a page that several processes share, each counts only its part.
fn peak_bytes(process: u32) -> u64 {
    let pages = read(process, "smaps_rollup");
    let shares_of_others = field(&pages, "Rss:").saturating_sub(field(&pages, "Pss:"));
    field(&read(process, "status"), "VmHWM:").saturating_sub(shares_of_others) * 1024
}

/// The text is empty if the process has ended.
fn read(process: u32, file: &str) -> String {
    fs::read_to_string(format!("/proc/{process}/{file}")).unwrap_or_default()
}

fn field(text: &str, name: &str) -> u64 {
    let rest = text.lines().find_map(|line| line.strip_prefix(name));
    rest.and_then(|rest| rest.split_whitespace().next()?.parse().ok()).unwrap_or_default()
}
