//! The saved state of an order, and its migration.

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use throng::durable::{MigrateError, Stored};

use crate::order::{Details, Stage};

pub(crate) const VERSION: u32 = 2;

#[derive(Default, Serialize, Deserialize)]
pub struct Order {
    pub details: Option<Details>,
    /// When each stage began, for `throng store show orders ID`. Version 1 saved only the details.
    pub history: Vec<(Stage, SystemTime)>,
}

pub(crate) fn migrate(_from: u32, stored: Stored<'_>) -> Result<Order, MigrateError> {
    Ok(Order { details: stored.decode()?, history: Vec::new() })
}
