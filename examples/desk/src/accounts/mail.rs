//! The jobs that mail links and notices.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobOptions, JobResult, Queue};

use super::account::{DurableAccountClient, LINK_LIFETIME};
use super::auth::with_next;
use super::token::{self, Token};
use super::{Accounts, Mail, Mailer};

/// The job looks the address up, so that requests do the same work with and without an account.
/// It also makes the token, because operators can read the arguments of jobs.
#[derive(Serialize, Deserialize)]
pub(super) struct SendLink {
    pub(super) email: String,
    pub(super) purpose: LinkPurpose,
    pub(super) site_url: String,
    #[serde(default)]
    pub(super) next: String,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum LinkPurpose {
    SignUp,
    Reset,
}

impl SendLink {
    /// Finished jobs are removed soon, because they contain an address.
    pub(super) fn queue() -> Queue {
        Queue::new(Self::QUEUE)
            .keep_succeeded(Duration::from_secs(60))
            .keep_failed(Duration::from_secs(24 * 3600))
    }

    fn mail(self, subject: &str, link: &Token) -> Mail {
        let url = format!("{}/password?token={}", self.site_url, link.text());
        let url = with_next(&url, &self.next);
        let minutes = LINK_LIFETIME.as_secs() / 60;
        let text = format!(
            "Choose your password within {minutes} minutes:\n\n{url}\n\n\
             If you did not ask for this link, ignore this mail.\n"
        );
        Mail::new(self.email, subject, text)
    }
}

impl Job for SendLink {
    const NAME: &str = "accounts.send_link";
    const QUEUE: &str = "accounts";
    type Env = (Accounts, Mailer);
    type Output = ();

    fn options(&self) -> JobOptions {
        JobOptions::new().attempts(10)
    }

    async fn run(self, (accounts, mailer): &Self::Env, job: &JobCtx) -> JobResult<()> {
        let id = match (accounts.find(&self.email).await?, self.purpose) {
            (Some(id), _) => id,
            (None, LinkPurpose::Reset) => return Ok(()),
            (None, LinkPurpose::SignUp) => {
                // If another job has just taken the address, the next attempt finds its account.
                let id = token::random();
                let email = self.email.clone();
                accounts.account(&id).register(email, None).await?;
                id
            }
        };
        let account = accounts.account(&id);
        let subject = match (account.password_hash().await?, self.purpose) {
            (None, _) => "Finish your sign-up",
            (Some(_), LinkPurpose::SignUp) => "You already have an account",
            (Some(_), LinkPurpose::Reset) => "Reset your password",
        };
        let link = Token::new(&id);
        if !account.add_link(job.idempotency_key(), link.hash()).await? {
            return Ok(());
        }
        tracing::info!(account = id, subject, "mailing a link");
        let sent = mailer.send(self.mail(subject, &link)).await;
        if sent.is_err() {
            // An undelivered link must not count towards the limit.
            account.remove_link(job.idempotency_key()).await?;
        }
        sent
    }
}

/// Tells the account's owner that its password was changed, in case that was an intruder.
#[derive(Serialize, Deserialize)]
pub(super) struct SendPasswordNotice {
    pub(super) account: String,
}

impl Job for SendPasswordNotice {
    const NAME: &str = "accounts.send_password_notice";
    const QUEUE: &str = SendLink::QUEUE;
    type Env = (Accounts, Mailer);
    type Output = ();

    async fn run(self, (accounts, mailer): &Self::Env, job: &JobCtx) -> JobResult<()> {
        let Some(to) = accounts.email(&self.account).await? else {
            return Ok(());
        };
        let text = "If that was not you, secure this mailbox, and reset your password again.\n";
        let mail = Mail::new(to, "Your password was changed", text);
        mail.run(mailer, job).await
    }
}
