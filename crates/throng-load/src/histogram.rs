//! A histogram of durations (pure).

use std::time::Duration;

/// A quantile is at most 0.1 % too large.
const SIGNIFICANT_DIGITS: u8 = 3;

/// Counts durations in microseconds.
#[derive(Clone, Debug)]
pub(crate) struct Histogram {
    counts: hdrhistogram::Histogram<u64>,
    max: u64,
}

impl Default for Histogram {
    #[expect(clippy::expect_used, reason = "it fails only for more than five digits")]
    fn default() -> Histogram {
        Histogram {
            counts: hdrhistogram::Histogram::new(SIGNIFICANT_DIGITS).expect("the precision is valid"),
            max: 0,
        }
    }
}

impl Histogram {
    pub(crate) fn record(&mut self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        // `record` grows the histogram, and fails only for thousands of years.
        if self.counts.record(micros).is_err() {
            self.counts.saturating_record(micros);
        }
        self.max = self.max.max(micros);
    }

    pub(crate) fn count(&self) -> u64 {
        self.counts.len()
    }

    /// The duration that this share of all durations does not exceed: 0.5 for the median.
    pub(crate) fn quantile(&self, share: f64) -> Option<Duration> {
        (self.count() > 0).then(|| Duration::from_micros(self.counts.value_at_quantile(share).min(self.max)))
    }

    pub(crate) fn max(&self) -> Option<Duration> {
        self.quantile(1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_those_of_the_sorted_durations() {
        let mut histogram = Histogram::default();
        (1..=100).for_each(|micros| histogram.record(Duration::from_micros(micros)));
        assert_eq!(histogram.quantile(0.5), Some(Duration::from_micros(50)));
        histogram.record(Duration::from_secs(10));
        assert_eq!((histogram.count(), histogram.max()), (101, Some(Duration::from_secs(10))));
    }

    #[test]
    fn an_empty_histogram_has_no_quantile() {
        assert_eq!(Histogram::default().quantile(0.5), None);
        assert_eq!(Histogram::default().max(), None);
    }
}
