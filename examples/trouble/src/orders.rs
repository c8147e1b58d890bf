//! Fault: `Orders` and `Stock` call each other, so each waits for the other's reply forever.

use throng::prelude::*;

pub(crate) const ORDERS: Name<Orders> = Name::new("Orders");
pub(crate) const STOCK: Name<Stock> = Name::new("Stock");

pub(crate) struct Orders {
    open: u32,
}

impl GenServer for Orders {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.me().cast(Place)?;
        Ok(Orders { open: 0 })
    }
}

#[derive(Message)]
pub(crate) struct Place;

impl Handler<Place> for Orders {
    async fn handle(&mut self, _: Place, ctx: &mut Ctx<Self>) -> Handled<Place> {
        if ctx.node().via(STOCK).call(Reserve).no_timeout().await? {
            self.open += 1;
        }
        Ok(())
    }
}

#[derive(Message)]
#[message(reply = u32)]
pub(crate) struct CountOpen;

impl Handler<CountOpen> for Orders {
    async fn handle(&mut self, _: CountOpen, _: &mut Ctx<Self>) -> Handled<CountOpen> {
        Ok(self.open)
    }
}

pub(crate) struct Stock {
    items: u32,
}

impl GenServer for Stock {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Stock { items: 100 })
    }
}

#[derive(Message)]
#[message(reply = bool)]
pub(crate) struct Reserve;

impl Handler<Reserve> for Stock {
    async fn handle(&mut self, _: Reserve, ctx: &mut Ctx<Self>) -> Handled<Reserve> {
        let open = ctx.node().via(ORDERS).call(CountOpen).no_timeout().await?;
        Ok(open < self.items)
    }
}
