//! `Durable` and `Singleton`: they put the lower layers together, and run them under a supervisor.

mod durable;
mod migration;
mod permanent;
mod queries;
mod registration;
mod server;
mod singleton;
mod status;
#[cfg(feature = "simulation")]
mod test_hooks;
mod wiring;

pub use self::{
    durable::Durable,
    migration::{MigrateAllError, migrate_states},
    server::{DurableHost, DurableHostArgs},
    singleton::Singleton,
};
