//! Where the values of repeating signals are stored (H34).
//!
//! Each value is a signal with a name of its own, so a dispatcher of release 0.1.3 keeps it too. It waits in
//! the job's *backlog*, a generation that all runs of the job share. The wait that receives it moves it to
//! the signals of its run.

use std::fmt::Display;

/// No name of a signal has a control character.
const SEPARATOR: char = '\u{1f}';

/// The generation with an empty signal for each recent value, by which a repeated request is recognised.
pub(crate) const RECEIPTS: u64 = 1 << 63;

/// The generation of the backlog of the job whose first run has this generation.
pub(crate) fn backlog_of(first_generation: u64) -> u64 {
    u64::MAX - first_generation
}

/// The name of one value. An empty id gives the prefix of all values of the signal.
pub(crate) fn value_name(signal: &str, id: impl Display) -> String {
    format!("{signal}{SEPARATOR}{id}")
}

/// The name of a value in the backlog, which is sorted by the dispatcher's numbers.
pub(crate) fn backlog_name(signal: &str, number: u64) -> String {
    value_name(signal, format_args!("{number:016x}"))
}

/// Whether a stored name is that of one value of a repeating signal.
pub(crate) fn is_repeating_value(name: &str) -> bool {
    name.contains(SEPARATOR)
}

/// The signal to which a stored name belongs.
pub(crate) fn signal_of(name: &str) -> &str {
    name.split_once(SEPARATOR).map_or(name, |(signal, _)| signal)
}
