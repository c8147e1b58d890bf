//! The inbox: a live list of tickets, with its filters, search, order and page in the URL.

use serde::{Deserialize, Serialize};
use throng::live::{Form, Html, LiveView, MountError, Query, Validate, View, html};
use throng::{prelude::*, queries::QueryError};

use super::access::Access;
use super::layout::{badge, person, stale_notice, workspace};
use crate::queries::{self, Filter, InboxRow, PAGE_ROWS};
use crate::{organisation::Role, ticket::Status};

const ORDERS: [(&str, &str); 3] =
    [("Newest", "Newest first"), ("Oldest", "Oldest first"), ("Assignee", "By assignee")];

pub(super) struct Inbox {
    access: Access,
    filter: Filter,
    form: Form<Filter>,
    rows: Vec<InboxRow>,
    counts: Vec<(Status, u64)>,
    is_stale: bool,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Filter(Form<Filter>),
}

impl Validate for Filter {}

impl LiveView for Inbox {
    type Event = Event;
    type Args = (Access, Query<Filter>);

    async fn mount((access, Query(filter)): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        view.set_title("Inbox");
        access.follow(view, |inbox| &mut inbox.access);
        let rows = watch_rows(&access, &filter, view).await?;
        let counts = queries::counts(&access.services.mirror, access.id).watch();
        let counts = view.watch_now("counts", counts, |inbox, counts, _| {
            if let Ok(counts) = counts {
                inbox.counts = counts.rows;
            }
        });
        let counts = Vec::from_iter(counts.await.transpose()?.into_iter().flatten());
        Ok(Inbox { access, form: Form::new(&filter), filter, rows, counts, is_stale: false })
    }

    async fn handle_patch(
        &mut self,
        (access, Query(filter)): Self::Args,
        view: &mut View<Self>,
    ) -> Result<(), Exit> {
        if access.id != self.access.id {
            view.navigate(access.url(""));
            return Ok(());
        }
        self.rows = watch_rows(&access, &filter, view).await?;
        // After typing, the form has these values already, and keeps its spaces.
        if self.form.value() != Some(&filter) {
            self.form = Form::new(&filter);
        }
        self.filter = filter;
        Ok(())
    }

    async fn handle_event(&mut self, Event::Filter(form): Event, view: &mut View<Self>) -> Result<(), Exit> {
        self.form = form;
        // A reconnect sends the form too, and has to stay on its page.
        if let Some(filter) = self.form.value()
            && *filter != self.filter
        {
            view.patch(self.url(Filter { page: 0, ..filter.clone() }));
            self.form.set("page", 0);
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let content = html! {
            <header class="row">
                <h1>"Inbox"</h1>
                <a if={self.access.is(Role::Agent)} class="button"
                    navigate={self.access.url("/tickets/new")}>"New ticket"</a>
            </header>
            {stale_notice(self.is_stale)}
            <section class="panel">
                {self.tabs()}
                {self.filters()}
                <p if={self.rows.is_empty()} class="empty">"There are no tickets here."</p>
                <ul class="tickets">
                    <li for={row in self.rows.iter().take(PAGE_ROWS)} key={row.number}>{self.row(row)}</li>
                </ul>
            </section>
            {self.pages()}
        };
        workspace(&self.access, "Inbox", content)
    }
}

impl Inbox {
    fn tabs(&self) -> Html {
        html! {
            <nav class="tabs" aria-label="Status">
                <a for={status in [None].into_iter().chain(Status::ALL.map(Some))}
                    patch={self.url(Filter { status, page: 0, ..self.filter.clone() })}
                    aria-current={status == self.filter.status}>
                    {status.map_or("All", Status::name)} " " <small>{self.count(status)}</small>
                </a>
            </nav>
        }
    }

    fn filters(&self) -> Html<Event> {
        let mut assignees = vec![("", "Anybody"), ("nobody", "Nobody")];
        assignees.extend(self.access.organisation.names());
        let order = self.form.field("order").attr("disabled", self.filter.search.is_some());
        html! {
            <form id="filter" class="filters" role="search" on:change={Event::Filter} on:submit={Event::Filter}>
                {self.form.field("search").attr("phx-debounce", "200").input("search", "Search")}
                {self.form.field("assignee").select("Assignee", assignees)}
                {order.select("Order", ORDERS)}
                {self.form.field("urgent").checkbox("Only urgent")}
            </form>
        }
    }

    fn row(&self, row: &InboxRow) -> Html {
        html! {
            <div>
                <a navigate={self.access.url(&format!("/tickets/{}", row.number))}>{row.subject}</a>
                <span if={row.is_urgent} class="badge urgent">"Urgent"</span>
                <small>"#" {row.number} " · " {row.customer} " · " {self.access.local_time(row.opened_at)}</small>
            </div>
            {match &row.assignee {
                Some(name) => person(name),
                None => html! { <span class="muted">"Unassigned"</span> },
            }}
            {badge(row.status)}
        }
    }

    fn pages(&self) -> Html {
        let page = self.filter.page;
        let url = |page| self.url(Filter { page, ..self.filter.clone() });
        html! {
            <nav class="row pages" aria-label="Pages">
                <a if={page > 0} rel="prev" patch={url(page - 1)}>"Previous"</a>
                <span class="muted">"Page " {u32::from(page) + 1}</span>
                <a if={self.rows.len() > PAGE_ROWS} rel="next" patch={url(page.saturating_add(1))}>"Next"</a>
            </nav>
        }
    }

    fn count(&self, chosen: Option<Status>) -> u64 {
        let counts = self.counts.iter().filter(|(status, _)| chosen.is_none_or(|chosen| chosen == *status));
        counts.map(|(_, count)| count).sum()
    }

    fn url(&self, filter: Filter) -> String {
        self.access.url(&format!("?{}", Query(filter)))
    }
}

/// Returns the current rows, and replaces the watch of the previous filter.
async fn watch_rows(
    access: &Access,
    filter: &Filter,
    view: &mut View<Inbox>,
) -> Result<Vec<InboxRow>, QueryError> {
    let tickets = queries::inbox(&access.services.mirror, access.id, filter).watch();
    let first = view.watch_now("tickets", tickets, |inbox, tickets, _| {
        inbox.is_stale = tickets.is_err();
        if let Ok(tickets) = tickets {
            inbox.rows = tickets.rows;
        }
    });
    Ok(first.await.transpose()?.into_iter().flatten().collect())
}
