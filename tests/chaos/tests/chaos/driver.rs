//! Carries out a schedule under a load of writes, and tells the ledger what happens.

use std::{
    cell::{Ref, RefCell},
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures_util::future::join_all;
use throng_chaos::{Event, Key, ProcessName, Request, RunId, WriteId};
use throng_test_support::HANG;
use tokio::{
    sync::mpsc::{self, UnboundedReceiver, UnboundedSender},
    time::{Instant, sleep},
};

use crate::{
    audit::audit,
    command::{Command, Commands, Events},
    ledger::Ledger,
    schedule::{Answer, NodeId, Operation, ROUND_TIME, Round, Schedule, Seeds, name},
    workload::Workload,
};

const WRITE_PERIOD: Duration = Duration::from_millis(10);
const POLL_PERIOD: Duration = Duration::from_millis(50);
/// The most writes that wait for one node.
const OPEN_WRITES_MAX: usize = 64;
/// A round lasts until each namespace has acknowledged this number of writes, however slow the machine is.
const ROUND_WRITES_MIN: usize = 100;
/// The time in which a node catches up after a pause or a delay.
const CATCH_UP_TIME: Duration = Duration::from_secs(1);

/// What each schedule must have done.
const OPERATIONS: [&str; 9] = [
    "join with late seeds",
    "join with slow seeds",
    "stop",
    "stop of two",
    "restart",
    "kill",
    "restart after a kill",
    "pause",
    "slow links",
];

/// Runs the schedule of a seed on a cluster, and returns the faults that it found.
pub(crate) async fn run(
    seed: u64,
    workload: Workload,
    cluster: impl AsyncFnOnce(Commands, Events),
) -> Vec<String> {
    let schedule = Schedule::new(seed);
    println!("the schedule of seed {seed}:\n{schedule}");
    let ((commands, commanded), (reports, events)) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
    let driver = Driver { commands, began: Instant::now(), state: RefCell::default() };
    let workload = RefCell::new(workload);
    let mut faults = Vec::new();
    let ended = tokio::select! {
        biased;
        () = cluster(commanded, reports) => unreachable!("the cluster runs until it is dropped"),
        () = driver.receive(events) => unreachable!("the cluster runs until it is dropped"),
        ended = driver.follow(&schedule, &workload, &mut faults) => ended,
    };
    let state = driver.state();
    println!("{} keys, {:?}\n{:?}", state.ledger.keys().len(), state.ledger.totals, state.done);
    faults.extend(ended.err());
    faults.extend(state.failed_runs.iter().cloned());
    if faults.is_empty() {
        state.assert_not_vacuous();
    }
    faults
}

pub(crate) struct Driver {
    commands: UnboundedSender<(RunId, Command)>,
    began: Instant,
    state: RefCell<State>,
}

#[derive(Default)]
pub(crate) struct State {
    pub(crate) ledger: Ledger,
    pub(crate) runs: Vec<Run>,
    /// The answers to reads that the audit has not taken yet.
    reads: BTreeMap<Key, ReadAnswer>,
    failed_runs: Vec<String>,
    /// The pauses and delays that last, or from which nodes catch up.
    disturbances: usize,
    done: BTreeMap<&'static str, usize>,
}

pub(crate) type ReadAnswer = Result<(ProcessName, BTreeSet<WriteId>), String>;

#[derive(Default)]
pub(crate) struct Run {
    pub(crate) node: NodeId,
    /// Its answer to the latest request for its status: the other nodes, and the number of keys.
    pub(crate) status: Option<(BTreeSet<String>, usize)>,
    is_stopped: bool,
    is_killed: bool,
    has_exited: bool,
}

impl Driver {
    pub(crate) fn state(&self) -> Ref<'_, State> {
        self.state.borrow()
    }

    /// Asks these runs for their status. Their earlier events have then arrived too.
    pub(crate) async fn refresh(&self, runs: &[RunId]) -> Result<(), String> {
        for run in runs {
            self.state.borrow_mut().runs[*run].status = None;
            self.send(*run, Command::Ask(Request::Status));
        }
        let has_answered = |run: &Run| run.status.is_some() || run.has_exited;
        self.until("the nodes tell their status", |state| {
            runs.iter().all(|run| has_answered(&state.runs[*run]))
        })
        .await
    }

    /// Reads each key through its run.
    pub(crate) async fn read(&self, keys: &[(Key, RunId)]) -> Result<BTreeMap<Key, ReadAnswer>, String> {
        for (key, run) in keys.iter() {
            self.send(*run, Command::Ask(Request::Read(*key)));
        }
        self.until("the nodes answer reads", |state| state.reads.len() == keys.len()).await?;
        Ok(std::mem::take(&mut self.state.borrow_mut().reads))
    }

    pub(crate) async fn until(&self, what: &str, condition: impl Fn(&State) -> bool) -> Result<(), String> {
        let began = Instant::now();
        while !condition(&self.state()) {
            if began.elapsed() > HANG {
                return Err(format!("timed out waiting until {what}"));
            }
            sleep(POLL_PERIOD).await;
        }
        Ok(())
    }

    pub(crate) fn note(&self, text: &str) {
        println!("{:>8.3?} {text}", self.began.elapsed());
    }

    async fn follow(
        &self,
        schedule: &Schedule,
        workload: &RefCell<Workload>,
        faults: &mut Vec<String>,
    ) -> Result<(), String> {
        let first = self.start(0, &Seeds { nodes: Vec::new(), answer: Answer::Prompt });
        self.refresh(&[first]).await?;
        for phase in &schedule.phases {
            let rounds = async {
                for round in phase {
                    self.round(round).await?;
                }
                Ok::<(), String>(())
            };
            tokio::select! {
                biased;
                ended = rounds => ended?,
                () = self.write(workload) => {}
            }
            audit(self, faults).await?;
            if !faults.is_empty() {
                break;
            }
        }
        Ok(())
    }

    async fn round(&self, round: &Round) -> Result<(), String> {
        self.note(&format!("a round begins in which {} stays", name(round.anchor)));
        let acknowledged = |state: &State| {
            [state.ledger.totals.acknowledged_merging, state.ledger.totals.acknowledged_plain]
        };
        let before = acknowledged(&self.state());
        let operations = round.operations.iter().map(async |(at, operation)| {
            sleep(*at).await;
            self.carry_out(operation, round.anchor).await
        });
        let (ended, ()) = tokio::join!(join_all(operations), sleep(ROUND_TIME));
        ended.into_iter().collect::<Result<(), String>>()?;
        self.until("writes are acknowledged", |state| {
            acknowledged(state).iter().zip(before).all(|(now, before)| *now >= before + ROUND_WRITES_MIN)
        })
        .await
    }

    async fn carry_out(&self, operation: &Operation, anchor: NodeId) -> Result<(), String> {
        let kind = match operation {
            Operation::Join(node, seeds) => return self.join(*node, seeds, anchor).await,
            Operation::Stop(node) => self.stop(*node).await.map(|()| "stop")?,
            Operation::StopTwo(first, second, gap) => {
                let later = async {
                    sleep(*gap).await;
                    self.stop(*second).await
                };
                tokio::try_join!(self.stop(*first), later).map(|_| "stop of two")?
            }
            Operation::Restart(node, seeds) => {
                self.stop(*node).await?;
                self.join(*node, seeds, anchor).await.map(|()| "restart")?
            }
            Operation::Kill(node) => self.kill(*node).await.map(|()| "kill")?,
            Operation::KillAndRestart(node, seeds) => {
                self.kill(*node).await?;
                self.join(*node, seeds, anchor).await.map(|()| "restart after a kill")?
            }
            Operation::Pause(node, time) => {
                let Some(run) = self.state().run_of(*node) else { return Ok(()) };
                self.disturb(&[run], || Command::Pause, *time, || Command::Resume).await;
                "pause"
            }
            Operation::SlowLinks { nodes, delay, time } => {
                let runs: Vec<RunId> = nodes.iter().filter_map(|node| self.state().run_of(*node)).collect();
                self.disturb(&runs, || Command::Delay(*delay), *time, || Command::Delay(Duration::ZERO))
                    .await;
                "slow links"
            }
        };
        self.count(kind);
        Ok(())
    }

    /// Starts a node, and waits until it has met the anchor. Before that, a stop would be that of a last
    /// node.
    async fn join(&self, node: NodeId, seeds: &Seeds, anchor: NodeId) -> Result<(), String> {
        let (run, began) = (self.start(node, seeds), Instant::now());
        while !self.state().runs[run].status.as_ref().is_some_and(|(nodes, _)| nodes.contains(&name(anchor)))
        {
            if began.elapsed() > HANG || self.state().runs[run].has_exited {
                return Err(format!("{} does not meet {}", name(node), name(anchor)));
            }
            sleep(POLL_PERIOD).await;
            self.refresh(&[run]).await?;
        }
        self.note(&format!("run {run} has met {}", name(anchor)));
        self.count(match seeds.answer {
            Answer::Prompt => "join",
            Answer::Late(_) => "join with late seeds",
            Answer::Slow(_) => "join with slow seeds",
        });
        Ok(())
    }

    fn start(&self, node: NodeId, seeds: &Seeds) -> RunId {
        let run = self.state().runs.len();
        self.state.borrow_mut().runs.push(Run { node, ..Run::default() });
        self.send(run, Command::Start(node, seeds.clone()));
        run
    }

    async fn stop(&self, node: NodeId) -> Result<(), String> {
        self.end(node, Command::Stop, |state, run| {
            state.runs[run].is_stopped = true;
            state.ledger.note_stop(run);
        })
        .await
    }

    async fn kill(&self, node: NodeId) -> Result<(), String> {
        self.end(node, Command::Kill, |state, run| {
            state.runs[run].is_killed = true;
            state.ledger.note_kill(run);
        })
        .await
    }

    async fn end(&self, node: NodeId, command: Command, note: fn(&mut State, RunId)) -> Result<(), String> {
        let run = self.state().run_of(node).ok_or_else(|| format!("{} does not run", name(node)))?;
        note(&mut self.state.borrow_mut(), run);
        self.send(run, command);
        self.until(&format!("{} ends", name(node)), |state| state.runs[run].has_exited).await
    }

    async fn disturb(
        &self,
        runs: &[RunId],
        begin: impl Fn() -> Command,
        time: Duration,
        end: fn() -> Command,
    ) {
        self.state.borrow_mut().disturbances += 1;
        for run in runs.iter() {
            self.send(*run, begin());
        }
        sleep(time).await;
        for run in runs.iter() {
            self.send(*run, end());
        }
        sleep(CATCH_UP_TIME).await;
        self.state.borrow_mut().disturbances -= 1;
    }

    /// Writes through all nodes, also through those that start, stop or are paused.
    async fn write(&self, workload: &RefCell<Workload>) {
        for tick in 0_usize.. {
            sleep(WRITE_PERIOD).await;
            let (state, workload) = (&mut *self.state.borrow_mut(), &mut *workload.borrow_mut());
            if tick % 25 == 0 && state.disturbances == 0 {
                state.ledger.establish();
            }
            let run = workload.pick_run(&state.running());
            if let Some(run) = run.filter(|run| state.ledger.open_writes(*run) < OPEN_WRITES_MAX) {
                let key = workload.next_key();
                let write = state.ledger.begin_write(key, run);
                self.commands.send((run, Command::Ask(Request::Write(key, write)))).unwrap();
            }
        }
    }

    async fn receive(&self, mut events: UnboundedReceiver<(RunId, Event)>) {
        while let Some((run, event)) = events.recv().await {
            if matches!(event, Event::Exited(_)) {
                self.note(&format!("run {run}: {event:?}"));
            }
            self.state.borrow_mut().record(run, event, self.began.elapsed());
        }
    }

    fn send(&self, run: RunId, command: Command) {
        if !matches!(command, Command::Ask(_)) {
            self.note(&format!("run {run} ({}): {command:?}", name(self.state().runs[run].node)));
        }
        self.commands.send((run, command)).unwrap();
    }

    fn count(&self, operation: &'static str) {
        *self.state.borrow_mut().done.entry(operation).or_default() += 1;
    }
}

impl State {
    pub(crate) fn running(&self) -> Vec<RunId> {
        (0..self.runs.len()).filter(|run| !self.runs[*run].has_exited).collect()
    }

    fn run_of(&self, node: NodeId) -> Option<RunId> {
        self.runs.iter().position(|run| run.node == node && !run.has_exited)
    }

    fn record(&mut self, id: RunId, event: Event, now: Duration) {
        let run = &mut self.runs[id];
        // The processes of a simulated node run their destructors after its kill.
        if run.has_exited {
            return;
        }
        self.ledger.record(id, &event, now);
        match event {
            Event::Read(key, answer) => drop(self.reads.insert(key, answer)),
            Event::Status { nodes, keys } => run.status = Some((nodes, keys)),
            Event::Exited(result) => {
                run.has_exited = true;
                if !(run.is_killed || run.is_stopped && result.is_ok()) {
                    self.failed_runs.push(format!("run {id} of {} has failed: {result:?}", name(run.node)));
                }
            }
            _ => {}
        }
    }

    fn assert_not_vacuous(&self) {
        for operation in OPERATIONS {
            assert!(self.done.contains_key(operation), "the schedule had no {operation}");
        }
        let totals = &self.ledger.totals;
        assert!(
            totals.acknowledged_merging.min(totals.acknowledged_plain) >= 8 * ROUND_WRITES_MIN,
            "{totals:?}"
        );
        assert!(totals.merges >= 50 && totals.large_merges > 0 && totals.established >= 50, "{totals:?}");
    }
}
