//! Accounts: sign-up, login, logout and the reset of a password.
//!
//! [`Accounts`] is the stored data, and [`Auth`] connects it with requests. A handler or a live
//! view that takes a [`User`] needs a login.

mod account;
mod attempts;
mod auth;
mod mail;
mod mailer;
mod pages;
mod parts;
mod password;
mod routes;
mod smtp;
#[cfg(test)]
mod tests;
mod token;

use std::net::IpAddr;

use throng::jobs::{Jobs, Worker};
use throng::{cluster::Cluster, durable::EraseError, prelude::*};
use throng::{queries::QueryError, store::Store, web::HttpError};

use self::account::{Account, BY_EMAIL, DurableAccountClient};
pub use self::auth::{Auth, User};
use self::mail::{SendLink, SendPasswordNotice};
pub use self::mailer::{Mail, Mailer};
pub use self::parts::*;
use self::{password::Hasher, token::Token};

const EMAIL_BYTES_MAX: usize = 254;
const INVALID_EMAIL: &str = "Enter an email address, such as ada@example.com.";

/// All accounts, by their random ids.
#[derive(Clone)]
pub struct Accounts {
    processes: Durable<Account, String>,
    jobs: Jobs,
    pubsub: PubSub,
    hasher: Hasher,
}

impl Accounts {
    pub fn new(store: &Store, pubsub: &PubSub) -> Accounts {
        Accounts {
            processes: Account::durable(store, pubsub.clone()),
            jobs: Jobs::new(store),
            pubsub: pubsub.clone(),
            hasher: Hasher::new(),
        }
    }

    /// Runs each account on one node of the cluster.
    pub fn distributed(mut self, cluster: &Cluster) -> Accounts {
        self.processes = self.processes.distributed(cluster);
        self
    }

    /// The child for the supervision tree.
    pub fn processes(&self) -> &Durable<Account, String> {
        &self.processes
    }

    /// Lets a worker send the mails.
    pub fn add_jobs(&self, worker: Worker, mailer: Mailer) -> Worker {
        let worker = worker.queue(SendLink::queue()).queue(Mail::queue());
        let worker = worker.job::<Mail>(mailer.clone());
        let worker = worker.job::<SendPasswordNotice>((self.clone(), mailer.clone()));
        worker.job::<SendLink>((self.clone(), mailer))
    }

    /// The id of the account with this address. Its sign-up may be unfinished.
    pub async fn find(&self, email: &str) -> Result<Option<String>, QueryError> {
        let Some(email) = parse_email(email) else {
            return Ok(None);
        };
        let page = self.processes.query(&BY_EMAIL).eq(email).page().await?;
        Ok(page.rows.into_iter().next().map(|row| row.key))
    }

    pub async fn email(&self, id: &str) -> Result<Option<String>, CallError> {
        self.account(id).email().await
    }

    /// Makes an account without a mail, and returns its id. A taken address gives status 409.
    pub async fn create(&self, email: &str, password: &str) -> Result<String, HttpError> {
        let email = parse_new_email(email).ok_or(HttpError::invalid(INVALID_EMAIL))?;
        password::validate(password, &email).map_err(HttpError::invalid)?;
        let hash = self.hasher.hash(password).await?;
        let id = token::random();
        self.account(&id).register(email, Some(hash)).await?;
        Ok(id)
    }

    /// Removes an account, and closes its sockets and views. After an error, repeat it.
    pub async fn erase(&self, id: &str) -> Result<(), EraseError> {
        let erased = self.processes.erase(&id.to_owned()).await;
        account::disconnect(&self.pubsub, id);
        erased
    }

    /// Returns a new session, if the password is right.
    async fn log_in(
        &self,
        email: &str,
        password: &str,
        client: IpAddr,
    ) -> Result<Option<Token>, HttpError> {
        // An unknown address takes the same steps, with an empty account of its own, so that the
        // time does not reveal it.
        let known = self.find(email).await?;
        let id = known.clone().unwrap_or(token::hash(email));
        let account = self.account(&id);
        let hash = account.password_hash().await?;
        let is_right = self.hasher.verify(password, hash.as_deref()).await?;
        let (true, Some(hash)) = (is_right, hash) else {
            tracing::warn!(account = known, %client, "a login failed");
            return Ok(None);
        };
        let session = Token::new(&id);
        let has_started = account.start_session(hash, session.hash()).await?;
        if has_started {
            tracing::info!(account = id, %client, "a user logged in");
        }
        Ok(has_started.then_some(session))
    }

    /// Returns a new session, if the link is valid.
    async fn set_password(&self, link: &Token, password: &str) -> Result<Option<Token>, HttpError> {
        let hash = self.hasher.hash(password).await?;
        let session = Token::new(&link.account);
        let account = self.account(&link.account);
        let is_set = account.use_link(link.hash(), hash, session.hash()).await?;
        Ok(is_set.then_some(session))
    }

    fn account(&self, id: &str) -> DurableVia<Account> {
        self.processes.via(id.to_owned())
    }
}

/// The address in lower case. It has no character that could add a recipient or a mail header.
fn parse_email(text: &str) -> Option<String> {
    let email = text.trim().to_ascii_lowercase();
    let (name, domain) = email.split_once('@')?;
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || ".-_+'=&".contains(letter);
    let is_part = |part: &str| !part.is_empty() && part.chars().all(is_allowed);
    let is_valid = is_part(name) && is_part(domain) && email.len() <= EMAIL_BYTES_MAX;
    is_valid.then_some(email)
}

/// As [`parse_email`], but only an address that can receive mail. Stored addresses need not.
fn parse_new_email(text: &str) -> Option<String> {
    let email = parse_email(text)?;
    let (name, domain) = email.split_once('@')?;
    let is_word = |word: &str| word.chars().all(|letter| letter.is_ascii_alphanumeric());
    let is_label = |label: &str| label.trim_matches('-') == label && label.split('-').all(is_word);
    let has_gap = name.split('.').chain(domain.split('.')).any(str::is_empty);
    (!has_gap && domain.contains('.') && domain.split('.').all(is_label)).then_some(email)
}
