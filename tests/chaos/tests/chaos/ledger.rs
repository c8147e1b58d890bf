//! Records writes and processes, and decides what must be there afterwards (pure).
//!
//! - With `.merging()`, an acknowledged write must be there, unless a process that had it was killed with its
//!   node.
//! - Without it, an *established* process must run until its node is stopped: it has acknowledged a write,
//!   and was the only process of its key while no start could be on its way. So every other one was placed
//!   later.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use throng_chaos::{Event, Key, Namespace, ProcessName, RunId, WriteId};

#[derive(Default)]
pub(crate) struct Ledger {
    writes: Vec<Write>,
    keys: BTreeMap<Key, KeyRecord>,
    processes: BTreeMap<ProcessName, Process>,
    /// The runs that were told to stop, or killed.
    leaving: BTreeSet<RunId>,
    killed: BTreeSet<RunId>,
    /// The established processes that have ended on a node that stays.
    replaced: Vec<ProcessName>,
    pub(crate) totals: Totals,
}

#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub(crate) acknowledged_merging: usize,
    pub(crate) acknowledged_plain: usize,
    pub(crate) failed: usize,
    pub(crate) merges: usize,
    /// Those of states above 500 kB.
    pub(crate) large_merges: usize,
    pub(crate) established: usize,
}

struct Write {
    key: Key,
    /// The run that was asked, until it answers or ends.
    waits_for: Option<RunId>,
    /// The process that has acknowledged it.
    acknowledged: Option<ProcessName>,
    /// The processes that have it, or had it.
    holders: Vec<ProcessName>,
}

#[derive(Default)]
struct KeyRecord {
    writes: Vec<WriteId>,
    processes: Vec<ProcessName>,
    established: Option<ProcessName>,
}

struct Process {
    key: Key,
    started: Duration,
    ended: Option<Duration>,
    was_killed: bool,
}

/// The judgement of a read.
#[derive(Debug, PartialEq)]
pub(crate) enum Verdict {
    Complete,
    /// A process that runs has what is missing, so a later read may be complete.
    Pending,
    /// These acknowledged writes are in no process.
    Lost(Vec<WriteId>),
}

impl Ledger {
    pub(crate) fn begin_write(&mut self, key: Key, run: RunId) -> WriteId {
        self.keys.entry(key).or_default().writes.push(self.writes.len());
        self.writes.push(Write { key, waits_for: Some(run), acknowledged: None, holders: Vec::new() });
        self.writes.len() - 1
    }

    pub(crate) fn note_stop(&mut self, run: RunId) {
        self.leaving.insert(run);
    }

    pub(crate) fn note_kill(&mut self, run: RunId) {
        self.leaving.insert(run);
        self.killed.insert(run);
    }

    /// Takes the events of each run in their order. Those of different runs may overtake each other.
    pub(crate) fn record(&mut self, run: RunId, event: &Event, now: Duration) {
        match event {
            Event::Started(name, key) => {
                self.keys.entry(*key).or_default().processes.push(*name);
                self.processes
                    .insert(*name, Process { key: *key, started: now, ended: None, was_killed: false });
            }
            Event::Merged(name, writes) => {
                for write in writes.iter() {
                    self.writes[*write].holders.push(*name);
                }
                self.totals.merges += 1;
                self.totals.large_merges += usize::from(self.processes[name].key.padding_bytes > 500_000);
            }
            Event::Ended(name) => self.end_process(*name, now),
            Event::Written(write, answer) => self.end_write(*write, answer.as_ref().ok().copied()),
            Event::Exited(_) => self.end_run(run, now),
            Event::Read(..) | Event::Status { .. } => {}
        }
    }

    /// Establishes the processes that are alone. Call it only while no node can hold back a start.
    pub(crate) fn establish(&mut self) {
        let is_open = |(key, record): &(&Key, &KeyRecord)| {
            key.namespace == Namespace::Plain && record.established.is_none()
        };
        let alone = self.keys.iter().filter(is_open).filter_map(|(key, record)| {
            let [only] = self.running(*key)[..] else { return None };
            let writes = || record.writes.iter().map(|write| &self.writes[*write]);
            let has_answered = writes().next_back()?.acknowledged == Some(only);
            (has_answered && writes().all(|write| write.waits_for.is_none())).then_some((*key, only))
        });
        for (key, name) in alone.collect::<Vec<_>>() {
            self.keys.entry(key).or_default().established = Some(name);
            self.totals.established += 1;
        }
    }

    /// Judges the answer of a process to a read that began after the last write had ended.
    pub(crate) fn judge(&self, key: Key, process: ProcessName, found: &BTreeSet<WriteId>) -> Verdict {
        let record = &self.keys[&key];
        if key.namespace == Namespace::Plain {
            let is_other = record.established.is_some_and(|established| established != process);
            return if is_other { Verdict::Pending } else { Verdict::Complete };
        }
        let any_holder = |write: WriteId, test: fn(&Process) -> bool| {
            self.writes[write].holders.iter().any(|name| self.processes.get(name).is_some_and(test))
        };
        let is_missing = |write: &WriteId| {
            self.writes[*write].acknowledged.is_some()
                && !found.contains(write)
                && !any_holder(*write, |process| process.was_killed)
        };
        let missing: Vec<WriteId> = record.writes.iter().copied().filter(is_missing).collect();
        if missing.is_empty() {
            Verdict::Complete
        } else if missing.iter().any(|write| any_holder(*write, |process| process.ended.is_none())) {
            Verdict::Pending
        } else {
            Verdict::Lost(missing)
        }
    }

    /// The keys of the established processes that were replaced, with these processes.
    pub(crate) fn replaced(&self) -> impl Iterator<Item = (Key, ProcessName)> {
        self.replaced.iter().map(|name| (self.processes[name].key, *name))
    }

    pub(crate) fn keys(&self) -> impl ExactSizeIterator<Item = Key> {
        self.keys.keys().copied()
    }

    pub(crate) fn running(&self, key: Key) -> Vec<ProcessName> {
        let processes = self.keys[&key].processes.iter().copied();
        processes.filter(|name| self.processes[name].ended.is_none()).collect()
    }

    /// The number of writes that a run has not answered yet.
    pub(crate) fn open_writes(&self, run: RunId) -> usize {
        self.writes.iter().filter(|write| write.waits_for == Some(run)).count()
    }

    /// The processes of a key, with their times and their shares of these writes.
    pub(crate) fn history(&self, key: Key, writes: &[WriteId]) -> String {
        let describe = |name: &ProcessName| {
            let Process { started, ended, .. } = &self.processes[name];
            let end = ended.map_or("now".to_owned(), |ended| format!("{ended:.3?}"));
            let held: Vec<_> =
                writes.iter().filter(|write| self.writes[**write].holders.contains(name)).collect();
            let held = if held.is_empty() { String::new() } else { format!(", had {held:?}") };
            format!("\n    process {} of run {}: {started:.3?} to {end}{held}", name.number, name.run)
        };
        self.keys[&key].processes.iter().map(describe).collect()
    }

    fn end_write(&mut self, write: WriteId, process: Option<ProcessName>) {
        let write = &mut self.writes[write];
        write.waits_for = None;
        write.acknowledged = process;
        write.holders.extend(process);
        match (process, write.key.namespace) {
            (None, _) => self.totals.failed += 1,
            (Some(_), Namespace::Merging) => self.totals.acknowledged_merging += 1,
            (Some(_), Namespace::Plain) => self.totals.acknowledged_plain += 1,
        }
    }

    fn end_process(&mut self, name: ProcessName, now: Duration) {
        let process = self.processes.get_mut(&name).unwrap();
        process.ended = Some(now);
        let established = &mut self.keys.get_mut(&process.key).unwrap().established;
        if established.take_if(|established| *established == name).is_some()
            && !self.leaving.contains(&name.run)
        {
            self.replaced.push(name);
        }
    }

    fn end_run(&mut self, run: RunId, now: Duration) {
        let mut running = Vec::new();
        for (name, process) in &mut self.processes {
            if name.run == run && process.ended.is_none() {
                process.was_killed = self.killed.contains(&run);
                running.push(*name);
            }
        }
        for name in running {
            self.end_process(name, now);
        }
        for write in &mut self.writes {
            write.waits_for.take_if(|asked| *asked == run);
        }
    }
}

mod tests {
    use super::*;

    const FIRST: ProcessName = ProcessName { run: 0, number: 0 };
    const SECOND: ProcessName = ProcessName { run: 1, number: 0 };

    /// A ledger in which `FIRST` has acknowledged write 0, and `SECOND` has started later.
    fn with_two_processes(namespace: Namespace) -> (Ledger, Key) {
        let (mut ledger, key) = (Ledger::default(), Key { namespace, number: 0, padding_bytes: 0 });
        let write = ledger.begin_write(key, 0);
        record(&mut ledger, 0, [Event::Started(FIRST, key), Event::Written(write, Ok(FIRST))]);
        ledger.establish();
        record(&mut ledger, 1, [Event::Started(SECOND, key)]);
        (ledger, key)
    }

    fn record<const N: usize>(ledger: &mut Ledger, run: RunId, events: [Event; N]) {
        for event in events.iter() {
            ledger.record(run, event, Duration::ZERO);
        }
    }

    #[test]
    fn an_orderly_stop_excuses_no_write() {
        let (mut ledger, key) = with_two_processes(Namespace::Merging);
        assert_eq!(ledger.judge(key, SECOND, &[].into()), Verdict::Pending);
        ledger.note_stop(0);
        record(&mut ledger, 0, [Event::Exited(Ok(()))]);
        assert_eq!(ledger.judge(key, SECOND, &[].into()), Verdict::Lost(vec![0]));
        assert_eq!(ledger.judge(key, SECOND, &[0].into()), Verdict::Complete);
    }

    #[test]
    fn a_kill_excuses_only_the_writes_of_processes_that_still_ran() {
        for (has_ended, verdict) in [(false, Verdict::Complete), (true, Verdict::Lost(vec![0]))] {
            let (mut ledger, key) = with_two_processes(Namespace::Merging);
            if has_ended {
                record(&mut ledger, 0, [Event::Ended(FIRST)]);
            }
            ledger.note_kill(0);
            record(&mut ledger, 0, [Event::Exited(Err("killed".to_owned()))]);
            assert_eq!(ledger.judge(key, SECOND, &[].into()), verdict);
        }
    }

    #[test]
    fn an_established_process_may_end_only_with_its_node() {
        for is_stopped in [false, true] {
            let (mut ledger, _) = with_two_processes(Namespace::Plain);
            if is_stopped {
                ledger.note_stop(0);
            }
            record(&mut ledger, 0, [Event::Ended(FIRST)]);
            assert_eq!(ledger.replaced().count(), usize::from(!is_stopped));
        }
    }
}
