//! A server that Elixir calls as `{Shop.Stock, :throng@localhost}`.

use serde::{Deserialize, Serialize};
use throng::prelude::*;

pub(crate) const STOCK: Name<Stock> = Name::new("stock");

/// The number of items that are left.
pub(crate) struct Stock(u64);

#[derive(Serialize, Deserialize)]
enum Shortage {
    OnlyLeft(u64),
}

impl GenServer for Stock {
    type Args = u64;

    async fn init(count: u64, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Stock(count))
    }
}

#[server(remote = "stock")]
impl Stock {
    /// `{:take, 2}` gives `{:ok, 8}`, or `{:error, {:only_left, 1}}`.
    #[call]
    fn take(&mut self, count: u64) -> Result<u64, Shortage> {
        self.0 = self.0.checked_sub(count).ok_or(Shortage::OnlyLeft(self.0))?;
        Ok(self.0)
    }

    #[cast]
    fn crash(&self) {
        panic!("the shelf has collapsed");
    }
}
