//! Stores that grow and shrink while they serve (Z12 to Z17).

mod changes;
mod faults;
mod ledger;
mod nodes;
mod overload;
#[cfg(target_os = "linux")]
mod programs;
mod spares;
