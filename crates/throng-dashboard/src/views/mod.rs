//! Renders the pages as HTML.
//!
//! Everything but [`view`], `stored::view` and `jobs::view`, which read the node, is pure.

mod breakers;
mod channels;
mod chart;
mod cluster;
mod crash;
mod distribution;
mod incidents;
#[cfg(feature = "jobs")]
mod jobs;
mod looks;
mod overview;
mod process;
mod processes;
mod refused;
mod server;
#[cfg(feature = "durable")]
mod shards;
#[cfg(feature = "durable")]
mod slot_map;
mod status;
mod status_words;
#[cfg(feature = "durable")]
mod stored;
mod tree;

use std::time::SystemTime;

pub(crate) use self::refused::refused;
use maud::{DOCTYPE, Markup, html};
use serde_json::Value;
use throng_observer::{SortBy, display_name, isolate_bidi, printable, truncate};
use throng_runtime::{CrashReport, Node, ProcessId, breaker};
use throng_web::axum::response::Html;

use crate::{
    base_path::BasePath,
    breaker_groups::group_by_name,
    findings::{findings, node_problems, warnings},
    inspection::Inspection,
    page::{NodeList, Page},
    recorder::Incident,
    shared::Shared,
};

/// Characters shown of a name.
const NAME_MAX: usize = 100;
/// Characters shown of a longer text, such as a label.
const TEXT_MAX: usize = 500;

/// Renders the current contents of a page. `inspection` keeps the queries of a process' page between two
/// refreshes.
pub(crate) async fn view(shared: &Shared, page: &Page, inspection: &mut Inspection) -> Markup {
    let Shared { node, observer, recorder, sockets, may_act, .. } = shared;
    match page {
        Page::Overview => {
            let snapshot = observer.snapshot().await;
            let breakers = group_by_name(&breaker::all());
            let incidents = recorder.incidents();
            let now = SystemTime::now();
            let is_over = |incident: &Incident| incident.has_ended(node);
            let tables = throng_runtime::status::read();
            let mut findings = findings(&snapshot, &incidents, &breakers, is_over, now);
            let members = shared.cluster.members();
            findings.extend(node_problems(&members));
            findings.extend(warnings(&tables));
            overview::view(&findings, &incidents, &recorder.samples(), &members, &node.distributions(), now)
        }
        Page::Processes(by) => processes::ranked(&*observer.snapshot().await, *by),
        Page::Search(text) => processes::found(text, &observer.search(text, processes::FOUND_MAX + 1).await),
        Page::Process(id) => {
            // A crashed process may be in the process table for another moment, so its report is looked up
            // first.
            let crash = CrashReport::of(format!("<{id}>"));
            match (crash, node.find_process(id).and_then(|id| node.process_info(id))) {
                (Some(report), _) => crash::view(&report, SystemTime::now()),
                (None, Some(info)) => {
                    inspection.refresh(info.id).await;
                    let queries = html! { (server::view(inspection)) (looks::view(&inspection.looks)) };
                    process::view(node, &info, &queries, *may_act)
                }
                (None, None) => process::gone(id),
            }
        }
        Page::Tree => tree::view(&observer.tree().await),
        Page::Cluster(list) => cluster::view(list, &shared.cluster.members(), &node.distributions()),
        Page::Status => status::view(&throng_runtime::status::read()),
        Page::Breakers => breakers::view(&group_by_name(&breaker::all()), *may_act),
        Page::Channels => match sockets {
            Some(sockets) => channels::view(&*sockets.snapshot().await, &recorder.samples()),
            None => channels::unknown(),
        },
        Page::Incidents => incidents::view(&recorder.incidents(), SystemTime::now()),
        #[cfg(feature = "durable")]
        Page::Stored(page) => stored::view(shared, page, &mut inspection.action).await,
        #[cfg(feature = "durable")]
        Page::Shards => shards::view(&Box::pin(crate::stored::read_shards(node)).await),
        #[cfg(feature = "jobs")]
        Page::Jobs(page) => Box::pin(jobs::view(shared, page, &mut inspection.action)).await,
    }
}

/// A whole HTML document, whose script keeps the view up to date.
pub(crate) fn document(shared: &Shared, page: &Page, view: &Markup, root: &BasePath) -> Html<String> {
    let pages = [
        Page::Overview,
        Page::Processes(SortBy::Busy),
        Page::Tree,
        Page::Cluster(NodeList::FIRST),
        Page::Status,
        #[cfg(feature = "durable")]
        Page::Stored(Default::default()),
        #[cfg(feature = "durable")]
        Page::Shards,
        #[cfg(feature = "jobs")]
        Page::Jobs(Default::default()),
        Page::Breakers,
        Page::Channels,
        Page::Incidents,
    ];
    let pages = pages.iter().filter(|page| is_in_menu(shared, page));
    let node = plain(shared.node.name());
    let here = section(page);
    let document = html! {
        (DOCTYPE)
        html lang="en" data-root=(root.0) {
            head {
                (head())
                @if here == "Jobs" { link rel="stylesheet" href="/page/jobs.css"; }
                @if here == "Shards" { link rel="stylesheet" href="/page/shards.css"; }
                title { (isolate_bidi(&title(&shared.node, page))) " · " (isolate_bidi(&node)) }
                script src="/page/press.js" {}
                script type="module" src="/page/live.js" {}
            }
            body {
                header {
                    a.node href="/" { img src="/page/icon.svg" alt="" width="28" height="28"; (name(&node)) }
                    nav aria-label="Pages" {
                        @for page in pages {
                            a href=(page) aria-current=[(section(page) == here).then_some("page")] { (section(page)) }
                        }
                    }
                    p #state role="status" { "Connecting" }
                }
                main #view { (view) }
            }
        }
    };
    Html(root.rebase(document.into_string()))
}

fn is_in_menu(shared: &Shared, page: &Page) -> bool {
    match page {
        Page::Cluster(_) => !shared.cluster.members().is_empty(),
        Page::Channels => shared.sockets.is_some(),
        #[cfg(feature = "durable")]
        Page::Stored(_) => !throng_durable::Store::of_node(&shared.node).is_empty(),
        #[cfg(feature = "jobs")]
        Page::Jobs(_) => !throng_durable::Store::of_node(&shared.node).is_empty(),
        #[cfg(feature = "durable")]
        Page::Shards => {
            throng_durable::Store::of_node(&shared.node).iter().any(|store| store.sharding().is_ok())
        }
        _ => true,
    }
}

/// The common part of every document's head.
fn head() -> Markup {
    html! {
        meta charset="utf-8";
        meta name="viewport" content="width=device-width, initial-scale=1";
        meta name="color-scheme" content="light dark";
        link rel="icon" href="/page/icon.svg";
        link rel="stylesheet" href="/page/style.css";
    }
}

/// The title of the browser's tab.
fn title(node: &Node, page: &Page) -> String {
    match page {
        Page::Search(text) => format!("“{}”", plain(text)),
        Page::Process(id) => match node.find_process(id).and_then(|id| node.process_info(id)) {
            Some(info) => format!("{} {}", isolate_bidi(&plain(display_name(&info))), info.id),
            None => format!("Process {}", plain(id)),
        },
        #[cfg(feature = "durable")]
        Page::Stored(page) => plain(&stored::title(page)),
        #[cfg(feature = "jobs")]
        Page::Jobs(page) => jobs::title(page),
        page => section(page).to_owned(),
    }
}

fn section(page: &Page) -> &'static str {
    match page {
        Page::Overview => "Overview",
        Page::Processes(_) | Page::Search(_) | Page::Process(_) => "Processes",
        Page::Tree => "Tree",
        Page::Cluster(_) => "Cluster",
        Page::Status => "Status",
        Page::Breakers => "Breakers",
        Page::Channels => "Channels",
        Page::Incidents => "Incidents",
        #[cfg(feature = "durable")]
        Page::Stored(_) => "Stored data",
        #[cfg(feature = "durable")]
        Page::Shards => "Shards",
        #[cfg(feature = "jobs")]
        Page::Jobs(_) => "Jobs",
    }
}

fn link(id: ProcessId, text: &str) -> Markup {
    html! { a href=(Page::Process(id.to_string())) { (name(text)) } }
}

/// An untrusted name, isolated from the text beside it.
fn name(text: &str) -> Markup {
    html! { bdi { (plain(text)) } }
}

/// The warning of a status table, which has a limit of its own. Its end often names the cause.
///
/// It may wrap after a slash, because a panic names the path of its source file.
fn warning(text: &str) -> Markup {
    html! {
        bdi { @for part in printable(text).split_inclusive('/') { (part) @if part.ends_with('/') { wbr; } } }
    }
}

/// An untrusted name as plain text, for attributes and titles.
fn plain(text: &str) -> String {
    match &*printable(text) {
        "" => "(unnamed)".to_owned(),
        text => truncate(text, NAME_MAX).into_owned(),
    }
}

/// A button that pushes an event to the page's channel. A warning is shown for confirmation first.
fn button(label: &str, event: &str, payload: &Value, warning: &str) -> Markup {
    html! {
        button type="button" data-key=(event) data-event=(event) data-payload=(payload) data-warning=(warning) { (label) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sanitized_shortened_and_isolated() {
        assert_eq!(name("a\u{202e}\nb").into_string(), "<bdi>a··b</bdi>");
        assert_eq!(name(" \u{200b}").into_string(), "<bdi>(unnamed)</bdi>");
        assert_eq!(plain(&"店".repeat(70_000)).chars().count(), NAME_MAX);
    }

    #[test]
    fn names_are_escaped() {
        let view = processes::found("<script>alert(1)</script>", &[]);
        assert!(!view.into_string().contains("<script"));
    }
}
