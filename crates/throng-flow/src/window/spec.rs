//! The settings of a window, and the spans of time that follow from them (pure).

use std::{iter, ops::Range, time::Duration};

/// An item is in at most this many sliding windows.
const OVERLAP_MAX: i64 = 10_000;

/// Times are in nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WindowSpec {
    pub(super) shape: Shape,
    pub(super) grace: i64,
    pub(super) emit_every: Option<Duration>,
    pub(crate) silence_timeout: Duration,
    pub(super) advances_when_silent: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    Count(usize),
    Tumbling(i64),
    Sliding {
        length: i64,
        step: i64,
    },
    #[cfg(feature = "time-zones")]
    Calendar(super::Calendar),
    Session(i64),
}

impl WindowSpec {
    pub(super) fn new(shape: Shape) -> Self {
        let silence_timeout = Duration::from_secs(10);
        Self { shape, grace: 0, emit_every: None, silence_timeout, advances_when_silent: false }
    }

    /// What is wrong with it.
    pub(crate) fn problem(&self) -> Option<&'static str> {
        match self.shape {
            Shape::Count(0) => Some("a window needs at least 1 item"),
            Shape::Tumbling(0) | Shape::Session(0) => Some("the length or gap of a window must not be zero"),
            Shape::Sliding { length, step } if step == 0 || step > length => {
                Some("the step of a sliding window has to be above zero, and at most its length")
            }
            Shape::Sliding { length, step } if length / step > OVERLAP_MAX => {
                Some("a sliding window may be at most 10000 steps long")
            }
            _ if self.emit_every == Some(Duration::ZERO) => {
                Some("the interval of `emit_every` must not be zero")
            }
            _ if self.silence_timeout.is_zero() => Some("`silence_timeout` must not be zero"),
            _ => None,
        }
    }

    pub(crate) fn is_fixed_without_early_results(&self) -> bool {
        !matches!(self.shape, Shape::Count(_) | Shape::Session(_)) && self.emit_every.is_none()
    }

    pub(super) fn is_by_time(&self) -> bool {
        !matches!(self.shape, Shape::Count(_))
    }

    /// The first window of an item that is alone.
    pub(super) fn span_of(&self, time: i64) -> Range<i64> {
        match self.shape {
            Shape::Count(_) => time..time,
            Shape::Tumbling(length) => {
                let start = time.saturating_sub(time.rem_euclid(length));
                start..start.saturating_add(length)
            }
            Shape::Sliding { length, step } => {
                let before = time.saturating_sub(length);
                let start = before.saturating_add(step - before.rem_euclid(step));
                start..start.saturating_add(length)
            }
            #[cfg(feature = "time-zones")]
            Shape::Calendar(ref calendar) => calendar.span_of(time),
            Shape::Session(gap) => time..time.saturating_add(gap),
        }
    }

    /// The further windows of an item, after its first.
    pub(super) fn later_spans(
        &self,
        first: &Range<i64>,
        time: i64,
    ) -> impl Iterator<Item = Range<i64>> + use<> {
        let step = if let Shape::Sliding { step, .. } = self.shape { Some(step) } else { None };
        let next =
            move |span: &Range<i64>| Some(span.start.checked_add(step?)?..span.end.saturating_add(step?));
        iter::successors(next(first), next).take_while(move |span| span.start <= time)
    }

    /// The event time up to which windows are complete at this watermark. It changes only when one completes.
    pub(super) fn complete_until(&self, watermark: i64) -> i64 {
        let time = watermark.saturating_sub(self.grace);
        match self.shape {
            _ if time == i64::MIN => time,
            Shape::Count(_) => i64::MIN,
            Shape::Sliding { step, .. } => self.span_of(time).end.saturating_sub(step).min(time),
            _ => self.span_of(time).start,
        }
    }
}
