//! Stores a state without its process, for `throng_test::seed_state`.

use serde::{Serialize, de::DeserializeOwned};

use super::via::DurableVia;
use crate::{
    format::{self, PROCESSES, Record, StoredState, process_key},
    server::encode,
    store::{StoreError, Transaction},
};

impl<S> DurableVia<S> {
    /// A running process has a conflict at its next commit, and then loads this state.
    ///
    /// # Cancel safety
    ///
    /// The state may still be stored after the future is dropped.
    #[doc(hidden)]
    pub async fn seed_state<T: Serialize + DeserializeOwned>(
        &self,
        version: u32,
        state: &T,
    ) -> Result<(), StoreError> {
        let store = &self.namespace.store;
        let key = process_key(&self.namespace.name, self.key.as_ref().map_err(StoreError::invalid)?);
        let bytes = encode("the state", state, 0).map_err(StoreError::invalid)?.into();
        let entry = store.get(&PROCESSES, &key).await?;
        let record = entry.as_ref().map(|entry| format::decode(&entry.value)).transpose()?;
        let record = Record { state: Some(StoredState { version, bytes }), ..record.unwrap_or_default() };
        let unchanged =
            Transaction::new().require(&PROCESSES, key.clone(), entry.map(|entry| entry.revision));
        store.commit(unchanged.put(&PROCESSES, key, format::encode(&record))).await.map(drop)
    }
}
