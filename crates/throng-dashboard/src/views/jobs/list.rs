//! The list of jobs, its filters, and the search for one job.

use maud::{Markup, html};
use throng_jobs::{
    JobState,
    inspect::{JobPage, JobSummary},
};
use throng_observer::format::count;

use super::{JobsContext, badge, times::relative};
use crate::{
    jobs::{JobsSubject, ListQuery},
    views::{name, stored::text},
};

pub(super) fn search_form(context: &JobsContext, job_type: &str, id: &str) -> Markup {
    let fields = html! {
        label { "Job type" input name="type" value=(job_type) required; }
        label { "Id" input name="id" value=(id) placeholder="any"; }
        button { "Search" }
    };
    form(context, "/jobs/job", &fields)
}

pub(super) fn filter_form(context: &JobsContext, query: &ListQuery) -> Markup {
    let chosen = query.state.parse::<JobState>().ok();
    let fields = html! {
        label { "Queue" input name="queue" value=(query.queue) placeholder="any"; }
        label { "Job type" input name="type" value=(query.name) placeholder="any"; }
        label {
            "State"
            select name="state" {
                option value="" { "any" }
                @for state in JobState::ALL { option selected[chosen == Some(*state)] { (state) } }
            }
        }
        label { "Version" input name="version" value=(query.version) inputmode="numeric" placeholder="any"; }
        label { "Key" input name="key" value=(query.key) placeholder="any"; }
        button { "Filter" }
    };
    form(context, "/jobs/list", &fields)
}

pub(super) fn view(context: &JobsContext, query: &ListQuery, page: &JobPage) -> Markup {
    let after = |cursor: &str| {
        context.page(JobsSubject::List(ListQuery { after: cursor.to_owned(), ..query.clone() }))
    };
    html! {
        @if !page.jobs.is_empty() {
            ul.rows aria-label="Jobs" { @for summary in &page.jobs { (row(context, summary)) } }
        } @else if page.next.is_some() {
            p.calm { "None of the jobs that were read so far matches. The next page reads more." }
        } @else if query.after.is_empty() {
            p.calm { "No job matches." }
        } @else {
            p.calm { "No more jobs follow." }
        }
        p.actions {
            @if !query.after.is_empty() { a href=(after("")) { "First page" } }
            @if let Some(next) = &page.next { a href=(after(next)) { "Next page" } }
        }
    }
}

/// The state of a job, with its node, its time and its progress.
pub(super) fn state(context: &JobsContext, summary: &JobSummary) -> Markup {
    let verb = match summary.state {
        JobState::Running | JobState::Compensating => " started ",
        JobState::Suspended => " resumes at the latest ",
        state if state.is_finished() => " ",
        _ => " due ",
    };
    html! {
        (badge(summary.state))
        @if let Some(time) = summary.time { (verb) (relative(time, context.now)) }
        @if let Some(node) = &summary.node { " on " (name(node)) }
        @if let Some(progress) = summary.progress {
            " · " (progress) " done"
            @if progress.total > 0 && !summary.state.is_finished() {
                progress value=(progress.done) max=(progress.total) aria-label="Progress" {}
            }
        }
    }
}

fn form(context: &JobsContext, path: &str, fields: &Markup) -> Markup {
    html! {
        form.fields role="search" action=(path) autocapitalize="none" spellcheck="false" data-key="search" {
            (fields)
            input type="hidden" name="store" value=(context.store);
        }
    }
}

fn row(context: &JobsContext, summary: &JobSummary) -> Markup {
    html! {
        li data-key=(format!("{:?}", summary.job)) {
            div {
                p { (context.job_link(&summary.job)) }
                small {
                    "queue " (name(&summary.job.queue))
                    @if let Some(key) = &summary.key { " · key " (name(key)) }
                    " · priority " (summary.priority)
                    @if summary.failures > 0 { " · failed attempts: " (count(summary.failures as usize)) }
                }
            }
            div {
                p { (state(context, summary)) }
                @if let Some(error) = &summary.error {
                    small.alarm[summary.state != JobState::Succeeded] { "Last error: " (text(error)) }
                }
            }
        }
    }
}
