//! Two shared tables of accounts, and the callers that transfer from the first to the second.

use std::{convert::Infallible, time::Duration};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use throng_durable::{SharedTable, Store, TableView};
use throng_runtime::Node;

use crate::durable::{
    Failure,
    callers::{self, Caller},
    counter::PADDING,
};

const ROWS_PER_TRANSACTION: u32 = 500;

/// A balance and its padding, together 256 bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Account {
    balance: i64,
    padding: Bytes,
}

#[derive(Clone)]
pub(super) struct Accounts {
    store: Store,
    payers: SharedTable<u32, Account>,
    payees: SharedTable<u32, Account>,
    /// The rows of each table.
    rows: u32,
}

impl Accounts {
    pub(super) async fn open(store: &Store, rows: u32) -> Result<Accounts, Failure> {
        let payers = SharedTable::builder("payers").open(store).await?;
        let payees = SharedTable::builder("payees").open(store).await?;
        Ok(Accounts { store: store.clone(), payers, payees, rows })
    }

    /// Writes all rows, with a balance of 0.
    pub(super) async fn fill(&self) -> Result<(), Failure> {
        for first in (0..self.rows).step_by(ROWS_PER_TRANSACTION as usize) {
            let keys = first..self.rows.min(first + ROWS_PER_TRANSACTION);
            let fill = self.store.transaction((&self.payers, &self.payees), move |(payers, payees)| {
                for key in keys.clone() {
                    payers.put(key, Account::new(0));
                    payees.put(key, Account::new(0));
                }
                Ok::<_, Infallible>(())
            });
            fill.await??;
        }
        Ok(())
    }

    /// Returns the number of acknowledged transactions.
    pub(super) async fn transfer(&self, node: &Node, callers: usize, time: Duration) -> Result<u64, Failure> {
        let mut calls = vec![0; callers];
        callers::run_for(node, &vec![self.clone(); callers], &mut calls, time).await?;
        Ok(calls.into_iter().sum())
    }

    /// The sum of each table in this node's copy, with all commits so far.
    pub(super) async fn sums(&self) -> Result<[i64; 2], Failure> {
        let sum = |table: &TableView<u32, Account>| table.iter().map(|(_, account)| account.balance).sum();
        let tables = (&self.payers, &self.payees);
        Ok(self.store.read_tables(tables, move |(payers, payees)| [sum(payers), sum(payees)]).await?)
    }
}

impl Caller for Accounts {
    async fn call(&self, _: u64) -> Result<(), Failure> {
        let [payer, payee] = [(); 2].map(|()| rand::random_range(0..self.rows));
        let transfer = self.store.transaction((&self.payers, &self.payees), move |(payers, payees)| {
            add(payers, payer, -1).and_then(|()| add(payees, payee, 1))
        });
        Ok(transfer.await??)
    }
}

impl Account {
    fn new(balance: i64) -> Account {
        Account { balance, padding: Bytes::from_static(&PADDING) }
    }
}

fn add(table: &mut TableView<u32, Account>, key: u32, amount: i64) -> Result<(), &'static str> {
    let account = table.get(&key).ok_or("an account is missing")?;
    table.put(key, Account { balance: account.balance + amount, ..account });
    Ok(())
}
