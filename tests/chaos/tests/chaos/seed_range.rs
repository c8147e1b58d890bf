//! Chooses the seeds of a test from the environment.

use std::time::{Duration, Instant};

use throng_test_support::{first_seed, variable};

/// Only `THRONG_SEED`, if it is set. Otherwise the seeds from [`first_seed`] on: `THRONG_SEEDS` of them, or
/// those that begin within `THRONG_MINUTES`, or `default_count` of them.
pub(crate) fn seeds(default_count: u64) -> Box<dyn Iterator<Item = u64> + Send> {
    if let Some(seed) = variable("THRONG_SEED") {
        return Box::new(seed..=seed);
    }
    let first = first_seed();
    match (variable("THRONG_SEEDS"), variable("THRONG_MINUTES")) {
        (None, Some(minutes)) => {
            let end = Instant::now() + Duration::from_mins(minutes);
            Box::new((first..).take_while(move |seed| *seed == first || Instant::now() < end))
        }
        (count, _) => Box::new(first..first + count.unwrap_or(default_count)),
    }
}
