//! The servers of the measured application.

use std::time::Duration;

use throng_durable::{DurableCtx, Persist};
use throng_jobs::{Job, JobCtx, JobResult};
use throng_macros::server;
use throng_runtime::{Ctx, GenServer, Init};

/// A durable number.
#[derive(Debug)]
pub(crate) struct Counter {
    value: u64,
}

impl GenServer for Counter {
    type Args = usize;

    async fn init(_: usize, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Counter { value: ctx.load().await? })
    }
}

impl Persist for Counter {
    type State = u64;

    fn state(&self) -> &u64 {
        &self.value
    }
}

#[server(durable = "counter", crate = throng_runtime)]
impl Counter {
    #[call]
    pub(crate) fn add(&mut self, amount: u64) -> u64 {
        self.value += amount;
        self.value
    }

    #[call]
    pub(crate) fn increment_after(&mut self, delay: Duration, ctx: &mut Ctx<Self>) {
        ctx.schedule("increment", delay, Increment {});
    }

    #[cast]
    pub(crate) fn increment(&mut self) {
        self.value += 1;
    }
}

/// A distributed process without state.
#[derive(Debug)]
pub(crate) struct Room;

impl GenServer for Room {
    type Args = String;

    async fn init(_: String, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Room)
    }
}

#[server(remote = "room", crate = throng_runtime)]
impl Room {
    #[call]
    pub(crate) fn enter(&self) {}
}

/// A job without work.
#[derive(serde::Serialize, serde::Deserialize)]
pub(crate) struct Nap;

impl Job for Nap {
    const NAME: &str = "nap";
    type Env = ();
    type Output = ();

    async fn run(self, (): &(), _: &JobCtx) -> JobResult<()> {
        Ok(())
    }
}
