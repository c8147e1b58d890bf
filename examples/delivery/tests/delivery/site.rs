//! The application on a store in memory.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use delivery::accounts::{Mail, Mailer};
use delivery::{
    app::{Shop, app},
    provider::Provider,
};
use serde_json::{Value, json};
use tempfile::TempDir;
use throng::app::App;
use throng::web::axum::http::{Request, Response};
use throng_test::{TestApp, TestSocket, advance, live::TestBrowser};

use crate::PASSWORD;

pub(crate) const COLLEAGUE: &str = "cy@example.com";
/// Enough virtual time for a retry at the provider.
pub(crate) const MOMENT: Duration = Duration::from_secs(5);

pub(crate) struct Site {
    pub(crate) shop: TestApp<Shop>,
    books: TempDir,
    mails: Arc<Mutex<Vec<Mail>>>,
}

impl Site {
    pub(crate) async fn start() -> Site {
        Site::of(app()).await
    }

    pub(crate) async fn of(app: App<Shop>) -> Site {
        let books = TempDir::new().unwrap();
        let mails = Arc::new(Mutex::new(Vec::new()));
        let outbox = mails.clone();
        let mailer = Mailer::new(move |mail| {
            outbox.lock().unwrap().push(mail);
            async { Ok(()) }
        });
        let shop = TestApp::start(app.provide(mailer).provide(Provider(books.path().to_owned()))).await;
        Site { shop, books, mails }
    }

    /// A browser in which a new user is logged in.
    pub(crate) async fn user(&self, email: &str) -> TestBrowser {
        self.shop.accounts.create(email, PASSWORD).await.unwrap();
        let browser = self.shop.browser();
        let request = Request::post("/log-in").header("content-type", "application/x-www-form-urlencoded");
        let request = request.body(format!("email={email}&password={PASSWORD}")).unwrap();
        assert_eq!(browser.request(request).await.status(), 303);
        browser
    }

    pub(crate) async fn socket(&self, user: &TestBrowser) -> TestSocket {
        let token = send(user, "GET", "/socket-token").await.into_body();
        let request = Request::get("/socket/websocket?vsn=2.0.0").header("X-Phoenix-AuthToken", token);
        TestSocket::connect_with(self.shop.endpoint(), request.body(()).unwrap()).await.unwrap()
    }

    pub(crate) fn books(&self) -> Vec<String> {
        crate::books::read(self.books.path())
    }

    pub(crate) fn mails_to(&self, email: &str) -> Vec<String> {
        let mails = self.mails.lock().unwrap();
        let mails = mails.iter().filter(|mail| mail.to == email);
        mails.map(|mail| format!("{} / {}", mail.subject, mail.text)).collect()
    }
}

pub(crate) async fn send(user: &TestBrowser, method: &str, path: &str) -> Response<String> {
    let request = Request::builder().method(method).uri(path).header("accept", "application/json");
    user.request(request.body("").unwrap()).await
}

pub(crate) async fn order(user: &TestBrowser, key: &str, dish: &str, address: &str) -> Response<String> {
    let request = Request::post("/api/orders").header("content-type", "application/json");
    let cart = json!({ "dish": dish, "address": address });
    user.request(request.header("idempotency-key", key).body(cart.to_string()).unwrap()).await
}

/// Orders a pizza, and returns the order's id when it is paid.
pub(crate) async fn paid_order(user: &TestBrowser, key: &str) -> String {
    let response = order(user, key, "Margherita", "1 Mill Lane").await;
    let id: String = serde_json::from_str(response.body()).unwrap();
    advance(MOMENT).await;
    assert_eq!(stage(user, &id).await, "Paid");
    id
}

pub(crate) async fn stage(user: &TestBrowser, id: &str) -> Value {
    let response = send(user, "GET", &format!("/api/orders/{id}")).await;
    serde_json::from_str::<Value>(response.body()).unwrap()["stage"].take()
}

pub(crate) async fn decide(user: &TestBrowser, id: &str, stage: &str) -> u16 {
    send(user, "POST", &format!("/api/orders/{id}/{stage}")).await.status().as_u16()
}

pub(crate) async fn decide_all(user: &TestBrowser, id: &str, stages: &[&str]) {
    for stage in stages {
        assert_eq!(decide(user, id, stage).await, 200, "{stage}");
    }
}
