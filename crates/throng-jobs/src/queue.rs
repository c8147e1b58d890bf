//! A queue's name and limits.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{JobsError, limits::check_name};

const DAY: Duration = Duration::from_secs(86_400);
/// The shortest retention. A repeated enqueue (H1) and a caller that awaits the result have to find the job.
const RETENTION_MIN: Duration = Duration::from_secs(10);

/// The limits of a queue, which hold for all workers together.
///
/// If live workers declare different limits, the lowest limit and the longest retention apply. Only
/// [`concurrency_per_node`](Queue::concurrency_per_node) is each worker's own.
///
/// ```
/// # use {std::time::Duration, throng_jobs::Queue};
/// let mail = Queue::new("mail").concurrency(20).rate(100, Duration::from_secs(1));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Queue {
    pub(crate) name: String,
    pub(crate) limits: Limits,
}

/// One limit of a queue, for [`set_limits`](crate::inspect::set_limits).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Limit {
    /// As [`Queue::concurrency`].
    Concurrency(u32),
    /// As [`Queue::concurrency_per_key`].
    ConcurrencyPerKey(u32),
    /// As [`Queue::concurrency_per_node`], for each worker.
    ConcurrencyPerNode(u32),
    /// As [`Queue::rate`].
    Rate(u32, Duration),
    /// As [`Queue::rate_per_key`].
    RatePerKey(u32, Duration),
}

/// A queue's limits and retention times, as stored in each worker's declaration and in the queue's record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Limits {
    pub(crate) concurrency: Option<u32>,
    pub(crate) concurrency_per_key: Option<u32>,
    pub(crate) concurrency_per_node: u32,
    pub(crate) rate: Option<Rate>,
    pub(crate) rate_per_key: Option<Rate>,
    pub(crate) keep_succeeded: Duration,
    pub(crate) keep_failed: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Rate {
    pub(crate) starts: u32,
    pub(crate) period: Duration,
}

impl Queue {
    /// A queue whose only limit is 32 running attempts on each node.
    pub fn new(name: &str) -> Queue {
        Queue { name: name.to_owned(), limits: Limits::default() }
    }

    /// Limits the running attempts of all nodes together.
    pub fn concurrency(mut self, limit: u32) -> Queue {
        self.limits.concurrency = Some(limit);
        self
    }

    /// Limits the running attempts of each [key](crate::JobOptions::key). Jobs without a key are exempt.
    pub fn concurrency_per_key(mut self, limit: u32) -> Queue {
        self.limits.concurrency_per_key = Some(limit);
        self
    }

    /// Limits the running attempts of the worker that declares it. The default is 32.
    pub fn concurrency_per_node(mut self, limit: u32) -> Queue {
        self.limits.concurrency_per_node = limit;
        self
    }

    /// Starts at most this number of attempts in any period. They may all start at once.
    pub fn rate(mut self, starts: u32, period: Duration) -> Queue {
        self.limits.rate = Some(Rate { starts, period });
        self
    }

    /// As [`rate`](Queue::rate), for each [key](crate::JobOptions::key). Jobs without a key are exempt.
    pub fn rate_per_key(mut self, starts: u32, period: Duration) -> Queue {
        self.limits.rate_per_key = Some(Rate { starts, period });
        self
    }

    /// Sets how long a job is stored after it has succeeded. The default is a day, and the minimum 10 s.
    pub fn keep_succeeded(mut self, time: Duration) -> Queue {
        self.limits.keep_succeeded = time.max(RETENTION_MIN);
        self
    }

    /// Sets how long a failed or cancelled job is stored. The default is 14 days, and the minimum 10 s.
    pub fn keep_failed(mut self, time: Duration) -> Queue {
        self.limits.keep_failed = time.max(RETENTION_MIN);
        self
    }

    pub(crate) fn check(&self) -> Result<(), JobsError> {
        let Queue { name, limits } = self;
        check_name("queue", name)?;
        let is_zero = |rate: Rate| rate.starts == 0 || rate.period.is_zero();
        let zeros = [
            ("concurrency", limits.concurrency == Some(0)),
            ("concurrency_per_key", limits.concurrency_per_key == Some(0)),
            ("concurrency_per_node", limits.concurrency_per_node == 0),
            ("rate", limits.rate.is_some_and(is_zero)),
            ("rate_per_key", limits.rate_per_key.is_some_and(is_zero)),
        ];
        match zeros.into_iter().find(|(_, is_zero)| *is_zero) {
            Some((limit, _)) => Err(JobsError::Invalid(format!(
                "the limit `{limit}` of the queue {name:?} must not be zero; `throng jobs pause` stops a queue"
            ))),
            None => Ok(()),
        }
    }
}

impl Limit {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Limit::Concurrency(_) => "concurrency",
            Limit::ConcurrencyPerKey(_) => "concurrency_per_key",
            Limit::ConcurrencyPerNode(_) => "concurrency_per_node",
            Limit::Rate(..) => "rate",
            Limit::RatePerKey(..) => "rate_per_key",
        }
    }
}

impl Limits {
    pub(crate) fn with(mut self, overrides: &[Limit]) -> Limits {
        for limit in overrides {
            match *limit {
                Limit::Concurrency(limit) => self.concurrency = Some(limit),
                Limit::ConcurrencyPerKey(limit) => self.concurrency_per_key = Some(limit),
                Limit::ConcurrencyPerNode(limit) => self.concurrency_per_node = limit,
                Limit::Rate(starts, period) => self.rate = Some(Rate { starts, period }),
                Limit::RatePerKey(starts, period) => self.rate_per_key = Some(Rate { starts, period }),
            }
        }
        self
    }

    /// The limits that apply if two workers differ (H12).
    pub(crate) fn strictest(self, other: Limits) -> Limits {
        let lowest = |limits: [Option<u32>; 2]| limits.into_iter().flatten().min();
        let slowest = |rates: [Option<Rate>; 2]| {
            // `!` reverses the order: of two equal rates, the rate with the smaller burst wins.
            rates.into_iter().flatten().max_by_key(|rate| (rate.period / rate.starts.max(1), !rate.starts))
        };
        Limits {
            concurrency: lowest([self.concurrency, other.concurrency]),
            concurrency_per_key: lowest([self.concurrency_per_key, other.concurrency_per_key]),
            concurrency_per_node: self.concurrency_per_node.min(other.concurrency_per_node),
            rate: slowest([self.rate, other.rate]),
            rate_per_key: slowest([self.rate_per_key, other.rate_per_key]),
            keep_succeeded: self.keep_succeeded.max(other.keep_succeeded),
            keep_failed: self.keep_failed.max(other.keep_failed),
        }
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            concurrency: None,
            concurrency_per_key: None,
            concurrency_per_node: 32,
            rate: None,
            rate_per_key: None,
            keep_succeeded: DAY,
            keep_failed: 14 * DAY,
        }
    }
}
