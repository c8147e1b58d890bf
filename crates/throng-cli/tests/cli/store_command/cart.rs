//! A durable process with a timer, a message that fails, and one that hangs.

use std::{collections::BTreeMap, time::Duration};

use throng::prelude::*;

/// The number of each item.
pub(crate) struct Cart(BTreeMap<String, u32>);

impl GenServer for Cart {
    type Args = String;

    async fn init(_customer: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Cart(ctx.load().await?))
    }
}

impl Persist for Cart {
    type State = BTreeMap<String, u32>;

    fn state(&self) -> &Self::State {
        &self.0
    }
}

#[server(durable = "shop.cart")]
impl Cart {
    #[call]
    pub(crate) fn add(&mut self, item: String, ctx: &mut Ctx<Self>) -> usize {
        *self.0.entry(item).or_default() += 1;
        ctx.schedule("expiry", Duration::from_secs(86_400), Expire);
        self.0.len()
    }

    #[call]
    pub(crate) fn order(&mut self, ctx: &mut Ctx<Self>) {
        ctx.schedule("payment", Duration::ZERO, Pay);
    }

    #[call]
    pub(crate) fn recommend(&mut self, friend: String, ctx: &mut Ctx<Self>) {
        ctx.post(&ctx.via(friend), Hang);
    }

    #[cast]
    pub(crate) async fn hang(&mut self) {
        std::future::pending().await
    }

    #[cast]
    pub(crate) fn expire(&mut self) {
        self.0.clear();
    }

    #[cast]
    pub(crate) fn pay(&mut self) {
        assert!(self.0.is_empty(), "the bank says \u{1b}[31mno");
    }
}
