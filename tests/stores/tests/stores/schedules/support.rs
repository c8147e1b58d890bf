//! A job that notes its ticks, and a node whose paused clock shows any date.

use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};

use jiff::Timestamp;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng::{
    jobs::{Job, JobCtx, JobError, JobResult, Schedule, Signal, Worker},
    store::Store,
};
use throng_test::TestNode;

pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const MINUTE: Duration = Duration::from_secs(60);
pub(crate) const HOUR: Duration = Duration::from_secs(3_600);
pub(crate) const DAY: Duration = Duration::from_secs(86_400);
pub(crate) const RELEASE: Signal<()> = Signal::new("release");

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Report {
    Quick,
    /// It ends at the signal [`RELEASE`].
    Held,
    Failing,
}

/// What the jobs have noted. A job whose worker has lost its lease on a busy machine is noted once.
#[derive(Clone, Default)]
pub(crate) struct Runs(Arc<Mutex<Vec<Run>>>);

#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(crate) id: String,
    pub(crate) key: String,
    pub(crate) tick: SystemTime,
    pub(crate) granted_at: SystemTime,
}

impl Job for Report {
    const NAME: &str = "report";
    type Env = Runs;
    type Output = ();

    async fn run(self, runs: &Runs, job: &JobCtx) -> JobResult<()> {
        runs.note(job);
        match self {
            Report::Quick => {}
            Report::Held => job.wait_for(&RELEASE, 100 * DAY).await.unwrap(),
            Report::Failing => return Err(JobError::permanent("no data")),
        }
        Ok(())
    }
}

impl Runs {
    pub(crate) fn worker(&self, store: &Store) -> Worker {
        Worker::new(store).job::<Report>(self.clone())
    }

    pub(crate) fn all(&self) -> Vec<Run> {
        self.0.lock().clone()
    }

    /// The ticks of a schedule, in the order in which their jobs began.
    pub(crate) fn ticks(&self, schedule: &str) -> Vec<SystemTime> {
        let prefix = format!("{schedule}@");
        self.all().iter().filter(|run| run.id.starts_with(&prefix)).map(|run| run.tick).collect()
    }

    /// The same ticks as hours and minutes in UTC.
    pub(crate) fn times(&self, schedule: &str) -> Vec<String> {
        self.ticks(schedule).into_iter().map(|tick| stamp(tick).to_string()[11..16].to_owned()).collect()
    }

    fn note(&self, job: &JobCtx) {
        let key = job.idempotency_key();
        let mut runs = self.0.lock();
        if runs.iter().all(|run| run.key != key) {
            runs.push(Run {
                id: job.id().into(),
                key,
                tick: job.tick().unwrap(),
                granted_at: job.granted_at(),
            });
        }
    }
}

pub(crate) fn utc(expression: &str) -> Schedule {
    Schedule::cron(expression, "UTC").unwrap()
}

pub(crate) fn time(text: &str) -> SystemTime {
    text.parse::<Timestamp>().unwrap().try_into().unwrap()
}

pub(crate) fn stamp(time: SystemTime) -> Timestamp {
    time.try_into().unwrap()
}

pub(crate) fn ticks_after(schedule: &Schedule, start: SystemTime) -> impl Iterator<Item = SystemTime> {
    std::iter::successors(schedule.next_after(start), |tick| schedule.next_after(*tick))
}

pub(crate) fn node_at(now: SystemTime) -> (TestNode, Store) {
    let node = TestNode::new();
    set_clock(&node, now);
    let store = Store::in_memory(&node);
    (node, store)
}

pub(crate) fn set_clock(node: &TestNode, now: SystemTime) {
    let clock = node.clock();
    clock.set_skew(0);
    clock.set_skew(stamp(now).as_microsecond() - stamp(clock.system_time()).as_microsecond());
}
