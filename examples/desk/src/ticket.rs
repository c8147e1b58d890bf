//! A ticket and its comments. Its key begins with its organisation, so no number reaches another tenant.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use throng::live::{FormErrors, Validate};
use throng::queries::{Collection, Index};
use throng::{files::StoredFile, prelude::*};

use crate::validation::{check_email, check_length};
use crate::{accounts::Mail, escalation::Escalate, now};

const SUBJECT_LETTERS_MAX: usize = 300;
/// A cell of Excel has at most this length.
const TEXT_LETTERS_MAX: usize = 32_767;
const COMMENTS_PER_PAGE: usize = 30;

pub const COMMENTS: Collection<Ticket, u64, Comment> = Collection::new("comments");
pub const BY_ORGANISATION: Index<Ticket, String> =
    Index::new("organisation", |ticket: &Ticket| vec![(ticket.organisation.clone(), ())]);

/// The organisation's id, and the ticket's number.
pub type TicketKey = (String, u64);

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Ticket {
    /// Empty until the ticket is opened.
    pub organisation: String,
    pub request: Request,
    pub opened_at: Timestamp,
    pub status: Status,
    /// The email address of a member.
    pub assignee: Option<String>,
    pub is_urgent: bool,
    pub answered_at: Option<Timestamp>,
    pub comments: u64,
}

/// What a customer has asked.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Request {
    pub customer: String,
    pub subject: String,
    #[serde(default)]
    pub description: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    #[default]
    Open,
    /// It waits for the customer.
    Pending,
    Closed,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Comment {
    pub author: String,
    pub written_at: Timestamp,
    pub draft: Draft,
    pub files: Vec<StoredFile>,
}

/// The part of a comment that its author types.
#[derive(Clone, Serialize, Deserialize)]
pub struct Draft {
    pub text: String,
    /// A note stays within the organisation. Other comments are mailed to the customer.
    #[serde(default)]
    pub is_note: bool,
}

/// Each change has one field, so two agents do not overwrite each other's work.
#[derive(Serialize, Deserialize)]
pub enum Change {
    Status(Status),
    Assignee(Option<String>),
    Urgent(bool),
}

#[durable("tickets", key = TicketKey, indexes = [BY_ORGANISATION], collections = [COMMENTS], configure = Durable::sharded)]
impl Ticket {
    /// Opens the ticket, and starts its escalation. A repeat changes nothing.
    #[call]
    pub fn open(&mut self, request: Request, ctx: &mut Ctx<Self>) {
        if !self.exists() {
            self.import(Ticket { request, opened_at: now(ctx.node()), ..Ticket::default() }, ctx);
            ctx.enqueue(Escalate { ticket: ctx.key() });
        }
    }

    /// Stores an old ticket, without any mail. A repeat changes nothing.
    #[call]
    pub fn import(&mut self, ticket: Ticket, ctx: &mut Ctx<Self>) {
        if !self.exists() {
            *self = Ticket { organisation: ctx.key().0, ..ticket };
        }
    }

    #[call]
    pub fn read(&self) -> Option<Ticket> {
        self.exists().then(|| self.clone())
    }

    #[call]
    pub fn change(&mut self, change: Change) {
        if !self.exists() {
            return;
        }
        match change {
            Change::Status(status) => self.status = status,
            Change::Assignee(assignee) => self.assignee = assignee,
            Change::Urgent(is_urgent) => self.is_urgent = is_urgent,
        }
    }

    /// Returns the number of the comment, or `None` if there is no such ticket.
    #[call]
    pub fn comment(
        &mut self,
        author: String,
        draft: Draft,
        files: Vec<StoredFile>,
        ctx: &mut Ctx<Self>,
    ) -> Option<u64> {
        if !self.exists() {
            return None;
        }
        let written_at = now(ctx.node());
        if !draft.is_note {
            self.answered_at.get_or_insert(written_at);
            let subject = format!("Re: {}", self.request.subject);
            ctx.enqueue(Mail::new(&self.request.customer, subject, &draft.text));
        }
        self.comments += 1;
        ctx.collection(&COMMENTS).insert(self.comments, Comment { author, written_at, draft, files });
        Some(self.comments)
    }

    /// A page of comments with their numbers, from `last` backwards.
    #[call]
    pub async fn comments(&self, last: u64, ctx: &mut Ctx<Self>) -> Result<Vec<(u64, Comment)>, Halt> {
        Ok(ctx.collection(&COMMENTS).range(..=last).rev().limit(COMMENTS_PER_PAGE).page().await?.rows)
    }

    #[call]
    pub async fn file(
        &self,
        comment: u64,
        index: usize,
        ctx: &mut Ctx<Self>,
    ) -> Result<Option<StoredFile>, Halt> {
        let comment = ctx.collection(&COMMENTS).get(&comment).await?;
        Ok(comment.and_then(|comment| comment.files.into_iter().nth(index)))
    }

    /// Makes the ticket urgent and returns it, if it still waits for its first answer.
    #[call]
    pub fn escalate(&mut self) -> Option<Ticket> {
        let is_waiting = self.exists() && self.status == Status::Open && self.answered_at.is_none();
        self.is_urgent |= is_waiting;
        is_waiting.then(|| self.clone())
    }
}

impl Ticket {
    fn exists(&self) -> bool {
        !self.organisation.is_empty()
    }
}

impl Status {
    pub const ALL: [Status; 3] = [Status::Open, Status::Pending, Status::Closed];

    pub fn name(self) -> &'static str {
        match self {
            Status::Open => "Open",
            Status::Pending => "Pending",
            Status::Closed => "Closed",
        }
    }
}

impl Validate for Request {
    fn validate(&self, errors: &mut FormErrors) {
        check_email(errors, "customer", &self.customer);
        errors.check("subject", !self.subject.trim().is_empty(), "Enter a subject.");
        check_length(errors, "subject", &self.subject, SUBJECT_LETTERS_MAX);
        check_length(errors, "description", &self.description, TEXT_LETTERS_MAX);
    }
}

impl Validate for Draft {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("text", !self.text.trim().is_empty(), "Enter a text.");
        check_length(errors, "text", &self.text, TEXT_LETTERS_MAX);
    }
}
