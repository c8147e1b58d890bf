//! The telemetry spans of durable calls. Attach a handler to [`events`], or to the events of one span.
//!
//! ```
//! use throng::{durable::spans, telemetry};
//!
//! telemetry::attach("commits", &[&spans::COMMIT.stop], |commit| println!("{commit:?}"))?;
//! # assert!(telemetry::detach("commits"));
//! # Ok::<(), telemetry::AlreadyAttached>(())
//! ```
//!
//! A [`CALL`] has one child for each step. [`HANDLER`] is reported as it happens, and the other steps when
//! their call has ended. The guide is `docs/operations/slow-calls.md`.

use throng_runtime::telemetry::{AnyEvent, Span};

const CALL_TAGS: &[&str; 4] = &["name", "key", "message", "node"];
const RESULT_TAGS: &[&str; 4] = &["name", "message", "result", "step"];

/// A call, on the node of its caller. Its `result` is `ok`, `failed` or `timeout`, and `step` is its last
/// step.
pub static CALL: Span<4, 4> = Span::new("throng.durable.call", CALL_TAGS, RESULT_TAGS);
/// One attempt of a call from another node, as a child of that [`CALL`]. Its `result` can also be `retry`.
pub static ATTEMPT: Span<4, 4> = Span::new("throng.durable.attempt", CALL_TAGS, RESULT_TAGS);
/// The call waits for a node that takes its key, or for its next attempt.
pub static ROUTE: Span<1, 1> = step("throng.durable.route");
/// The call waits for the answer of another node.
pub static REMOTE: Span<1, 1> = step("throng.durable.remote");
/// The call waits until the key's previous node has ended its process.
pub static HANDOVER: Span<1, 1> = step("throng.durable.handover");
/// The call waits for the claim of an exclusive process.
pub static CLAIM: Span<1, 1> = step("throng.durable.claim");
/// The store reads the state, or looks for an earlier reply to the idempotency key.
pub static LOAD: Span<1, 1> = step("throng.durable.load");
/// The call waits for `init`, or behind the earlier messages of its key.
pub static QUEUE: Span<1, 1> = step("throng.durable.queue");
/// The handler runs. Its own spans and durable calls are children of this span.
pub static HANDLER: Span<1, 1> = step("throng.durable.handler");
/// The handler has returned without a reply.
pub static DEFERRED: Span<1, 1> = step("throng.durable.deferred");
/// The reply waits for its commit.
pub static COMMIT: Span<1, 1> = step("throng.durable.commit");
/// The call needs a replicated store that has no leader.
pub static LEADER: Span<1, 1> = step("throng.durable.leader");

static STEPS: [&Span<1, 1>; 10] =
    [&ROUTE, &REMOTE, &HANDOVER, &CLAIM, &LOAD, &QUEUE, &HANDLER, &DEFERRED, &COMMIT, &LEADER];

/// The events of all these spans.
pub fn events() -> Vec<&'static dyn AnyEvent> {
    let steps = STEPS.iter().flat_map(|step| step.events());
    CALL.events().into_iter().chain(ATTEMPT.events()).chain(steps).collect()
}

pub(crate) fn is_any_heard() -> bool {
    CALL.is_heard() || ATTEMPT.is_heard() || STEPS.iter().any(|step| step.is_heard())
}

const fn step(name: &'static str) -> Span<1, 1> {
    Span::new(name, &["name"], &["name"])
}
