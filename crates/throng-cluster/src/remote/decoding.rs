//! Decodes messages of other nodes, and the `RemotePid`s in them.

use std::{
    cell::RefCell,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use serde::de::DeserializeOwned;

use super::wire;
use crate::shared::Shared;

thread_local! {
    static CLUSTER: RefCell<Option<Arc<Shared>>> = const { RefCell::new(None) };
}

/// Decodes a message or a reply of another node.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8], cluster: &Arc<Shared>) -> Result<T, String> {
    CLUSTER.set(Some(cluster.clone()));
    // User code may panic, and the link has other messages to deliver.
    let decoded = catch_unwind(AssertUnwindSafe(|| wire::decode(bytes)));
    CLUSTER.set(None);
    match decoded {
        Ok(decoded) => decoded.map_err(|error| error.to_string()),
        Err(_) => Err("its `Deserialize` panicked".to_owned()),
    }
}

pub(super) fn cluster() -> Option<Arc<Shared>> {
    CLUSTER.with_borrow(Clone::clone)
}
