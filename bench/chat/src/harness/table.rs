//! The results as a Markdown table (pure).

use std::{
    collections::BTreeMap,
    fmt::{self, Display, Formatter},
};

use crate::options::Side;

/// A figure of each round, for each side.
pub(crate) type Rounds = BTreeMap<Side, Vec<f64>>;

#[derive(Default)]
pub(crate) struct Table {
    rows: Vec<String>,
}

/// The must and the goal of a row.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    None,
    AtLeast(f64, f64),
    AtMost(f64, Option<f64>),
}

impl Table {
    /// Adds the median of the figures, and judges it.
    pub(crate) fn add(&mut self, measurement: &str, figures: &[f64], target: Target) {
        let result = median(figures);
        let cell = |bound: f64, is_reached: bool| {
            let remark = if is_reached { "" } else { " (**not reached**)" };
            format!("{bound}{remark}")
        };
        let [must, goal] = match target {
            Target::None => [None, None],
            Target::AtLeast(must, goal) => [must, goal].map(|bound| Some(cell(bound, result >= bound))),
            Target::AtMost(must, goal) => {
                [Some(must), goal].map(|bound| Some(cell(bound?, result <= bound?)))
            }
        }
        .map(Option::unwrap_or_default);
        let rounds = Vec::from_iter(figures.iter().copied().map(number)).join(", ");
        let rounds = if figures.len() > 1 { &rounds } else { "" };
        self.rows.push(format!("| {measurement} | {} | {rounds} | {must} | {goal} |", number(result)));
    }

    pub(crate) fn add_sides(&mut self, measurement: &str, rounds: &Rounds) {
        for (side, figures) in rounds {
            self.add(&format!("{measurement}: {side}"), figures, Target::None);
        }
    }

    /// Divides Throng's figure of each round by that of the other side, if both were measured.
    pub(crate) fn add_ratio(&mut self, measurement: &str, rounds: &Rounds, other: Side, target: Target) {
        if let (Some(own), Some(others)) = (rounds.get(&Side::Throng), rounds.get(&other)) {
            let ratios = Vec::from_iter(own.iter().zip(others).map(|(own, other)| own / other));
            self.add(&format!("{measurement} ÷ {other}"), &ratios, target);
        }
    }
}

impl Display for Table {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.rows.is_empty() {
            return Ok(());
        }
        writeln!(f, "| measurement | result | rounds | must | goal |\n|---|---|---|---|---|")?;
        writeln!(f, "{}", self.rows.join("\n"))
    }
}

pub(crate) fn median(figures: &[f64]) -> f64 {
    let mut sorted = figures.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[(sorted.len() - 1) / 2].midpoint(sorted[sorted.len() / 2])
}

fn number(figure: f64) -> String {
    let scale = if figure < 100.0 { 100.0 } else { 1.0 };
    ((figure * scale).round() / scale).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ratio_is_the_median_of_its_rounds_and_says_which_bound_it_misses() {
        let rounds = [(Side::Throng, vec![30.0, 10.0, 80.0]), (Side::Peer, vec![10.0, 10.0, 20.0])].into();
        let mut table = Table::default();
        table.add_ratio("load", &rounds, Side::Peer, Target::AtLeast(2.0, 5.0));
        table.add_ratio("load", &rounds, Side::Baseline, Target::AtLeast(2.0, 5.0));
        table.add("memory", &[600.4], Target::AtMost(512.0, None));
        let expected = [
            "| load ÷ the peer | 3 | 3, 1, 4 | 2 | 5 (**not reached**) |",
            "| memory | 600 |  | 512 (**not reached**) |  |",
        ];
        assert_eq!(table.rows, expected);
    }
}
