//! Decodes messages of other nodes, and the `RemotePid`s in them.

use std::{
    cell::RefCell,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use serde::de::DeserializeOwned;

use super::wire;
use crate::remote::Remoting;

thread_local! {
    static REMOTING: RefCell<Option<Arc<Remoting>>> = const { RefCell::new(None) };
}

/// Decodes a message or a reply of another node.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8], remoting: &Arc<Remoting>) -> Result<T, String> {
    REMOTING.set(Some(remoting.clone()));
    // User code may panic, and the link has other messages to deliver.
    let decoded = catch_unwind(AssertUnwindSafe(|| wire::decode(bytes)));
    REMOTING.set(None);
    match decoded {
        Ok(decoded) => decoded.map_err(|error| error.to_string()),
        Err(_) => Err("its `Deserialize` panicked".to_owned()),
    }
}

pub(super) fn remoting() -> Option<Arc<Remoting>> {
    REMOTING.with_borrow(Clone::clone)
}
