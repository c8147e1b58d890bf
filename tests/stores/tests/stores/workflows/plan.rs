//! Generates the plans of workflows from a seed.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng_test_support::Rng;

use super::{MILLISECOND, SECOND};

/// The id of the child of an [`Action::Share`].
pub(crate) const SHARED: &str = "shared";

/// A part of a workflow. Its name is unique in the whole plan.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) name: String,
    pub(crate) action: Action,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Action {
    /// Its first attempts fail.
    Step {
        time: Duration,
        failures: u32,
    },
    /// A step with a permanent error.
    Refused,
    Sleep(Duration),
    WaitFor(Duration),
    OnFailure,
    Call(Box<Plan>),
    Enqueue(Box<Plan>),
    /// Runs the second plan if the first fails.
    Fallback(Box<[Plan; 2]>),
    Sequence(Vec<Plan>),
    Join(Vec<Plan>),
    Race(Vec<Plan>),
    /// Two plans run at a time. Each result is followed by a step, during which the stream is not polled.
    Stream(Vec<Plan>),
    /// Waits for a value of the repeating signal.
    Receive(Duration),
    /// Receives values until none comes.
    Drain,
    /// A step with `attempts(1)`, which reports progress.
    Once,
    Compensate,
    /// Calls one child twice at the same time.
    Share(Box<Plan>),
    ContinueAsNew(Box<Action>),
}

struct Generator<'a> {
    rng: &'a mut Rng,
    count: u64,
}

impl Plan {
    /// Each plan has a compensation, a race and a child, in its second run.
    pub(crate) fn generate(rng: &mut Rng) -> Plan {
        let mut generator = Generator { rng, count: 0 };
        let actions = [
            Action::OnFailure,
            Action::Race(generator.plans(1)),
            generator.special(),
            generator.action(2),
            Action::Call(Box::new(generator.plan(1))),
            generator.leaf(),
            Action::Drain,
        ];
        let plans = actions.map(|action| generator.named(action));
        let rivals = [Action::Receive(SECOND), generator.wait()].map(|action| generator.named(action));
        let first_run = [
            Action::Race(rivals.into()),
            Action::Once,
            Action::ContinueAsNew(Box::new(Action::Sequence(plans.into()))),
        ];
        let first_run = first_run.map(|action| generator.named(action));
        generator.named(Action::Sequence(first_run.into()))
    }
}

impl Generator<'_> {
    fn named(&mut self, action: Action) -> Plan {
        self.count += 1;
        Plan { name: self.count.to_string(), action }
    }

    fn plan(&mut self, depth: u32) -> Plan {
        let action = self.action(depth);
        self.named(action)
    }

    fn plans(&mut self, depth: u32) -> Vec<Plan> {
        (0..self.rng.between(2_u32, 3)).map(|_| self.plan(depth)).collect()
    }

    fn action(&mut self, depth: u32) -> Action {
        let Some(depth) = depth.checked_sub(1) else { return self.leaf() };
        match self.rng.below(10_u32) {
            0 => Action::Call(Box::new(self.plan(depth))),
            1 => Action::Enqueue(Box::new(self.plan(depth))),
            2 => Action::Fallback(Box::new([self.plan(depth), self.plan(depth)])),
            3 => Action::Sequence(self.plans(depth)),
            4 => Action::Join(self.plans(depth)),
            5 | 6 => Action::Race(self.plans(depth)),
            7 => Action::Stream(self.plans(depth)),
            _ => self.leaf(),
        }
    }

    fn special(&mut self) -> Action {
        if self.rng.one_in(2) {
            return Action::Compensate;
        }
        Action::Share(Box::new(Plan { name: SHARED.to_owned(), action: self.leaf() }))
    }

    /// It often ends while a value arrives, so that the wait for the value loses with a record.
    fn wait(&mut self) -> Action {
        let time = self.rng.one_of([0, 3, 10, 40]) * MILLISECOND;
        if self.rng.one_in(2) { Action::Sleep(time) } else { Action::Step { time, failures: 0 } }
    }

    /// Many times are shorter than a commit, so that the losers of races get records too.
    fn leaf(&mut self) -> Action {
        let time = self.rng.one_of([0, 0, 1, 3, 10, 40]) * MILLISECOND;
        match self.rng.below(10_u32) {
            0 => Action::Refused,
            1 => Action::Sleep(time),
            // All waits have the same place in the code, so only their limits tell them apart.
            2 => Action::WaitFor(time + Duration::from_micros(self.count)),
            3 | 4 => Action::OnFailure,
            5 => Action::Receive(time + Duration::from_micros(self.count)),
            _ => Action::Step { time, failures: self.rng.one_of([0, 0, 0, 1]) },
        }
    }
}
