//! `Durable` and `Singleton`: they put the lower layers together, and run them under a supervisor.

mod durable;
mod migration;
mod permanent;
mod queries;
mod registration;
mod server;
mod singleton;
mod status;

pub(crate) use self::registration::{Registration, register_running};
pub use self::{
    durable::Durable,
    migration::MigrateAllError,
    server::{DurableHost, DurableHostArgs},
    singleton::Singleton,
};
