//! The chaos test of sharded stores, on the nodes and with the faults of durable processes.
//!
//! The store goes from one shard to four and then to three, and each fault waits for a running move.
//! Meanwhile the clients of journals call accounts, tills get commands, and backups are taken and restored.
//!
//! ```text
//! rebalances, faults ─► nodes ─► replies ─────────────────────────► the ledger and porcupine
//! workload ───────────┘       └► inventories of backups, and the last one ─► audit
//! ```

mod audit;
mod client;
mod families;
mod rebalances;
pub(super) mod runs;
pub(super) mod workload;
