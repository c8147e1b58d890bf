//! The status table of the program's breakers, which is also their list.

use std::sync::atomic::Ordering;

use super::{Breaker, BreakerState, SharedBreaker};
use crate::{
    observe::status::{Column, Row, StatusTable},
    scheduler,
};

pub(super) static BREAKERS: StatusTable<SharedBreaker, 1, 5> = StatusTable::new(
    "breaker",
    "Circuit breakers",
    ["breaker"],
    [
        Column::gauge("instances", "Breakers with this name."),
        Column::gauge("open", "Breakers with this name that are open."),
        Column::gauge("half_open", "Breakers with this name that are half-open."),
        Column::gauge("disabled", "Breakers with this name that are disabled."),
        // No counter: it falls when one of the breakers is dropped.
        Column::gauge("refused", "Calls that the existing breakers with this name have refused."),
    ],
    |breaker| vec![row(breaker)],
);

/// Returns all breakers of the program, sorted by name.
///
/// ```
/// # use throng_runtime::breaker::{self, Breaker, TripPolicy};
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let payments = Breaker::builder("payments", TripPolicy::Consecutive(3)).build()?;
/// payments.disable();
/// for breaker in breaker::all() {
///     println!("{}: {}", breaker.name(), breaker.state()); // payments: disabled
/// }
/// # assert_eq!(breaker::all().len(), 1);
/// # drop(payments);
/// # assert!(breaker::all().is_empty());
/// # Ok(()) }
/// ```
pub fn all() -> Vec<Breaker> {
    let mut all: Vec<_> = BREAKERS.sources().into_iter().map(|shared| Breaker { shared }).collect();
    all.sort_by(|a, b| a.name().cmp(b.name()));
    all
}

/// Returns all breakers with this name. Names need not be unique: each connection may have a breaker of the
/// same name.
pub fn named(name: &str) -> Vec<Breaker> {
    let mut named = all();
    named.retain(|breaker| breaker.name() == name);
    named
}

fn row(breaker: &SharedBreaker) -> Row<1, 5> {
    let state = breaker.circuit.lock().state(scheduler::now());
    let states = [
        matches!(state, BreakerState::Open(_)),
        state == BreakerState::HalfOpen,
        state == BreakerState::Disabled,
    ];
    let [open, half_open, disabled] = states.map(f64::from);
    let refused = breaker.refused.load(Ordering::Relaxed) as f64;
    let row = Row::new([&breaker.name], [1.0, open, half_open, disabled, refused]);
    if state == BreakerState::Closed { row } else { row.warn("not closed") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{resilience::breaker::TripPolicy, status};

    #[test]
    fn breakers_of_one_name_are_one_row_of_the_status_table() {
        let new = || Breaker::builder("listed", TripPolicy::Consecutive(1)).build().unwrap();
        let [_closed, disabled] = [new(), new()];
        disabled.disable();
        assert!((0..3).all(|_| disabled.ask().is_err()));
        let table = status::read().into_iter().find(|table| table.name == "breaker").unwrap();
        let row = table.rows.iter().find(|row| row.labels == ["listed"]).unwrap();
        assert_eq!(row.values, [2.0, 0.0, 0.0, 1.0, 3.0].map(Some));
        assert_eq!(row.warning.as_deref(), Some("not closed"));
    }
}
