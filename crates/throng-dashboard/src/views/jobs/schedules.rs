//! The schedules, with their next and last ticks.

use std::time::Duration;

use maud::{Markup, html};
use throng_jobs::inspect::ScheduleStatus;

use super::{
    JobsContext, actions,
    times::{between, dated, relative},
};
use crate::views::name;

/// A tick is overdue after this time, as in the status table.
const LATE_MAX: Duration = Duration::from_secs(60);

pub(super) fn view(context: &JobsContext, schedules: &[ScheduleStatus]) -> Markup {
    html! {
        section #schedules data-key="schedules" {
            h2 { "Schedules" }
            @if schedules.is_empty() { p.calm { "No worker has declared a schedule." } }
            ul.rows { @for schedule in schedules { (row(context, schedule)) } }
        }
    }
}

fn row(context: &JobsContext, schedule: &ScheduleStatus) -> Markup {
    html! {
        li data-key=(schedule.name) {
            div {
                p { strong { (name(&schedule.name)) } " enqueues " (context.type_link(&schedule.job)) }
                p { code { (name(&schedule.expression)) } " " small { (name(&schedule.zone)) } }
            }
            div {
                p { (next_tick(context, schedule)) }
                small {
                    @if let (Some(tick), Some(job)) = (schedule.last_tick, &schedule.last_job) {
                        a href=(context.job_page(job)) { "Last tick " (relative(tick, context.now)) }
                    } @else {
                        "No tick yet"
                    }
                    @if let Some(node) = &schedule.node { " · ticks on " (name(node)) }
                }
                @if context.may_act { p.actions { (actions::of_schedule(context, schedule)) } }
            }
        }
    }
}

fn next_tick(context: &JobsContext, schedule: &ScheduleStatus) -> Markup {
    match schedule.next_tick {
        _ if schedule.is_paused => html! { strong.badge { "paused" } " Its ticks are skipped." },
        _ if schedule.node.is_none() => html! { "No live worker declares it." },
        Some(tick) if between(tick, context.now) > LATE_MAX => {
            html! { strong.badge.alarm { "overdue" } " due " (dated(tick, context.now)) }
        }
        Some(tick) => html! { "Next tick " (dated(tick, context.now)) },
        None => html! { "It has no further tick." },
    }
}
