//! The live page of one ticket, and its attachments.

use serde::{Deserialize, Serialize};
use throng::live::{
    Flash, Form, Html, LiveView, MountError, Query, Upload, UploadOptions, UploadedFile, Validate, View, html,
};
use throng::prelude::*;
use throng::web::HttpError;
use throng::web::axum::{extract::Path, http::HeaderMap, response::Response};

use super::access::Access;
use super::layout::{badge, file_input, person, stale_notice, workspace};
use crate::organisation::Role;
use crate::ticket::{Change, Comment, Draft, DurableTicketClient, Status, Ticket};

pub(super) struct TicketPage {
    access: Access,
    number: u64,
    ticket: Ticket,
    /// The latest first.
    comments: Vec<(u64, Comment)>,
    is_stale: bool,
    form: Form<Draft>,
    upload: Upload,
    /// Uploads that wait for their comment. They stay if an overloaded server refuses it.
    taken: Vec<UploadedFile>,
}

#[derive(Deserialize)]
pub(super) struct Paging {
    /// The number of the last comment to show.
    until: Option<u64>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Assignment {
    assignee: Option<String>,
}

impl Validate for Assignment {}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Type(Form<Draft>),
    Send(Form<Draft>),
    RemoveFile(String),
    Assign(Form<Assignment>),
    Change(Change),
}

impl LiveView for TicketPage {
    type Event = Event;
    type Args = (Access, Path<(String, u64)>, Query<Paging>);

    async fn mount(args: Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        let (access, Path((_, number)), Query(paging)) = args;
        let until = paging.until.unwrap_or(u64::MAX);
        let ticket = access.ticket(number).read().await?;
        let comments = access.ticket(number).comments(until).await?;
        view.set_title(&ticket.request.subject);
        access.follow(view, |page| &mut page.access);
        let changes = access.services.tickets.watch((access.id, number));
        view.watch("ticket", changes, move |page, ticket, view| match ticket {
            Ok(Some(ticket)) => page.update(ticket, until, view),
            Ok(None) => {
                view.navigate(page.access.url(""));
            }
            Err(_) => page.is_stale = true,
        });
        let upload = view.allow_upload("files", UploadOptions::new().files_max(5).file_bytes_max(25_000_000));
        Ok(TicketPage {
            access,
            number,
            ticket,
            comments,
            is_stale: false,
            form: Form::default(),
            upload,
            taken: Vec::new(),
        })
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Type(form) => self.form = form,
            Event::RemoveFile(entry) => self.upload.cancel(&entry),
            Event::Send(form) => {
                self.form = form;
                self.send(view).await?;
            }
            Event::Assign(mut form) => {
                if let Some(Assignment { assignee }) = form.take() {
                    self.change(Change::Assignee(assignee), view).await?;
                }
            }
            Event::Change(change) => self.change(change, view).await?,
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let Ticket { request, opened_at, status, is_urgent, .. } = &self.ticket;
        let earlier = self.comments.last().map_or(0, |(number, _)| number - 1);
        let later =
            self.ticket.comments.saturating_sub(self.comments.first().map_or(0, |(number, _)| *number));
        let content = html! {
            <header class="row">
                <h1><bdi>{request.subject}</bdi> " " <span class="muted">"#" {self.number}</span></h1>
                <span if={*is_urgent} class="badge urgent">"Urgent"</span>
                {badge(*status)}
            </header>
            {stale_notice(self.is_stale)}
            {self.controls()}
            <article class="panel padded">
                <header class="row">
                    {person(&request.customer)} <small>{self.access.local_time(*opened_at)}</small>
                </header>
                <p class="text" dir="auto">{request.description}</p>
            </article>
            <a if={earlier > 0} navigate={self.url(&format!("?until={earlier}"))}>"Earlier comments"</a>
            <div for={(number, comment) in self.comments.iter().rev()} key={number}>
                {self.comment(*number, comment)}
            </div>
            <a if={later > 0} navigate={self.url("")}>"Latest comments"</a>
            <form if={self.access.is(Role::Agent)} id="comment" class="panel padded"
                on:change={Event::Type} on:submit={Event::Send}>
                {self.form.field("text").textarea("Your answer")}
                {file_input("Attachments, for members only", &self.upload, Event::RemoveFile)}
                {self.form.field("is_note").checkbox("An internal note, which the customer does not get")}
                <button>"Send"</button>
            </form>
        };
        workspace(&self.access, "Inbox", content)
    }
}

impl TicketPage {
    /// Shows a changed ticket, together with its comments.
    fn update(&mut self, ticket: Ticket, until: u64, view: &mut View<Self>) {
        let process = self.access.ticket(self.number);
        view.task("comments", async move { process.comments(until).await }, |page, comments, _| {
            page.ticket = ticket;
            page.is_stale = comments.is_err();
            if let Ok(comments) = comments {
                page.comments = comments;
            }
        });
    }

    async fn send(&mut self, view: &mut View<Self>) -> Result<(), Exit> {
        let Some(draft) = self.form.value().cloned() else { return Ok(()) };
        if !self.access.allows(Role::Agent, view).await? {
            return Ok(());
        }
        self.taken.extend(self.upload.take());
        let mut files = Vec::new();
        for upload in &self.taken {
            files.push(self.access.services.files.put_upload(upload).await?);
        }
        self.access.ticket(self.number).comment(self.access.member.name.clone(), draft, files).await?;
        self.taken.clear();
        self.form = Form::default();
        Ok(())
    }

    async fn change(&mut self, change: Change, view: &mut View<Self>) -> Result<(), Exit> {
        if let Change::Assignee(Some(email)) = &change
            && self.access.organisation.role(email).is_none()
        {
            view.flash(Flash::error("This person is not a member."));
        } else if self.access.allows(Role::Agent, view).await? {
            self.access.ticket(self.number).change(change).await?;
        }
        Ok(())
    }

    fn controls(&self) -> Html<Event> {
        let assignment = Form::new(&Assignment { assignee: self.ticket.assignee.clone() });
        let assignees = [("", "Nobody")].into_iter().chain(self.access.organisation.names());
        html! {
            <fieldset class="row controls" disabled={!self.access.is(Role::Agent)}>
                // A reconnect would send the form again, and undo a colleague's assignment.
                <form id="assignment" on:change={Event::Assign} phx-auto-recover="ignore">
                    {assignment.field("assignee").select("Assignee", assignees)}
                </form>
                <button for={status in Status::ALL} class="quiet" id={status.name()}
                    aria-pressed={status == self.ticket.status}
                    on:click={Event::Change(Change::Status(status))}>{status.name()}</button>
                <button class="quiet" aria-pressed={self.ticket.is_urgent}
                    on:click={Event::Change(Change::Urgent(!self.ticket.is_urgent))}>"Urgent"</button>
            </fieldset>
        }
    }

    fn comment(&self, number: u64, comment: &Comment) -> Html {
        html! {
            <article class="panel padded" data-note={comment.draft.is_note}>
                <header class="row">
                    {person(&comment.author)}
                    <small if={comment.draft.is_note}>"Internal note"</small>
                    <small>{self.access.local_time(comment.written_at)}</small>
                </header>
                <p class="text" dir="auto">{comment.draft.text}</p>
                <a for={(index, file) in comment.files.iter().enumerate()} class="file"
                    href={self.url(&format!("/files/{number}/{index}"))}>
                    <bdi>{file.name()}</bdi> " (" {file.size().div_ceil(1_000)} " KB)"
                </a>
            </article>
        }
    }

    fn url(&self, rest: &str) -> String {
        self.access.url(&format!("/tickets/{}{rest}", self.number))
    }
}

pub(super) async fn download(
    access: Access,
    Path((_, number, comment, index)): Path<(String, u64, u64, usize)>,
    headers: HeaderMap,
) -> Result<Response, HttpError> {
    let file = access.ticket(number).file(comment, index).await?;
    let file = file.ok_or_else(|| HttpError::not_found("There is no such file."))?;
    access.services.files.serve(&file, &headers).await
}
