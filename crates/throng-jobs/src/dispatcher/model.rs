//! A model of the dispatcher's protocol, with the real transitions and slots (H4, H6, H9, H13, H23).
//!
//! A queue with one slot has a workflow that waits for a signal, and a plain job. Rounds, commits, reads of
//! assignments and requests interleave freely. A second dispatcher may take over while the first goes on, the
//! answer to a commit may be lost, and the worker may die.

use std::collections::{BTreeMap, BTreeSet};

use stateright::{Checker, HasDiscoveries, Model, Property};
use throng_runtime::__private::planted;

use super::slots::Slots;
use crate::{
    JobState, PlantedFault,
    format::{
        Footprint, JobRef, NEVER, Outcome, Received, Record, Report, Request, Spec, Status, Timestamp, Uid,
        WorkerId,
    },
    lifecycle::Transition,
    queue::Limits,
};

const WORKFLOW: usize = 0;

struct Protocol {
    failures_max: u8,
    fault: Option<PlantedFault>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct World {
    records: [Record; 2],
    revision: u64,
    sequence: u64,
    inbox: BTreeSet<Message>,
    is_signal_stored: bool,
    dispatchers: Vec<Memory>,
    worker: Worker,
    sent: BTreeSet<Message>,
    failures: u8,
    /// The outcomes that a reader could have seen.
    outcomes: [BTreeSet<JobState>; 2],
    has_repeated_grant: bool,
}

/// In the order of an inbox. The requests are for the workflow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Message {
    Cancel,
    Report { job: usize, worker: WorkerId, number: u64, suspends: bool },
    Signal,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Memory {
    records: [Record; 2],
    slots: Slots,
    revision: u64,
    sequence: u64,
    /// The commit that is on its way: its changed jobs, and its consumed messages.
    commit: Option<(Vec<usize>, BTreeSet<Message>)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Worker {
    id: WorkerId,
    cursor: u64,
    /// The answer to a read of its assignments, which may arrive late.
    scan: Vec<(u64, usize)>,
    /// The job of each running grant, and whether it will suspend.
    attempts: BTreeMap<(u64, usize), bool>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Send(Message),
    Round(usize),
    Commit(usize),
    LoseAnswer { dispatcher: usize, is_applied: bool },
    TakeOver,
    Scan,
    Start,
    End(u64, usize),
    KillWorker,
}

impl Model for Protocol {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let record = Record { spec: Spec { attempts: 1, ..Spec::default() }, ..Record::default() };
        let retried = Record { spec: Spec { attempts: 2, ..Spec::default() }, ..Record::default() };
        let mut world = World { records: [retried, record], ..World::default() };
        let first = self.load(&mut world);
        world.dispatchers.push(first);
        vec![world]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let may_fail = world.failures < self.failures_max;
        let unsent =
            [Message::Cancel, Message::Signal].into_iter().filter(|message| !world.sent.contains(message));
        actions.extend(unsent.map(Action::Send));
        for (dispatcher, memory) in world.dispatchers.iter().enumerate() {
            actions.push(if memory.commit.is_some() {
                Action::Commit(dispatcher)
            } else {
                Action::Round(dispatcher)
            });
            if may_fail && memory.commit.is_some() {
                actions.extend([true, false].map(|is_applied| Action::LoseAnswer { dispatcher, is_applied }));
            }
        }
        if may_fail {
            actions.extend([Action::TakeOver, Action::KillWorker]);
        }
        actions.push(if world.worker.scan.is_empty() { Action::Scan } else { Action::Start });
        actions.extend(world.worker.attempts.keys().map(|&(number, job)| Action::End(number, job)));
    }

    fn next_state(&self, before: &World, action: Action) -> Option<World> {
        let mut world = before.clone();
        world.failures +=
            u8::from(matches!(action, Action::LoseAnswer { .. } | Action::TakeOver | Action::KillWorker));
        match action {
            Action::Send(message) => {
                world.sent.insert(message);
                world.inbox.insert(message);
            }
            Action::Round(dispatcher) => self.round(&mut world, dispatcher),
            Action::Commit(dispatcher) => {
                if !self.commit(&mut world, dispatcher) {
                    world.dispatchers.remove(dispatcher);
                }
            }
            Action::LoseAnswer { dispatcher, is_applied } => {
                self.lose_answer(&mut world, dispatcher, is_applied)
            }
            Action::TakeOver => {
                let next = self.load(&mut world);
                world.dispatchers.push(next);
            }
            Action::Scan => self.scan(&mut world),
            Action::Start => world.start(),
            Action::End(number, job) => {
                let suspends = world.worker.attempts.remove(&(number, job))?;
                world.inbox.insert(Message::Report { job, worker: world.worker.id, number, suspends });
            }
            Action::KillWorker => world.worker = Worker { id: world.worker.id + 1, ..Worker::default() },
        }
        world.read_outcomes();
        (world != *before).then_some(world)
    }

    fn properties(&self) -> Vec<Property<Protocol>> {
        vec![
            Property::always("one slot", |_, world: &World| world.worker.attempts.len() <= 1),
            Property::always("one outcome", |_, world: &World| {
                world.outcomes.iter().all(|seen| seen.len() <= 1)
            }),
            Property::always("one start of a grant", |_, world: &World| !world.has_repeated_grant),
            Property::always("no missed signal", |_, world: &World| {
                !world.is_signal_stored || world.records[WORKFLOW].state() != JobState::Suspended
            }),
            Property::eventually("all finish", |_, world: &World| {
                world.records.iter().all(|record| record.state().is_finished())
            }),
        ]
    }
}

impl Protocol {
    fn load(&self, world: &mut World) -> Memory {
        world.revision += 1;
        let mut slots = Slots::default();
        for (job, record) in world.records.iter().enumerate() {
            if let Some(grant) = record.grant()
                && !planted!(self.fault, CountsStartAtZero)
            {
                slots.take(&name(job), "", grant.worker);
            }
        }
        Memory {
            records: world.records.clone(),
            slots,
            revision: world.revision,
            sequence: world.sequence,
            commit: None,
        }
    }

    fn round(&self, world: &mut World, dispatcher: usize) {
        let worker = world.worker.id;
        let memory = &mut world.dispatchers[dispatcher];
        let before = memory.records.clone();
        for &message in &world.inbox {
            let job = if let Message::Report { job, .. } = message { job } else { WORKFLOW };
            self.change(memory, job, |transition, record| apply(transition, record, message));
        }
        for job in 0..before.len() {
            self.change(memory, job, |transition, record| match record.status.clone() {
                Status::Running(grant) if grant.worker != worker => transition.lose(record, 0),
                Status::Closing(ending, _) => transition.finish(record, ending),
                _ => {}
            });
        }
        let limits = Limits { concurrency: Some(1), ..Limits::default() };
        for job in 0..before.len() {
            if memory.records[job].status == Status::Ready && memory.slots.has_room(&limits) {
                memory.slots.take(&name(job), "", worker);
                self.change(memory, job, |transition, record| transition.grant(record, worker, "", 0));
            }
        }
        let changed = Vec::from_iter((0..before.len()).filter(|job| before[*job] != memory.records[*job]));
        if !changed.is_empty() || !world.inbox.is_empty() {
            memory.commit = Some((changed, world.inbox.clone()));
        }
    }

    fn change(&self, memory: &mut Memory, job: usize, decide: impl FnOnce(&mut Transition<'_>, &mut Record)) {
        let name = name(job);
        let mut transition =
            Transition { fault: self.fault, ..Transition::new(&name, Timestamp(0), memory.sequence) };
        decide(&mut transition, &mut memory.records[job]);
        memory.sequence = transition.sequence;
        if memory.records[job].grant().is_none() {
            memory.slots.free(&name);
        }
    }

    /// Returns whether it was applied. One dispatcher's own commits need no new revisions here.
    fn commit(&self, world: &mut World, dispatcher: usize) -> bool {
        let memory = &mut world.dispatchers[dispatcher];
        let (changed, consumed) = memory.commit.take().unwrap();
        if memory.revision != world.revision && !planted!(self.fault, NoFence) {
            return false;
        }
        for job in changed {
            world.records[job] = memory.records[job].clone();
        }
        world.sequence = memory.sequence;
        world.is_signal_stored |= consumed.contains(&Message::Signal);
        world.inbox.retain(|message| !consumed.contains(message));
        true
    }

    fn lose_answer(&self, world: &mut World, dispatcher: usize, is_applied: bool) {
        if is_applied {
            self.commit(world, dispatcher);
        }
        world.dispatchers[dispatcher].commit = None;
        if !planted!(self.fault, NoReload) {
            world.dispatchers[dispatcher] = self.load(world);
        }
    }

    fn scan(&self, world: &mut World) {
        let worker = &mut world.worker;
        let read_until = if planted!(self.fault, RestartsStaleAssignment) { 0 } else { worker.cursor };
        for (job, record) in world.records.iter().enumerate() {
            let unread =
                record.grant().filter(|grant| grant.worker == worker.id && grant.number > read_until);
            worker.scan.extend(unread.map(|grant| (grant.number, job)));
        }
        worker.scan.sort();
    }
}

impl World {
    fn start(&mut self) {
        for (number, job) in std::mem::take(&mut self.worker.scan) {
            if !self.worker.attempts.contains_key(&(number, job)) {
                self.has_repeated_grant |= number <= self.worker.cursor;
                self.worker.cursor = number;
                self.worker.attempts.insert((number, job), job == WORKFLOW && !self.is_signal_stored);
            }
        }
    }

    /// A reader applies the requests that wait.
    fn read_outcomes(&mut self) {
        let mut records = self.records.clone();
        if self.inbox.contains(&Message::Cancel) {
            apply(
                &mut Transition::new(&name(WORKFLOW), Timestamp(0), 0),
                &mut records[WORKFLOW],
                Message::Cancel,
            );
        }
        for (seen, record) in self.outcomes.iter_mut().zip(records) {
            seen.extend(Some(record.state()).filter(|state| state.is_finished()));
        }
    }
}

fn name(job: usize) -> JobRef {
    JobRef { queue: String::new(), name: String::new(), id: job.to_string() }
}

fn apply(transition: &mut Transition<'_>, record: &mut Record, message: Message) {
    let request = match message {
        Message::Cancel => Request::Cancel(Uid::default()),
        Message::Signal => Request::Signal {
            name: String::new(),
            value: Received::new(Timestamp(0), Ok(Default::default())),
        },
        Message::Report { job, worker, number, suspends } => {
            let outcome = match suspends {
                true => Outcome::Suspended { until: NEVER, waits: Vec::new() },
                false => Outcome::Succeeded(Default::default()),
            };
            let report = Report {
                job: name(job),
                worker,
                number,
                started_at: Timestamp(0),
                footprint: Footprint::Nothing,
                has_progress: false,
                unreadable_signal: None,
                awaited_children: 0,
                has_steps: false,

                has_compensated: false,

                handover: None,

                continuation: None,

                is_cached: false,

                outcome,
            };
            return transition.report(record, report);
        }
    };
    let mut changed = Some(record.clone());
    transition.request(&mut changed, request);
    *record = changed.unwrap();
}

#[test]
fn h9_the_model_keeps_its_limit_and_gives_each_job_one_outcome_through_two_failures() {
    let checked = Protocol { failures_max: 2, fault: None }.checker().spawn_dfs().join();
    println!("{} states", checked.unique_state_count());
    checked.assert_properties();
}

#[test]
fn h9_the_model_notices_each_planted_fault() {
    for (fault, property) in [
        (PlantedFault::CountsStartAtZero, "one slot"),
        (PlantedFault::NoFence, "one slot"),
        (PlantedFault::NoReload, "all finish"),
        (PlantedFault::CancelFreesSlot, "one slot"),
        (PlantedFault::WakesOnlySuspended, "no missed signal"),
        (PlantedFault::RestartsStaleAssignment, "one start of a grant"),
    ] {
        let checker = Protocol { failures_max: 1, fault: Some(fault) }.checker();
        let checked = checker.finish_when(HasDiscoveries::AnyOf([property].into())).spawn_bfs().join();
        assert!(checked.discovery(property).is_some(), "{fault:?} does not break {property:?}");
    }
}
