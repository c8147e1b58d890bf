//! Observability: telemetry events, crash reports, debugging and introspection of running processes.

#[doc(hidden)]
pub mod census;
pub(crate) mod distribution;
pub(crate) mod introspect;
pub(crate) mod memory_gauge;
pub(crate) mod nested_executor;
pub(crate) mod other_nodes;
pub(crate) mod panic_hook;
pub(crate) mod panics;
pub mod readiness;
pub(crate) mod report;
#[cfg(feature = "stacks")]
pub mod stacks;
pub mod status;
pub mod sys;
pub mod telemetry;
