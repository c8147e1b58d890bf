//! The application of the chaos test of sharded stores, which a node runs in place of its journals.
//!
//! ```text
//! calls ────► accounts ─► timers, transfers to other accounts, jobs
//!                ▲ notices
//! commands ─► tills ─► events ─► an event handler, and a projection into a shared table
//! ```

mod account;
mod application;
mod families;
mod inventory;
mod mirror;
mod settings;
mod till;

pub use self::{
    account::{AccountState, IDLE_ACCOUNTS, has_job},
    application::{Phase, Progress, ShardCall, ShardNode},
    families::{Census, Child, FamilyCall, Parent},
    inventory::Inventory,
    settings::ShardSettings,
    till::{SaleId, TILLS},
};
