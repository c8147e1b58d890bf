//! Fault: a cart keeps each page that its customer has seen, and one customer is a crawler.

use std::time::Duration;

use throng::prelude::*;

pub(crate) const CARTS: usize = 10_000;
const CRAWLER: usize = 4_711;
const CRAWLER_PAUSE: Duration = Duration::from_millis(20);
const PAGE_BYTES: usize = 50_000;
/// The crawler stops at 500 MB, after about four minutes, so that the example does not fill the machine.
const PAGES_MAX: usize = 10_000;

pub(crate) struct Cart {
    seen: Vec<String>,
}

impl GenServer for Cart {
    type Args = usize;

    async fn init(number: usize, ctx: &mut Ctx<Self>) -> Init<Self> {
        if number == CRAWLER {
            ctx.me().cast(Visit)?;
        }
        Ok(Cart { seen: Vec::new() })
    }
}

#[derive(Message)]
pub(crate) struct Visit;

impl Handler<Visit> for Cart {
    async fn handle(&mut self, _: Visit, ctx: &mut Ctx<Self>) -> Handled<Visit> {
        self.remember_page();
        if self.seen.len() < PAGES_MAX {
            ctx.send_after(CRAWLER_PAUSE, Visit);
        }
        Ok(())
    }
}

impl Cart {
    fn remember_page(&mut self) {
        self.seen.push(" ".repeat(PAGE_BYTES));
    }
}
