//! The queues, with their counts, limits, workers and warnings.

use std::time::Duration;

use maud::{Markup, html};
use throng_jobs::{
    JobState,
    inspect::{Loss, QueueStatus},
};
use throng_observer::format::count;

use super::{
    JobsContext, actions, is_alarming,
    times::{between, duration, relative},
};
use crate::views::{cluster::NAMED_MAX, name, plain};

/// How long a queue shows that it has lost a worker.
const LOSS_SHOWN: Duration = Duration::from_secs(3_600);

pub(super) fn view(context: &JobsContext, queues: &[QueueStatus]) -> Markup {
    html! {
        section data-key="queues" {
            h2 { "Queues" }
            @if queues.is_empty() { p.calm { "This store has no jobs and no workers." } }
            @for queue in queues { (card(context, queue)) }
        }
    }
}

fn card(context: &JobsContext, queue: &QueueStatus) -> Markup {
    html! {
        section.queue data-key=(queue.name) aria-label={ "Queue " (plain(&queue.name)) } {
            div.actions {
                h3 { a href=(context.jobs_of_queue(&queue.name, None)) { (name(&queue.name)) } }
                @for warning in warnings(queue) { strong.badge.alarm { (warning) } }
                @if context.may_act { (actions::pause_or_resume(context, queue)) }
            }
            ul.counts { @for state in JobState::ALL { li { (count_link(context, queue, *state)) } } }
            dl {
                div { dt { "Workers" } dd { (workers(&queue.workers, queue.dispatcher.as_ref())) } }
                div { dt { "Limits" } dd { (limits(queue)) } }
                div { dt { "Longest wait" } dd { (queue.longest_wait.map_or("–".to_owned(), duration)) } }
                div {
                    dt title="Enqueues and other requests that the counts do not include yet" { "Incoming" }
                    dd { (count(queue.requests as usize)) }
                }
            }
            @if let Some(loss) = &queue.last_loss { (recent_loss(context, loss)) }
        }
    }
}

/// A pause is shown even beside a more urgent warning.
fn warnings(queue: &QueueStatus) -> Vec<&'static str> {
    let mut warnings = Vec::from_iter(queue.warning());
    warnings.extend(queue.is_paused.then_some("paused"));
    warnings.dedup();
    warnings
}

/// Short jobs come back and finish between two refreshes, so the counts alone would not show it.
fn recent_loss(context: &JobsContext, loss: &Loss) -> Markup {
    html! {
        @if between(loss.at, context.now) < LOSS_SHOWN {
            p.reason {
                "The worker on " (name(&loss.node)) " was lost " (relative(loss.at, context.now)) ". "
                "The queue took back " (count(loss.attempts as usize)) " running "
                @if loss.attempts == 1 { "job." } @else { "jobs." }
            }
        }
    }
}

fn count_link(context: &JobsContext, queue: &QueueStatus, state: JobState) -> Markup {
    let jobs = queue.count(state) as usize;
    let list = context.jobs_of_queue(&queue.name, Some(state));
    html! {
        a.calm[jobs == 0].alarm[jobs > 0 && is_alarming(state)] href=(list) {
            strong { (count(jobs)) } " " small { (state) }
        }
    }
}

fn workers(nodes: &[String], dispatcher: Option<&String>) -> Markup {
    if nodes.len() > NAMED_MAX {
        return html! {
            (count(nodes.len()))
            @if let Some(node) = dispatcher { " " small { "(dispatcher: " (name(node)) ")" } }
        };
    }
    let mut nodes = Vec::from_iter(nodes);
    nodes.sort();
    html! {
        @if nodes.is_empty() { "none" }
        @for (place, node) in nodes.into_iter().enumerate() {
            @if place > 0 { ", " }
            (name(node))
            @if dispatcher == Some(node) { " " small { "(dispatcher)" } }
        }
    }
}

fn limits(queue: &QueueStatus) -> String {
    let concurrency = |limit: u32| format!("{} at once", count(limit as usize));
    let rate =
        |(starts, period): (u32, Duration)| format!("{} in {}", count(starts as usize), duration(period));
    let limits = [
        queue.concurrency.map(concurrency),
        queue.concurrency_per_key.map(|limit| concurrency(limit) + " per key"),
        Some(concurrency(queue.concurrency_per_node) + " per node"),
        queue.rate.map(rate),
        queue.rate_per_key.map(|limit| rate(limit) + " per key"),
        (!queue.overridden.is_empty())
            .then(|| format!("an operator has set {}", queue.overridden.join(", "))),
    ];
    Vec::from_iter(limits.into_iter().flatten()).join(" · ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn k40_the_workers_of_a_large_cluster_are_counted() {
        let nodes = Vec::from_iter((1..=300).map(|number| format!("shop-{number}")));
        let shown = workers(&nodes, nodes.last()).into_string();
        assert_eq!(shown, "300 <small>(dispatcher: <bdi>shop-300</bdi>)</small>");
    }
}
