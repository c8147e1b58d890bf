//! The overview: findings, charts and the latest incidents.

use std::time::SystemTime;

use maud::{Markup, html};

use throng_observer::{
    cluster::Member,
    display_name,
    format::{count, time},
    printable, short_type,
};

use throng_runtime::Distribution;

use super::{
    breakers::effect,
    chart::{COMMITS, MEMORY, PROCESSES, PROCESSORS, REQUESTS, SERVER_ERRORS, charts},
    cluster, distribution, incidents, link, name, status_words,
};
use crate::{
    findings::Finding,
    page::Page,
    recorder::{Incident, SERVER_ERROR_WINDOW},
    samples::Sample,
};

const INCIDENTS_SHOWN: usize = 5;

pub(super) fn view(
    findings: &[Finding<'_>],
    incidents: &[Incident],
    samples: &[Sample],
    members: &[Member],
    distributions: &[Distribution],
    now: SystemTime,
) -> Markup {
    // Not every system provides the memory and processor time of a program.
    let has_usage = samples.last().is_some_and(|last| last.resident_bytes > 0.0);
    html! {
        section #findings {
            h1 { "Needs attention" }
            @if findings.is_empty() {
                p.calm {
                    "No problems: the node keeps up, no process uses a whole core, no queue is piling up, \
                     nothing restarts in a loop or fails to start, and no breaker refuses calls. No request \
                     has had a server error in the last " (SERVER_ERROR_WINDOW.as_secs() / 60) " minutes."
                }
            } @else {
                ul { @for finding in findings { li data-key=(finding.key()) { (describe(finding, now)) } } }
            }
        }
        (charts(samples, &[REQUESTS, SERVER_ERRORS, COMMITS]))
        @if has_usage { (charts(samples, &[PROCESSES, PROCESSORS, MEMORY])) } @else { (charts(samples, &[PROCESSES])) }
        @if !members.is_empty() { (cluster::section(members)) }
        @for processes in distributions { (distribution::view(processes, now)) }
        @if !incidents.is_empty() {
            section {
                h2 { "Recent incidents" }
                (incidents::list(&incidents[..incidents.len().min(INCIDENTS_SHOWN)], now))
                p { a href=(Page::Incidents) { "All incidents" } }
            }
        }
    }
}

/// A finding with a link and its details.
fn describe(finding: &Finding<'_>, now: SystemTime) -> Markup {
    match finding {
        Finding::Down(incident) => html! {
            h2 { a href=(incident.page()) { (name(short_type(&incident.who))) } (incidents::of_supervisor(incident)) " " (incidents::happened(incident.kind)) }
            p {
                strong { (time(now.duration_since(incident.last).unwrap_or_default())) " ago" }
                @if !incident.why.is_empty() { ": " q { (printable(&incident.why)) } }
            }
        },
        Finding::Overloaded(incident) if incident.names_bottleneck() => html! {
            h2 { "Overloaded: " a href=(incident.page()) { (name(&incident.who)) } }
            p { "It serves the calls that it can, and refuses the others." }
        },
        Finding::Overloaded(incident) => html! {
            h2 { "The node is " a href=(incident.page()) { "overloaded" } }
            p { strong { (name(&incident.who)) } " is shedding load: it refuses some requests." }
        },
        Finding::Disconnected(incident) => html! {
            h2 { "No connection to other nodes over " a href=(incident.page()) { (name(&incident.who)) } }
            p {
                "Lost " strong { (time(now.duration_since(incident.last).unwrap_or_default())) " ago" } ": "
                q { (printable(&incident.why)) } " This node keeps running."
            }
        },
        Finding::ServerErrors(incident) => html! {
            h2 { "Server errors at " a href=(incident.page()) { (name(&incident.who)) } }
            p {
                strong { (count(incident.times)) " request" @if incident.times > 1 { "s" } }
                " failed, most recently "
                strong { (time(now.duration_since(incident.last).unwrap_or_default())) " ago" }
                " with " (incident.why) "."
            }
        },
        Finding::Hog(process) => html! {
            h2 { (link(process.info.id, display_name(&process.info))) " uses a whole core" }
            p { "Busy " strong { (process.busy_percent) " %" } " of the time. It runs " code { (process.info.initial_call) } "." }
        },
        Finding::Behind(process) => html! {
            h2 { (link(process.info.id, display_name(&process.info))) " cannot keep up" }
            p {
                strong { (count(process.info.queue_len)) } " messages are queued, growing by "
                strong { (count(process.growth_per_second)) } " per second."
            }
        },
        Finding::Loop(incident) => html! {
            h2 { a href=(incident.page()) { (name(short_type(&incident.who))) } (incidents::of_supervisor(incident)) " keeps restarting" }
            p { strong { (count(incident.times)) " times" } " so far: " q { (printable(&incident.why)) } }
        },
        Finding::Nodes(state, members) => cluster::finding(*state, members),
        Finding::Warning(table, row) => html! {
            h2 { a href=(Page::Status) { (table.title) } ": " (super::warning(row.warning.as_deref().unwrap_or_default())) }
            p {
                @for (index, label) in table.labels.iter().enumerate() {
                    @if index > 0 { ", " }
                    (status_words::heading(table, label)) " "
                    strong { (status_words::label(table, row, index)) }
                }
            }
        },
        Finding::Refusing(breaker) => html! {
            h2 { "Breaker " a href=(Page::Breakers) { (name(&breaker.name)) } " is " (breaker.state) }
            p { "It " (effect(breaker.state)) ". Refused so far: " strong { (count(breaker.refused as usize)) } }
        },
    }
}
