//! Runs steps that mostly wait beside steps that keep the processors busy.

use std::{
    collections::BTreeMap,
    sync::{
        atomic::{AtomicUsize, Ordering},
        mpsc,
    },
    thread,
};

/// Runs the `busy` steps one after the other, and up to `lanes` of the `waiting` steps beside them. After the
/// last busy step, its lane takes waiting steps too. Returns the results in the order of the steps.
pub(crate) fn run<S: Sync, R: Send>(
    busy: &[S],
    waiting: &[S],
    lanes: usize,
    run_step: impl Fn(&S) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let (finished, results_of_waiting) = mpsc::channel();
    let run_waiting = || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(step) = waiting.get(index) else { break };
            finished.send((index, run_step(step))).expect("the receiver outlives the lanes");
        }
    };
    let mut results = Vec::new();
    thread::scope(|scope| {
        for _ in 0..lanes {
            scope.spawn(run_waiting);
        }
        results.extend(busy.iter().map(&run_step));
        run_waiting();
    });
    results.extend(BTreeMap::from_iter(results_of_waiting.try_iter()).into_values());
    results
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
    fn waiting_steps_run_beside_busy_steps_and_then_beside_each_other() {
        let pair = Barrier::new(2);
        let threads = run(&[(); 2], &[(); 4], 1, |()| {
            pair.wait();
            thread::current().id()
        });
        assert_eq!(threads[0], threads[1], "busy steps share one lane");
        assert_ne!(threads[4], threads[5]);
    }
}
