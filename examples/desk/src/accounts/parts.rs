//! Adds the accounts to an `App`.

use throng::app::{App, AppError, Part, Parts};
use throng::config::Secret;

use super::mail::{SendLink, SendPasswordNotice};
use super::{Accounts, Auth, Mail, Mailer};

/// Adds the pages and jobs, and lets all routes take a [`User`](super::User).
pub fn add<S: Part>(app: App<S>) -> App<S> {
    app.worker(|worker| worker.queue(SendLink::queue()).queue(Mail::queue()))
        .sources(|sources| sources.required_in_prod("mail_url"))
        .sources(|sources| sources.check("mail_url", |url: Secret| Mailer::smtp(url.expose())))
        .job::<Mail>()
        .job::<SendLink>()
        .job::<SendPasswordNotice>()
        .wrap(|routes, auth: Auth| auth.wrap(routes))
}

impl Part for Mailer {
    fn open(parts: &mut Parts) -> Result<Mailer, AppError> {
        match parts.mail_url() {
            Some(url) => Ok(Mailer::smtp(url.expose())?),
            None => Ok(Mailer::terminal()),
        }
    }
}

impl Part for Accounts {
    fn open(parts: &mut Parts) -> Result<Accounts, AppError> {
        let mut accounts = Accounts::new(&parts.get()?, &parts.get()?);
        accounts.processes = parts.host(accounts.processes);
        Ok(accounts)
    }
}

impl Part for Auth {
    fn open(parts: &mut Parts) -> Result<Auth, AppError> {
        Ok(Auth::new(parts.get()?, parts.get()?, parts.url()))
    }
}

/// Makes an account, and returns a browser in which it is logged in.
#[cfg(test)]
pub async fn test_user<S: Part>(
    app: &throng_test::TestApp<S>,
    email: &str,
) -> Result<throng_test::live::TestBrowser, Box<dyn std::error::Error>> {
    let password = "correct-horse-battery";
    app.part::<Accounts>().create(email, password).await?;
    let browser = app.browser();
    let mut page = browser.load("/log-in").await;
    page.fill("[name=email]", email).await;
    page.fill("[name=password]", password).await;
    page.submit("main form").await;
    Ok(browser)
}
