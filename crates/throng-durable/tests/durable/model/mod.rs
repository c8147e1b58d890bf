//! A model of commits, the output gate and retries (U10, U11, U13), checked in every order of its steps.
//!
//! One key has two duplicate processes, which start and crash at any time. Requests, commits and answers
//! may be late or lost, and the store may apply a commit after its process has ended. In every state, the
//! replies so far and the stored state have to be linearizable.
//!
//! A call *expires* a minute after its timeout. Then its reply may be dropped, and a record without state
//! may be swept. This is safe under two assumptions, and a negative control breaks each of them:
//!
//! - No process runs an expired request.
//! - The changes of a call reach the store before the call expires, or never. The minute has to cover
//!   both the wait in the process and the commit's time in flight.

mod history;
mod properties;
mod protocol;
mod record;
mod state;

use stateright::{Checker, HasDiscoveries, Model};

use crate::model::history::Operation::{self, Add, Delete, Get, Take};
use crate::model::history::{Counter, Scenario};
use crate::model::properties::LINEARIZABLE;
use crate::model::protocol::{Mistake, Protocol};

fn one_caller(counter: Counter, operations: &[Operation]) -> Scenario {
    Scenario { counter, operations: operations.to_vec(), has_one_caller: true }
}

fn separate_callers(counter: Counter, operations: &[Operation]) -> Scenario {
    Scenario { has_one_caller: false, ..one_caller(counter, operations) }
}

/// Every pair of operations from one caller, on a new key and on a key with state.
fn all_pairs() -> Vec<Scenario> {
    let operations = [Add, Take, Get, Delete];
    let pairs = operations.into_iter().flat_map(|first| operations.map(|second| [first, second]));
    pairs.flat_map(|pair| [None, Some(1)].map(|counter| one_caller(counter, &pair))).collect()
}

fn without_expiry(scenarios: impl Into<Vec<Scenario>>) -> Protocol {
    Protocol { scenarios: scenarios.into(), attempts: 2, has_expiry: false, mistake: Mistake::None }
}

fn with_expiry(scenarios: impl Into<Vec<Scenario>>) -> Protocol {
    Protocol { has_expiry: true, ..without_expiry(scenarios) }
}

fn assert_safe(protocol: Protocol) {
    let checker = protocol.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    println!("{} states", checker.unique_state_count());
    checker.assert_no_discovery(LINEARIZABLE);
    checker.assert_properties();
}

fn assert_violation(mistake: Mistake, protocol: Protocol) {
    let checker = Protocol { mistake, ..protocol }.checker();
    let checker = checker.finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let steps = checker.assert_any_discovery(LINEARIZABLE).into_actions();
    println!("{mistake:?}: {} states, violated by {steps:?}", checker.unique_state_count());
}

#[test]
fn u10_u11_u13_two_calls_are_linearizable_in_every_order_of_steps() {
    assert_safe(without_expiry(all_pairs()));
}

#[test]
fn u10_u11_u13_two_calls_from_separate_nodes_are_linearizable() {
    assert_safe(without_expiry([
        separate_callers(None, &[Add, Add]),
        separate_callers(None, &[Add, Get]),
        separate_callers(None, &[Add, Take]),
        separate_callers(Some(1), &[Take, Take]),
    ]));
}

#[test]
fn u13_expiry_is_safe_if_changes_reach_the_store_within_a_minute_of_their_timeout() {
    assert_safe(with_expiry([one_caller(None, &[Add, Delete]), separate_callers(None, &[Add, Delete])]));
}

#[test]
#[ignore = "needs minutes"]
fn u10_u11_u13_three_calls_are_linearizable_in_every_order_of_steps() {
    assert_safe(without_expiry([
        one_caller(None, &[Add, Take, Get]),
        one_caller(None, &[Get, Add, Get]),
        one_caller(None, &[Add, Add, Take]),
        separate_callers(None, &[Add, Take, Get]),
    ]));
}

#[test]
#[ignore = "needs minutes"]
fn u13_expiry_is_safe_for_every_pair_of_calls() {
    assert_safe(with_expiry(all_pairs()));
}

#[test]
#[ignore = "needs minutes"]
fn u13_two_calls_with_three_attempts_each_are_linearizable() {
    let scenarios = [one_caller(None, &[Add, Get]), one_caller(None, &[Add, Take])];
    assert_safe(Protocol { attempts: 3, ..without_expiry(scenarios) });
}

#[test]
fn u10_a_commit_without_a_condition_is_unsafe() {
    assert_violation(Mistake::NoCondition, without_expiry([one_caller(None, &[Add, Add])]));
}

#[test]
fn u11_a_reply_without_the_gate_is_unsafe() {
    assert_violation(Mistake::NoGate, without_expiry([one_caller(None, &[Add, Get])]));
}

#[test]
fn u11_a_read_without_a_check_is_unsafe() {
    assert_violation(Mistake::NoCheck, without_expiry([one_caller(None, &[Add, Get])]));
}

#[test]
fn u11_a_check_that_began_before_the_call_is_unsafe() {
    let protocol = Protocol { attempts: 1, ..without_expiry([one_caller(None, &[Get, Add, Get])]) };
    assert_violation(Mistake::EarlierCheck, protocol);
}

#[test]
fn u13_a_retry_without_stored_replies_is_unsafe() {
    assert_violation(Mistake::NoStoredReplies, without_expiry([one_caller(None, &[Add, Get])]));
}

#[test]
fn u13_a_retry_that_only_checks_is_unsafe() {
    assert_violation(Mistake::RetryOnlyChecks, without_expiry([one_caller(None, &[Add, Take])]));
}

#[test]
fn u13_accepting_the_reply_to_an_earlier_attempt_is_unsafe() {
    assert_violation(Mistake::AcceptsEarlierAttempt, without_expiry([one_caller(None, &[Add, Take])]));
}

#[test]
fn u13_pruning_replies_without_refusing_lower_numbers_is_unsafe() {
    assert_violation(Mistake::PrunesWithoutRefusal, without_expiry([one_caller(None, &[Add, Get])]));
}

#[test]
fn u13_a_commit_in_flight_for_over_a_minute_is_unsafe() {
    assert_violation(Mistake::SlowCommit, with_expiry([one_caller(None, &[Add, Delete])]));
}

#[test]
fn u13_a_commit_sent_after_its_call_expired_is_unsafe() {
    assert_violation(Mistake::LateCommit, with_expiry([one_caller(None, &[Add, Delete])]));
}

#[test]
fn u13_running_an_expired_request_is_unsafe() {
    assert_violation(Mistake::RunsExpiredRequest, with_expiry([one_caller(None, &[Add, Delete])]));
}
