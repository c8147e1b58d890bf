//! The queries of a `Durable`.

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::key;

use super::durable::Durable;
use crate::{
    erasure::{EraseError, erase_all},
    query::{Answer, Query, QueryError, States, Subject, UnreadableRow, Watch},
    server::{Index, Persist, Storable, decode_state},
};

impl<S: Persist, K: Serialize + DeserializeOwned + 'static> Durable<S, K> {
    /// Begins a query of all entries of an index, which has to be among the server's
    /// [`INDEXES`](Persist::INDEXES). The example is at [`Index`].
    pub fn query<V: Storable, Summary: Storable>(
        &self,
        index: &Index<S, V, Summary, impl Sized>,
    ) -> Query<K, V, Summary> {
        Query::new(&self.namespace, index)
    }

    /// Follows the saved state of one key, which is `None` while it has none. It starts no process.
    ///
    /// ```
    /// # use throng_durable::{Durable, Persist, queries::QueryError};
    /// # async fn example(carts: Durable<impl Persist<State = Vec<String>>, u64>) -> Result<(), QueryError> {
    /// let mut cart = carts.watch(&17);
    /// while let Some(items) = cart.next().await.transpose()? {
    ///     println!("{} items", items.unwrap_or_default().len());
    /// }
    /// # Ok(()) }
    /// ```
    pub fn watch(&self, key: &K) -> Watch<Option<S::State>> {
        let key = key::encode(key).map_err(QueryError::invalid);
        let text = key::text(key.as_deref().unwrap_or_default()).to_owned();
        Watch::new(key.map(|key| Subject::State(self.namespace.clone(), key)), move |answer| {
            let Answer::State(stored) = answer else {
                unreachable!("a watch of a key has a reader of states")
            };
            let state = stored.as_ref().map(|stored| decode_state::<S>(Some(stored))).transpose();
            state.map_err(|error| {
                QueryError::Unreadable(UnreadableRow { key: text.clone(), cause: error.to_string() })
            })
        })
    }

    /// [Erases](Durable::erase) the keys on all pages of a query, as for a tenant, and returns their number.
    /// `progress` gets the number so far. A key that joins the query meanwhile may stay. A key that leaves it
    /// before its turn stays, unless its host runs release 0.1.3.
    ///
    /// ```
    /// # use throng_durable::{Durable, EraseError, Persist, queries::Index};
    /// # async fn f<S: Persist>(orders: Durable<S, u64>, tenants: Index<S, u32>) -> Result<(), EraseError> {
    /// orders.erase_all(&orders.query(&tenants).eq(7), |erased| println!("{erased} erased")).await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// The query fails or has a `limit` or `before`, an erasure fails, the index needs a repair, or entries
    /// keep changing. Calling it again continues with the remaining keys.
    ///
    /// # Cancel safety
    ///
    /// The erasures that have begun continue.
    pub async fn erase_all<V, Summary>(
        &self,
        query: &Query<K, V, Summary>,
        mut progress: impl FnMut(u64) + Send,
    ) -> Result<u64, EraseError> {
        erase_all(&self.namespace, query.reader.clone()?, &mut progress).await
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
