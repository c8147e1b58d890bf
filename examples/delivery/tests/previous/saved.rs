//! The first step of the guide's recipe: this release writes version 1, and can read version 2.

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use throng::durable::{MigrateError, Stored};

use crate::order::{Details, Stage};

pub(crate) const VERSION: u32 = 1;

#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Order {
    pub details: Option<Details>,
    #[serde(skip)]
    pub history: Vec<(Stage, SystemTime)>,
}

#[derive(Deserialize)]
struct Version2 {
    details: Option<Details>,
}

pub(crate) fn migrate(_from: u32, stored: Stored<'_>) -> Result<Order, MigrateError> {
    let Version2 { details } = stored.decode()?;
    Ok(Order { details, history: Vec::new() })
}
