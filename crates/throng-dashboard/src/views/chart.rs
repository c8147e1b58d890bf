//! Line charts of the last minutes, each with its range as text.

use std::time::Duration;

use maud::{Markup, html};
use throng_observer::format;

use crate::samples::Sample;

/// Seconds on the time axis while there are fewer samples.
const SECONDS_MIN: usize = 60;

/// A value of the samples, and how a chart shows it.
pub(super) struct Measure {
    name: &'static str,
    of: fn(&Sample) -> f64,
    written: fn(f64) -> String,
    /// Minimum of the value axis' upper end.
    top: f64,
}

pub(super) const PROCESSES: Measure =
    Measure { name: "Processes", of: |sample| sample.processes, written: whole, top: 1.0 };
pub(super) const PROCESSORS: Measure =
    Measure { name: "Processors", of: |sample| sample.busy_percent, written: percent, top: 100.0 };
pub(super) const MEMORY: Measure =
    Measure { name: "Memory", of: |sample| sample.resident_bytes, written: format::bytes, top: 1.0 };
pub(super) const CONNECTIONS: Measure =
    Measure { name: "Connections", of: |sample| sample.connections, written: whole, top: 1.0 };
pub(super) const CHANNELS: Measure =
    Measure { name: "Channels", of: |sample| sample.channels, written: whole, top: 1.0 };
pub(super) const REQUESTS: Measure = Measure {
    name: "Requests per second",
    of: |sample| sample.per_second.requests,
    written: whole,
    top: 1.0,
};
pub(super) const SERVER_ERRORS: Measure = Measure {
    name: "Server errors per second",
    of: |sample| sample.per_second.server_errors,
    written: whole,
    top: 1.0,
};
pub(super) const COMMITS: Measure =
    Measure { name: "Commits per second", of: |sample| sample.per_second.commits, written: whole, top: 1.0 };

/// A chart for each measure; nothing before the first sample.
pub(super) fn charts(samples: &[Sample], measures: &[Measure]) -> Markup {
    html! {
        @if !samples.is_empty() {
            section.figures { @for measure in measures { (chart(samples, measure)) } }
        }
    }
}

fn chart(samples: &[Sample], Measure { name, of, written, top }: &Measure) -> Markup {
    let values: Vec<_> = samples.iter().map(of).collect();
    let (lowest, highest) = values
        .iter()
        .fold((f64::MAX, 0.0), |(lowest, highest), value| (value.min(lowest), value.max(highest)));
    let (began, end) = span(values.len());
    let line = line(&values, highest.max(*top));
    html! {
        figure {
            figcaption { (name) }
            p { (written(values[values.len() - 1])) }
            // Screen readers get the range below instead.
            svg viewBox={ "0 0 " (end) " 40" } preserveAspectRatio="none" aria-hidden="true" {
                polygon points={ (began) ",40 " (line) " " (end) ",40" } {}
                polyline points=(line) {}
            }
            small { (range_text(&written(lowest), &written(highest), values.len())) }
        }
    }
}

/// The first and last second of a line with this many values. A short line is at the right end of the chart.
fn span(values: usize) -> (usize, usize) {
    let room = values.max(SECONDS_MIN);
    (room - values, room - 1)
}

/// The points of the line, scaled so that `top` is at the upper end.
fn line(values: &[f64], top: f64) -> String {
    let (began, _) = span(values.len());
    let point =
        |(second, value): (usize, &f64)| format!("{},{:.1}", began + second, 38.0 - 36.0 * value / top);
    values.iter().enumerate().map(point).collect::<Vec<_>>().join(" ")
}

fn range_text(lowest: &str, highest: &str, seconds: usize) -> String {
    let time = format::time(Duration::from_secs(seconds as u64));
    match lowest == highest {
        true => format!("unchanged for {time}"),
        false => format!("{lowest} to {highest} within {time}"),
    }
}

fn whole(number: f64) -> String {
    format::count(number.round() as usize)
}

fn percent(number: f64) -> String {
    format!("{number:.0} %")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_line_is_at_the_right_end() {
        assert_eq!(line(&[0.0, 5.0, 10.0], 10.0), "57,38.0 58,20.0 59,2.0");
        let long = line(&[1.0; 240], 1.0);
        assert!(long.starts_with("0,2.0 1,2.0") && long.ends_with(" 239,2.0"));
    }

    #[test]
    fn a_chart_has_its_range_as_text() {
        let samples = [300.0, 1_299.0, 301.0].map(|processes| Sample { processes, ..Sample::default() });
        let chart = charts(&samples, &[PROCESSES, MEMORY]).into_string();
        for words in ["<p>301</p>", "300 to 1,299 within 3 s", "<p>0 B</p>", "unchanged for 3 s"] {
            assert!(chart.contains(words), "{words:?} is not in {chart}");
        }
        assert_eq!(charts(&[], &[PROCESSES]).into_string(), "");
    }
}
