//! Windows of days, weeks and months.

use std::collections::BTreeMap;

use throng_flow::{
    Flow, Window,
    jiff::{
        SignedDuration, Timestamp,
        civil::{Date, Weekday},
        tz::TimeZone,
    },
};

use crate::support::{collect, sorted};

/// A time every quarter of an hour.
fn quarters(from: &str, days: i64) -> Vec<Timestamp> {
    let from: Timestamp = from.parse().unwrap();
    (0..days * 96).map(|quarter| from + SignedDuration::from_mins(15 * quarter)).collect()
}

fn time_of(time: &Timestamp) -> Timestamp {
    *time
}

/// The start, end and number of items of each window.
async fn windows(times: Vec<Timestamp>, window: Window<Timestamp>) -> Vec<(Timestamp, Timestamp, usize)> {
    let groups = Flow::from_iter(times).key_by(|_| ()).window(window).group().map(|result| {
        let [start, end] = [result.start, result.end].map(|time| Timestamp::try_from(time).unwrap());
        assert!(result.value.iter().all(|time| (start..end).contains(time)));
        (start, end, result.value.len())
    });
    let windows = sorted(collect(groups).await);
    assert!(windows.is_sorted_by(|a, b| a.1 == b.0), "{windows:?}");
    windows
}

/// Fault 67.
#[tokio::test(start_paused = true)]
async fn v11_daily_windows_are_right_on_the_days_on_which_clocks_change() {
    // A zone, the start of the day before a change, and the quarters of an hour in three days from there.
    let cases = [
        ("Asia/Shanghai", "2026-03-28T00:00+08:00", [96, 96, 96]),
        ("Europe/Berlin", "2026-03-28T00:00+01:00", [96, 92, 96]),
        ("Europe/Berlin", "2026-10-24T00:00+02:00", [96, 100, 96]),
        ("Australia/Lord_Howe", "2026-10-03T00:00+10:30", [96, 94, 96]),
        // Midnight is skipped, is set back to 23:00, or comes twice.
        ("America/Sao_Paulo", "2018-11-03T00:00-03:00", [96, 92, 96]),
        ("America/Sao_Paulo", "2018-02-16T00:00-02:00", [96, 100, 96]),
        ("America/Havana", "2026-10-31T00:00-04:00", [96, 100, 96]),
        // The clocks went from 00:01 back to 23:01, and from 23:30 to 00:30.
        ("America/St_Johns", "2006-10-28T00:00-02:30", [96, 100, 96]),
        ("America/Toronto", "1919-03-29T00:00-05:00", [96, 94, 94]),
        // 2011-12-30 was left out.
        ("Pacific/Apia", "2011-12-29T00:00-10:00", [96, 96, 96]),
    ];
    for (zone, from, expected) in cases {
        let days = windows(quarters(from, 4), Window::days(TimeZone::get(zone).unwrap(), time_of)).await;
        assert_eq!(Vec::from_iter(days[..3].iter().map(|day| day.2)), expected, "{zone} {from}");
    }
}

/// Fault 67.
#[tokio::test(start_paused = true)]
async fn v11_weeks_and_months_are_those_of_the_local_calendar() {
    let (zone, times) = (TimeZone::get("America/New_York").unwrap(), quarters("2027-12-20T00:00Z", 100));
    let sunday = |date: Date| date.tomorrow().unwrap().nth_weekday(-1, Weekday::Sunday).unwrap();
    let cases: [(_, &dyn Fn(Date) -> Date); 2] = [
        (Window::weeks(zone.clone(), Weekday::Sunday, time_of), &sunday),
        (Window::months(zone.clone(), time_of), &Date::first_of_month),
    ];
    for (window, first_day) in cases {
        let mut expected = BTreeMap::<_, usize>::new();
        for time in times.iter() {
            *expected.entry(first_day(zone.to_datetime(*time).date())).or_default() += 1;
        }
        let found = windows(times.clone(), window).await.into_iter();
        assert_eq!(
            BTreeMap::from_iter(found.map(|(start, _, items)| (zone.to_datetime(start).date(), items))),
            expected
        );
    }
}
