//! The saved state of an order, and its migration.

use serde::{Deserialize, Serialize};
use throng::durable::{MigrateError, Persist, Stored};

use crate::order::{BY_CUSTOMER, Details, OPEN, Order, Stage};

#[derive(Default, Serialize, Deserialize)]
pub struct Saved {
    pub details: Option<Details>,
    /// When each stage began, for `throng store show orders ID`. Version 1 saved only the details.
    pub history: Vec<(Stage, std::time::SystemTime)>,
}

impl Persist for Order {
    type State = Saved;
    const VERSION: u32 = 2;
    const INDEXES: &[&dyn throng::queries::AnyIndex<Self>] = &[&OPEN, &BY_CUSTOMER];

    fn state(&self) -> &Saved {
        &self.0
    }

    fn migrate(_from: u32, stored: Stored<'_>) -> Result<Saved, MigrateError> {
        Ok(Saved { details: stored.decode()?, history: Vec::new() })
    }
}
