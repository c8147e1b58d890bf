//! The durable server of these tests.

use std::{future::pending, sync::Arc, time::Duration};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng_durable::{
    DurableCtx, Persist,
    queries::{AnyIndex, Index},
};
use throng_macros::server;
use throng_runtime::{Ctx, GenServer, Init};

const BY_COUNT: Index<Alarm, u32, ()> = Index::new("by_count", |count: &u32| vec![(*count, ())]);

pub(crate) struct Alarm {
    key: usize,
    count: u32,
    rings: Rings,
}

/// The key of each run of [`Alarm::ring`].
#[derive(Clone, Default)]
pub(crate) struct Rings(Arc<Mutex<Vec<usize>>>);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Schedule(Duration),
    Post(usize),
    /// Posts a message whose handler never returns.
    Block(usize),
    Delete,
}

impl Rings {
    pub(crate) fn keys(&self) -> Vec<usize> {
        let mut keys = self.0.lock().clone();
        keys.sort_unstable();
        keys
    }
}

impl GenServer for Alarm {
    type Args = (usize, Rings);

    async fn init((key, rings): (usize, Rings), ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Alarm { key, count: ctx.load().await?, rings })
    }
}

impl Persist for Alarm {
    type State = u32;
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&BY_COUNT];

    fn state(&self) -> &u32 {
        &self.count
    }
}

#[server(durable = "alarm", crate = throng_runtime)]
impl Alarm {
    #[call]
    pub(crate) fn run(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) {
        for step in steps {
            match step {
                Step::Schedule(delay) => ctx.schedule("ring", delay, Ring {}),
                Step::Post(key) => ctx.post(&ctx.via(key), Ring {}),
                Step::Block(key) => ctx.post(&ctx.via(key), Hang {}),
                Step::Delete => ctx.delete(),
            }
        }
    }

    #[call]
    pub(crate) fn rung(&self) -> u32 {
        self.count
    }

    #[cast]
    pub(crate) fn ring(&mut self) {
        self.count += 1;
        self.rings.0.lock().push(self.key);
    }

    #[cast]
    pub(crate) async fn hang(&mut self) {
        pending::<()>().await;
    }
}
