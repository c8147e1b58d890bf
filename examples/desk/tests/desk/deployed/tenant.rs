//! An organisation's users, over HTTP, with a ledger of what the desk has acknowledged to them.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use throng_test_support::http::{Request, Response};
use tokio::time::{Instant, sleep};

use super::machines::{Machines, until};
use crate::PASSWORD;

const AGENTS: usize = 4;
const ATTEMPTS_MAX: u32 = 20;
const PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Tenant<'a> {
    machines: &'a Machines,
    cookie: RefCell<String>,
    email: String,
    pub(super) id: String,
    pub(super) ledger: RefCell<Vec<Entry>>,
    begun: Cell<u64>,
    /// The requests that got no answer, or were told to try again.
    pub(super) repeats: Cell<u64>,
}

/// A ticket with one comment.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) number: u64,
    pub(super) subject: String,
    pub(super) acknowledged_at: Instant,
}

impl<'a> Tenant<'a> {
    pub(super) async fn sign_up(machines: &'a Machines, name: &str) -> Tenant<'a> {
        let email = format!("{name}@example.com");
        let mut tenant = Tenant {
            machines,
            cookie: RefCell::default(),
            email: email.clone(),
            id: String::new(),
            ledger: RefCell::default(),
            begun: Cell::new(0),
            repeats: Cell::new(0),
        };
        tenant.post_form("/sign-up", &format!("email={email}")).await;
        let latest = async || Request::get(machines.mailbox, "/api/v1/message/latest").send().await;
        until("the mail arrives", async || latest().await.body.contains(&email)).await;
        let mail = latest().await.json();
        let (_, token) = mail["Text"].as_str().unwrap().split_once("/password?").unwrap();
        let token = token.split_whitespace().next().unwrap();
        tenant.begin_session("/password", token).await;
        let created = tenant.post_form("/", &format!("name={name}&owner={name}&time_zone=UTC")).await;
        assert_eq!(created.status, 303, "{created:?}");
        tenant.id = created.header("location").unwrap().replace("/o/", "");
        tenant
    }

    pub(super) async fn log_in(&self) {
        self.begin_session("/log-in", &format!("email={}", self.email)).await;
    }

    async fn begin_session(&self, path: &str, form: &str) {
        let login = self.post_form(path, &format!("{form}&password={PASSWORD}")).await;
        assert_eq!(login.status, 303, "{login:?}");
        let cookies =
            login.head.lines().filter_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
        self.cookie.replace(Vec::from_iter(cookies).join("; "));
    }

    /// Agents open tickets, comment and look at the inbox, until `work` has ended.
    pub(super) async fn work_during<T>(&self, work: impl Future<Output = T>) -> T {
        let has_ended = Cell::new(false);
        let agent = async |_| {
            while !has_ended.get() {
                let subject = self.handle_ticket().await;
                assert!(self.get(&format!("?search={subject}")).await.body.contains(&format!(">{subject}<")));
                sleep(PAUSE).await;
            }
        };
        let work = async {
            let output = work.await;
            has_ended.set(true);
            output
        };
        tokio::join!(work, join_all((0..AGENTS).map(agent))).0
    }

    /// Returns the new ticket's subject.
    pub(super) async fn handle_ticket(&self) -> String {
        self.begun.update(|count| count + 1);
        let subject = format!("new{:06}", self.begun.get());
        let request = json!({ "customer": "customer@example.com", "subject": subject });
        let number = self.post("/api/tickets", &subject, &request.to_string()).await.body.parse().unwrap();
        let note = json!({ "text": "I will look into it.", "is_note": true });
        self.post(&format!("/api/tickets/{number}/comments"), &subject, &note.to_string()).await;
        self.ledger.borrow_mut().push(Entry {
            number,
            subject: subject.clone(),
            acknowledged_at: Instant::now(),
        });
        subject
    }

    pub(super) async fn get(&self, path: &str) -> Response {
        self.send(&format!("GET /o/{}{path}", self.id), "", "").await
    }

    pub(super) async fn post(&self, path: &str, key: &str, body: &str) -> Response {
        let headers = format!("content-type: application/json\r\nidempotency-key: {key}");
        let answer = self.send(&format!("POST /o/{}{path}", self.id), &headers, body).await;
        assert!(answer.status < 300, "{path}: {answer:?}");
        answer
    }

    pub(super) async fn post_form(&self, path: &str, form: &str) -> Response {
        self.send(&format!("POST {path}"), "content-type: application/x-www-form-urlencoded", form).await
    }

    /// Repeats a request while the desk asks for that, after growing pauses.
    async fn send(&self, target: &str, headers: &str, body: &str) -> Response {
        for attempt in 0..ATTEMPTS_MAX {
            let request = Request::new(self.machines.next_address().unwrap(), target);
            let request = request.header("cookie", &self.cookie.borrow()).headers(headers).body(body);
            if let Ok(answer) = request.try_send().await
                && answer.header("retry-after").is_none()
            {
                assert!(answer.status < 500, "{target}: {answer:?}");
                return answer;
            }
            self.repeats.update(|count| count + 1);
            let jitter = 1.0 + (self.repeats.get() % 100) as f64 / 100.0;
            sleep(PAUSE.mul_f64(jitter) * (1 << attempt.min(4))).await;
        }
        panic!("{target} was refused {ATTEMPTS_MAX} times");
    }
}
