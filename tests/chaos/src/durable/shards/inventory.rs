//! Reads all that the application has in a store, or in a restored backup.

use std::{collections::BTreeMap, error::Error, fs, path::PathBuf};

use serde::{Deserialize, Serialize};
use throng::{
    events::Aggregates,
    jobs::{self, Job, JobState, inspect::Filter},
    prelude::*,
    store::{Store, inspect},
};

use super::{
    account::{ACCOUNTS, Account, AccountKey, AccountState, Statement},
    till::{SALES_TABLE, SaleId, Sales, TILLS, Till, till_id},
};
use crate::{
    WriteId,
    durable::{Entry, JournalKey},
};

pub(super) type AnyError = Box<dyn Error + Send + Sync>;

const PAGE_JOBS: usize = 256;

/// The contents of a store. They are those of one moment if nothing writes to the store.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Inventory {
    /// The states of the accounts.
    pub accounts: BTreeMap<JournalKey, AccountState>,
    /// The timers and transfers that are not delivered yet.
    pub waiting: Vec<(JournalKey, Entry)>,
    /// The notices that are not delivered yet.
    pub waiting_notices: Vec<SaleId>,
    /// The jobs, each with the write that has enqueued it.
    pub jobs: Vec<(WriteId, JobState)>,
    /// The events of each till.
    pub events: [Vec<SaleId>; TILLS],
    /// The projection of each till.
    pub projected: [Vec<SaleId>; TILLS],
}

/// The arguments of a stored message.
#[derive(Deserialize)]
struct Arguments {
    entry: Option<Entry>,
    sale: Option<SaleId>,
}

/// The handles of the application's data in one store.
#[derive(Clone)]
pub(super) struct Data {
    pub(super) store: Store,
    pub(super) accounts: Durable<Account>,
    pub(super) tills: Aggregates<Till>,
    pub(super) sales: Sales,
    pub(super) salt: u32,
}

impl Data {
    pub(super) fn new(store: &Store, salt: u32) -> Data {
        Data {
            store: store.clone(),
            accounts: Durable::new(ACCOUNTS, store).sharded(),
            tills: Aggregates::new(store).sharded(),
            sales: Sales::builder(SALES_TABLE).build(store).expect("its name is valid"),
            salt,
        }
    }

    /// Restores a backup into a plain store. A simulation uses no file, because that needs another thread.
    pub(super) async fn restore_backup(&self, file: Option<PathBuf>) -> Result<Data, AnyError> {
        let restored = Store::in_memory(&Node::new("restored"));
        match file {
            Some(file) => {
                self.store.backup(&file).await?;
                restored.restore(&file).await?;
                fs::remove_file(file)?;
            }
            None => restored.import(self.store.export().await?).await?,
        }
        Ok(Data::new(&restored, self.salt))
    }

    pub(super) async fn inventory(&self) -> Result<Inventory, AnyError> {
        let mut inventory = Inventory { jobs: self.jobs().await?, ..Inventory::default() };
        inventory.accounts.extend(self.states().await?);
        for mut pages in [inspect::waiting, inspect::failing].map(|list| list(&self.store, Some(ACCOUNTS))) {
            while let Some(messages) = pages.next_page().await? {
                for message in messages {
                    let (_, key): AccountKey = serde_json::from_str(&message.key)?;
                    let Arguments { entry, sale } = serde_json::from_value(message.arguments.into())?;
                    inventory.waiting.extend(entry.map(|entry| (key, entry)));
                    inventory.waiting_notices.extend(sale);
                }
            }
        }
        for till in 0..TILLS {
            inventory.projected[till] = self.sales.get_latest(&till).await?.unwrap_or_default();
            let mut history = self.tills.history(&till_id(self.salt, till));
            while let Some(events) = history.next_page().await? {
                inventory.events[till].extend(events.iter().map(|recorded| recorded.event.0));
            }
        }
        Ok(inventory)
    }

    pub(super) async fn states(&self) -> Result<Vec<(JournalKey, AccountState)>, AnyError> {
        let mut all = Vec::new();
        let mut states = self.accounts.states();
        while let Some(((_, key), state)) = states.next().await.transpose()? {
            all.push((key, state));
        }
        Ok(all)
    }

    /// Reads a journal without its process, which would confirm what it has read by a check.
    pub(super) async fn stored_entries(&self, key: JournalKey) -> Result<Vec<Entry>, AnyError> {
        let key = serde_json::to_string(&(self.salt, key))?;
        let process = inspect::process(&self.store, ACCOUNTS, &key).await?;
        let Some(state) = process.and_then(|process| process.state) else { return Ok(Vec::new()) };
        Ok(serde_json::from_value::<AccountState>(state.contents.into())?.entries)
    }

    async fn jobs(&self) -> Result<Vec<(WriteId, JobState)>, AnyError> {
        let filter = Filter { queue: Some(Statement::QUEUE.to_owned()), ..Filter::default() };
        let mut by_id = BTreeMap::new();
        let mut after = None;
        loop {
            let page = jobs::inspect::list(&self.store, &filter, after.as_deref(), PAGE_JOBS).await?;
            for job in page.jobs {
                by_id.insert(job.job.id, (job.key.unwrap_or_default().parse()?, job.state));
            }
            after = page.next;
            if after.is_none() {
                return Ok(by_id.into_values().collect());
            }
        }
    }
}
