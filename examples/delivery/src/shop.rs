//! What pages and jobs use: the stored data, and the other services.

use throng::jobs::{JobsError, Missed, Schedule, Worker};
use throng::store::{Schema, Store};
use throng::{durable::DurableOptions, prelude::*};

use crate::accounts::{Accounts, Mailer};
use crate::fulfilment::{Fulfil, Notify, Refund};
use crate::report::{Report, TIME_ZONE};
use crate::{erasure::Erase, order::Order, provider::Provider, settings::Settings};

#[derive(Clone)]
pub struct Shop {
    pub accounts: Accounts,
    pub orders: Durable<Order>,
    pub store: Store,
    pub mailer: Mailer,
    pub provider: Provider,
    pub staff: Vec<String>,
}

impl Shop {
    pub fn new(store: &Store, pubsub: &PubSub, mailer: Mailer, settings: &Settings) -> Shop {
        let mut options = DurableOptions::default();
        options.lazy_migration = true;
        options.passivate_after = std::time::Duration::from_secs(10);
        Shop {
            accounts: Accounts::new(store, pubsub),
            orders: Durable::new("orders", store).options(options).sharded(),
            store: store.clone(),
            mailer,
            provider: Provider(settings.books.clone()),
            staff: settings.staff.iter().map(|email| email.to_lowercase()).collect(),
        }
    }

    pub fn worker(&self) -> Result<Worker, JobsError> {
        let worker = Worker::new(&self.store)
            .job::<Fulfil>(self.clone())
            .job::<Refund>(self.clone())
            .job::<Notify>(self.clone())
            .job::<Erase>(self.clone())
            .job::<Report>(self.clone())
            .schedule("nightly report", Schedule::cron("0 4 * * *", TIME_ZONE)?.missed(Missed::All), Report);
        Ok(self.accounts.add_jobs(worker, self.mailer.clone()))
    }

    /// The types that are stored, or sent between nodes. A test compares them with `schema.lock`.
    pub fn schema(settings: &Settings) -> Result<Schema, JobsError> {
        let store = Store::in_memory(&Node::new("schema"));
        let _worker = Shop::new(&store, &PubSub::new(), Mailer::terminal(), settings).worker()?;
        Ok(store.schema().with::<crate::web::courier::Position>("position broadcast"))
    }
}
