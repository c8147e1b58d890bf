//! The application in memory. Ada owns the organisation `a`, and Bob owns `b`.

use std::sync::mpsc::Receiver;
use std::time::Duration;

use desk::Services;
use desk::accounts::{Mail, Mailer};
use desk::organisation::Organisation;
use throng::records::Id;
use throng::web::axum::http::{Request, Response};
use throng_test::live::{TestBrowser, TestPage};
use throng_test::{TestApp, advance};

use crate::PASSWORD;

pub(crate) struct Site {
    pub(crate) app: TestApp<Services>,
    mails: Receiver<Mail>,
}

impl Site {
    pub(crate) async fn start() -> Site {
        let (mailer, mails) = Mailer::recording();
        let app = TestApp::start(desk::app().provide(mailer)).await;
        for (name, owner) in [("a", "ada"), ("b", "bob")] {
            let organisation =
                Organisation::new(name.to_uppercase(), "Europe/Berlin".into(), email(owner), owner.into());
            app.organisations.create_at(id(name), organisation).await.unwrap();
        }
        Site { app, mails }
    }

    /// A browser in which a new user is logged in.
    pub(crate) async fn user(&self, name: &str) -> TestBrowser {
        self.app.accounts.create(&email(name), PASSWORD).await.unwrap();
        let browser = self.app.browser().deadline(Duration::from_secs(120));
        let mut page = browser.load("/log-in").await;
        page.fill("[name=email]", &email(name)).await;
        page.fill("[name=password]", PASSWORD).await;
        page.submit("main form").await;
        browser
    }

    /// The mails since the last call whose subject has this text.
    pub(crate) async fn mails(&self, subject: &str) -> Vec<Mail> {
        advance(Duration::from_secs(10)).await;
        self.mails.try_iter().filter(|mail| mail.subject.contains(subject)).collect()
    }

    pub(crate) async fn recipients(&self, subject: &str) -> Vec<String> {
        self.mails(subject).await.into_iter().map(|mail| mail.to).collect()
    }
}

pub(crate) fn id(organisation: &str) -> Id<Organisation> {
    organisation.parse().unwrap()
}

pub(crate) fn email(name: &str) -> String {
    format!("{name}@example.com")
}

/// Returns the page of the new ticket.
pub(crate) async fn open_ticket(user: &TestBrowser, organisation: &str, subject: &str) -> TestPage {
    let mut page = user.open(&format!("/o/{organisation}/tickets/new")).await;
    page.fill("[name=customer]", &email("customer")).await;
    page.fill("[name=subject]", subject).await;
    page.submit("#ticket").await;
    page
}

pub(crate) async fn answer(ticket: &mut TestPage, text: &str) {
    ticket.fill("[name=text]", text).await;
    ticket.submit("#comment").await;
    ticket.wait_for_text("article", text).await;
}

pub(crate) async fn invite(ada: &TestBrowser, user: &str, name: &str, role: &str) -> TestPage {
    let mut page = ada.open("/o/a/members").await;
    page.fill("#invitation [name=name]", name).await;
    page.fill("[name=email]", &email(user)).await;
    page.fill("[name=role]", role).await;
    page.submit("#invitation").await;
    page
}

/// Returns the text of the import's result.
pub(crate) async fn import(ada: &TestBrowser, file: &[u8], date_order: &str) -> String {
    let mut page = ada.open("/o/a/import").await;
    page.upload("[type=file]", "tickets.csv", file).await;
    page.fill("[name=date_order]", date_order).await;
    page.submit("#import").await;
    page.reload().await;
    page.wait_until("the import ends", |page| !page.has("#progress progress")).await;
    page.text("#progress")
}

pub(crate) async fn send(
    user: &TestBrowser,
    method: &str,
    path: &str,
    body: impl Into<Vec<u8>>,
) -> Response<String> {
    let request = Request::builder().method(method).uri(path).header("content-type", "application/json");
    user.request(request.header("idempotency-key", "1").body(body.into()).unwrap()).await
}
