//! A durable process for each order. It decides what may happen next, and tells the order's workflow.

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use throng::{prelude::*, queries::Index};

use crate::fulfilment::{ACCEPTED, DELIVERED, Fulfil, TAKEN};
use crate::saved::Saved;

/// The open orders by age: each under its stage, and under `None`.
pub const OPEN: Index<Order, (Option<Stage>, SystemTime), Details> = Index::new("open", |saved: &Saved| {
    let Some(order) = saved.details.as_ref().filter(|order| order.stage.is_open()) else { return vec![] };
    [None, Some(order.stage)].map(|stage| ((stage, order.placed_at), order.clone())).into()
});

pub const BY_CUSTOMER: Index<Order, (String, SystemTime), Details> = Index::new("customer", |saved| {
    let Saved { details: Some(order), .. } = saved else { return vec![] };
    vec![((order.user.clone(), order.placed_at), order.clone())]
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

pub struct Order(pub(crate) Saved);

impl GenServer for Order {
    type Args = String;

    async fn init(_id: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Order(ctx.load().await?))
    }
}

#[server(durable = "order")]
impl Order {
    /// Saves the order and starts its workflow, in one commit. Returns false if the order exists.
    #[call]
    pub fn place(&mut self, id: String, user: String, cart: Cart, cents: u64, ctx: &mut Ctx<Self>) -> bool {
        if self.0.details.is_some() {
            return false;
        }
        ctx.enqueue(Fulfil { order: id.clone(), cents });
        let placed_at = ctx.node().clock().system_time();
        let order = Details { id, user, cart, cents, placed_at, stage: Stage::Placed, courier: None };
        self.0.details = Some(order);
        true
    }

    #[call]
    pub fn read(&self) -> Option<Details> {
        self.0.details.clone()
    }

    /// Takes a decision of the staff, and returns whether it was possible. Of two couriers, the first wins.
    #[call]
    pub fn advance(&mut self, stage: Stage, user: String, ctx: &mut Ctx<Self>) -> bool {
        let Some(order) = &mut self.0.details else { return false };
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
        if let Some(order) = self.0.details.as_mut().filter(|order| order.stage < stage) {
            order.stage = stage;
            self.0.history.push((stage, ctx.node().clock().system_time()));
        }
    }
}

pub fn euros(cents: u64) -> String {
    format!("€{}.{:02}", cents / 100, cents % 100)
}
