//! Daylight saving (H16). The dates are in the past, so that their rules stay.

use std::time::SystemTime;

use jiff::{SignedDuration, civil::DateTime, tz::TimeZone};
use throng::jobs::{Schedule, testing::run_due_jobs};
use throng_test::advance;

use super::support::*;

struct ClockChange {
    zone: &'static str,
    at: &'static str,
    /// It has a time that is skipped or repeated.
    expression: &'static str,
    /// Its only tick within twelve hours of the change.
    tick: &'static str,
}

const CHANGES: [ClockChange; 8] = [
    change("Europe/Berlin", "2025-03-30T01:00Z", "30 2 * * *", "2025-03-30T03:00+02"),
    change("Europe/Berlin", "2025-10-26T01:00Z", "30 2 * * *", "2025-10-26T02:30+02"),
    change("America/New_York", "2025-03-09T07:00Z", "30 2 * * *", "2025-03-09T03:00-04"),
    change("America/New_York", "2025-11-02T06:00Z", "30 1 * * *", "2025-11-02T01:30-04"),
    change("Australia/Lord_Howe", "2025-10-04T15:30Z", "15 2 * * *", "2025-10-05T02:30+11"),
    change("Australia/Lord_Howe", "2025-04-05T15:00Z", "45 1 * * *", "2025-04-06T01:45+11"),
    // This gap begins on Saturday, and ends on Sunday.
    change("America/Nuuk", "2025-03-30T01:00Z", "30 23 * * SAT", "2025-03-30T00:00-01"),
    change("America/Nuuk", "2025-10-26T01:00Z", "30 23 * * SAT", "2025-10-25T23:30-01"),
];

/// Whether an hour and a minute match.
type Matcher = fn(i8, i8) -> bool;

const fn change(
    zone: &'static str,
    at: &'static str,
    expression: &'static str,
    tick: &'static str,
) -> ClockChange {
    ClockChange { zone, at, expression, tick }
}

/// Watches the wall clock minute by minute. A fixed time is due when the clock first reaches or passes it.
fn watched_ticks(zone: &str, start: SystemTime, is_fixed: bool, matcher: Matcher) -> Vec<SystemTime> {
    let zone = TimeZone::get(zone).unwrap();
    let matches = |local: DateTime| matcher(local.hour(), local.minute());
    let mut reached = zone.to_datetime(stamp(start));
    let mut ticks = Vec::new();
    for now in (1..2 * 1_440).map(|minutes| start + minutes * MINUTE) {
        let shown = zone.to_datetime(stamp(now));
        let mut is_due = !is_fixed && matches(shown);
        while is_fixed && reached < shown {
            reached = reached.checked_add(SignedDuration::from_secs(60)).unwrap();
            is_due |= matches(reached);
        }
        ticks.extend(is_due.then_some(now));
    }
    ticks
}

#[test]
fn h16_from_any_time_near_a_change_the_next_tick_is_that_of_a_watched_clock() {
    let cases: [(&str, bool, Matcher); 9] = [
        ("0 0", true, |hour, minute| (hour, minute) == (0, 0)),
        ("0 2", true, |hour, minute| (hour, minute) == (2, 0)),
        ("15,45 1,2,23", true, |hour, minute| [1, 2, 23].contains(&hour) && minute % 30 == 15),
        ("0,30 0-23", true, |_, minute| minute % 30 == 0),
        ("* *", false, |_, _| true),
        ("0 *", false, |_, minute| minute == 0),
        ("5/15 1-2", false, |hour, minute| [1, 2].contains(&hour) && minute % 15 == 5),
        ("15 */2", false, |hour, minute| hour % 2 == 0 && minute == 15),
        ("45 0-23/1", false, |_, minute| minute == 45),
    ];
    for ClockChange { zone, at, .. } in CHANGES {
        let start = time(at) - 2 * HOUR;
        for (fields, is_fixed, matcher) in cases {
            let schedule = Schedule::cron(&format!("{fields} * * *"), zone).unwrap();
            let ticks = watched_ticks(zone, start, is_fixed, matcher);
            for mark in (1..=16).map(|quarters| start + 15 * quarters * MINUTE) {
                for now in [mark - SECOND / 2, mark, mark + SECOND] {
                    let expected = ticks.iter().copied().find(|tick| *tick > now).map(stamp);
                    assert_eq!(
                        schedule.next_after(now).map(stamp),
                        expected,
                        "{fields}, {zone}, {}",
                        stamp(now)
                    );
                }
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn h16_a_worker_runs_a_fixed_time_once_and_an_interval_evenly_through_each_change() {
    for ClockChange { zone, at, expression, tick } in CHANGES {
        let start = time(at) - 12 * HOUR;
        let (node, store) = node_at(start);
        let runs = Runs::default();
        let worker = runs
            .worker(&store)
            .schedule("fixed", Schedule::cron(expression, zone).unwrap(), Report::Quick)
            .schedule("interval", Schedule::cron("*/30 * * * *", zone).unwrap(), Report::Quick);
        node.supervise(worker).await;
        advance(DAY + SECOND).await;

        assert_eq!(runs.ticks("fixed"), [time(tick)], "{zone}, {at}");
        let half_hours = Vec::from_iter((1..=48).map(|number| start + number * HOUR / 2));
        assert_eq!(runs.ticks("interval"), half_hours, "{zone}, {at}");
        for run in runs.all() {
            assert!((run.tick..run.tick + SECOND).contains(&run.granted_at), "{run:?}");
        }
        node.finish().await;
    }
}

#[tokio::test(start_paused = true)]
async fn h16_restarts_during_a_change_neither_repeat_nor_lose_a_tick() {
    for ClockChange { zone, at, expression, tick } in CHANGES {
        let (_node, store) = node_at(time(at) - HOUR);
        let runs = Runs::default();
        let worker =
            runs.worker(&store).schedule("fixed", Schedule::cron(expression, zone).unwrap(), Report::Quick);
        for _ in 0..12 {
            run_due_jobs(&worker).await.unwrap();
            advance(13 * MINUTE).await;
        }
        assert_eq!(runs.ticks("fixed"), [time(tick)], "{zone}, {at}");
    }
}
