//! Crash reports: logged by `tracing`, or printed without a subscriber.
//!
//! A new program often has no subscriber yet, and its first crash must not be silent. The number of printed
//! lines is limited.
//!
//! Reasons, labels and names may contain client input. They are passed to `tracing` as text, which
//! subscribers quote, and quoted here when printed.
//!
//! ```text
//!   crash ─► limit* ─► crash_report ─► recent*: the reports that are kept
//!      │                     └───────► tracing, or standard error
//!      └─► telemetry, not limited                              * pure: no clock, no I/O
//! ```

mod background;
mod backtrace;
mod crash_report;
mod limit;
mod place;
mod recent;
mod truncate;

use std::{
    fmt::Display,
    mem::{Discriminant, discriminant},
    panic::Location,
    sync::{
        Arc, LazyLock,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use tracing::field;

use self::recent::RecentReports;
pub(crate) use self::{
    background::{all_written, wait_until_written},
    backtrace::own_frames,
    limit::{ReportKind, ReportLimiter},
    truncate::{text, truncated},
};
pub use self::{crash_report::CrashReport, limit::LogLimit};
use super::{
    introspect,
    telemetry::events::{PROCESS_CRASHED, PROCESS_KEEPS_THREAD, REACTOR_KEPT},
};
use crate::{
    address::CallError,
    exit::Exit,
    node::Node,
    pid::ProcessId,
    process_table::{self, Origin},
    scheduler::activity::{self, MessageName, ThreadActivity},
    sync::Mutex,
    util::log,
};

/// The latest crash reports.
static LATEST: Mutex<RecentReports> = Mutex::new(RecentReports::new());

/// Maximum number of printed lines, followed by one that says how to see more.
const LINES_MAX: usize = 50;

/// Reports the end of a process if it crashed. A clean end costs nothing here.
#[inline]
pub(crate) fn crash(process: ProcessId, during: Option<MessageName>, reason: &Exit) {
    if !reason.is_clean() {
        report_crash(process, during.map(|name| name()), reason);
    }
}

#[cold]
fn report_crash(process: ProcessId, during: Option<&'static str>, reason: &Exit) {
    // The message in progress is no longer counted as queued.
    activity::note_taken(0);
    if is_caused_by_runtime_end(process, reason) {
        return;
    }
    let runs = type_name(process);
    let report_kind = ReportKind::of((runs, during, kind(reason)));
    if let Some(left_out) = admit(report_kind) {
        let report = Arc::new(CrashReport::write(process, runs, during, reason, left_out));
        let gone = LATEST.lock().add(report_kind, report.clone());
        drop(gone);
        match &report.trace {
            Some(_) => background::write(move || log_crash(&report)),
            None => log_crash(&report),
        }
    }
    PROCESS_CRASHED.emit([], [&process, &runs, reason]);
}

/// Whether `reason` only says that another process is gone, while the end of the tokio runtime kills them
/// all. A process that is running at that moment can notice it.
pub(crate) fn is_caused_by_runtime_end(process: ProcessId, reason: &Exit) -> bool {
    let lost_another = match reason {
        Exit::Error(error) => matches!(
            error.downcast_ref(),
            Some(CallError::NoProcess { .. } | CallError::Exited { reason: Exit::Killed, .. })
        ),
        reason => matches!(reason, Exit::Killed),
    };
    lost_another && Node::of(process).is_some_and(|node| node.backend().is_ending())
}

/// Kind of a reason for the rate limit: ignores its text, which may quote any input.
pub(crate) fn kind(reason: &Exit) -> (Discriminant<Exit>, Option<&str>) {
    let place = if let Exit::Panic(panic) = reason { panic.location() } else { None };
    (discriminant(reason), place)
}

/// Applies the rate limit: `Some` with the number of suppressed reports, or `None`.
pub(crate) fn admit(report_kind: ReportKind) -> Option<u64> {
    static LIMITER: LazyLock<Mutex<ReportLimiter>> = LazyLock::new(|| Mutex::new(ReportLimiter::default()));
    LIMITER.lock().admit(report_kind, Instant::now())
}

/// Logs a report. Fields that are expensive to format are only formatted for a subscriber.
fn log_crash(report: &CrashReport) {
    let CrashReport { process, runs, during, restarts, queue_len, reason, .. } = report;
    log::error!(target: "throng_runtime::report",
        %process,
        name = report.name.as_deref(),
        label = report.label.as_deref(),
        runs,
        during,
        reason = &**reason,
        ancestors = report.ancestors_line(),
        starter = report.callers.first().map(field::display),
        restarts,
        busy = report.busy.map(field::debug),
        queue_len,
        left_out = some_if_any(report.left_out),
        backtrace = report.backtrace().map(field::display),
        "process crashed"
    );
    match &report.trace {
        // A backtrace was requested, so print all details.
        Some(_) => print_unless_subscribed(&format_args!("{report:#}")),
        None => print_unless_subscribed(report),
    }
}

impl CrashReport {
    /// Returns the latest reports of the program, newest first, up to a hundred. A crash loop only replaces
    /// its own earlier reports.
    pub fn latest() -> Vec<Arc<CrashReport>> {
        LATEST.lock().iter().cloned().collect()
    }

    /// Returns the report of a crashed process, if it is still kept.
    ///
    /// The process may also be given as text, as in the tag of a telemetry event. The report is available
    /// when a handler of [`PROCESS_CRASHED`] runs.
    pub fn of(process: impl Display) -> Option<Arc<CrashReport>> {
        let process = process.to_string();
        CrashReport::latest().into_iter().find(|report| report.process.to_string() == process)
    }
}

/// Reports a process that blocks its worker thread, with its message, its place and the minimum time.
pub(crate) fn blocked_worker(process: ProcessId, thread: &ThreadActivity, bound: Duration) {
    let work = type_name(process);
    let message = thread.message();
    if let Some(left_out) = admit(ReportKind::of(("keeps its worker", work, message))) {
        let (label, left_out) = (introspect::label(process), some_if_any(left_out));
        let label = label.as_deref();
        let place =
            if tracing::dispatcher::has_been_set() { place::of_thread(thread, process) } else { None };
        log::warn!(target: "throng_runtime::report",
            %process,
            label,
            work,
            handling = message,
            place,
            ?bound,
            left_out,
            "a process has blocked its worker thread without reaching an await point; move blocking code \
             to spawn_blocking, or in a job to JobCtx::blocking"
        );
    }
    PROCESS_KEEPS_THREAD.emit([bound.as_secs_f64()], [&process, &work, &message.unwrap_or_default()]);
}

/// Prints the report of [`blocked_worker`] if there is no subscriber.
pub(crate) fn print_blocked_worker(process: ProcessId, thread: &ThreadActivity, bound: Duration) {
    if tracing::dispatcher::has_been_set() {
        return;
    }
    let label = introspect::label(process).map(|label| format!(" {label:?}")).unwrap_or_default();
    let work = type_name(process);
    let message = thread.message().map(|message| format!(", handling {message},")).unwrap_or_default();
    let place = place::of_thread(thread, process).map(|place| format!(", in {place}")).unwrap_or_default();
    let what = format!(
        "has blocked its worker thread for {bound:?}{message} without reaching an await point{place}"
    );
    print_unless_subscribed(&format_args!(
        "process {process}{label} ({work}) {what}; move blocking code to spawn_blocking, or in a job to \
         JobCtx::blocking"
    ));
}

/// Reports a tokio task that blocks the reactor thread, and with it the sockets and timers of all processes.
pub(crate) fn blocked_reactor(task: Option<&'static Location<'static>>, bound: Duration) {
    if let Some(left_out) = admit(ReportKind::of(("keeps the reactor", task))) {
        let (spawned_at, left_out) = (task.map(field::display), some_if_any(left_out));
        log::warn!(target: "throng_runtime::report",
            spawned_at,
            ?bound,
            left_out,
            "a tokio task has blocked the I/O thread, delaying the sockets and timers of all processes"
        );
    }
    REACTOR_KEPT.emit([bound.as_secs_f64()], [&task.map(ToString::to_string).unwrap_or_default()]);
}

/// Prints the report of [`blocked_reactor`] if there is no subscriber.
pub(crate) fn print_blocked_reactor(task: Option<&'static Location<'static>>, bound: Duration) {
    let place = match task {
        Some(place) => format!("the task was spawned at {place}"),
        None => "build with RUSTFLAGS=\"--cfg tokio_unstable\" to see where the task was spawned".into(),
    };
    print_unless_subscribed(&format_args!(
        "a tokio task has blocked the I/O thread for {bound:?}, delaying the sockets and timers of all \
         processes; {place}"
    ));
}

/// Number of suppressed reports; `None` for zero, which leaves the log field out.
fn some_if_any(left_out: u64) -> Option<u64> {
    Some(left_out).filter(|left_out| *left_out > 0)
}

/// Type name of the server or code of a process.
pub(crate) fn type_name(process: ProcessId) -> &'static str {
    process_table::origin(process).and_then(Origin::initial_call).map_or("unknown", |call| (call.name)())
}

/// Logs a warning, or prints it if there is no subscriber. Warnings with the same `subject` and `problem`
/// share a rate limit.
pub fn warn_limited(subject: &str, problem: &str, detail: &dyn Display) {
    if let Some(left_out) = admit(ReportKind::of((subject, problem))) {
        log_warning(subject, problem, &text(&detail), None, left_out);
    }
}

/// As [`warn_limited`], and adds where a process is. Another thread waits for that, and then logs.
pub fn warn_limited_with_place(subject: &str, problem: &str, detail: &dyn Display, process: ProcessId) {
    let Some(left_out) = admit(ReportKind::of((subject, problem))) else { return };
    let detail = text(&detail);
    if !place::is_wanted_of(process) || background::is_subscriber_of_thread() {
        return log_warning(subject, problem, &detail, None, left_out);
    }
    let (subject, problem) = (subject.to_owned(), problem.to_owned());
    let worker = thread::current().id();
    background::write(move || {
        // If no thread can be started, the worker itself logs, and must not wait.
        let place = if thread::current().id() == worker { None } else { place::of_process(process) };
        log_warning(&subject, &problem, &detail, place, left_out);
    });
}

fn log_warning(subject: &str, problem: &str, detail: &str, place: Option<String>, left_out: u64) {
    log::warn!(target: "throng_runtime::report", subject, detail, place, left_out, "{problem}");
    let place = place.map(|place| format!(", in {place}")).unwrap_or_default();
    print_unless_subscribed(&format_args!("{subject:?}: {problem}: {detail:?}{place}"));
}

/// Prints a report to standard error if there is no `tracing` subscriber.
pub(crate) fn print_unless_subscribed(report: &dyn Display) {
    static PRINTED: AtomicUsize = AtomicUsize::new(0);
    if tracing::dispatcher::has_been_set() {
        return;
    }
    match PRINTED.fetch_add(1, Ordering::Relaxed) {
        printed if printed < LINES_MAX => log::quietly(|| eprintln!("throng: {report}")),
        LINES_MAX => log::quietly(|| {
            eprintln!("throng: further reports are suppressed; install a tracing subscriber to see them")
        }),
        _ => {}
    }
}
