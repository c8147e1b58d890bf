//! A customer and the staff at work, and a ledger of what they were told.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use delivery::order::{Details, Stage};
use delivery::web::menu::MENU;
use serde_json::json;
use throng_test_support::{eventually, until};
use tokio::time::sleep;

use crate::nodes::{Nodes, POLL_PERIOD};
use crate::{CUSTOMER, PASSWORD, STAFF, books};

const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";

pub(crate) struct Traffic<'a> {
    nodes: &'a Nodes,
    /// The header lines with the session cookies.
    customer: String,
    staff: String,
    /// The number of each acknowledged order, by its id. The number decides its dish and its outcome.
    ledger: RefCell<BTreeMap<String, usize>>,
    placed: Cell<usize>,
    finished: Cell<usize>,
}

impl<'a> Traffic<'a> {
    pub(crate) async fn sign_up(nodes: &'a Nodes) -> Traffic<'a> {
        Traffic {
            nodes,
            customer: sign_up(nodes, CUSTOMER).await,
            staff: sign_up(nodes, STAFF).await,
            ledger: RefCell::default(),
            placed: Cell::new(0),
            finished: Cell::new(0),
        }
    }

    pub(crate) async fn log_in_again(&mut self) {
        self.customer = log_in(self.nodes, CUSTOMER).await;
        self.staff = log_in(self.nodes, STAFF).await;
    }

    /// Keeps four orders in progress during the work, and finishes them.
    pub(crate) async fn during(&self, work: impl Future<Output = ()>) {
        let is_done = Cell::new(false);
        let work = async {
            work.await;
            is_done.set(true);
        };
        let orders = async || {
            while !is_done.get() {
                self.finish(&self.place().await).await;
                self.browse().await;
            }
        };
        tokio::join!(work, orders(), orders(), orders(), orders());
    }

    pub(crate) async fn wait_for_orders(&self, count: usize) {
        let total = self.finished.get() + count;
        eventually("orders are finished", || self.finished.get() >= total).await;
    }

    /// Sends a new order twice, and returns its id.
    pub(crate) async fn place(&self) -> String {
        let number = self.placed.replace(self.placed.get() + 1);
        let id = self.send_order(number).await;
        assert_eq!(self.ledger.borrow_mut().insert(id.clone(), number), None);
        assert_eq!(self.send_order(number).await, id);
        id
    }

    pub(crate) async fn finish(&self, id: &str) {
        let outcome = outcome(self.ledger.borrow()[id]);
        self.wait_for(id, Stage::Paid).await;
        let stages: &[_] = match outcome {
            Stage::Refunded => &[Stage::Declined],
            _ => &[Stage::Cooking, Stage::Underway, Stage::Delivered],
        };
        for stage in stages {
            let answer =
                self.nodes.request(&format!("POST /api/orders/{id}/{stage:?}"), &self.staff, "").await;
            assert!(answer.status == 200 || (answer.status == 409 && answer.is_repeat), "{id}: {answer:?}");
            sleep(POLL_PERIOD).await;
        }
        self.wait_for(id, outcome).await;
        self.finished.update(|count| count + 1);
    }

    /// Waits for the end of all workflows, and compares the ledger with orders, mails, books and indexes.
    pub(crate) async fn audit(&self) -> usize {
        for state in ["suspended", "compensating", "scheduled", "ready", "running", "blocked"] {
            let list = format!("--node a jobs list --state {state} --json");
            until(&list, async || !self.nodes.throng(&list).await.contains("\"id\"")).await;
        }
        let ledger = self.ledger.borrow().clone();
        let mut entries = Vec::new();
        for (id, &number) in &ledger {
            let (dish, _, cents) = MENU[number % MENU.len()];
            let order = self.details(id).await;
            assert_eq!((order.stage, &*order.cart.dish, order.cents), (outcome(number), dish, cents), "{id}");
            assert_eq!(order.cart.address, format!("{number} Mill Lane"));
            let mail = format!("Mail to {CUSTOMER}: {:?}: your order {id}", order.stage);
            eventually(&mail, || self.nodes.output().contains(&mail)).await;
            entries.push(format!("{id} charge {cents}"));
            if order.stage == Stage::Refunded {
                entries.push(format!("{id} refund"));
            }
        }
        assert_eq!(books::read(&self.nodes.path("delivery.data/books")), entries);
        for (index, count) in [("open", 0), ("customer", ledger.len())] {
            let counted = self.nodes.throng(&format!("--node a store query orders {index} --count")).await;
            assert_eq!(counted.trim().replace(',', ""), count.to_string(), "{index}");
        }
        ledger.len()
    }

    pub(crate) async fn send_order(&self, number: usize) -> String {
        let cart = json!({ "dish": MENU[number % MENU.len()].0, "address": format!("{number} Mill Lane") });
        let headers =
            format!("{}idempotency-key: {number}\r\ncontent-type: application/json\r\n", self.customer);
        let answer = self.nodes.request("POST /api/orders", &headers, &cart.to_string()).await;
        assert_eq!(answer.status, 200, "{answer:?}");
        serde_json::from_str(&answer.body).unwrap()
    }

    /// Loads the pages that query the indexes.
    async fn browse(&self) {
        assert_eq!(self.nodes.request("GET /", &self.customer, "").await.status, 200);
        assert_eq!(self.nodes.request("GET /staff", &self.staff, "").await.status, 200);
    }

    async fn wait_for(&self, id: &str, stage: Stage) {
        until(&format!("the order {id} is {stage:?}"), async || {
            sleep(2 * POLL_PERIOD).await;
            self.details(id).await.stage == stage
        })
        .await;
    }

    async fn details(&self, id: &str) -> Details {
        let answer = self.nodes.request(&format!("GET /api/orders/{id}"), &self.customer, "").await;
        assert_eq!(answer.status, 200, "{id}: {answer:?}");
        serde_json::from_str(&answer.body).unwrap()
    }
}

fn outcome(number: usize) -> Stage {
    if number % 4 == 3 { Stage::Refunded } else { Stage::Delivered }
}

async fn sign_up(nodes: &Nodes, email: &str) -> String {
    nodes.request("POST /sign-up", FORM, &format!("email={email}")).await;
    let token = || {
        let output = nodes.output();
        let (_, mail) = output.split_once(&format!("Mail to {email}"))?;
        let (token, _) = mail.split_once("token=")?.1.split_once('\n')?;
        Some(token.to_owned())
    };
    eventually("the link is mailed", || token().is_some()).await;
    let form = format!("token={}&password={PASSWORD}", token().unwrap());
    begin_session(nodes, "POST /password", &form).await
}

async fn log_in(nodes: &Nodes, email: &str) -> String {
    begin_session(nodes, "POST /log-in", &format!("email={email}&password={PASSWORD}")).await
}

/// Returns the header line with the cookie.
async fn begin_session(nodes: &Nodes, request: &str, form: &str) -> String {
    let answer = nodes.request(request, FORM, form).await;
    let (_, cookie) = answer.head.split_once("set-cookie: session=").expect(&answer.head);
    format!("cookie: session={}\r\n", cookie.split(';').next().unwrap())
}
