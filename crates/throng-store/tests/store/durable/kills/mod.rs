//! A program with durable processes is killed again and again, while 64 callers outside of it retry their
//! calls.
//!
//! `THRONG_KILLS` sets the number of kills. A seed gives the same random choices, but the system decides how
//! far a program has come at a chosen moment, so a replay is only similar.
#![cfg(unix)]

mod journal;
mod ledger;
mod program;
mod trial;

use throng_test_support::variable;

use self::{
    journal::Cause,
    ledger::Violation,
    program::{Disk, serve_if_asked},
    trial::Trial,
};

/// The most kills in addition, for a situation that has not come up.
const EXTRA_KILLS_MAX: usize = 200;

#[test]
fn u14_u16_calls_and_messages_take_effect_once_under_kills() {
    assert_exactly_once(
        "durable::kills::u14_u16_calls_and_messages_take_effect_once_under_kills",
        Disk::Real,
    );
}

#[test]
fn u2_calls_and_messages_take_effect_once_under_power_losses() {
    let test = "durable::kills::u2_calls_and_messages_take_effect_once_under_power_losses";
    assert_exactly_once(test, Disk::DropsUnsyncedWrites);
}

#[test]
fn u2_a_disk_that_never_syncs_loses_acknowledged_calls() {
    serve_if_asked();
    let mut trial =
        Trial::new("durable::kills::u2_a_disk_that_never_syncs_loses_acknowledged_calls", Disk::NeverSyncs);
    (0..3).for_each(|_| trial.kill_under_load());
    let violations = trial.finish();
    assert!(
        violations.iter().any(|found| matches!(found, Violation::Lost(Cause::Call, _))),
        "{violations:?}"
    );
}

fn assert_exactly_once(test: &'static str, disk: Disk) {
    serve_if_asked();
    let (mut trial, kills) = (Trial::new(test, disk), variable("THRONG_KILLS").unwrap_or(20) as usize);
    while trial.counts.kills < kills || !trial.counts.is_thorough() {
        assert!(trial.counts.kills < kills + EXTRA_KILLS_MAX, "the kills miss: {:?}", trial.counts);
        if trial.counts.kills % 4 == 0 { trial.kill_while_opening() } else { trial.kill_under_load() }
    }
    assert_eq!(trial.finish(), []);
}
