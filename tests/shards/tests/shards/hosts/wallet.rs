//! The durable server and the job of the tests.

use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng::{
    durable::SharedTable,
    jobs::{EnqueueCtx, Job, JobCtx, JobOptions, JobResult, Signal},
    queries::{AnyCollection, AnyIndex, Collection, Index},
};

use super::*;

pub(crate) const BALANCES: Index<Wallet, u32> = Index::new("balances", |balance: &u32| vec![(*balance, ())]);
const LINES: Collection<Wallet, u32, bool> = Collection::new("lines");
const AMOUNT: Signal<u32> = Signal::new("amount");

pub(crate) struct Wallet {
    balance: u32,
    env: Env,
}

#[derive(Clone)]
pub(crate) struct Env {
    pub(crate) table: SharedTable<u32, u32>,
    /// The numbers of the committed [`Step::Note`]s.
    pub(crate) notes: Arc<Mutex<Vec<u32>>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Add(u32),
    Note(u32),
    Insert(u32),
    Schedule(Duration, Vec<Step>),
    /// Posts to a key of the sharded `Durable`.
    Post(u32, Vec<Step>),
    /// Posts to a key of the `Durable` that is not sharded.
    PostToTill(u32, Vec<Step>),
    Put(u32),
    Remove(u32),
    Transact,
    Enqueue(u32),
    Approve(u32, u32),
}

/// A workflow that waits for an amount, and posts it to a wallet. Its id is the wallet's key.
#[derive(Serialize, Deserialize)]
pub(crate) struct Payout(u32);

impl GenServer for Wallet {
    type Args = Env;

    async fn init(env: Env, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Wallet { balance: ctx.load().await?, env })
    }
}

impl Persist for Wallet {
    type State = u32;
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&BALANCES];
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&LINES];

    fn state(&self) -> &u32 {
        &self.balance
    }
}

#[server(durable = "test.wallet")]
impl Wallet {
    #[call]
    pub(crate) async fn run(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) -> Result<u32, Halt> {
        self.perform(steps, ctx).await?;
        Ok(self.balance)
    }

    #[call]
    pub(crate) async fn lines(&mut self, ctx: &mut Ctx<Self>) -> Result<Vec<u32>, Halt> {
        let page = ctx.collection(&LINES).range(0..).limit(1_000).page().await.map_err(Exit::from)?;
        Ok(page.rows.into_iter().map(|(number, _)| number).collect())
    }

    #[cast]
    async fn perform(&mut self, steps: Vec<Step>, ctx: &mut Ctx<Self>) -> Result<(), Halt> {
        for step in steps {
            let Env { table, notes } = self.env.clone();
            match step {
                Add(amount) => self.balance += amount,
                Note(number) => ctx.after_commit(move || notes.lock().push(number)),
                Insert(number) => ctx.collection(&LINES).insert(number, true),
                Schedule(after, steps) => ctx.schedule("later", after, Perform { steps }),
                Post(key, steps) => ctx.post(&ctx.via_named::<Wallet>("wallets", key), Perform { steps }),
                PostToTill(key, steps) => ctx.post(&ctx.via_named::<Wallet>("tills", key), Perform { steps }),
                Put(key) => ctx.put(&table, key, self.balance),
                Remove(key) => ctx.remove(&table, key),
                Transact => ctx.transaction(&table, |_| Ok::<(), ()>(())).await.map_err(Exit::from)?.unwrap(),
                Enqueue(key) => drop(ctx.enqueue(Payout(key))),
                Approve(key, amount) => ctx.signal(&ctx.job::<Payout>(key), &AMOUNT, amount),
            }
        }
        Ok(())
    }
}

impl Job for Payout {
    const NAME: &str = "payout";
    type Env = Durable<Wallet, u32>;
    type Output = u32;

    fn options(&self) -> JobOptions {
        JobOptions::default().id(self.0)
    }

    async fn run(self, wallets: &Self::Env, job: &JobCtx) -> JobResult<u32> {
        let amount = job.wait_for(&AMOUNT, HANG).await.unwrap();
        job.post("pay", &wallets.via(self.0), Perform { steps: vec![Add(amount)] }).await;
        Ok(amount)
    }
}
