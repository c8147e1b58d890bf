//! Chooses the jobs that start: by priority, with keys in turn, and within the limits (H9 to H11).
//!
//! A *lane* has the ready jobs of one priority and key. The choice needs only the index, so the records of
//! all chosen jobs are then read at once.

use std::{collections::VecDeque, mem};

use throng_durable::StoreError;
use throng_runtime::__private::planted;

use super::{Dispatcher, limited_lanes::Run, round::GRANTS_BYTES_MAX};
use crate::{
    JobState,
    format::{JobRef, Key, Listed, Uid, WorkerId, key_after, key_after_prefix},
    limits::PRIORITY_MAX,
    reading::now,
};

/// More than the writes of one grant: a record with all its errors, an assignment, and a rate window.
const GRANT_BYTES_MAX: usize = 24 << 10;

/// A limit per key is reported as useless if this number of jobs start before any job with a key.
const KEYLESS_STARTS_MAX: u32 = 20;

struct Choices {
    chosen: Vec<Choice>,
    max: usize,
}

struct Choice {
    /// The job's index key in its lane.
    position: Vec<u8>,
    job: JobRef,
    /// The chosen worker and its version of the job's type. `None` means that the job is to be blocked.
    worker: Option<(WorkerId, u32)>,
}

impl Dispatcher {
    pub(super) async fn grant(&mut self) -> Result<(), StoreError> {
        assert!(self.round.has_all_reports, "no job starts while its cancellation may wait in the inbox");
        let has_ready = self.record.counts.get(&JobState::Ready).is_some_and(|ready| *ready > 0);
        // On a nearly full disk, the reserve is for the attempts that have begun.
        if !has_ready || self.round.is_paused || self.is_catching_up() || self.store.shortage().is_some() {
            return Ok(());
        }
        self.round.now = now(&self.store);
        let max = GRANTS_BYTES_MAX.saturating_sub(self.bytes()) / GRANT_BYTES_MAX;
        let mut choices = Choices { chosen: Vec::new(), max };
        for priority in 0..=PRIORITY_MAX {
            self.choose_in_turns(priority, &mut choices).await?;
        }
        self.round.has_more |= choices.chosen.len() == max;
        self.assign(choices.chosen).await
    }

    async fn choose_in_turns(&mut self, priority: u8, choices: &mut Choices) -> Result<(), StoreError> {
        let lanes = Key::lanes(&self.queue).byte(priority).0;
        let start = self.turns[usize::from(priority)].clone().max(lanes.clone());
        // The last choice of each lane that may get another turn.
        let mut open = VecDeque::new();
        // The first lap finds the lanes: from the last turn to the end, and from the beginning to that turn.
        for (mut from, end) in [(start.clone(), None), (lanes.clone(), Some(start))] {
            while self.may_choose(choices)
                && let Some((position, listed)) = self.index.first(&lanes, &from).await?
                && end.as_ref().is_none_or(|end| position < *end)
            {
                if let Some(run) = self.limited_run(&position).await? {
                    self.round.wake_by(run.until);
                    self.limited.add(mem::replace(&mut from, run.end.clone()), run);
                    continue;
                }
                from = key_after_prefix(lane_of(&position));
                if self.choose(priority, &position, &listed, choices).await? {
                    open.push_back(position);
                } else if planted!(self.session.fault, ScansLimitedKey) {
                    from = key_after(&position);
                }
            }
        }
        while let Some(last) = open.pop_front()
            && self.may_choose(choices)
        {
            if let Some((position, listed)) = self.index.first(lane_of(&last), &key_after(&last)).await?
                && self.choose(priority, &position, &listed, choices).await?
            {
                open.push_back(position);
            }
        }
        Ok(())
    }

    /// The lanes from this position on that wait for the rates of their keys.
    async fn limited_run(&mut self, position: &[u8]) -> Result<Option<Run>, StoreError> {
        if let Some(run) = self.limited.take(position, self.round.now) {
            return Ok(Some(run));
        }
        let lane = lane_of(position);
        let until = self.key_limited_until(&self.key_of(lane)).await?;
        Ok(until.map(|until| Run::of_lane(key_after_prefix(lane), self.round.now, until)))
    }

    fn key_of(&self, lane: &[u8]) -> String {
        let start = Key::lanes(&self.queue).0.len() + size_of_val(&PRIORITY_MAX);
        String::from_utf8_lossy(&lane[start..lane.len() - 1]).into_owned()
    }

    /// Whether the limits of the whole queue allow another attempt.
    fn may_choose(&mut self, choices: &Choices) -> bool {
        let limits = self.record.limits;
        choices.chosen.len() < choices.max
            && self.slots.has_room(&limits)
            && self.choose_worker(self.members.serving(&self.queue)).is_some()
            && self.is_below_rate()
    }

    /// Each worker has its own `concurrency_per_node`, or the lowest of the others if it declares none.
    fn choose_worker<T>(&self, candidates: impl Iterator<Item = (WorkerId, T)>) -> Option<(WorkerId, T)> {
        let limits_of =
            |worker| self.members.declared_limits(worker, &self.queue).unwrap_or(self.record.limits);
        self.slots.choose(|worker| limits_of(worker).concurrency_per_node, candidates)
    }

    /// Adds a lane's next job to `choices`. Returns `false` if a limit makes the lane wait.
    async fn choose(
        &mut self,
        priority: u8,
        position: &[u8],
        listed: &Listed,
        choices: &mut Choices,
    ) -> Result<bool, StoreError> {
        let limits = self.record.limits;
        let lane = lane_of(position);
        let key = self.key_of(lane);
        if !self.slots.has_room_for_key(&limits, &key) {
            return Ok(false);
        }
        let able = || self.members.able(&self.queue, &listed.name, listed.needs);
        let present = || able().filter(|(worker, _)| !self.left.contains(worker));
        let with_cache = present().filter(|(worker, _)| Some(*worker) == listed.cached_on);
        let worker = self.choose_worker(with_cache).or_else(|| self.choose_worker(present()));
        if worker.is_none() && able().next().is_some() {
            return Ok(false);
        }
        let job = listed.job(&self.queue);
        if let Some((worker, _)) = worker {
            if let Some(until) = self.key_limited_until(&key).await? {
                self.round.wake_by(until);
                return Ok(false);
            }
            assert!(self.slots.has_room(&limits), "a queue keeps its concurrency limit");
            self.count_start(&key).await?;
            self.slots.take(&job, &key, worker);
            self.warn_of_missing_keys(&job, &key);
        }
        self.turns[usize::from(priority)] = key_after_prefix(lane);
        choices.chosen.push(Choice { position: position.to_vec(), job, worker });
        Ok(true)
    }

    fn warn_of_missing_keys(&mut self, job: &JobRef, key: &str) {
        let limits = self.record.limits;
        if limits.concurrency_per_key.is_none() && limits.rate_per_key.is_none() {
            return;
        }
        self.keyless_starts =
            self.keyless_starts.filter(|_| key.is_empty()).map(|starts| starts.saturating_add(1));
        if self.keyless_starts == Some(KEYLESS_STARTS_MAX) {
            self.round.warn(
                job,
                "a limit per key has no effect",
                "no job of its queue has a `JobOptions::key`".to_owned(),
            );
        }
    }

    async fn assign(&mut self, chosen: Vec<Choice>) -> Result<(), StoreError> {
        let jobs = Vec::from_iter(chosen.iter().map(|choice| choice.job.clone()));
        let records = self.read_records(&jobs).await?;
        let members = self.members.clone();
        for (Choice { position, job, worker }, record) in chosen.into_iter().zip(records) {
            let Some(record) = self.verify(&position, record) else {
                self.slots.free(&job);
                self.round.has_more = true;
                continue;
            };
            if worker.is_some_and(|(_, version)| version < record.needs.version) {
                // The record needs a higher version than the index said, so another dispatcher has written.
                return Err(StoreError::Conflict);
            }
            self.update(&job, record, |transition, record| {
                // Without a worker, `update` itself blocks the job.
                if let Some((worker, version)) = worker {
                    let declaration = &members.workers[&worker];
                    transition.grant(record, worker, &declaration.node, version);
                    if declaration.is_current() && !members.has_survived(record.lost_with) {
                        transition.isolate_suspect(record);
                    }
                }
            })
            .await?;
        }
        Ok(())
    }
}

/// The prefix of the lane that has this position.
fn lane_of(position: &[u8]) -> &[u8] {
    &position[..position.len() - size_of::<Uid>()]
}
