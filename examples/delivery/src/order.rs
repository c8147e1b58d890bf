//! A durable process for each order. It decides what may happen next, and tells the order's workflow.

use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};
use throng::{prelude::*, queries::Index};

use crate::fulfilment::{ACCEPTED, DELIVERED, Fulfil, TAKEN};
use crate::saved;
pub use crate::saved::Order;

/// The open orders by age: each under its stage, and under `None`.
pub const OPEN: Index<Order, (Option<Stage>, SystemTime), Details> = Index::new("open", |order| {
    let Order { details: Some(order), .. } = order else { return vec![] };
    if !order.stage.is_open() {
        return vec![];
    }
    let among_all = (None, order.placed_at);
    let in_stage = (Some(order.stage), order.placed_at);
    vec![(among_all, order.clone()), (in_stage, order.clone())]
});

pub const BY_CUSTOMER: Index<Order, (String, SystemTime), Details> = Index::new("customer", |order| {
    let Order { details: Some(order), .. } = order else { return vec![] };
    vec![((order.user.clone(), order.placed_at), order.clone())]
});

/// The prices of the delivered orders, by age.
pub const SALES: Index<Order, SystemTime, u64> = Index::new("sales", |order: &Order| match &order.details {
    Some(order) if order.stage == Stage::Delivered => vec![(order.placed_at, order.cents)],
    _ => vec![],
});

#[derive(Clone, Serialize, Deserialize)]
pub struct Cart {
    pub dish: String,
    pub address: String,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Details {
    pub id: String,
    pub user: String,
    pub cart: Cart,
    pub cents: u64,
    pub placed_at: SystemTime,
    pub stage: Stage,
    pub courier: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Stage {
    Placed,
    Paid,
    Cooking,
    Underway,
    Declined,
    Delivered,
    Refunded,
}

impl Stage {
    pub fn is_open(self) -> bool {
        self < Stage::Delivered
    }
}

#[durable(
    "orders",
    server = "order",
    indexes = [OPEN, BY_CUSTOMER, SALES],
    version = saved::VERSION,
    version_max = 2,
    migrate = saved::migrate,
    configure = |orders| orders.sharded().passivate_after(Duration::from_secs(10)),
)]
impl Order {
    /// Saves the order and starts its workflow, in one commit. Returns false if the order exists.
    #[call]
    pub fn place(&mut self, id: String, user: String, cart: Cart, cents: u64, ctx: &mut Ctx<Self>) -> bool {
        if self.details.is_some() {
            return false;
        }
        ctx.enqueue(Fulfil { order: id.clone(), cents });
        let placed_at = ctx.node().clock().system_time();
        let order = Details { id, user, cart, cents, placed_at, stage: Stage::Placed, courier: None };
        self.details = Some(order);
        true
    }

    #[call]
    pub fn read(&self) -> Option<Details> {
        self.details.clone()
    }

    /// Takes a decision of the staff, and returns whether it was possible. Of two couriers, the first wins.
    #[call]
    pub fn advance(&mut self, stage: Stage, user: String, ctx: &mut Ctx<Self>) -> bool {
        let Some(order) = &mut self.details else { return false };
        let signal = match (order.stage, stage) {
            (Stage::Paid, Stage::Cooking | Stage::Declined) => ACCEPTED,
            (Stage::Cooking, Stage::Underway) => TAKEN,
            (Stage::Underway, Stage::Delivered) if order.courier.as_ref() == Some(&user) => DELIVERED,
            _ => return false,
        };
        if stage == Stage::Underway {
            order.courier = Some(user);
        }
        ctx.signal(&ctx.job::<Fulfil>(&order.id), &signal, stage != Stage::Declined);
        self.reach(stage, ctx);
        true
    }

    /// Never goes back, because the workflow's messages can arrive in any order.
    #[cast]
    pub fn reach(&mut self, stage: Stage, ctx: &mut Ctx<Self>) {
        if let Some(order) = self.details.as_mut().filter(|order| order.stage < stage) {
            order.stage = stage;
            self.history.push((stage, ctx.node().clock().system_time()));
        }
    }
}

pub fn euros(cents: u64) -> String {
    format!("€{}.{:02}", cents / 100, cents % 100)
}
