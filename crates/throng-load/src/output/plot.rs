//! A line plot. Its lines are SVG and its labels HTML, so that the labels keep their size at any width.

use maud::{Markup, html};

/// The width and height of the SVG's coordinates.
const SIZE: f64 = 1_000.0;

pub(super) struct Plot {
    pub(super) title: String,
    /// They are evenly spaced, from the left edge to the right edge.
    pub(super) x_labels: Vec<String>,
    pub(super) y_label: fn(f64) -> String,
    pub(super) lines: Vec<Line>,
}

pub(super) struct Line {
    pub(super) name: String,
    pub(super) style: Style,
    /// An x is from 0 to 1. The line has a gap where there is no y.
    pub(super) points: Vec<(f64, Option<f64>)>,
}

/// Lines differ by their pattern, and not only by their colour.
#[derive(Clone, Copy)]
pub(super) enum Style {
    Main,
    Secondary,
    Problem,
    Limit,
}

impl Style {
    fn class(self) -> &'static str {
        match self {
            Style::Main => "main",
            Style::Secondary => "secondary",
            Style::Problem => "problem",
            Style::Limit => "limit",
        }
    }
}

impl Plot {
    pub(super) fn render(&self) -> Markup {
        let highest =
            self.lines.iter().flat_map(|line| &line.points).filter_map(|(_, y)| *y).fold(0.0, f64::max);
        let top = 2.0 * round_up(highest / 2.0);
        html! {
            figure {
                figcaption {
                    strong { (self.title) }
                    @for line in &self.lines { " " span .key .(line.style.class()) { (line.name) } }
                }
                .y aria-hidden="true" { @for share in [1.0, 0.5, 0.0] { span { ((self.y_label)(top * share)) } } }
                svg viewBox={ "0 0 " (SIZE) " " (SIZE) } preserveAspectRatio="none" role="img"
                    aria-label={ (self.title) ": up to " ((self.y_label)(highest)) } {
                    path .grid d={ "M0 0H" (SIZE) "M0 " (SIZE / 2.0) "H" (SIZE) "M0 " (SIZE) "H" (SIZE) } {}
                    @for line in self.lines.iter().rev() { path .(line.style.class()) d=(path(&line.points, top)) {} }
                }
                .x aria-hidden="true" { @for label in &self.x_labels { span { (label) } } }
            }
        }
    }
}

/// A point between two gaps is a line of no length, which its round ends make visible.
fn path(points: &[(f64, Option<f64>)], top: f64) -> String {
    let stretch = |points: &[(f64, Option<f64>)]| {
        let point = |(x, y): &(f64, Option<f64>)| {
            format!("{:.0} {:.0}", x * SIZE, SIZE - y.unwrap_or(0.0) / top * SIZE)
        };
        format!("M{}h0", Vec::from_iter(points.iter().map(point)).join("L"))
    };
    points.split(|(_, y)| y.is_none()).filter(|points| !points.is_empty()).map(stretch).collect()
}

/// The next number that is easy to read on an axis.
pub(super) fn round_up(value: f64) -> f64 {
    if value <= 0.0 {
        return 1.0;
    }
    let power = 10_f64.powf(value.log10().floor());
    [1.0, 1.5, 2.0, 2.5, 3.0, 4.0, 5.0, 6.0, 8.0]
        .map(|step| step * power)
        .into_iter()
        .find(|round| *round >= value)
        .unwrap_or(10.0 * power)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_gaps_and_an_axis_ends_at_a_round_number() {
        assert_eq!(
            path(&[(0.0, Some(0.0)), (0.25, Some(2.0)), (0.5, None), (1.0, Some(1.0))], 2.0),
            "M0 1000L250 0h0M1000 500h0"
        );
        assert_eq!([0.0, 1.0, 11.0, 420.0, 810.0].map(round_up), [1.0, 1.0, 15.0, 500.0, 1_000.0]);
    }
}
