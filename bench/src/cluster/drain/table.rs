//! The table of a drain, with what is required of it (pure).

use std::time::Duration;

use throng_cluster::DistributedOptions;

use crate::statistics::{Spread, human};

/// The result of one drain.
#[derive(Clone, Copy, Debug)]
pub(super) struct Round {
    pub(super) start_time: Duration,
    pub(super) drain_time: Duration,
    /// The processes that have their state afterwards.
    pub(super) moved: u32,
}

pub(super) fn text(processes: u32, rounds: &[Round]) -> String {
    let cell = |value: &dyn Fn(&Round) -> f64| {
        let spread = Spread::of(&rounds.iter().map(value).collect::<Vec<_>>());
        spread.map_or_else(String::new, |all| {
            format!("{} ({} to {})", human(all.median), human(all.min), human(all.max))
        })
    };
    let verdict = |is_met: &dyn Fn(&Round) -> bool| {
        if rounds.iter().all(is_met) { "" } else { " (**not reached**)" }
    };
    let limit = DistributedOptions::default().drain_timeout;
    let starts = cell(&|round| f64::from(processes) / round.start_time.as_secs_f64());
    let moves = cell(&|round| f64::from(round.moved) / round.drain_time.as_secs_f64());
    let (time, in_time) =
        (cell(&|round| round.drain_time.as_secs_f64()), verdict(&|round| round.drain_time <= limit));
    let (lost, all_moved) =
        (cell(&|round| f64::from(processes - round.moved)), verdict(&|round| round.moved == processes));
    format!(
        "| {processes} small distributed processes | Throng, mutual TLS | required |\n\
         |---|---|---|\n\
         | starts on another node, /s | {starts} | |\n\
         | moves in a drain, /s | {moves} | |\n\
         | time of the drain, s | {time} | at most {}, the default `drain_timeout`{in_time} |\n\
         | processes that were not handed over | {lost} | 0{all_moved} |\n\n\
         Medians of {} rounds (lowest to highest); each round has to reach what is required.",
        limit.as_secs(),
        rounds.len()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_round_that_leaves_a_process_behind_misses_the_requirement() {
        let second = Duration::from_secs(1);
        let complete = Round { start_time: second, drain_time: 2 * second, moved: 1_000 };
        let table = text(1_000, &[complete]);
        assert!(table.contains("| moves in a drain, /s | 500 (500 to 500) |"), "{table}");
        assert!(!table.contains("not reached"), "{table}");
        let table = text(1_000, &[complete, Round { moved: 999, ..complete }, complete]);
        assert!(table.contains("| 0 (**not reached**) |"), "{table}");
    }
}
