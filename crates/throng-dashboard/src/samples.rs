//! A ring buffer of samples, one for each second (pure).

use std::{
    collections::VecDeque,
    mem,
    time::{Duration, Instant},
};

/// Samples kept: four minutes.
const SAMPLES_MAX: usize = 240;
/// Samples that follow sooner are dropped. A dashboard that also serves an application's router takes two
/// each second.
const INTERVAL_MIN: Duration = Duration::from_millis(900);

/// The values of the charts at one moment. A value that the system does not provide is zero.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Sample {
    pub(crate) processes: f64,
    pub(crate) resident_bytes: f64,
    /// Share of the time of all processors since the previous sample.
    pub(crate) busy_percent: f64,
    pub(crate) connections: f64,
    pub(crate) channels: f64,
    pub(crate) per_second: Traffic,
}

/// Numbers of HTTP requests and of commits.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Traffic {
    pub(crate) requests: f64,
    pub(crate) server_errors: f64,
    pub(crate) commits: f64,
}

impl Traffic {
    fn per_second(self, elapsed: Duration) -> Traffic {
        let seconds = elapsed.as_secs_f64();
        Traffic {
            requests: self.requests / seconds,
            server_errors: self.server_errors / seconds,
            commits: self.commits / seconds,
        }
    }
}

#[derive(Default)]
pub(crate) struct Samples {
    /// The next sample, with the values measured so far.
    pub(crate) next: Sample,
    /// The traffic since the last sample.
    pub(crate) traffic: Traffic,
    taken: VecDeque<Sample>,
    /// The time of the last sample, and the processor time used by then.
    last: Option<(Instant, Duration)>,
}

impl Samples {
    /// Takes a sample. The first call only stores `cpu_time`, the total so far, as there is no earlier value
    /// to compare it with.
    pub(crate) fn take(&mut self, cpu_time: Duration, now: Instant) {
        let Some((at, before)) = self.last else {
            self.last = Some((now, cpu_time));
            self.traffic = Traffic::default();
            return;
        };
        let elapsed = now.saturating_duration_since(at);
        if elapsed < INTERVAL_MIN {
            return;
        }
        let share = cpu_time.saturating_sub(before).as_secs_f64() / elapsed.as_secs_f64();
        self.next.busy_percent = 100.0 * share.min(1.0);
        self.next.per_second = mem::take(&mut self.traffic).per_second(elapsed);
        self.last = Some((now, cpu_time));
        self.taken.push_back(self.next);
        if self.taken.len() > SAMPLES_MAX {
            self.taken.pop_front();
        }
    }

    /// All samples, the oldest first.
    pub(crate) fn all(&self) -> Vec<Sample> {
        self.taken.iter().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_samples_are_kept_one_for_each_second() {
        let (mut samples, began) = (Samples::default(), Instant::now());
        for half_second in 0..4 * SAMPLES_MAX as u32 {
            samples.next.processes = f64::from(half_second);
            // The processors are busy for a quarter of the time.
            let elapsed = half_second * Duration::from_millis(500);
            samples.take(elapsed / 4, began + elapsed);
        }
        let all = samples.all();
        assert_eq!(all.len(), SAMPLES_MAX);
        let last = (4 * SAMPLES_MAX - 2) as f64;
        assert_eq!(all[SAMPLES_MAX - 1], Sample { processes: last, busy_percent: 25.0, ..Sample::default() });
    }
}
