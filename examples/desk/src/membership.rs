//! Connects the members of organisations with their accounts, whose addresses can change.

use serde::{Deserialize, Serialize};
use throng::app::AppError;
use throng::jobs::{Job, JobCtx, JobResult};

use crate::Services;
use crate::accounts::{Accounts, Mail, Mailer};
use crate::organisation::DurableOrganisationClient;

/// Mails the current address of a member.
#[derive(Serialize, Deserialize)]
pub(crate) struct MailMember {
    pub(crate) account: String,
    pub(crate) subject: String,
    pub(crate) text: String,
}

impl Job for MailMember {
    const NAME: &str = "mail a member";
    type Env = (Accounts, Mailer);
    type Output = ();

    async fn run(self, (accounts, mailer): &Self::Env, job: &JobCtx) -> JobResult<()> {
        let Some(to) = accounts.email(&self.account).await? else { return Ok(()) };
        Mail::new(to, self.subject, self.text).run(mailer, job).await
    }
}

/// Gives its account to each member that an earlier release has stored by address alone.
///
/// A visit does that too, but a member may change the address before the next visit.
pub async fn link_members(services: Services, _: Vec<String>) -> Result<(), AppError> {
    let mut organisations = services.organisations.durable().states();
    while let Some((id, organisation)) = organisations.next().await.transpose()? {
        for (email, member) in organisation.into_iter().flat_map(|organisation| organisation.members) {
            if member.account.is_none()
                && let Some(account) = services.accounts.find(&email).await?
            {
                services.organisations.via(id).accept(email, account).await?;
            }
        }
    }
    Ok(())
}
