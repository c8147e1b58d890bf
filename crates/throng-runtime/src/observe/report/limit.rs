//! Rate limit of reports: how often the same kind is logged. Pure.
//!
//! ```text
//!   crashes    x x x x x x x x x x x x x x x x              x x
//!   reported   1 2 3 4 5 6 7 8 9 10 - - - - - -             11 "and 6 more"
//!              └──────────── a minute ────────────┘         └── next minute
//! ```

use std::{
    collections::HashMap,
    hash::{BuildHasher, Hash},
    time::{Duration, Instant},
};

use foldhash::fast::FixedState;

/// Maximum number of reports of one kind within a period.
const REPORTS_MAX: u32 = 10;
const PERIOD: Duration = Duration::from_secs(60);
/// Maximum number of kinds that are counted separately; all others share one count.
const KINDS_MAX: usize = 256;

/// Kind of a report, as a hash of what identifies it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ReportKind(u64);

impl ReportKind {
    pub(crate) fn of(what: impl Hash) -> Self {
        Self(FixedState::with_seed(0).hash_one(what))
    }
}

/// Rate limiter for reports of many kinds.
#[derive(Debug, Default)]
pub(crate) struct ReportLimiter {
    kinds: HashMap<ReportKind, LogLimit, FixedState>,
    /// Shared count of the kinds beyond the maximum.
    others: LogLimit,
}

/// Limits one kind of log lines to ten a minute.
#[derive(Debug, Default)]
pub struct LogLimit {
    since: Option<Instant>,
    reported: u32,
    left_out: u64,
}

impl ReportLimiter {
    /// Decides whether to report: `Some` with the number of suppressed reports since the last one, or `None`.
    pub(crate) fn admit(&mut self, kind: ReportKind, now: Instant) -> Option<u64> {
        if self.kinds.len() >= KINDS_MAX && !self.kinds.contains_key(&kind) {
            // Clean up once in a period, not at every crash.
            if self.others.is_over(now) {
                self.kinds.retain(|_, recent| !recent.is_over(now));
            }
            if self.kinds.len() >= KINDS_MAX {
                // Suppressed reports of the shared count may be of other kinds.
                return self.others.admit(now).map(|_| 0);
            }
        }
        self.kinds.entry(kind).or_default().admit(now)
    }
}

impl LogLimit {
    /// Returns the number of lines that were left out before this line, or `None` to leave it out too.
    pub fn admit(&mut self, now: Instant) -> Option<u64> {
        if self.is_over(now) {
            (self.since, self.reported) = (Some(now), 0);
        }
        if self.reported == REPORTS_MAX {
            self.left_out += 1;
            return None;
        }
        self.reported += 1;
        Some(std::mem::take(&mut self.left_out))
    }

    /// Whether the next report starts a new period.
    fn is_over(&self, now: Instant) -> bool {
        self.since.is_none_or(|since| now.saturating_duration_since(since) >= PERIOD)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decisions for reports of one kind at these times, in milliseconds.
    fn admitted(
        limiter: &mut ReportLimiter,
        start: Instant,
        at_ms: impl Iterator<Item = u64>,
    ) -> Vec<Option<u64>> {
        let kind = ReportKind::of("a crash");
        at_ms.map(|ms| limiter.admit(kind, start + Duration::from_millis(ms))).collect()
    }

    #[test]
    fn o25_ten_reports_a_minute_and_the_next_says_how_many_were_left_out() {
        let (mut limiter, start) = (ReportLimiter::default(), Instant::now());
        let loops = admitted(&mut limiter, start, 0..25);
        assert_eq!(loops[..10], [Some(0); 10]);
        assert_eq!(loops[10..], [None; 15]);
        assert_eq!(
            admitted(&mut limiter, start, [59_999, 60_000, 60_001].into_iter()),
            [None, Some(16), Some(0)]
        );
    }

    #[test]
    fn o25_rare_reports_are_never_suppressed() {
        let (mut limiter, start) = (ReportLimiter::default(), Instant::now());
        let seldom = admitted(&mut limiter, start, (0..100).map(|number| 6_000 * number));
        assert_eq!(seldom, [Some(0); 100]);
    }

    #[test]
    fn o25_one_kind_does_not_suppress_another() {
        let (mut limiter, now) = (ReportLimiter::default(), Instant::now());
        let (one, other) =
            (ReportKind::of(("a::Server", Some("a::Message"))), ReportKind::of(("a::Server", None::<&str>)));
        assert_eq!((0..1_000).filter(|_| limiter.admit(one, now).is_some()).count(), 10);
        assert_eq!(limiter.admit(other, now), Some(0));
    }

    #[test]
    fn o25_the_table_and_the_reports_are_bounded_for_any_number_of_kinds() {
        let (mut limiter, now) = (ReportLimiter::default(), Instant::now());
        let reported =
            (0..100_000).filter(|number| limiter.admit(ReportKind::of(number), now).is_some()).count();
        assert_eq!(reported, KINDS_MAX + REPORTS_MAX as usize);
        assert_eq!(limiter.kinds.len(), KINDS_MAX);
        // Kinds of an earlier period are removed.
        assert_eq!(limiter.admit(ReportKind::of("another"), now + PERIOD), Some(0));
        assert_eq!(limiter.kinds.len(), 1);
    }
}
