//! A ticket and its comments. Its key begins with its organisation, so no number reaches another tenant.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use throng::live::{FormErrors, Validate};
use throng::mirror::{Column, Table};
use throng::records::{Id, Item, Record, methods};
use throng::{files::StoredFile, prelude::*};

use crate::validation::{check_email, check_length};
use crate::{accounts::Mail, escalation::Escalate, now, organisation::Organisation};

const SUBJECT_LETTERS_MAX: usize = 300;
/// A cell of Excel has at most this length.
const TEXT_LETTERS_MAX: usize = 32_767;
const COMMENTS_PER_PAGE: usize = 30;

/// The organisation's id, and the ticket's number.
pub type TicketKey = (Id<Organisation>, u64);

#[derive(Clone, Serialize, Deserialize, Record, Table)]
#[record("tickets", key = TicketKey, collection(comments: u64 => Comment), configure = Durable::sharded)]
#[table(key = [organisation, number], tenant = organisation)]
#[table(index = [status], index = [opened_at, number, status, assignee, is_urgent])]
pub struct Ticket {
    #[record(on_delete = delete)]
    pub organisation: Id<Organisation>,
    #[table(flatten)]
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
#[derive(Clone, Serialize, Deserialize, Table)]
pub struct Request {
    pub customer: String,
    pub subject: String,
    #[serde(default)]
    #[table(skip)]
    pub description: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Column)]
pub enum Status {
    Open,
    /// It waits for the customer.
    Pending,
    Closed,
}

#[derive(Clone, Serialize, Deserialize, Item)]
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

#[methods]
impl Ticket {
    /// Opens the ticket, and starts its escalation.
    #[call]
    pub fn open(request: Request, ctx: &mut Ctx<Self>) -> Ticket {
        ctx.enqueue(Escalate { ticket: ctx.key() });
        Ticket::new(ctx.key().0, request, now(ctx.node()))
    }

    /// Stores an old ticket, without any mail. Nodes of release 0.1.4 lack `create_at` and `get`.
    #[call]
    pub fn import(ticket: Ticket) -> Ticket {
        ticket
    }

    #[call]
    pub fn read(&self) -> Ticket {
        self.clone()
    }

    #[call]
    pub fn change(&mut self, change: Change) {
        match change {
            Change::Status(status) => self.status = status,
            Change::Assignee(assignee) => self.assignee = assignee,
            Change::Urgent(is_urgent) => self.is_urgent = is_urgent,
        }
    }

    /// Returns the number of the comment.
    #[call]
    pub fn comment(
        &mut self,
        author: String,
        draft: Draft,
        files: Vec<StoredFile>,
        ctx: &mut Ctx<Self>,
    ) -> u64 {
        let written_at = now(ctx.node());
        if !draft.is_note {
            self.answered_at.get_or_insert(written_at);
            let subject = format!("Re: {}", self.request.subject);
            ctx.enqueue(Mail::new(&self.request.customer, subject, &draft.text));
        }
        self.comments += 1;
        ctx.collection(&Ticket::COMMENTS).insert(self.comments, Comment { author, written_at, draft, files });
        self.comments
    }

    /// A page of comments with their numbers, from `last` backwards.
    #[call]
    pub async fn comments(&self, last: u64, ctx: &mut Ctx<Self>) -> Result<Vec<(u64, Comment)>, Halt> {
        Ok(ctx.collection(&Ticket::COMMENTS).range(..=last).rev().limit(COMMENTS_PER_PAGE).page().await?.rows)
    }

    #[call]
    pub async fn file(
        &self,
        comment: u64,
        index: usize,
        ctx: &mut Ctx<Self>,
    ) -> Result<Option<StoredFile>, Halt> {
        let comment = ctx.collection(&Ticket::COMMENTS).get(&comment).await?;
        Ok(comment.and_then(|comment| comment.files.into_iter().nth(index)))
    }

    /// Makes the ticket urgent and returns it, if it still waits for its first answer.
    #[call]
    pub fn escalate(&mut self) -> Option<Ticket> {
        let is_waiting = self.status == Status::Open && self.answered_at.is_none();
        self.is_urgent |= is_waiting;
        is_waiting.then(|| self.clone())
    }
}

impl Ticket {
    pub fn new(organisation: Id<Organisation>, request: Request, opened_at: Timestamp) -> Ticket {
        Ticket {
            organisation,
            request,
            opened_at,
            status: Status::Open,
            assignee: None,
            is_urgent: false,
            answered_at: None,
            comments: 0,
        }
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
