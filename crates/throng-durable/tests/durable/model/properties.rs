//! The protocol as a stateright model: its first states and its properties.

use stateright::{Model, Property};

use crate::model::history::{Operation, Status, contains};
use crate::model::protocol::{Protocol, Step};
use crate::model::record::Record;
use crate::model::state::{PROCESSES, Process, Revision, State};

pub(crate) const LINEARIZABLE: &str = "the replies and the stored state are linearizable";

impl Model for Protocol {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        let records = self.scenarios.iter().map(|scenario| {
            scenario.counter.map(|count| Record { counter: Some(count), ..Record::default() })
        });
        records.enumerate().map(|(scenario, stored)| State { scenario, stored, ..State::default() }).collect()
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        self.caller_steps(state, steps);
        (0..PROCESSES).for_each(|process| self.process_steps(state, process, steps));
        self.store_steps(state, steps);
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        let mut state = state.clone();
        self.run(&mut state, step)?;
        state.sort();
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::always(LINEARIZABLE, |model: &Protocol, state: &State| {
                model.scenario(state).is_linearizable(&state.calls, state.counter())
            }),
            Property::sometimes("every call is answered", |model: &Protocol, state: &State| {
                let calls = &state.calls[..model.scenario(state).operations.len()];
                calls.iter().all(|call| call.reply().is_some())
            }),
            Property::sometimes("both duplicates have a write in flight", |_, state: &State| {
                state.running().filter_map(Process::write).count() == PROCESSES
            }),
            Property::sometimes("a commit outlives its process", |_, state: &State| {
                !state.orphans.is_empty()
            }),
            Property::sometimes("a process continues during its commit", |_, state: &State| {
                state.running().any(|process| process.write().is_some() && process.needs_commit())
            }),
            Property::sometimes("a check confirms a stored reply", |_, state: &State| {
                state.running().any(checks_stored_reply)
            }),
        ];
        if self.scenarios.iter().any(|scenario| scenario.has_one_caller) {
            properties.push(Property::sometimes("a late request has a finished number", has_late_request));
        }
        if self.has_expiry {
            properties.push(Property::sometimes("a process outlives a swept record", outlives_record));
        } else {
            properties.push(Property::sometimes("a check confirms the retry of a read", checks_retried_read));
        }
        properties
    }
}

fn has_late_request(_: &Protocol, state: &State) -> bool {
    let finished = state.stored.map_or(0, |record| record.finished);
    state.requests.iter().any(|request| contains(finished, request.call.into()))
}

fn checks_stored_reply(process: &Process) -> bool {
    process.commit.is_some_and(|commit| {
        let mut replies = commit.held.iter().zip(process.record.replies);
        !commit.is_applied
            && commit.write.is_none()
            && replies.any(|(held, stored)| held.is_some() && stored.is_some())
    })
}

fn checks_retried_read(model: &Protocol, state: &State) -> bool {
    let checks = state.running().filter_map(|process| process.commit);
    checks.filter(|commit| !commit.is_applied && commit.write.is_none()).any(|check| {
        model.scenario(state).operations.iter().enumerate().any(|(call, operation)| {
            *operation == Operation::Get
                && state.calls[call].status == Status::Awaited { attempt: 1 }
                && check.held[call].is_some()
        })
    })
}

/// A record was created and swept, so the condition "absent" holds for the second time.
fn outlives_record(model: &Protocol, state: &State) -> bool {
    model.scenario(state).counter.is_none()
        && state.stored.is_none()
        && state.running().any(|process| process.revision == Revision::Outdated)
}
