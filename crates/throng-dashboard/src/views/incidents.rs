//! The page of recent incidents.

use std::time::SystemTime;

use maud::{Markup, html};

use throng_observer::{
    format::{count, time},
    printable, short_type,
};

use super::{name, plain};
use crate::{
    page::Page,
    recorder::{Incident, Kind},
};

pub(super) fn view(incidents: &[Incident], now: SystemTime) -> Markup {
    html! {
        h1 { "Incidents" }
        @if incidents.is_empty() {
            p.calm { "Nothing has crashed, and nothing had to be restarted." }
        } @else {
            (list(incidents, now))
        }
    }
}

/// A list of incidents, the newest first.
pub(super) fn list(incidents: &[Incident], now: SystemTime) -> Markup {
    let ago = |at| time(now.duration_since(at).unwrap_or_default());
    html! {
        ol.incidents {
            @for incident in incidents {
                li data-key=(incident.key()) {
                    time { (ago(incident.last)) " ago" }
                    p {
                        a href=(incident.page()) { (name(subject(incident))) }
                        (of_supervisor(incident))
                        " " (happened(incident.kind))
                        @if incident.times > 1 { " " (count(incident.times)) " times in " (ago(incident.first)) }
                        @if !incident.why.is_empty() { ": " q { (printable(&incident.why)) } }
                        @if let Some(process) = &incident.report {
                            " " a href=(Page::Process(process.clone())) { "Crash report" span.unseen { " of " (plain(short_type(&incident.who))) } }
                        }
                    }
                }
            }
        }
    }
}

/// The name of a limit or route is no type, and may contain a key with `::`.
fn subject(incident: &Incident) -> &str {
    if matches!(incident.kind, Kind::Overloaded | Kind::ServerError) {
        &incident.who
    } else {
        short_type(&incident.who)
    }
}

/// The supervisor's name, for a child whose id is a key and not its type.
pub(super) fn of_supervisor(incident: &Incident) -> Markup {
    let supervisor = incident.supervisor.as_deref().filter(|_| !incident.who.contains("::"));
    html! { @if let Some(supervisor) = supervisor { " of " (name(supervisor)) } }
}

pub(super) fn happened(kind: Kind) -> &'static str {
    match kind {
        Kind::Crashed => "crashed",
        Kind::Restarted => "was restarted",
        Kind::NotRestarted => "failed to restart",
        Kind::GaveUp => "exited too often, and its supervisor gave up",
        Kind::BlockedThread => "blocked its thread",
        Kind::Opened => "tripped its breaker",
        Kind::Overloaded => "was overloaded and refused work",
        Kind::Disconnected => "lost its connection",
        Kind::ServerError => "failed",
        Kind::MemberFailed => "left the cluster without a shutdown",
    }
}
