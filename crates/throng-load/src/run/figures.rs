//! What a run measures, in total and over time (pure).

use std::{
    collections::{BTreeMap, VecDeque},
    time::{Duration, Instant},
};

use super::TIMEOUT;
use crate::histogram::Histogram;

/// A longer run has longer intervals.
const INTERVALS_MAX: u64 = 300;
const REASONS_MAX: usize = 30;

#[derive(Debug)]
pub(crate) struct Figures {
    start: Instant,
    pub(crate) interval: Duration,
    pub(crate) latencies: Vec<Latency>,
    pub(crate) total: Counts,
    /// The counts of each interval.
    pub(crate) counts: Vec<Counts>,
    /// The clients at the start, and at the end of each interval.
    pub(crate) clients: Vec<Clients>,
    pub(crate) joined_max: usize,
    pub(crate) reasons: BTreeMap<String, u64>,
}

#[derive(Debug)]
pub(crate) struct Latency {
    pub(crate) name: String,
    pub(crate) total: Histogram,
    /// The intervals after those of `over_time`, which may still get samples.
    open: VecDeque<Histogram>,
    /// The p50 and the p99 of each interval that has samples. A sample belongs to the interval in which it
    /// was due.
    pub(crate) over_time: Vec<Option<[Duration; 2]>>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counts {
    /// Connections, joins, pushes, requests, and losses of a connection. Each can be one error.
    pub(crate) attempts: u64,
    pub(crate) pushes: u64,
    pub(crate) deliveries: u64,
    pub(crate) errors: u64,
    pub(crate) lost: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clients {
    pub(crate) planned: usize,
    pub(crate) joined: usize,
}

impl Figures {
    pub(crate) fn new(start: Instant, duration: Duration, latencies: &[String]) -> Figures {
        let latency = |name: &String| Latency {
            name: name.clone(),
            total: Histogram::default(),
            open: VecDeque::new(),
            over_time: Vec::new(),
        };
        Figures {
            start,
            interval: Duration::from_secs(duration.as_secs().div_ceil(INTERVALS_MAX).max(1)),
            latencies: latencies.iter().map(latency).collect(),
            total: Counts::default(),
            counts: Vec::new(),
            clients: vec![Clients::default()],
            joined_max: 0,
            reasons: BTreeMap::new(),
        }
    }

    pub(crate) fn record(&mut self, index: usize, due: Instant, answered: Instant) {
        let interval = self.interval_of(due);
        let Latency { total, open, over_time, .. } = &mut self.latencies[index];
        let place = interval.saturating_sub(over_time.len());
        open.resize_with(open.len().max(place + 1), Histogram::default);
        open[place].record(answered - due);
        total.record(answered - due);
    }

    fn interval_of(&self, time: Instant) -> usize {
        (time.saturating_duration_since(self.start).as_secs() / self.interval.as_secs()) as usize
    }

    /// Changes the total, and the counts of the interval of a time.
    pub(crate) fn count(&mut self, at: Instant, change: impl Fn(&mut Counts)) {
        let index = self.interval_of(at);
        if self.counts.len() <= index {
            self.counts.resize(index + 1, Counts::default());
        }
        change(&mut self.counts[index]);
        change(&mut self.total);
    }

    pub(crate) fn error(&mut self, at: Instant, reason: String) {
        self.count(at, |counts| counts.errors += 1);
        let has_room = self.reasons.len() < REASONS_MAX || self.reasons.contains_key(&reason);
        *self.reasons.entry(if has_room { reason } else { "other reasons".to_owned() }).or_default() += 1;
    }

    pub(crate) fn end_interval(&mut self, clients: Clients) {
        self.clients.push(clients);
        let open_intervals = 2 + TIMEOUT.as_secs().div_ceil(self.interval.as_secs()) as usize;
        self.close_intervals(self.clients.len().saturating_sub(open_intervals));
    }

    /// Ends the last interval.
    pub(crate) fn finish(&mut self, clients: Clients) {
        self.clients.push(clients);
        self.close_intervals(self.counts.len());
    }

    fn close_intervals(&mut self, count: usize) {
        for Latency { open, over_time, .. } in &mut self.latencies {
            while over_time.len() < count {
                let quantiles =
                    open.pop_front().and_then(|samples| samples.quantile(0.5).zip(samples.quantile(0.99)));
                over_time.push(quantiles.map(Into::into));
            }
        }
    }

    /// The most frequent reason is first.
    pub(crate) fn sorted_reasons(&self) -> Vec<(&str, u64)> {
        let mut reasons: Vec<_> =
            self.reasons.iter().map(|(reason, count)| (reason.as_str(), *count)).collect();
        reasons.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        reasons
    }
}

impl Counts {
    pub(crate) fn error_share(&self) -> Option<f64> {
        (self.attempts > 0).then(|| self.errors as f64 / self.attempts as f64)
    }

    pub(crate) fn expected_deliveries(&self) -> u64 {
        self.deliveries + self.lost
    }

    pub(crate) fn lost_share(&self) -> Option<f64> {
        (self.expected_deliveries() > 0).then(|| self.lost as f64 / self.expected_deliveries() as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn j33_a_timeout_is_plotted_where_it_was_due() {
        let start = Instant::now();
        let mut figures = Figures::new(start, 2 * TIMEOUT, &["post".to_owned()]);
        figures.count(start + TIMEOUT / 4, |counts| counts.pushes += 1);
        (0..12).for_each(|_| figures.end_interval(Clients::default()));
        figures.record(0, start + TIMEOUT / 4, start + TIMEOUT / 4 + TIMEOUT);
        figures.finish(Clients::default());
        assert_eq!(figures.latencies[0].over_time, [None, None, Some([TIMEOUT; 2])]);
    }

    #[test]
    fn the_reasons_and_the_intervals_of_a_long_run_are_limited() {
        let (start, day) = (Instant::now(), Duration::from_secs(86_400));
        let mut figures = Figures::new(start, day, &[]);
        (0..1_000).for_each(|number| figures.error(start + day * number / 1_000, number.to_string()));
        assert_eq!((figures.total.errors, figures.counts.len(), figures.reasons.len()), (1_000, 300, 31));
        assert_eq!(figures.sorted_reasons()[0], ("other reasons", 970));
    }
}
