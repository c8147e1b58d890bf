//! The mailer, and the jobs that mail links and notices.

use std::{pin::Pin, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobError, JobOptions, JobResult, Queue};

use super::Accounts;
use super::account::{DurableAccountClient, LINK_LIFETIME};
use super::auth::with_next;
use super::token::{self, Token};

#[derive(Clone, Serialize)]
pub struct Mail {
    pub to: String,
    pub subject: String,
    pub text: String,
    /// The same for each repeat of this mail.
    pub idempotency_key: String,
}

#[derive(Clone)]
pub struct Mailer(Arc<dyn Fn(Mail) -> Sending + Send + Sync>);

type Sending = Pin<Box<dyn Future<Output = JobResult<()>> + Send>>;

impl Mailer {
    /// Sends mails with this function. Its errors are stored, so keep the mail's text out of them.
    pub fn new<F>(send: impl Fn(Mail) -> F + Send + Sync + 'static) -> Mailer
    where
        F: Future<Output = JobResult<()>> + Send + 'static,
    {
        Mailer(Arc::new(move |mail| Box::pin(send(mail))))
    }

    /// Prints mails. It fails in a release build, because a link in a log opens its account.
    pub fn terminal() -> Mailer {
        Mailer::new(async |mail: Mail| {
            if !cfg!(debug_assertions) {
                let cause = "cannot send mail: replace `Mailer::terminal` by `Mailer::new`";
                return Err(JobError::permanent(cause));
            }
            println!("Mail to {}: {}\n\n{}", mail.to, mail.subject, mail.text);
            Ok(())
        })
    }

    pub async fn send(&self, mail: Mail) -> JobResult<()> {
        (self.0)(mail).await
    }
}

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
        Mail {
            to: self.email,
            subject: subject.to_owned(),
            text: format!(
                "Choose your password within {minutes} minutes:\n\n{url}\n\n\
                 If you did not ask for this link, ignore this mail.\n"
            ),
            // Each attempt has a new link, so its mail is no repeat.
            idempotency_key: token::random(),
        }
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
        let mail = Mail {
            to,
            subject: "Your password was changed".to_owned(),
            text: text.to_owned(),
            idempotency_key: job.idempotency_key(),
        };
        mailer.send(mail).await
    }
}
