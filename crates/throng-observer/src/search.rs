//! Searches the process table by name, label, type and id.

use throng_runtime::{Node, ProcessInfo};
use tokio::task::yield_now;

use super::YIELD_EVERY;

pub(super) async fn search(node: &Node, text: &str, max: usize) -> Vec<ProcessInfo> {
    let text = text.to_lowercase();
    let has = |field: &str| field.to_lowercase().contains(&text);
    let matches = |info: &ProcessInfo| {
        let names = [info.name.as_deref(), info.label.as_deref(), Some(info.initial_call)];
        names.into_iter().flatten().any(has) || has(&info.id.to_string())
    };
    scan(node, matches, max).await
}

/// The first process with exactly this label.
pub(super) async fn find_labelled(node: &Node, label: &str) -> Option<ProcessInfo> {
    scan(node, |info| info.label.as_deref() == Some(label), 1).await.pop()
}

async fn scan(node: &Node, matches: impl Fn(&ProcessInfo) -> bool, max: usize) -> Vec<ProcessInfo> {
    let mut found = Vec::new();
    for (number, id) in node.processes().enumerate() {
        found.extend(node.process_info(id).filter(&matches));
        if found.len() >= max {
            break;
        }
        if number % YIELD_EVERY == YIELD_EVERY - 1 {
            yield_now().await;
        }
    }
    found
}
