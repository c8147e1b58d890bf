//! Which step gets the next turn.

use throng_durable::Revision;

use super::*;
use crate::format::{Completion, Record};

const NOW: Timestamp = Timestamp(100);

/// Awaits the steps "a" and "b" with these records, until one gets a turn or the workflow waits.
fn first_event(stored: [Option<StepRecord>; 2], is_stopping: bool) -> String {
    let mut turns = Turns::default();
    let mut journal = Journal::default();
    for (name, step) in ["a", "b"].into_iter().zip(stored) {
        turns.open(name, step.as_ref().map_or(StepKind::Step, |step| step.kind));
        if let Some(step) = step {
            journal.load(&Record::default(), name.to_owned(), step, Revision(1));
        }
    }
    turns.load(journal);
    let moment = Moment {
        now: NOW,
        instant: Instant::now(),
        signals_read_at: AT_ONCE,
        uses_store: false,
        is_stopping,
        replays_each_step: false,
    };
    loop {
        for name in ["a", "b"] {
            if let Some(turn) = turns.poll(name, Waker::noop()) {
                return format!("{name}: {turn:?}");
            }
        }
        match (turns.decide(moment), turns.journal.unsaved.front()) {
            (Decision::Poll, _) => {}
            (Decision::Wait(_), Some(change)) => return format!("{}: commit", change.name),
            (Decision::Suspend { until, waits }, _) => {
                return format!("until {} for {}", until.0, waits.concat());
            }
            (other, _) => return format!("{other:?}"),
        }
    }
}

#[test]
fn h20_h22_the_records_decide_which_step_has_the_next_turn() {
    let waiting = |kind, deadline| {
        Some(StepRecord { kind, deadline: Some(Timestamp(deadline)), ..StepRecord::default() })
    };
    let sleep = |deadline| waiting(StepKind::Sleep, deadline);
    let done = |number| {
        let completion = Completion { number, at: NOW, result: None, has_received: false };
        Some(StepRecord { completion: Some(completion), ..StepRecord::default() })
    };
    // The records, what happens, and what happens on a worker that stops.
    let cases = [
        ([None, sleep(200)], "a: Start", "until 0 for b"),
        ([None, done(1)], "b: Return", "b: Return"),
        ([done(2), done(1)], "b: Return", "b: Return"),
        ([sleep(300), sleep(200)], "until 200 for ab", "until 200 for ab"),
        ([sleep(90), sleep(80)], "b: commit", "b: commit"),
        ([None, sleep(80)], "b: commit", "b: commit"),
        ([waiting(StepKind::Step, 200), waiting(StepKind::Step, 80)], "b: Start", "until 0 for a"),
        ([waiting(StepKind::WaitFor, 80), sleep(90)], "ReadSignals", "ReadSignals"),
    ];
    for (row, (stored, usual, stopping)) in cases.into_iter().enumerate() {
        let events = [false, true].map(|is_stopping| first_event(stored.clone(), is_stopping));
        assert_eq!(events, [usual, stopping], "row {row}");
    }
}
