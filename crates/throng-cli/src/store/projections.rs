//! Formats the list of projections and event handlers (pure).

use throng_console::ProjectionSeen;
use throng_observer::{isolate_bidi, printable};

use crate::text::table;

pub(super) fn list(all: &[ProjectionSeen]) -> String {
    if all.is_empty() {
        return "no projection or event handler has run on this store\n".to_owned();
    }
    let row = |seen: &ProjectionSeen| {
        let role = if seen.is_handler { "handler" } else { "projection" };
        let state = if seen.stopped.is_some() { "stopped" } else { "" };
        let [name, role, kind, state] =
            [&seen.name, role, &seen.kind, state].map(|text| printable(text).into_owned());
        [
            name,
            role,
            kind,
            seen.position.to_string(),
            seen.behind.to_string(),
            seen.skipped.to_string(),
            state,
        ]
    };
    let header = ["NAME", "TYPE", "EVENTS OF", "POSITION", "BEHIND", "SKIPPED", ""];
    table(header, all.iter().map(row), &[3, 4, 5]) + &all.iter().filter_map(stop).collect::<String>()
}

/// The reason is not shortened, because its end has the cause.
fn stop(seen: &ProjectionSeen) -> Option<String> {
    let texts = [&seen.name, seen.stopped.as_ref()?, seen.advice.as_ref()?];
    let [name, reason, advice] = texts.map(|text| isolate_bidi(&printable(text)).into_owned());
    Some(format!("\n{name} has stopped: {reason}\n  To continue, {advice}.\n"))
}
