//! The process of a cart.

use throng::prelude::*;

use crate::storage::{Items, Storage};

pub(crate) const CUSTOMERS: [&str; 3] = ["Alice", "Bob", "Carol"];

/// Names, and prices in cents.
pub(crate) const PRODUCTS: [(&str, i64); 3] = [("Tea", 350), ("Bread", 280), ("Honey", 690)];

pub(crate) struct Cart {
    customer: &'static str,
    storage: Storage,
    /// The first read uses the primary: replicas may lack the writes from before a restart.
    is_first_read: bool,
}

/// Adds to the count of a product. The reply comes when that is stored.
#[derive(Message)]
#[message(reply = Result<(), String>)]
pub(crate) struct Add(pub(crate) &'static str, pub(crate) i64);

#[derive(Clone, Message)]
#[message(reply = Result<CartView, String>)]
pub(crate) struct Show;

#[derive(Message)]
#[message(reply = ())]
pub(crate) struct Crash;

pub(crate) struct CartView {
    pub(crate) items: Items,
    /// From where the items were read.
    pub(crate) source: String,
    pub(crate) process: ProcessId,
}

impl GenServer for Cart {
    type Args = (&'static str, Storage);

    async fn init((customer, storage): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Cart { customer, storage, is_first_read: true })
    }
}

impl Handler<Add> for Cart {
    async fn handle(&mut self, Add(product, count): Add, _: &mut Ctx<Self>) -> Handled<Add> {
        Ok(self.storage.add(self.customer, product, count).await.map_err(|error| error.to_string()))
    }
}

impl Handler<Show> for Cart {
    async fn handle(&mut self, _: Show, ctx: &mut Ctx<Self>) -> Handled<Show> {
        let read = self.storage.read(self.customer, self.is_first_read).await;
        self.is_first_read &= read.is_err();
        Ok(read
            .map(|(items, source)| CartView { items, source, process: ctx.id() })
            .map_err(|error| error.to_string()))
    }
}

impl Handler<Crash> for Cart {
    async fn handle(&mut self, _: Crash, _: &mut Ctx<Self>) -> Handled<Crash> {
        panic!("a visitor crashed the cart of {}", self.customer)
    }
}
