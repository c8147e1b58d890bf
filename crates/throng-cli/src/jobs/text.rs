//! Formats the replies about jobs for a terminal, and sanitizes their text (pure).

use std::time::{Duration, SystemTime};

use throng_console::Reply;
use throng_jobs::inspect::{
    Change, ChangeCounts, Filter, JobPage, JobRef, Loss, QueueStatus, ScheduleStatus,
};
use throng_observer::{format, printable};

use super::details;
use crate::{
    cluster::NAMED_MAX,
    sanitize,
    store::{
        pages::{aligned, next_page},
        text::{date, distance, line},
    },
    text::fit,
};

pub(super) const NOTHING: &str = "–";
/// `show` has the whole error.
const ERROR_WIDTH_MAX: usize = 80;

pub(super) fn reply(reply: &Reply, now: SystemTime) -> String {
    match reply {
        Reply::JobQueues(all) if all.is_empty() => "the store has no jobs and no workers\n".to_owned(),
        Reply::JobQueues(all) => Vec::from_iter(all.iter().map(|status| queue(status, now))).join("\n"),
        Reply::JobSchedules(all) if all.is_empty() => "the store has no schedules\n".to_owned(),
        Reply::JobSchedules(all) => Vec::from_iter(all.iter().map(|status| schedule(status, now))).join("\n"),
        Reply::JobPage(page) if page.jobs.is_empty() => "no jobs\n".to_owned(),
        Reply::JobPage(page) => list(page, now),
        Reply::Job(job) => details::job(job, now),
        Reply::JobEnqueued(job) => format!("enqueued {}\n", job_name(job)),
        Reply::LimitsReset(queue) => format!("{} has the limits that its workers declare\n", line(queue)),
        Reply::JobRetried(job) => format!("{} is due now\n", job_name(job)),
        Reply::JobCancelled(job) => format!("cancelled {}\n", job_name(job)),
        Reply::JobsRetried(counts) => changed("retried", counts, "cannot be retried"),
        Reply::JobsCancelled(counts) => changed("cancelled", counts, "compensations, or ended meanwhile"),
        Reply::QueuePaused(name) => format!("paused {}; its running attempts finish\n", line(name)),
        Reply::QueueResumed(name) => format!("resumed {}\n", line(name)),
        Reply::SignalSet { job, name, awaited } => signal_set(job, name, awaited),
        other => sanitize::json(&format!("{other:?}")),
    }
}

pub(super) fn progress(changed: u64) -> String {
    if changed == 0 { "still working".to_owned() } else { format!("{} so far", jobs(changed)) }
}

pub(super) fn question(filter: &Filter, key: Option<&str>, change: Change) -> String {
    let verb = match change {
        Change::Retry => "Retry",
        Change::Cancel => "Cancel",
    };
    let mut text = format!("{verb} all {} jobs", filter.state.map_or("unfinished", |state| state.as_str()));
    text.extend(filter.name.as_ref().map(|name| format!(" of the type {}", line(name))));
    text.extend(filter.version.map(|version| format!(" of version {version}")));
    text.extend(filter.queue.as_ref().map(|queue| format!(" in the queue {}", line(queue))));
    text.extend(key.map(|key| format!(" with the key {}", line(key))));
    text + "?"
}

/// A job as the commands take it.
pub(super) fn job_name(job: &JobRef) -> String {
    format!("{} {}", line(&job.name), line(&job.id))
}

/// A heading, and below it the fields that have a value.
pub(super) fn fields<const N: usize>(heading: &str, fields: [(&str, Option<String>); N]) -> String {
    let rows = fields.into_iter().filter_map(|(name, value)| Some([format!("  {name}"), value?]));
    format!("{heading}\n{}", aligned(rows.collect()))
}

fn queue(status: &QueueStatus, now: SystemTime) -> String {
    let mut heading = line(&status.name);
    heading.extend(status.is_paused.then_some(" (paused)"));
    let counts = status.counts.iter().filter(|(_, count)| **count > 0);
    let counts = counts.map(|(state, count)| format!("{} {state}", format::count(*count as usize)));
    let loss = |loss: &Loss| format!("{} on {}, {}", loss.attempts, line(&loss.node), distance(loss.at, now));
    let if_any = |count: u64| (count > 0).then(|| format::count(count as usize));
    fields(
        &heading,
        [
            ("warning", status.warning().filter(|warning| *warning != "paused").map(str::to_owned)),
            ("jobs", Some(joined(counts))),
            ("unread requests", if_any(status.requests)),
            ("failed compensations", if_any(status.halted)),
            ("longest wait", status.longest_wait.map(format::time)),
            ("workers", Some(workers(&status.workers))),
            ("dispatcher", status.dispatcher.as_deref().map(line)),
            ("lost attempts", status.last_loss.as_ref().map(loss)),
            ("limits", Some(limits(status))),
            (
                "set by an operator",
                (!status.overridden.is_empty()).then(|| line(&status.overridden.join(", "))),
            ),
        ],
    )
}

fn workers(nodes: &[String]) -> String {
    if nodes.len() > NAMED_MAX {
        return format!("{} (--json lists them)", format::count(nodes.len()));
    }
    joined(nodes.iter().map(|node| line(node)))
}

fn limits(status: &QueueStatus) -> String {
    let rate = |(starts, period): (u32, Duration)| format!("{starts} starts in {period:?}");
    let limits = [
        status.rate.map(rate),
        status.rate_per_key.map(|limit| format!("{} per key", rate(limit))),
        status.concurrency.map(|limit| format!("{limit} running")),
        status.concurrency_per_key.map(|limit| format!("{limit} running per key")),
        Some(format!("{} running per node", status.concurrency_per_node)),
    ];
    joined(limits.into_iter().flatten())
}

fn schedule(status: &ScheduleStatus, now: SystemTime) -> String {
    fields(
        &line(&status.name),
        [
            ("cron", Some(format!("{} in {}", line(&status.expression), line(&status.zone)))),
            ("job type", Some(line(&status.job))),
            ("node", Some(line(status.node.as_deref().unwrap_or("none: no live worker declares it")))),
            ("paused", status.is_paused.then(|| "its ticks are skipped".to_owned())),
            ("next tick", status.next_tick.filter(|_| !status.is_paused).map(|time| date(time, now))),
            ("last tick", status.last_tick.map(|time| date(time, now))),
            ("last job", status.last_job.as_ref().map(job_name)),
        ],
    )
}

fn list(page: &JobPage, now: SystemTime) -> String {
    let header = ["TYPE", "ID", "QUEUE", "VERSION", "STATE", "TIME", "FAILURES", "LAST ERROR"];
    let mut rows = vec![header.map(str::to_owned)];
    for summary in &page.jobs {
        rows.push([
            line(&summary.job.name),
            line(&summary.job.id),
            line(&summary.job.queue),
            summary.version.to_string(),
            details::state(summary),
            summary.time.map_or_else(|| NOTHING.to_owned(), |time| distance(time, now)),
            summary.failures.to_string(),
            line(&fit(ERROR_WIDTH_MAX, &printable(summary.error.as_deref().unwrap_or_default()))),
        ]);
    }
    let mut text = aligned(rows);
    text.extend(page.next.as_deref().map(next_page));
    text
}

fn changed(verb: &str, counts: &ChangeCounts, why_skipped: &str) -> String {
    let mut text = format!("{verb} {}\n", jobs(counts.changed));
    if counts.skipped > 0 {
        text += &format!("skipped {} ({why_skipped})\n", jobs(counts.skipped));
    }
    if counts.has_more {
        text += "That is the limit of one command; repeat it for the rest.\n";
    }
    text
}

/// It points out a name that may be mistyped.
fn signal_set(job: &JobRef, name: &String, awaited: &[String]) -> String {
    let mut text = format!("set the signal {} of {}", line(name), job_name(job));
    if !awaited.is_empty() && !awaited.contains(name) {
        text += &format!(", but the job waits for {}", joined(awaited.iter().map(|name| line(name))));
    }
    text + "\n"
}

fn jobs(count: u64) -> String {
    format!("{} {}", format::count(count as usize), if count == 1 { "job" } else { "jobs" })
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    let text = Vec::from_iter(parts).join(", ");
    if text.is_empty() { "none".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn k40_the_workers_of_a_large_cluster_are_counted() {
        let nodes = Vec::from_iter((1..=300).map(|number| format!("shop-{number}")));
        assert_eq!(workers(&nodes[..2]), "shop-1, shop-2");
        assert_eq!(workers(&nodes), "300 (--json lists them)");
    }
}
