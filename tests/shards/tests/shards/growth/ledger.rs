//! Sharded accounts. Each deposit posts a credit to another account, and enqueues a job for its receipt.

use std::{collections::BTreeSet, time::Duration};

use serde::{Deserialize, Serialize};
use throng::{
    cluster::Cluster,
    jobs::{Job, JobCtx, JobResult, Worker},
    prelude::*,
    store::Store,
};
use throng_test_support::HANG;

const ACCOUNTS: u64 = 16;

/// The ids of deposits, of one account or of all.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Books {
    deposits: Vec<u64>,
    credits: Vec<u64>,
    /// A job may run twice.
    receipts: BTreeSet<u64>,
    note: String,
}

struct Account(Books);

#[derive(Serialize, Deserialize)]
struct Receipt(u64);

#[derive(Clone)]
pub(super) struct Bank {
    pub(super) store: Store,
    accounts: Durable<Account>,
}

impl GenServer for Account {
    type Args = u64;

    async fn init(_: u64, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Account(ctx.load().await?))
    }
}

impl Persist for Account {
    type State = Books;

    fn state(&self) -> &Books {
        &self.0
    }
}

#[server(durable = "growth.account")]
impl Account {
    #[call]
    fn deposit(&mut self, id: u64, ctx: &mut Ctx<Self>) {
        self.0.deposits.push(id);
        ctx.post(&ctx.via((id + 1) % ACCOUNTS), Credit { id });
        ctx.enqueue(Receipt(id));
    }

    #[cast]
    fn credit(&mut self, id: u64) {
        self.0.credits.push(id);
    }

    #[call]
    fn confirm(&mut self, id: u64) {
        self.0.receipts.insert(id);
    }

    #[call]
    fn annotate(&mut self, note: String) {
        self.0.note = note;
    }

    #[call]
    fn read(&self) -> Books {
        self.0.clone()
    }
}

impl Job for Receipt {
    const NAME: &str = "receipt";
    type Env = Bank;
    type Output = ();

    async fn run(self, bank: &Bank, _: &JobCtx) -> JobResult<()> {
        Ok(bank.accounts.via(self.0 % ACCOUNTS).confirm(self.0).timeout(HANG).await?)
    }
}

impl Bank {
    pub(super) async fn open(home: Store, cluster: &Cluster) -> Bank {
        let store = Store::sharded(home).open().await.unwrap();
        Bank { accounts: Durable::new("accounts", &store).sharded().distributed(cluster), store }
    }

    pub(super) fn add_to(&self, tree: ChildSpec<Supervisor>) -> ChildSpec<Supervisor> {
        tree.child(&self.store)
            .child(&self.accounts)
            .child(Worker::new(&self.store).job::<Receipt>(self.clone()))
    }

    pub(super) async fn deposit(&self, id: u64, timeout: Duration) -> Result<(), CallError> {
        self.accounts.via(id % ACCOUNTS).deposit(id).timeout(timeout).await
    }

    /// Writes only to the shard of its account.
    pub(super) async fn annotate(&self, account: u64, note: String) -> Result<(), CallError> {
        self.accounts.via(account).annotate(note).await
    }

    pub(super) async fn books(&self) -> Books {
        let mut all = Books::default();
        for account in 0..ACCOUNTS {
            let books = self.accounts.via(account).read().timeout(HANG).await.unwrap();
            all.deposits.extend(books.deposits);
            all.credits.extend(books.credits);
            all.receipts.extend(books.receipts);
        }
        all
    }
}

impl Books {
    /// Panics if something is lost or doubled. Returns whether all credits and receipts have arrived.
    pub(super) fn audit(&self, acknowledged: &BTreeSet<u64>) -> bool {
        let deposits = BTreeSet::from_iter(self.deposits.iter().copied());
        let credits = BTreeSet::from_iter(self.credits.iter().copied());
        assert!(!acknowledged.is_empty(), "no deposit was acknowledged");
        assert_eq!(acknowledged - &deposits, BTreeSet::new(), "deposits are lost");
        assert_eq!(deposits.len(), self.deposits.len(), "deposits are doubled");
        assert_eq!(credits.len(), self.credits.len(), "credits are doubled");
        credits == deposits && self.receipts == deposits
    }
}
