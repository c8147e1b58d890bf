//! The queries of a `Durable`.

use serde::{Serialize, de::DeserializeOwned};

use super::durable::Durable;
use crate::{
    query::{Query, States},
    server::{Index, Persist, Storable, decode_state},
};

impl<S: Persist, K: Serialize + DeserializeOwned + 'static> Durable<S, K> {
    /// Begins a query of all entries of an index, which has to be among the server's
    /// [`INDEXES`](Persist::INDEXES). The example is at [`Index`].
    pub fn query<V: Storable, Summary: Storable>(
        &self,
        index: &Index<S, V, Summary>,
    ) -> Query<K, V, Summary> {
        Query::new(&self.namespace, index)
    }

    /// Reads all stored states, migrated in memory. It starts no process, and needs none to run.
    ///
    /// ```
    /// # use throng_durable::{Durable, Persist, queries::QueryError};
    /// # async fn example(carts: Durable<impl Persist<State = Vec<String>>, String>) -> Result<(), QueryError> {
    /// let mut states = carts.states();
    /// while let Some((customer, items)) = states.next().await.transpose()? {
    ///     println!("{customer} has {} items", items.len());
    /// }
    /// # Ok(()) }
    /// ```
    pub fn states(&self) -> States<K, S::State> {
        States::new(&self.namespace, decode_state::<S>)
    }
}
