//! The SQL mirror, and the questions that pages ask it.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use throng::mirror::{Mirror, MirrorBuilder, SqlQuery, query};
use throng::records::{Id, Records};

use crate::ticket::{Request, Status, Ticket};
use crate::{accounts::User, organisation::Organisation};

pub(crate) const PAGE_ROWS: usize = 25;

/// The `login` of a member is the id of their account, or their address until they accept the invitation.
const SCHEMA: &str = "
    CREATE TABLE members (organisation TEXT TENANT, organisation_name TEXT, email TEXT, name TEXT, login TEXT);
    CREATE INDEX members_email ON members (email, organisation);
    CREATE INDEX members_login ON members (login);
    CREATE VIRTUAL TABLE words USING fts5 (number UNINDEXED, scope, text);";

/// The query of the inbox. Its variants differ in their source of tickets, and in their order.
macro_rules! inbox {
    ($mirror:expr, $filter:expr, $tickets:literal, $order:literal) => {
        query!(
            $mirror,
            InboxRow,
            concat!(
                "SELECT t.number, t.subject, t.customer, t.status, t.is_urgent, t.opened_at, m.name AS assignee
                 FROM ",
                $tickets,
                " LEFT JOIN members m ON m.email = t.assignee
                 WHERE (:status IS NULL OR t.status = :status) AND (NOT :urgent OR t.is_urgent)
                   AND (:assignee IS NULL OR coalesce(m.email, 'nobody') = :assignee) ",
                $order,
                " LIMIT :limit OFFSET :offset"
            ),
            status = $filter.status,
            assignee = $filter.assignee,
            urgent = $filter.urgent,
            search = $filter.search,
            limit = PAGE_ROWS + 1,
            offset = usize::from($filter.page) * PAGE_ROWS,
        )
    };
}

/// What the inbox shows. It is the query of the page's URL.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Filter {
    pub(crate) status: Option<Status>,
    /// An email address, or `nobody`.
    pub(crate) assignee: Option<String>,
    pub(crate) urgent: bool,
    pub(crate) search: Option<String>,
    pub(crate) order: Order,
    /// From 0.
    pub(crate) page: u16,
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(crate) enum Order {
    #[default]
    Newest,
    Oldest,
    Assignee,
}

#[derive(Deserialize)]
pub(crate) struct InboxRow {
    pub(crate) number: u64,
    pub(crate) subject: String,
    pub(crate) customer: String,
    pub(crate) status: Status,
    pub(crate) is_urgent: bool,
    pub(crate) opened_at: Timestamp,
    pub(crate) assignee: Option<String>,
}

pub(crate) fn mirror((organisations, tickets): (Records<Organisation>, Records<Ticket>)) -> MirrorBuilder {
    Mirror::builder("desk", SCHEMA)
        .records(&tickets)
        .rows(&organisations, |id, organisation, rows| {
            for (email, member) in &organisation.members {
                let login = member.account.as_ref().unwrap_or(email);
                rows.insert("members", (id, &organisation.name, email, &member.name, login));
            }
        })
        .rows(&tickets, |(id, number), ticket, rows| {
            let Request { customer, subject, description } = &ticket.request;
            rows.insert("words", (number, id, format!("{number} {subject} {customer} {description}")));
        })
        .items(tickets.durable(), &Ticket::COMMENTS, |(id, number), _, comment, rows| {
            rows.insert("words", (number, id, &comment.draft.text));
        })
}

/// One page of tickets, and one more row if another page follows: a total would read all tickets. A search
/// has its best match first.
pub(crate) fn inbox(mirror: &Mirror, organisation: Id<Organisation>, filter: &Filter) -> SqlQuery<InboxRow> {
    let tickets = match filter.order {
        _ if filter.search.is_some() => inbox!(
            mirror,
            filter,
            "words(search_prefix(:search)) w CROSS JOIN tickets t ON t.number = w.number",
            "GROUP BY t.number ORDER BY min(w.rank), t.number DESC"
        ),
        Order::Newest => inbox!(mirror, filter, "tickets t", "ORDER BY t.opened_at DESC, t.number DESC"),
        Order::Oldest => inbox!(mirror, filter, "tickets t", "ORDER BY t.opened_at, t.number"),
        Order::Assignee => {
            inbox!(mirror, filter, "tickets t", "ORDER BY sort_key(m.name) NULLS LAST, t.number DESC")
        }
    };
    tickets.tenant(organisation)
}

pub(crate) fn counts(mirror: &Mirror, organisation: Id<Organisation>) -> SqlQuery<(Status, u64)> {
    query!(mirror, (Status, u64), "SELECT status, count(*) FROM tickets GROUP BY status").tenant(organisation)
}

/// The names and ids of the organisations of which a user is a member, or that have invited the user.
pub(crate) fn organisations(mirror: &Mirror, user: &User) -> SqlQuery<(String, Id<Organisation>)> {
    const SQL: &str = "SELECT DISTINCT organisation_name, organisation FROM members WHERE login IN (?, ?)
                       ORDER BY sort_key(organisation_name)";
    query!(mirror, (String, Id<Organisation>), SQL, user.id, user.email).all_tenants()
}
