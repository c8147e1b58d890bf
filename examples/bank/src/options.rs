//! The command line.

use std::path::PathBuf;

use clap::{Parser, value_parser};

/// A bank whose 100 accounts transfer money. The total never changes, whatever the buttons of its page kill.
#[derive(Parser)]
pub(crate) struct Options {
    /// The port of the page, on 127.0.0.1
    #[arg(long, env = "PORT", default_value_t = 4006)]
    port: u16,
    /// Keeps the bank in this folder
    #[arg(long, default_value = "bank.data")]
    pub(crate) folder: PathBuf,
    /// Each node sends at most this many random transfers a second
    #[arg(long, value_name = "TRANSFERS", default_value_t = 20)]
    pub(crate) rate: u32,
    /// Starts 3 to 9 nodes, on the port and the ports after it. The first three keep the bank
    #[arg(long, value_name = "NODES", value_parser = value_parser!(u16).range(3..=9))]
    pub(crate) cluster: Option<u16>,
    /// Runs only this node, and does not start it again after a kill
    #[arg(long, value_name = "NUMBER", value_parser = value_parser!(u16).range(1..=9))]
    pub(crate) node: Option<u16>,
    /// Keeps the bank in PostgreSQL instead of a folder: postgres://user:password@host/database
    #[arg(long, env = "DATABASE_URL", hide_env_values = true)]
    pub(crate) database_url: Option<String>,
}

impl Options {
    /// The port of a node. With 0, the system chooses.
    pub(crate) fn port(&self, number: u16) -> u16 {
        if self.port == 0 { 0 } else { self.port.saturating_add(number - 1) }
    }
}

pub(crate) fn node_name(number: u16) -> String {
    format!("bank-{number}")
}
