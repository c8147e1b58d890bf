//! The steps of callers, processes and the store, and the mistakes that can be planted in them.

use crate::model::history::{Operation, Scenario, Status, answered, contains};
use crate::model::record::Replies;
use crate::model::state::{Request, Revision, State, Write};

/// A mistake in the protocol, or a broken assumption, which the checker has to find.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Mistake {
    None,
    /// A write has no condition.
    NoCondition,
    /// The reply of a writing call leaves before its commit.
    NoGate,
    /// A reply without changes waits only for earlier commits.
    NoCheck,
    /// A reply without changes leaves with a check that began before its call arrived.
    EarlierCheck,
    NoStoredReplies,
    /// A retry that changes nothing and finds no stored reply does not write.
    RetryOnlyChecks,
    /// A caller that has sent a retry still accepts the reply to an earlier attempt.
    AcceptsEarlierAttempt,
    /// Replies below the lowest awaited number are dropped, but such calls still run.
    PrunesWithoutRefusal,
    /// A commit is in flight for longer than a minute.
    SlowCommit,
    /// Every commit is fast, but a process sends one over a minute after the timeout of a call in it.
    LateCommit,
    /// A process runs a request over a minute after its timeout.
    RunsExpiredRequest,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Step {
    /// A caller sends the next attempt of this call.
    Send(usize),
    TimeOut(usize),
    /// The minute after this call's timeout ends.
    Expire(usize),
    Start(usize),
    /// A process ends. After `Apply`, this loses the store's answer and the held replies.
    Crash(usize),
    Handle {
        process: usize,
        request: Request,
    },
    /// A process drops the expired caller of a call from its log.
    DropCaller {
        process: usize,
        call: usize,
    },
    Commit(usize),
    /// The store decides on the commit or check of this process.
    Apply(usize),
    /// The store's answer reaches this process.
    Confirm(usize),
    ApplyOrphan(usize),
    LoseOrphan(usize),
    Sweep,
}

pub(crate) struct Protocol {
    pub(crate) scenarios: Vec<Scenario>,
    /// The most attempts of one call.
    pub(crate) attempts: u8,
    /// Whether calls time out and expire.
    pub(crate) has_expiry: bool,
    pub(crate) mistake: Mistake,
}

impl Protocol {
    pub(crate) fn caller_steps(&self, state: &State, steps: &mut Vec<Step>) {
        for call in 0..self.scenario(state).operations.len() {
            match state.calls[call].status {
                Status::Unsent => return steps.push(Step::Send(call)),
                Status::Awaited { attempt } => {
                    steps.extend((attempt + 1 < self.attempts).then_some(Step::Send(call)));
                    steps.extend(self.has_expiry.then_some(Step::TimeOut(call)));
                }
                _ => steps.extend(self.can_expire(state, call).then_some(Step::Expire(call))),
            }
        }
    }

    pub(crate) fn process_steps(&self, state: &State, index: usize, steps: &mut Vec<Step>) {
        let Some(process) = &state.processes[index] else { return steps.push(Step::Start(index)) };
        steps.push(Step::Crash(index));
        steps.extend(state.requests.iter().map(|&request| Step::Handle { process: index, request }));
        match process.commit {
            Some(commit) if commit.is_applied => steps.push(Step::Confirm(index)),
            Some(_) => steps.push(Step::Apply(index)),
            None => steps.extend(process.needs_commit().then_some(Step::Commit(index))),
        }
        let scenario = self.scenario(state);
        for call in 0..scenario.operations.len() {
            if process.record.can_drop_caller(scenario.calls_of_caller(call), state.expired) {
                steps.push(Step::DropCaller { process: index, call });
            }
        }
    }

    pub(crate) fn store_steps(&self, state: &State, steps: &mut Vec<Step>) {
        for index in 0..state.orphans.len() {
            steps.push(Step::ApplyOrphan(index));
            // Without expiry, a lost commit is the same as a commit that stays in flight.
            steps.extend(self.has_expiry.then_some(Step::LoseOrphan(index)));
        }
        // The sweeper's commit has the record's revision as its condition, so it is one step.
        steps.extend(state.stored.filter(|record| record.can_be_swept(state.expired)).map(|_| Step::Sweep));
    }

    pub(crate) fn run(&self, state: &mut State, step: Step) -> Option<()> {
        match step {
            Step::Send(call) => self.send(state, call),
            Step::TimeOut(call) => {
                state.calls[call].status = Status::TimedOut;
                state.ignore_replies(call);
            }
            Step::Expire(call) => self.expire(state, call),
            Step::Start(process) => state.processes[process] = Some(state.load()),
            Step::Crash(process) => state.crash(process),
            Step::Handle { process, request } => self.handle(state, process, request)?,
            Step::DropCaller { process, call } => {
                let caller = self.scenario(state).calls_of_caller(call);
                state.processes[process].as_mut()?.record.drop_caller(caller);
            }
            Step::Commit(process) => state.processes[process].as_mut()?.begin_commit(),
            Step::Apply(process) => self.apply(state, process)?,
            Step::Confirm(process) => {
                let commit = state.processes[process].as_mut()?.commit.take()?;
                state.deliver(commit.held);
            }
            Step::ApplyOrphan(index) => {
                let (revision, write) = state.orphans.remove(index);
                self.accepts(state, revision, Some(write)).then(|| state.store(Some(write.record)))?;
            }
            Step::LoseOrphan(index) => _ = state.orphans.remove(index),
            Step::Sweep => state.store(None),
        }
        if self.mistake != Mistake::NoCondition {
            state.orphans.retain(|(revision, _)| *revision != Revision::Outdated);
        }
        Some(())
    }

    pub(crate) fn scenario(&self, state: &State) -> &Scenario {
        &self.scenarios[state.scenario]
    }

    fn send(&self, state: &mut State, call: usize) {
        let attempt = if let Status::Awaited { attempt } = state.calls[call].status {
            attempt + 1
        } else {
            state.calls[call].follows = answered(&state.calls);
            0
        };
        state.calls[call].status = Status::Awaited { attempt };
        if self.mistake != Mistake::AcceptsEarlierAttempt {
            state.ignore_replies(call);
        }
        let caller = self.scenario(state).calls_of_caller(call);
        let lowest = (0..call).find(|other| contains(caller, *other) && state.calls[*other].is_awaited());
        state.requests.push(Request { call: call as u8, attempt, lowest: lowest.unwrap_or(call) as u8 });
    }

    /// The assumption of the design: a call's changes reach the store before the call expires, or never.
    fn can_expire(&self, state: &State, call: usize) -> bool {
        let pending = match self.mistake {
            Mistake::SlowCommit => state.unsent(),
            Mistake::LateCommit => state.in_flight(),
            _ => state.unsent() | state.in_flight(),
        };
        self.has_expiry && !contains(state.expired | pending, call)
    }

    fn expire(&self, state: &mut State, call: usize) {
        state.expired |= 1 << call;
        if self.mistake != Mistake::RunsExpiredRequest {
            state.requests.retain(|request| usize::from(request.call) != call);
        }
    }

    fn handle(&self, state: &mut State, index: usize, request: Request) -> Option<()> {
        let (scenario, call) = (self.scenario(state), usize::from(request.call));
        state.requests.retain(|other| *other != request);
        let process = state.processes[index].as_mut()?;
        let record = &mut process.record;
        record.confirm_below(scenario.calls_of_caller(call), request.lowest);
        if contains(record.finished, call) && self.mistake != Mistake::PrunesWithoutRefusal {
            return Some(());
        }
        // A retry that finds its stored reply does not write.
        let stored = record.replies[call].filter(|_| self.mistake != Mistake::NoStoredReplies);
        let reply = stored.unwrap_or_else(|| {
            let operation = scenario.operations[call];
            let (counter, reply) = operation.run(record.counter);
            if counter != record.counter || self.writes_without_changes(operation, request) {
                record.counter = counter;
                record.log(call, reply);
                process.unsent |= 1 << call;
            }
            reply
        });
        let is_latest = state.calls[call].status == Status::Awaited { attempt: request.attempt };
        if !is_latest && self.mistake != Mistake::AcceptsEarlierAttempt {
            return Some(());
        }
        let mut ungated = Replies::default();
        let replies = match (self.mistake, &mut process.commit) {
            (Mistake::NoGate, _) if contains(process.unsent, call) => &mut ungated,
            (Mistake::EarlierCheck, Some(commit)) if process.unsent == 0 => &mut commit.held,
            _ => &mut process.held,
        };
        replies[call] = Some(reply);
        state.deliver(ungated);
        Some(())
    }

    /// A retry writes to invalidate a pending earlier attempt. A read-only call has nothing to invalidate.
    fn writes_without_changes(&self, operation: Operation, request: Request) -> bool {
        request.attempt > 0 && operation != Operation::Get && self.mistake != Mistake::RetryOnlyChecks
    }

    fn apply(&self, state: &mut State, index: usize) -> Option<()> {
        let mut process = state.processes[index].take()?;
        if !self.accepts(state, process.revision, process.write()) {
            // A conflict ends the process, and no held reply leaves (U12).
            return Some(());
        }
        let commit = process.commit.as_mut()?;
        commit.is_applied = true;
        if let Some(write) = commit.write.take() {
            state.store(Some(write.record));
            process.revision = Revision::Current;
        }
        state.processes[index] = Some(process);
        Some(())
    }

    fn accepts(&self, state: &State, revision: Revision, write: Option<Write>) -> bool {
        let unconditional = if write.is_some() { Mistake::NoCondition } else { Mistake::NoCheck };
        revision == state.revision() || self.mistake == unconditional
    }
}
