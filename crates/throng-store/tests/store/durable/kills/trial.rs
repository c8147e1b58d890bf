//! Starts and kills the program, and plays its callers.

use std::{
    collections::BTreeSet,
    ops::Range,
    thread,
    time::{Duration, Instant, SystemTime},
};

use throng_test_support::{HANG, Rng};

use super::{
    journal::{Append, Cause, Entry, Receipt},
    ledger::{Ledger, Violation},
    program::{Disk, Event, Program, Request, Settings},
};
use crate::durable::Folder;

const CALLERS: usize = 64;

pub(super) struct Trial {
    test: &'static str,
    disk: Disk,
    folder: Folder,
    rng: Rng,
    ledger: Ledger,
    /// The call of each caller. It is sent to one program after the other, until it is acknowledged.
    waiting: [Option<Append>; CALLERS],
    /// The calls whose handlers have run in this program, and that are not acknowledged.
    handled: BTreeSet<usize>,
    /// How long the last opening of the store took.
    open_time: Duration,
    /// When the current outage began. It ends when a program has opened the store.
    down_since: Option<SystemTime>,
    outages: Vec<Range<SystemTime>>,
    pub(super) counts: Counts,
}

#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) kills: usize,
    kills_while_opening: usize,
    /// Kills between the handler of a call and its reply.
    kills_in_calls: usize,
    interrupted_calls: usize,
    /// Interrupted calls whose retry got the reply that the killed program had stored.
    committed_calls: usize,
    replies: usize,
    repeats: usize,
    passivations: usize,
}

impl Trial {
    pub(super) fn new(test: &'static str, disk: Disk) -> Trial {
        Trial {
            test,
            disk,
            folder: Folder::new(),
            rng: Rng::new(test),
            ledger: Ledger::default(),
            waiting: [None; CALLERS],
            handled: BTreeSet::new(),
            open_time: Duration::from_millis(10),
            down_since: Some(SystemTime::now()),
            outages: Vec::new(),
            counts: Counts::default(),
        }
    }

    /// Kills a program within the time that opening took before. The first one is creating the store then.
    pub(super) fn kill_while_opening(&mut self) {
        let program = self.start();
        thread::sleep(self.open_time.mul_f64(self.rng.below(1_000_u32) as f64 / 1_000.0));
        self.kill(program);
    }

    /// Kills a program under load, some replies and some microseconds after its start.
    pub(super) fn kill_under_load(&mut self) {
        let mut program = self.start_and_retry();
        let replies = self.counts.replies + self.rng.between(1, 200);
        while self.counts.replies < replies {
            self.take(program.next_event(HANG).expect("the program hangs"));
            self.call(&mut program);
        }
        // Replies come in groups after a commit, so without this no kill would come late in the next commit.
        let micros_max = self.rng.one_of([1_000, 10_000, 100_000]);
        let end = Instant::now() + Duration::from_micros(self.rng.below(micros_max));
        while let Some(event) =
            end.checked_duration_since(Instant::now()).and_then(|rest| program.next_event(rest))
        {
            self.take(event);
            self.call(&mut program);
        }
        self.kill(program);
        // Timers fall due in the outage.
        thread::sleep(Duration::from_millis(self.rng.below(50)));
    }

    /// Lets a last program finish all calls and messages, prints the counts, and compares the ledger with the
    /// journals.
    pub(super) fn finish(mut self) -> Vec<Violation> {
        let mut program = self.start_and_retry();
        while self.waiting.iter().any(Option::is_some) {
            self.take(program.next_event(HANG).expect("the program hangs"));
        }
        program.send(&Request::ReadAll { keys: self.ledger.keys() });
        let journals = loop {
            match program.next_event(HANG).expect("messages are not delivered") {
                Event::Journals(journals) => break journals,
                event => self.take(event),
            }
        };
        let violations = self.ledger.violations(&journals);
        self.print(&journals, violations.len());
        violations
    }

    /// Returns when the program begins to open the store.
    fn start(&mut self) -> Program {
        let early_writes_seed = self.rng.chance(50).then(|| self.rng.below(u64::MAX));
        let (folder, disk, run) = (self.folder.0.clone(), self.disk, self.counts.kills);
        let program = Program::start(self.test, &Settings { folder, disk, run, early_writes_seed });
        assert!(matches!(program.next_event(HANG), Some(Event::Opening)));
        program
    }

    fn start_and_retry(&mut self) -> Program {
        let (mut program, began) = (self.start(), Instant::now());
        self.take(program.next_event(HANG).expect("the store does not open"));
        self.open_time = began.elapsed();
        for (caller, call) in self.waiting.into_iter().enumerate() {
            if let Some(call) = call {
                program.send(&Request::Call { caller, call });
            }
        }
        self.call(&mut program);
        program
    }

    /// Lets each caller that waits for no reply make its next call.
    fn call(&mut self, program: &mut Program) {
        for (caller, waiting) in self.waiting.iter_mut().enumerate().filter(|(_, call)| call.is_none()) {
            let call = *waiting.insert(self.ledger.next_call(&mut self.rng));
            program.send(&Request::Call { caller, call });
        }
    }

    fn kill(&mut self, program: Program) {
        let killed = SystemTime::now();
        program.kill().into_iter().for_each(|event| self.take(event));
        self.counts.kills += 1;
        self.counts.kills_while_opening += usize::from(self.down_since.is_some());
        self.down_since.get_or_insert(killed);
        self.counts.kills_in_calls += usize::from(!self.handled.is_empty());
        self.counts.interrupted_calls += self.handled.len();
        self.handled.clear();
    }

    fn take(&mut self, event: Event) {
        match event {
            Event::Opened => {
                self.outages.extend(self.down_since.take().map(|since| since..SystemTime::now()))
            }
            Event::Handled(id) => _ = self.handled.insert(id),
            Event::Acknowledged { caller, receipt } => self.acknowledge(caller, receipt),
            Event::Passivated => self.counts.passivations += 1,
            Event::Failed(error) => panic!("a call failed: {error}"),
            Event::Opening | Event::Journals(_) => panic!("{event:?} is out of order"),
        }
    }

    fn acknowledge(&mut self, caller: usize, receipt: Receipt) {
        let id = self.waiting[caller].take().expect("a reply without a call").id;
        let is_repeat = self.ledger.is_acknowledged(id);
        self.counts.replies += 1;
        self.counts.repeats += usize::from(is_repeat);
        self.counts.committed_calls += usize::from(!is_repeat && receipt.run < self.counts.kills);
        self.handled.remove(&id);
        self.ledger.acknowledge(id, receipt);
    }

    fn print(&self, journals: &[Vec<Entry>], violations: usize) {
        let Counts { kills, kills_while_opening, kills_in_calls, interrupted_calls, .. } = self.counts;
        let Counts { committed_calls, replies, repeats, passivations, .. } = self.counts;
        let [calls, timers, posts] = [Cause::Call, Cause::Timer, Cause::Post]
            .map(|cause| journals.iter().flatten().filter(|entry| entry.0 == cause).count());
        let is_in_outage = |due: &&SystemTime| self.outages.iter().any(|outage| outage.contains(*due));
        let overdue = self.ledger.due_times(journals).iter().filter(is_in_outage).count();
        let (disk, keys, acknowledged) = (self.disk, journals.len(), replies - repeats);
        println!(
            "disk {disk:?}: {violations} violations\n  \
             {kills} kills: {kills_while_opening} while the store opened, {kills_in_calls} between a handler and its reply\n  \
             {interrupted_calls} calls were interrupted so, and {committed_calls} of them had been committed\n  \
             {CALLERS} callers, {keys} keys: {acknowledged} acknowledged calls, {repeats} repeats, {passivations} passivations\n  \
             in the states: {calls} calls, {timers} timers ({overdue} due in an outage), {posts} posted messages"
        );
    }
}

impl Counts {
    /// Whether each situation that the test is about has come up.
    pub(super) fn is_thorough(&self) -> bool {
        let rolled_back_calls = self.interrupted_calls.saturating_sub(self.committed_calls);
        let counts = [
            self.kills_while_opening,
            self.committed_calls,
            rolled_back_calls,
            self.repeats,
            self.passivations,
        ];
        4 * self.kills_in_calls >= self.kills && counts.iter().all(|count| *count > 0)
    }
}
