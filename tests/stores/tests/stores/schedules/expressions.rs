//! Expressions and zones as people type them (H15, H28).

use std::time::UNIX_EPOCH;

use throng::{
    jobs::{JobsError, Schedule, Worker},
    store::Store,
};
use throng_test::TestNode;
use throng_test_support::Log;

use super::support::*;

#[test]
fn h15_common_expressions_have_their_usual_meaning() {
    // It is a Wednesday.
    let start = time("2025-01-15T10:07:30.5Z");
    for (spellings, expected) in [
        (&["* * * * *", " *\t* *  * *\n"][..], ["2025-01-15T10:08", "2025-01-15T10:09"]),
        (&["*/15 * * * *", "0/15 * * * *"], ["2025-01-15T10:15", "2025-01-15T10:30"]),
        (&["5/15 * * * *", "5-59/15 * * * *"], ["2025-01-15T10:20", "2025-01-15T10:35"]),
        (&["@hourly", "*/60 * * * *"], ["2025-01-15T11:00", "2025-01-15T12:00"]),
        (&["@daily", "@DAILY", "@midnight", "00 00 * * ?"], ["2025-01-16T00:00", "2025-01-17T00:00"]),
        (&["@weekly", "0 0 * * 0", "0 0 * * 7", "0 0 * * sun"], ["2025-01-19T00:00", "2025-01-26T00:00"]),
        (&["0 9 * * sat-sun", "0 9 * * 6-7", "0 9 * * 0,6"], ["2025-01-18T09:00", "2025-01-19T09:00"]),
        (&["0 9 * feb Mon-Fri"], ["2025-02-03T09:00", "2025-02-04T09:00"]),
        (&["@monthly"], ["2025-02-01T00:00", "2025-03-01T00:00"]),
        (&["@yearly", "@annually"], ["2026-01-01T00:00", "2027-01-01T00:00"]),
        (&["0 0 L * *", "0 0 l * *"], ["2025-01-31T00:00", "2025-02-28T00:00"]),
        (&["0 0 31 * *"], ["2025-01-31T00:00", "2025-03-31T00:00"]),
        (&["0 0 29 2 *"], ["2028-02-29T00:00", "2032-02-29T00:00"]),
        (&["0 0 17 * MON"], ["2025-01-17T00:00", "2025-01-20T00:00"]),
        (&["0 0 * * MON#1", "0 0 1-7 * +MON"], ["2025-02-03T00:00", "2025-03-03T00:00"]),
    ] {
        for expression in spellings {
            let found = Vec::from_iter(ticks_after(&utc(expression), start).take(2).map(stamp));
            assert_eq!(found, expected.map(|text| stamp(time(&format!("{text}Z")))), "{expression:?}");
        }
    }
}

#[test]
fn h15_a_zone_is_found_in_any_case_and_by_its_old_name() {
    for zone in ["America/New_York", " america/new_york ", "US/Eastern"] {
        let next = Schedule::cron("@daily", zone).unwrap().next_after(time("2025-01-15T00:00Z"));
        assert_eq!(next, Some(time("2025-01-15T05:00Z")), "{zone}");
    }
}

#[test]
fn h15_there_is_no_tick_after_the_end_of_the_calendar() {
    for expression in ["@daily", "* * * * *"] {
        for days in [2_000_000, 20_000_000] {
            assert_eq!(utc(expression).next_after(UNIX_EPOCH + days * DAY), None);
        }
    }
}

#[test]
fn h28_an_invalid_or_impossible_expression_is_refused_with_its_cause() {
    for (expression, cause) in [
        ("", "but found 0"),
        ("30 2 * *", "the five fields minute, hour, day, month and weekday, but found 4"),
        ("0 30 2 * * *", "but found 6; seconds and years are not supported"),
        ("@reboot", "expected @hourly, @daily"),
        ("@every 5m", "expected @hourly, @daily"),
        ("60 * * * *", r#"the minute "60" is invalid: expected 0 to 59"#),
        ("2 30 * * *", r#"the hour "30" is invalid: expected 0 to 23"#),
        ("0 22-2 * * *", "an ascending range"),
        ("0 9–17 * * *", r#"the hour "9–17""#),
        ("0 0 0 * *", r#"the day "0""#),
        ("0 0 * MON *", r#"the month "MON""#),
        ("0 0 * * 8", r#"the weekday "8""#),
        ("0 0 * * monday", "SUN to SAT"),
        ("0 0 * * \u{1b}", r#"the weekday "\u{1b}""#),
        ("*/0 * * * *", "has to be from 1 to 60"),
        ("*/90 * * * *", r#"the step of the minute "*/90""#),
        ("0 */36 * * *", "has to be from 1 to 24"),
        ("0 0 30 feb *", "no date matches it"),
        ("* * 31 4 *", "no date matches it"),
    ] {
        let Err(JobsError::Invalid(text)) = Schedule::cron(expression, "Europe/Berlin") else {
            panic!("{expression:?} was accepted");
        };
        assert!(text.contains(&format!("{expression:?}")) && text.contains(cause), "{text}");
    }
}

#[test]
fn h28_an_unknown_zone_is_refused_by_name() {
    for zone in ["", "Berlin", "Europe", "Europe/Berln", "CEST", "+02:00", "Etc/Unknown"] {
        let text = Schedule::cron("@daily", zone).unwrap_err().to_string();
        assert!(text.starts_with(&format!("unknown time zone {zone:?}")), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn h28_a_repeated_or_empty_name_of_a_schedule_fails_the_start() {
    let node = TestNode::new();
    let worker = Worker::new(&Store::in_memory(&node)).schedule("nightly", utc("@daily"), Report::Quick);
    for (name, cause) in
        [("nightly", r#"two schedules with the name "nightly""#), ("", "invalid schedule name")]
    {
        let error =
            node.start(worker.clone().schedule(name, utc("@hourly"), Report::Quick)).await.unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }
}

#[test]
fn h28_an_expression_that_others_read_differently_gets_a_warning_with_spellings_that_get_none() {
    let (log, _guard) = Log::capture();
    for (expression, spellings) in [
        ("0 9 ? * 2-6", &["0 9 ? * TUE-SAT", "0 9 ? * MON-FRI"][..]),
        ("0 9 ? * 1,7", &["0 9 ? * MON,SUN", "0 9 ? * SUN,SAT"]),
        ("0 9 * * 6#3", &["0 9 * * SAT#3", "0 9 * * FRI#3"]),
        ("0 9 ? * 6L", &["0 9 ? * SATL", "0 9 ? * FRIL"]),
        ("0 9 1-7 * MON", &["0 9 1-7 * +MON"]),
        ("0 9 */2 * 1-5", &["0 9 */2 * +1-5"]),
    ] {
        drop(utc(expression));
        let warning = log.lines_with(expression).remove(0);
        assert!(warning.contains("its next days are"), "{warning}");
        for spelling in spellings {
            assert!(warning.contains(spelling), "{warning}");
            drop(utc(spelling));
        }
    }
    for expression in ["@daily", "0 9 * * 1-5", "0 9 1 * ?", "0 9 ? * *", "0 9 ? * 0"] {
        drop(utc(expression));
    }
    assert_eq!(log.lines_with("other schedulers").len(), 6);
}

/// Vancouver has kept its summer time since 2026, which the rules of 2025 do not know.
#[test]
fn h15_the_rules_of_the_program_apply_if_those_of_the_system_are_older() {
    let next = Schedule::cron("@daily", "America/Vancouver").unwrap().next_after(time("2026-12-15T00:00Z"));
    assert_eq!(next, Some(time("2026-12-15T07:00Z")));
}
