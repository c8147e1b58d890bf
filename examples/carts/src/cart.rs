//! A cart as a durable process: a reply means that its items and its timer are on disk.

use std::time::Duration;

use throng::prelude::*;

use crate::catalog::{CartView, Items};

pub(crate) struct Cart {
    items: Items,
    expire_after: Duration,
}

impl GenServer for Cart {
    type Args = Duration;

    async fn init(expire_after: Duration, ctx: &mut Ctx<Self>) -> Init<Self> {
        let mut items: Items = ctx.load().await?; // empty for a new customer
        // After an outage a click can arrive before the overdue timer, and must not renew the expired items.
        if ctx.timer("expiry").is_some_and(|due| due <= ctx.node().clock().system_time()) {
            items.clear();
        }
        Ok(Cart { items, expire_after })
    }
}

impl Persist for Cart {
    type State = Items;

    fn state(&self) -> &Items {
        &self.items
    }
}

#[server(durable = "shop.cart")]
impl Cart {
    /// A negative count removes. Each change starts the time to the expiry again.
    #[call]
    pub(crate) fn add(&mut self, product: String, count: i64, ctx: &mut Ctx<Self>) {
        *self.items.entry(product).or_default() += count;
        self.items.retain(|_, count| *count > 0);
        ctx.schedule("expiry", self.expire_after, Expire);
    }

    #[call]
    pub(crate) fn expire(&mut self, ctx: &mut Ctx<Self>) {
        ctx.delete();
    }

    #[call]
    pub(crate) fn show(&self, ctx: &mut Ctx<Self>) -> CartView {
        CartView { items: self.items.clone(), expires_at: ctx.timer("expiry"), process: ctx.id().to_string() }
    }

    #[call]
    pub(crate) fn crash(&self) {
        panic!("a visitor crashed the cart")
    }
}
