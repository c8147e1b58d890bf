//! The page of one process.

use maud::{Markup, html};
use serde_json::json;
use throng_observer::{
    display_name,
    format::{bytes, count},
    is_blank, isolate_bidi, printable, status_text, truncate, visible_name,
};
use throng_runtime::{Ancestor, Node, ProcessId, ProcessInfo, ProcessList};

use super::{TEXT_MAX, button, link, name, plain, processes::search_form};

/// Links, monitors and watchers that are listed by name.
const PEERS_LISTED: usize = 20;

/// `queries` has the state, the trace and the stacks of the process.
pub(super) fn view(node: &Node, info: &ProcessInfo, queries: &Markup, may_act: bool) -> Markup {
    html! {
        h1 { (name(display_name(info))) " " small { (info.id) } }
        dl {
            (row("Status", html! { (status_text(info.status)) }))
            (row("Runs", html! { code { (info.initial_call) } }))
            (label(info.label.as_deref()))
            (started_by(&info.ancestors))
            @if let Some(restarts @ 1..) = info.restarts { (row("Restarts", html! { (count(restarts as usize)) })) }
            @if !info.callers.is_empty() { (row("Works for", named(node, &info.callers, info.callers.len()))) }
            (row("Messages waiting", html! { (count(info.queue_len)) }))
            @if info.dropped > 0 { (row("Messages dropped", html! { (info.dropped) })) }
            (row("Memory", html! { (bytes(info.memory as f64)) ", excluding heap allocations of its state" }))
            (listed(node, "Links", &info.links))
            (listed(node, "Monitors", &info.monitors))
            (listed(node, "Monitored by", &info.monitored_by))
            @if info.trap_exit { (row("Traps exits", html! { "yes" })) }
        }
        @if may_act { p.actions { (kill(info)) } }
        (queries)
    }
}

fn kill(info: &ProcessInfo) -> Markup {
    let process = info.id.to_string();
    let warning = format!(
        "Kill {} {process}? It cannot clean up. Its supervisor may restart it.",
        isolate_bidi(&plain(display_name(info)))
    );
    button("Kill process", "kill", &json!({ "process": process }), &warning)
}

pub(super) fn gone(id: &str) -> Markup {
    html! {
        h1 { "Process " (name(id)) }
        p.calm { "The process has exited. Its supervisor may have restarted it: search by name or type." }
        (search_form(""))
    }
}

fn ancestor_name(ancestor: &Ancestor) -> String {
    let name = visible_name(ancestor.name.as_deref(), ancestor.label.as_deref());
    name.map_or_else(|| ancestor.pid.to_string(), str::to_owned)
}

pub(super) fn label(label: Option<&str>) -> Markup {
    match label.filter(|label| !is_blank(label)) {
        Some(label) => row("Label", html! { (truncate(&printable(label), TEXT_MAX)) }),
        None => html! {},
    }
}

pub(super) fn row(name: &str, value: Markup) -> Markup {
    html! { div { dt { (name) } dd { (value) } } }
}

/// The ancestors of a process, its parent first.
pub(super) fn started_by(ancestors: &[Ancestor]) -> Markup {
    if ancestors.is_empty() {
        return html! {};
    }
    row(
        "Started by",
        html! {
            @for (index, ancestor) in ancestors.iter().enumerate() {
                @if index > 0 { " ← " }
                (link(ancestor.pid, &ancestor_name(ancestor)))
            }
        },
    )
}

fn listed(node: &Node, name: &str, listed: &ProcessList) -> Markup {
    match listed.total {
        0 => html! {},
        total => row(name, named(node, &listed.first, total)),
    }
}

fn named(node: &Node, processes: &[ProcessId], total: usize) -> Markup {
    let shown = &processes[..processes.len().min(PEERS_LISTED)];
    html! {
        @for (index, id) in shown.iter().enumerate() {
            @if index > 0 { ", " }
            @match node.process_info(*id) {
                Some(info) => { (link(*id, display_name(&info))) }
                None => { (id) }
            }
        }
        @if total > shown.len() { " and " (count(total - shown.len())) " more" }
    }
}
