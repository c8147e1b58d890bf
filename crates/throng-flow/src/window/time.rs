//! Event times as nanoseconds since the Unix epoch: from the year 1677 to 2262.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::pipeline::Run;

pub(super) fn clock(run: &Run) -> i64 {
    nanos_since_epoch(run.now()).unwrap_or(i64::MAX)
}

pub(super) fn nanos(duration: Duration) -> i64 {
    i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX)
}

/// `None` for a time out of range, such as milliseconds that were taken for seconds.
pub(crate) fn nanos_since_epoch(time: SystemTime) -> Option<i64> {
    match time.duration_since(UNIX_EPOCH) {
        Ok(after) => i64::try_from(after.as_nanos()).ok(),
        Err(before) => i64::try_from(before.duration().as_nanos()).ok().map(|nanos| -nanos),
    }
}

pub(super) fn system_time(nanos: i64) -> SystemTime {
    let distance = Duration::from_nanos(nanos.unsigned_abs());
    if nanos < 0 { UNIX_EPOCH - distance } else { UNIX_EPOCH + distance }
}
