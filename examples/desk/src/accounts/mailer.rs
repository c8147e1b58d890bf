//! Mails, and the ways to send them.

use std::pin::Pin;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng::jobs::{Job, JobCtx, JobError, JobResult, Queue};

use super::smtp::{self, Smtp};
use super::token;

/// A mail is a job: enqueue it, in a handler by `ctx.enqueue(mail)`.
#[derive(Clone, Serialize, Deserialize)]
pub struct Mail {
    /// One address, without a name.
    pub to: String,
    /// The name of the recipient. It may be any text.
    pub name: String,
    pub subject: String,
    pub text: String,
    /// The same for each repeat of this mail. Its job sets it.
    pub idempotency_key: String,
}

#[derive(Clone)]
pub struct Mailer(Arc<dyn Fn(Mail) -> Sending + Send + Sync>);

type Sending = Pin<Box<dyn Future<Output = JobResult<()>> + Send>>;

impl Mail {
    pub fn new(to: impl Into<String>, subject: impl Into<String>, text: impl Into<String>) -> Mail {
        Mail {
            to: to.into(),
            name: String::new(),
            subject: subject.into(),
            text: text.into(),
            idempotency_key: String::new(),
        }
    }

    /// Sent mails are removed soon, because they have personal data.
    pub(super) fn queue() -> Queue {
        Queue::new(Self::QUEUE)
            .concurrency(4)
            .keep_succeeded(Duration::from_secs(60))
    }
}

impl Job for Mail {
    const NAME: &str = "accounts.mail";
    /// Its own queue keeps a newsletter from delaying the links.
    const QUEUE: &str = "accounts.mail";
    type Env = Mailer;
    type Output = ();

    async fn run(mut self, mailer: &Mailer, job: &JobCtx) -> JobResult<()> {
        self.idempotency_key = job.idempotency_key();
        mailer.send(self).await
    }
}

impl Mailer {
    /// Sends mails with this function. Its errors are stored, so keep the mail's text out of them.
    pub fn new<F>(send: impl Fn(Mail) -> F + Send + Sync + 'static) -> Mailer
    where
        F: Future<Output = JobResult<()>> + Send + 'static,
    {
        Mailer(Arc::new(move |mail| Box::pin(send(mail))))
    }

    /// Sends mails through `smtp://user:password@host?from=shop@example.com`, with TLS.
    pub fn smtp(url: &str) -> Result<Mailer, String> {
        let smtp = Smtp::new(url)?;
        Ok(Mailer::new(move |mail| smtp.clone().send(mail)))
    }

    /// Prints mails. It fails in a release build, because a link in a log opens its account.
    pub fn terminal() -> Mailer {
        Mailer::new(async |mail: Mail| {
            if !cfg!(debug_assertions) {
                let cause = "cannot send mail: a release build needs `Mailer::smtp`";
                return Err(JobError::permanent(cause));
            }
            let shown = format!("Mail to {}: {}\n\n{}", mail.to, mail.subject, mail.text);
            let is_control = |letter: char| letter.is_control() && letter != '\n';
            println!("{}", shown.replace(is_control, " "));
            Ok(())
        })
    }

    /// Keeps mails for a test.
    pub fn recording() -> (Mailer, mpsc::Receiver<Mail>) {
        let (sender, mails) = mpsc::channel();
        let mailer = Mailer::new(move |mail| {
            let sent = sender.send(mail);
            async { Ok(sent?) }
        });
        (mailer, mails)
    }

    /// Makes one attempt, so call it from a job.
    pub async fn send(&self, mut mail: Mail) -> JobResult<()> {
        // So a wrong address fails in development and in tests too.
        smtp::recipient(&mail)?;
        if mail.idempotency_key.is_empty() {
            mail.idempotency_key = token::random();
        }
        (self.0)(mail).await
    }
}
