//! The first step of the guide's recipe: this release writes version 1, and can read version 2.

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use throng::durable::{MigrateError, Persist, Stored};
use throng::queries::AnyIndex;

use crate::order::{BY_CUSTOMER, Details, OPEN, Order, Stage};

#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Saved {
    pub details: Option<Details>,
    #[serde(skip)]
    pub history: Vec<(Stage, SystemTime)>,
}

#[derive(Deserialize)]
struct Version2 {
    details: Option<Details>,
}

impl Persist for Order {
    type State = Saved;
    const VERSION_MAX: u32 = 2;
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&OPEN, &BY_CUSTOMER];

    fn state(&self) -> &Saved {
        &self.0
    }

    fn migrate(_from: u32, stored: Stored<'_>) -> Result<Saved, MigrateError> {
        let Version2 { details } = stored.decode()?;
        Ok(Saved { details, history: Vec::new() })
    }
}
