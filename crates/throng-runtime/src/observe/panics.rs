//! Catches the panics of user code, so that its caller continues.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::report::{self, ReportKind, text};
use crate::{exit::Exit, scheduler::current, util::log};

/// Runs user code and logs its panic, so that the caller continues (X8).
#[inline]
pub fn contain(what: &str, code: impl FnOnce()) {
    if let Err(reason) = catch(code) {
        report(what, &reason);
    }
}

/// Runs user code and returns its result.
///
/// # Errors
///
/// Its panic, as an exit reason.
#[inline]
pub fn catch<R>(code: impl FnOnce() -> R) -> Result<R, Exit> {
    catch_unwind(AssertUnwindSafe(code)).map_err(Exit::from_panic)
}

#[cold]
fn report(what: &str, reason: &Exit) {
    if report::admit(ReportKind::of((what, report::kind(reason)))).is_some() {
        log::error!(target: "throng_runtime::panics", process = ?current::id(), reason = text(reason), "{what} panicked");
    }
}
