//! Tests an aggregate without a store or a runtime.

use std::fmt;

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::stored;

use super::aggregate::{Aggregate, Decide};

/// Begins a test of an aggregate with its past events: given these events, when a command, then events or a
/// rejection.
///
/// # Panics
///
/// If an event or the state cannot be encoded and decoded, as the store would.
#[track_caller]
pub fn given<A: Aggregate>(events: impl IntoIterator<Item = A::Event>) -> Given<A> {
    let mut state = A::default();
    for event in events {
        state.apply(&as_stored(&event));
    }
    // So a test notices a field that a snapshot would lose.
    Given(as_stored(&state))
}

/// An aggregate under test, from [`given`].
#[derive(Debug)]
#[must_use = "nothing is tested until you call `when`"]
pub struct Given<A>(A);

/// The decision of a command under test, from [`Given::when`].
#[derive(Debug)]
#[must_use = "nothing is checked until you call `then` or `then_rejected`"]
pub struct When<A: Aggregate, R> {
    state: A,
    decision: Result<Vec<A::Event>, R>,
}

impl<A: Aggregate> Given<A> {
    /// Decides a command, and applies its events.
    ///
    /// # Panics
    ///
    /// If an event cannot be encoded and decoded, as the store would.
    #[track_caller]
    pub fn when<C>(self, command: C) -> When<A, A::Rejection>
    where
        A: Decide<C>,
    {
        let Given(mut state) = self;
        let decision = state.decide(command).map(|events| Vec::from_iter(events.iter().map(as_stored)));
        for event in decision.iter().flatten() {
            state.apply(event);
        }
        When { state, decision }
    }
}

impl<A: Aggregate<Event: PartialEq + fmt::Debug>, R: PartialEq + fmt::Debug> When<A, R> {
    /// Asserts that the command has led to these events. Returns the state after them.
    ///
    /// # Panics
    ///
    /// If it has led to others, or was rejected.
    #[track_caller]
    pub fn then(self, events: impl IntoIterator<Item = A::Event>) -> A {
        assert_eq!(
            self.decision,
            Ok(Vec::from_iter(events)),
            "the command did not produce the expected events"
        );
        self.state
    }

    /// Asserts that the command was rejected.
    ///
    /// # Panics
    ///
    /// If it was accepted, or rejected for another reason.
    #[track_caller]
    pub fn then_rejected(self, rejection: R) {
        assert_eq!(self.decision, Err(rejection), "the command did not produce the expected rejection");
    }
}

#[track_caller]
fn as_stored<T: Serialize + DeserializeOwned + Send>(value: &T) -> T {
    let mut bytes = Vec::new();
    stored::encode(value, &mut bytes).expect("an event or the state cannot be encoded");
    stored::decode(&bytes).expect("an event or the state cannot be decoded after encoding")
}
