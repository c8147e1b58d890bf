//! The requests of `throng sql`. They need no SQLite, so the command does not contain it.

use serde::{Deserialize, Serialize};

/// A request to a mirror.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SqlRequest {
    Schema,
    Compare,
    Query { sql: String, allows_stale: bool, seconds: u64 },
}
