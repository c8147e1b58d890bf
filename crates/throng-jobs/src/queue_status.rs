//! The status of a queue, for tools and for the status table (H30, H31).

use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime},
};

use serde::{Deserialize, Serialize};

use crate::{format::QueueRecord, members::Members, state::JobState};

/// One queue, with the limits that apply to it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct QueueStatus {
    /// Its name.
    pub name: String,
    /// The number of stored jobs in each state, without those of the `requests`.
    pub counts: BTreeMap<JobState, u64>,
    /// The enqueues and other requests that its dispatcher has not read yet, up to 100,000.
    pub requests: u64,
    /// The failed compensations among its failed jobs.
    pub halted: u64,
    /// How long its oldest ready job has been due.
    #[serde(with = "crate::milliseconds")]
    pub longest_wait: Option<Duration>,
    /// Whether it is paused.
    pub is_paused: bool,
    /// The nodes of the workers that take its jobs.
    pub workers: Vec<String>,
    /// The node that dispatches it.
    pub dispatcher: Option<String>,
    /// See [`Queue::concurrency`](crate::Queue::concurrency).
    pub concurrency: Option<u32>,
    /// See [`Queue::concurrency_per_key`](crate::Queue::concurrency_per_key).
    pub concurrency_per_key: Option<u32>,
    /// The lowest [`Queue::concurrency_per_node`](crate::Queue::concurrency_per_node) of its workers.
    pub concurrency_per_node: u32,
    /// See [`Queue::rate`](crate::Queue::rate).
    #[serde(with = "crate::milliseconds")]
    pub rate: Option<(u32, Duration)>,
    /// See [`Queue::rate_per_key`](crate::Queue::rate_per_key).
    #[serde(with = "crate::milliseconds")]
    pub rate_per_key: Option<(u32, Duration)>,
    /// The last worker that has died or lost its lease with running attempts.
    pub last_loss: Option<Loss>,
    /// The names of the limits that an operator has [set](crate::inspect::set_limits).
    #[serde(default)]
    pub overridden: Vec<String>,
}

/// The attempts that a queue has lost with one worker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Loss {
    /// The worker's node.
    pub node: String,
    /// When the attempts were counted as failed.
    #[serde(with = "crate::milliseconds")]
    pub at: SystemTime,
    /// Their number.
    pub attempts: u64,
}

impl QueueStatus {
    pub(crate) fn new(name: &str, record: &QueueRecord, members: &Members) -> QueueStatus {
        let node_of = |worker| members.workers.get(&worker).map(|worker| worker.node.clone());
        let count = |state: &JobState| (*state, record.counts.get(state).copied().unwrap_or_default());
        let limits = record.limits.with(members.overrides(name));
        QueueStatus {
            name: name.to_owned(),
            counts: JobState::ALL.iter().map(count).collect(),
            requests: 0,
            overridden: members.overrides(name).iter().map(|limit| limit.name().to_owned()).collect(),
            halted: record.halted,
            longest_wait: None,
            is_paused: false,
            workers: members.serving(name).filter_map(|(worker, _)| node_of(worker)).collect(),
            dispatcher: node_of(record.dispatcher),
            concurrency: limits.concurrency,
            concurrency_per_key: limits.concurrency_per_key,
            concurrency_per_node: limits.concurrency_per_node,
            rate: limits.rate.map(|rate| (rate.starts, rate.period)),
            rate_per_key: limits.rate_per_key.map(|rate| (rate.starts, rate.period)),
            last_loss: record.last_loss.as_ref().map(|loss| Loss {
                node: loss.node.clone(),
                at: loss.at.to_system_time(),
                attempts: loss.attempts,
            }),
        }
    }

    /// The number of its stored jobs in a state.
    pub fn count(&self, state: JobState) -> u64 {
        self.counts.get(&state).copied().unwrap_or_default()
    }

    /// Why it needs an operator, in a word or two.
    pub fn warning(&self) -> Option<&'static str> {
        if self.halted > 0 {
            Some("halted compensations")
        } else if self.count(JobState::Blocked) > 0 {
            Some("blocked jobs")
        } else if self.workers.is_empty() && self.count(JobState::Ready) + self.requests > 0 {
            Some("no worker")
        } else {
            self.is_paused.then_some("paused")
        }
    }
}
