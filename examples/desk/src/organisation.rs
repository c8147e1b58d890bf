//! An organisation: its members, their roles, and the numbers of its tickets.

use std::collections::BTreeMap;

use jiff::{Timestamp, tz::TimeZone};
use serde::{Deserialize, Serialize};
use throng::prelude::*;
use throng::records::{Record, RecordServer, methods};

use crate::{SiteUrl, accounts::Mail, erasure::Erase, membership::MailMember};

const MEMBERS_MAX: usize = 1_000;

#[derive(Clone, Serialize, Deserialize, Record)]
#[record("organisations", env = SiteUrl)]
pub struct Organisation {
    pub name: String,
    pub time_zone: String,
    /// By the address that was invited, which also names the assignees of tickets. It gives no access once
    /// the member has an [account](Member::account).
    pub members: BTreeMap<String, Member>,
    last_ticket: u64,
    last_report: Timestamp,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Member {
    pub name: String,
    pub role: Role,
    /// The id of the account. It is `None` until the invitation is accepted.
    #[serde(default)]
    pub account: Option<String>,
}

/// Each role may do all that the roles before it may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    /// Reads tickets.
    Viewer,
    /// Opens, answers and changes tickets.
    Agent,
    /// Manages members, imports tickets, and erases the organisation.
    Owner,
}

#[methods]
impl Organisation {
    /// Nodes of release 0.1.4 lack `get`.
    #[call]
    pub fn read(&self) -> Organisation {
        self.clone()
    }

    /// Invites a member, or changes a member's name and role.
    #[call]
    pub fn invite(
        &mut self,
        by: String,
        email: String,
        member: Member,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), String> {
        self.check_change(&by, &email)?;
        if !self.members.contains_key(&email) {
            if self.members.len() >= MEMBERS_MAX {
                return Err(format!("An organisation has at most {MEMBERS_MAX} members."));
            }
            let text = format!("{by} has invited you. Log in or sign up with this address:\n\n{}", link(ctx));
            ctx.enqueue(Mail::new(&email, format!("Join {}", self.name), text));
        }
        let account = self.members.get(&email).and_then(|earlier| earlier.account.clone());
        self.members.insert(email, Member { account, ..member });
        Ok(())
    }

    /// Gives the open invitation of an address to its account, unless that is a member already.
    ///
    /// An account's address is confirmed, so an invitation needs no token.
    #[call]
    pub fn accept(&mut self, email: String, account: String) -> Organisation {
        if self.member_of(&account).is_none()
            && let Some(member) = self.members.get_mut(&email)
        {
            member.account.get_or_insert(account);
        }
        self.clone()
    }

    #[call]
    pub fn remove(&mut self, by: String, email: String) -> Result<(), String> {
        self.check_change(&by, &email)?;
        self.members.remove(&email);
        Ok(())
    }

    /// Returns the first of `count` new ticket numbers.
    #[call]
    pub fn reserve_numbers(&mut self, count: u64) -> u64 {
        let first = self.last_ticket + 1;
        self.last_ticket += count;
        first
    }

    /// Mails a member about a ticket. The owners get the mail if there is no such member.
    #[call]
    pub fn remind(&mut self, member: Option<String>, ticket: u64, ctx: &mut Ctx<Self>) {
        let subject = format!("Ticket #{ticket} is still waiting for an answer");
        let text = format!("{}/tickets/{ticket}", link(ctx));
        match member {
            Some(email) if self.members.contains_key(&email) => self.mail(&email, &subject, &text, ctx),
            _ => self.mail_owners(&subject, &text, ctx),
        }
    }

    /// Mails a report, unless the owners have got that week's report already.
    #[call]
    pub fn report(&mut self, week: Timestamp, text: String, ctx: &mut Ctx<Self>) {
        if week > self.last_report && !self.members.is_empty() {
            self.last_report = week;
            self.mail_owners(&format!("Last week at {}", self.name), &text, ctx);
        }
    }

    /// Locks all members out, and begins the erasure in the same commit.
    #[call]
    pub fn close(&mut self, by: String, ctx: &mut Ctx<Self>) {
        if self.role(&by) == Some(Role::Owner) {
            self.members.clear();
            ctx.enqueue(Erase { organisation: ctx.key() });
        }
    }
}

impl Organisation {
    pub fn new(name: String, time_zone: String, email: String, owner: String) -> Organisation {
        let members = BTreeMap::from([(email, Member { name: owner, role: Role::Owner, account: None })]);
        Organisation { name, time_zone, members, last_ticket: 0, last_report: Timestamp::UNIX_EPOCH }
    }

    pub fn role(&self, email: &str) -> Option<Role> {
        self.members.get(email).map(|member| member.role)
    }

    /// The invited address, and the member.
    pub fn member_of(&self, account: &str) -> Option<(&String, &Member)> {
        self.members.iter().find(|(_, member)| member.account.as_deref() == Some(account))
    }

    pub fn open_invitation(&self, email: &str) -> Option<(&String, &Member)> {
        self.members.get_key_value(email).filter(|(_, member)| member.account.is_none())
    }

    /// The address and the name of each member.
    pub fn names(&self) -> impl Iterator<Item = (&str, &str)> {
        self.members.iter().map(|(email, member)| (email.as_str(), member.name.as_str()))
    }

    pub fn zone(&self) -> TimeZone {
        TimeZone::get(&self.time_zone).unwrap_or(TimeZone::UTC)
    }

    /// Owners cannot change themselves, so one owner always stays.
    fn check_change(&self, by: &str, email: &str) -> Result<(), String> {
        if self.role(by) != Some(Role::Owner) {
            return Err("Only owners change members.".into());
        }
        if by == email {
            return Err("Only another owner can change your membership.".into());
        }
        Ok(())
    }

    fn mail_owners(&self, subject: &str, text: &str, ctx: &mut Ctx<RecordServer<Self>>) {
        for (email, member) in &self.members {
            if member.role == Role::Owner {
                self.mail(email, subject, text, ctx);
            }
        }
    }

    fn mail(&self, member: &str, subject: &str, text: &str, ctx: &mut Ctx<RecordServer<Self>>) {
        if let Some(account) = self.members[member].account.clone() {
            ctx.enqueue(MailMember { account, subject: subject.into(), text: text.into() });
        } else {
            ctx.enqueue(Mail::new(member, subject, text));
        }
    }
}

fn link(ctx: &Ctx<RecordServer<Organisation>>) -> String {
    format!("{}/o/{}", ctx.env().0, ctx.key())
}
