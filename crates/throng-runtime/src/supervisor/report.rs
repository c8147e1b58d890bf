//! Logs and telemetry of supervisors: restarts, failed starts, giving up.

use std::{
    sync::{Arc, LazyLock},
    time::Instant,
};

use tracing::Level;

use super::{Restart, Shutdown, child::Child};
use crate::{
    error::StartError,
    exit::Exit,
    node::Node,
    observe::{
        introspect,
        report::{self, ReportKind, ReportLimiter, text},
        telemetry::events::{
            SUPERVISOR_GAVE_UP, SUPERVISOR_RECOVERED, SUPERVISOR_RESTART_FAILED, SUPERVISOR_RESTARTS,
        },
    },
    pid::ProcessId,
    sync::Mutex,
    util::log,
};

/// Rate limit of log lines about a child, so that a crash loop does not fill a disk. Separate from the limit
/// of crash reports.
fn is_within_limit(what: &str, supervisor: ProcessId, child: &Child) -> bool {
    static LIMITER: LazyLock<Mutex<ReportLimiter>> = LazyLock::new(|| Mutex::new(ReportLimiter::default()));
    LIMITER.lock().admit(ReportKind::of((what, supervisor, &child.id)), Instant::now()).is_some()
}

/// Logs an event with the supervisor's and the child's names.
macro_rules! log_child {
    ($level:ident, $supervisor:ident, $child:ident, $($event:tt)*) => {{
        let name = name_of($supervisor);
        let (child, runs) = (&*$child.id, ($child.type_name)());
        log::$level!(supervisor = %$supervisor, supervisor_name = name.as_deref(), child, runs, $($event)*);
    }};
}

/// Registered name of a supervisor, else its label.
fn name_of(supervisor: ProcessId) -> Option<Arc<str>> {
    Node::of(supervisor).and_then(|node| node.name_of(supervisor)).or_else(|| introspect::label(supervisor))
}

pub(super) fn ended(supervisor: ProcessId, child: &Child, reason: &Exit) {
    if tracing::enabled!(Level::INFO) && is_within_limit("a restart", supervisor, child) {
        log_child!(info, supervisor, child, reason = text(reason), "a child exited and is due for a restart");
    }
    SUPERVISOR_RESTARTS.emit([], [&supervisor, &child.id, reason]);
}

pub(super) fn restart_failed(supervisor: ProcessId, child: &Child, error: &StartError) {
    if tracing::enabled!(Level::ERROR) && is_within_limit("a failed restart", supervisor, child) {
        log_child!(error, supervisor, child, error = text(error), "failed to restart a child");
    }
    SUPERVISOR_RESTART_FAILED.emit([], [&supervisor, &child.id, error]);
}

/// Reports that a child whose restart had failed has started, or no longer has to.
pub(super) fn recovered(supervisor: ProcessId, child: &Child) {
    if tracing::enabled!(Level::INFO) && is_within_limit("a recovery", supervisor, child) {
        log_child!(
            info,
            supervisor,
            child,
            "a child that had failed to start is now running or no longer needed"
        );
    }
    SUPERVISOR_RECOVERED.emit([], [&supervisor, &child.id]);
}

pub(super) fn replaced(supervisor: ProcessId, child: &Child, error: &StartError) {
    log_child!(warn, supervisor, child, error = text(error), "a child is not restarted: its name is taken");
}

/// Reports that a child exceeded its own restart limit.
pub(super) fn dropped(supervisor: ProcessId, child: &Child) {
    log_child!(error, supervisor, child, "a child exceeded its restart limit and will not be restarted");
    let what = "exceeded its restart limit and will not be restarted";
    let (child, supervisor) = (describe_child(child), describe_supervisor(supervisor));
    report::print_unless_subscribed(&format_args!("{child}, a child of supervisor {supervisor}, {what}"));
}

pub(super) fn auto_shutdown(supervisor: ProcessId, child: &Child) {
    log_child!(info, supervisor, child, "a significant child exited; shutting down the supervisor");
}

pub(super) fn gave_up(supervisor: ProcessId, child: &Child) {
    log_child!(
        error,
        supervisor,
        child,
        "supervisor reached the maximum restart intensity; giving up and shutting down"
    );
    SUPERVISOR_GAVE_UP.emit([], [&supervisor, &child.id]);
    let what = "exceeded its restart limit and gives up";
    let (child, supervisor) = (describe_child(child), describe_supervisor(supervisor));
    report::print_unless_subscribed(&format_args!("supervisor {supervisor} {what}: {child} keeps exiting"));
}

/// Reports a child that did not stop as asked.
pub(super) fn stopped(supervisor: ProcessId, child: &Child, reason: &Exit) {
    if !is_as_asked(child, reason) {
        log_child!(warn, supervisor, child, reason = text(reason), "a child did not shut down cleanly");
    }
}

fn describe_supervisor(supervisor: ProcessId) -> String {
    name_of(supervisor).map_or_else(|| supervisor.to_string(), |name| format!("{name:?} {supervisor}"))
}

fn describe_child(child: &Child) -> String {
    let runs = (child.type_name)();
    if child.id == runs { runs.to_owned() } else { format!("{:?} ({runs})", child.id) }
}

/// Whether a child ended as it was asked to. A permanent child that ended with another clean reason did so on
/// its own.
fn is_as_asked(child: &Child, reason: &Exit) -> bool {
    match reason {
        Exit::Shutdown => true,
        Exit::Killed => child.shutdown == Shutdown::Kill,
        reason => reason.is_clean() && child.restart != Restart::Permanent,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::supervisor::ChildKind;

    #[test]
    fn s24_a_stop_is_quiet_when_the_child_ended_as_asked() {
        let (permanent, transient) = (Restart::Permanent, Restart::Transient);
        for (shutdown, restart, reason, quiet) in [
            (Shutdown::Infinity, permanent, Exit::Shutdown, true),
            (Shutdown::Infinity, permanent, Exit::Normal, false),
            (Shutdown::Infinity, transient, Exit::Normal, true),
            (Shutdown::Infinity, transient, Exit::shutdown_with("done"), true),
            (Shutdown::Infinity, transient, Exit::Killed, false),
            (Shutdown::Kill, permanent, Exit::Killed, true),
            (Shutdown::Kill, permanent, Exit::other("boom"), false),
        ] {
            let child = Child {
                fallback_id: None,
                id: "a".into(),
                restart,
                shutdown,
                kind: ChildKind::Worker,
                is_significant: false,
                backoff: None,
                type_name: || "test",
                starts: 0,
                factory: Arc::new(|_, _, _| Err(StartError::Ignored)),
            };
            assert_eq!(is_as_asked(&child, &reason), quiet, "{shutdown:?}, {restart:?}, {reason}");
        }
    }
}
