//! Runs steps that mostly wait beside steps that keep the processors busy.

use std::{
    sync::{
        OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

/// Runs the `busy` steps in one lane, and the `waiting` steps in `lanes` further lanes. A lane whose kind of
/// steps has run out takes steps of the other kind. Returns the results in the order of the steps.
pub(crate) fn run<S: Sync, R: Send + Sync>(
    busy: &[S],
    waiting: &[S],
    lanes: usize,
    run_step: impl Fn(&S) -> R + Sync,
) -> Vec<R> {
    let busy = Queue::new(busy);
    let waiting = Queue::new(waiting);
    thread::scope(|scope| {
        for _ in 0..lanes {
            scope.spawn(|| {
                waiting.drain(&run_step);
                busy.drain(&run_step);
            });
        }
        busy.drain(&run_step);
        waiting.drain(&run_step);
    });
    let results = busy.results.into_iter().chain(waiting.results);
    results.map(|result| result.into_inner().expect("each step has run")).collect()
}

/// Steps that several lanes take in turn.
struct Queue<'a, S, R> {
    steps: &'a [S],
    results: Vec<OnceLock<R>>,
    next: AtomicUsize,
}

impl<'a, S, R> Queue<'a, S, R> {
    fn new(steps: &'a [S]) -> Self {
        let results = steps.iter().map(|_| OnceLock::new()).collect();
        Queue { steps, results, next: AtomicUsize::new(0) }
    }

    /// Runs steps until none is left to begin.
    fn drain(&self, run_step: impl Fn(&S) -> R) {
        loop {
            let index = self.next.fetch_add(1, Ordering::Relaxed);
            let Some(step) = self.steps.get(index) else { return };
            self.results[index].get_or_init(|| run_step(step));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn each_step_runs_once_and_results_keep_the_order_of_the_steps() {
        let steps = Vec::from_iter(0..100);
        let runs = AtomicUsize::new(0);
        let results = run(&steps[..10], &steps[10..], 3, |step| {
            runs.fetch_add(1, Ordering::Relaxed);
            *step
        });
        assert_eq!(results, steps);
        assert_eq!(runs.into_inner(), 100);
    }

    /// Each step ends only when another one runs.
    #[test]
    fn a_lane_keeps_to_its_kind_of_steps_and_then_helps_the_other_lane() {
        let pair = Barrier::new(2);
        let meet = |(): &()| {
            pair.wait();
            thread::current().id()
        };
        let lanes = run(&[(); 2], &[(); 4], 1, meet);
        assert!(lanes[0] == lanes[1] && lanes[2] == lanes[3] && lanes[4] != lanes[5], "{lanes:?}");
        let lanes = run(&[(); 4], &[(); 2], 1, meet);
        assert!(lanes[0] == lanes[1] && lanes[2] != lanes[3] && lanes[4] == lanes[5], "{lanes:?}");
    }
}
