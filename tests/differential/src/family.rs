//! Families of scenarios, and how they are compared.

use std::{fmt::Display, time::Duration};

use throng_test_support::Rng;

use crate::{
    erlang::Beam,
    journal::{Journal, Order, StepLog, step_logs},
    report,
    seeds::Seeds,
    throng,
};

/// A restart period longer than any scenario, as the BEAM counts it in whole seconds (S16).
pub(crate) const PERIOD: Duration = Duration::from_secs(3_600);

/// Differing scenarios that are shrunk and shown.
const SHOWN_MAX: usize = 3;
/// Additional runs of a differing scenario on the BEAM, as some of its orders vary between runs.
const REPLAYS: usize = 20;
/// Limit of the steps that shrinking removes.
const SHRINKS_MAX: usize = 40;

/// A kind of scenarios.
pub(crate) trait Family: Clone + Sized {
    /// Its name, which is also that of its test.
    const NAME: &'static str;
    /// The Erlang module that runs it.
    const MODULE: &'static str = Self::NAME;

    /// Generates a scenario.
    fn generate(rng: &mut Rng) -> Self;

    /// The scenario as an Erlang term.
    fn term(&self) -> String;

    /// Descriptions of its steps, numbered as in the journal.
    fn steps(&self) -> Vec<String>;

    /// The scenario without a step, if that step can be removed.
    fn without_step(&self, step: usize) -> Option<Self>;

    /// Runs it on Throng.
    fn play(&self, journal: Journal) -> impl Future<Output = ()>;

    /// The guaranteed order of a journal line, given all lines of its step and the line itself.
    fn order(&self) -> impl Fn(&[&str], &str) -> Order;
}

/// A scenario with the journals of both sides.
pub(crate) struct ScenarioRun<F> {
    pub(crate) scenario: F,
    pub(crate) beam: Vec<StepLog>,
    pub(crate) throng: Vec<StepLog>,
}

impl<F> ScenarioRun<F> {
    fn differs(&self) -> bool {
        self.beam != self.throng
    }
}

/// Runs the scenarios of all seeds on both sides, and compares them.
///
/// # Panics
///
/// If both sides differ. The message has the difference and the command that replays it.
pub(crate) fn check<F: Family>(count: u64) {
    let seeds = Seeds::from_environment(count);
    println!("{}: {seeds}", F::NAME);
    let beam = Beam::compile();
    let scenarios = seeds.iter().map(|seed| F::generate(&mut Rng::from(seed))).collect();
    let played = play(&beam, scenarios);
    let steps: usize = played.iter().map(|played| played.scenario.steps().len()).sum();
    let lines: usize =
        played.iter().flat_map(|played| &played.beam).map(|step_log| step_log.lines.len()).sum();
    println!("{}: {} scenarios, {steps} steps, {lines} lines on the BEAM", F::NAME, played.len());
    if seeds.is_single() {
        for played in played.iter() {
            println!("{}", report::side_by_side(played));
        }
    }
    let differing: Vec<(u64, ScenarioRun<F>)> =
        seeds.iter().zip(played).filter(|(_, played)| !happens_on_beam(&beam, played)).collect();
    let count = differing.len();
    let shown = differing.into_iter().take(SHOWN_MAX);
    let shown: Vec<String> =
        shown.map(|(seed, played)| report::difference(seed, &played, &shrink(&beam, &played))).collect();
    assert!(count == 0, "{count} scenarios differ from the BEAM:\n\n{}", shown.join("\n\n"));
}

fn play<F: Family>(beam: &Beam, scenarios: Vec<F>) -> Vec<ScenarioRun<F>> {
    let terms: Vec<String> = scenarios.iter().map(F::term).collect();
    let on_beam = beam.play(F::MODULE, &terms);
    let on_throng = throng::play(&scenarios);
    let played = scenarios.into_iter().zip(on_beam).zip(on_throng).map(|((scenario, beam), throng)| {
        let order = scenario.order();
        let (beam, throng) = (step_logs(&beam, &order), step_logs(&throng, &order));
        drop(order);
        ScenarioRun { scenario, beam, throng }
    });
    played.collect()
}

/// Whether the BEAM behaves as Throng did, in this run or another.
fn happens_on_beam<F: Family>(beam: &Beam, played: &ScenarioRun<F>) -> bool {
    let again = || beam.play(F::MODULE, &vec![played.scenario.term(); REPLAYS]);
    let order = played.scenario.order();
    !played.differs() || again().iter().any(|journal| step_logs(journal, &order) == played.throng)
}

/// Removes steps while both sides still differ.
fn shrink<F: Family>(beam: &Beam, differing: &ScenarioRun<F>) -> Option<ScenarioRun<F>> {
    let mut smallest: Option<ScenarioRun<F>> = None;
    for _ in 0..SHRINKS_MAX {
        let from = smallest.as_ref().map_or(&differing.scenario, |played| &played.scenario);
        let fewer = (0..from.steps().len()).rev().filter_map(|step| from.without_step(step)).collect();
        match play(beam, fewer).into_iter().find(ScenarioRun::differs) {
            Some(smaller) => smallest = Some(smaller),
            None => break,
        }
    }
    smallest
}

/// Formats an Erlang list.
pub(crate) fn list(terms: &[impl Display]) -> String {
    let terms: Vec<String> = terms.iter().map(ToString::to_string).collect();
    format!("[{}]", terms.join(","))
}
