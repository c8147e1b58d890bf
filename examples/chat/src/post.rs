//! One message of a room.

use serde::{Deserialize, Serialize};

use crate::{guest::Guest, text::Body};

/// A message, as all members of the room receive it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Post {
    /// Unique, also among the messages of earlier incarnations of the room.
    pub(crate) id: String,
    /// Its number among the messages of this incarnation, without gaps.
    pub(crate) seq: u64,
    pub(crate) from: Guest,
    pub(crate) body: Body,
    /// Milliseconds since 1970.
    pub(crate) at: u64,
}
