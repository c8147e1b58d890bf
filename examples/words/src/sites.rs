//! Simulated sites: each offers up to a hundred visits a second to the pipeline.

use std::{
    hash::{BuildHasher, RandomState},
    time::{Duration, SystemTime},
};

use throng::{flow::InputQueue, prelude::*};

pub(crate) const SITES: [&str; 10] =
    ["news", "shop", "blog", "wiki", "maps", "mail", "jobs", "docs", "tv", "bank"];
/// The first is visited most.
const PAGES: [&str; 5] = ["/", "/search", "/login", "/help", "/about"];
const INTERVAL: Duration = Duration::from_millis(10);

pub(crate) struct Visit {
    pub(crate) site: &'static str,
    pub(crate) page: &'static str,
    pub(crate) at: SystemTime,
}

pub(crate) struct Site {
    name: &'static str,
    visits: InputQueue<Visit>,
}

#[derive(Message)]
struct NextVisit;

impl GenServer for Site {
    type Args = (&'static str, InputQueue<Visit>);

    async fn init((name, visits): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.send_after(INTERVAL, NextVisit);
        Ok(Self { name, visits })
    }
}

impl Handler<NextVisit> for Site {
    async fn handle(&mut self, _: NextVisit, ctx: &mut Ctx<Self>) -> Handled<NextVisit> {
        let page = PAGES[(RandomState::new().hash_one(()).trailing_zeros() as usize).min(PAGES.len() - 1)];
        // Waits while the queue is full, so a slow pipeline slows the site down.
        let pushed = self.visits.push(Visit { site: self.name, page, at: SystemTime::now() }).await;
        pushed.map_err(Exit::boxed)?;
        ctx.send_after(INTERVAL, NextVisit);
        Ok(())
    }
}
