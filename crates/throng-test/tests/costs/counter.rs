//! The smallest durable process.

use throng::prelude::*;

pub(crate) struct Counter(u32);

impl GenServer for Counter {
    type Args = u32;

    async fn init(_key: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Counter(ctx.load().await?))
    }
}

impl Persist for Counter {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.0
    }
}

#[server(durable = "counter")]
impl Counter {
    #[call]
    pub(crate) fn add(&mut self) {
        self.0 += 1;
    }
}
