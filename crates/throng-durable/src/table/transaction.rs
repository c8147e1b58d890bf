//! Transactions over several shared tables (U25).

use super::{SharedTableError, Step, TableSet, Tables};
use crate::store::Store;

impl Store {
    /// Reads and writes shared tables of this store in one serializable transaction.
    ///
    /// `code` gets a [view](crate::TableView) of each table. If it returns `Ok`, its writes are committed,
    /// and if it returns `Err`, none is. Either result is returned only when the store has confirmed that
    /// what `code` read was current.
    ///
    /// `code` runs on the copies in memory, in the store's writer, and runs again if another node wrote
    /// first. So it should be quick, and have no other effects. Each run sees all its tables as they were at
    /// one moment.
    ///
    /// ```
    /// # use throng_durable::{SharedTable, Store};
    /// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let store = Store::in_memory(&throng_runtime::Node::new("shop"));
    /// let stock: SharedTable<String, u32> = SharedTable::builder("stock").open(&store).await?;
    /// let orders: SharedTable<u64, String> = SharedTable::builder("orders").open(&store).await?;
    /// stock.put("tea".into(), 1).await?;
    ///
    /// let order = |number| {
    ///     store.transaction((&stock, &orders), move |(stock, orders)| {
    ///         orders.put(number, "tea".into());
    ///         let left = stock.get("tea").unwrap_or(0).checked_sub(1).ok_or("sold out")?;
    ///         stock.put("tea".into(), left);
    ///         Ok(left)
    ///     })
    /// };
    /// assert_eq!(order(1).await?, Ok(0));
    /// assert_eq!(order(2).await?, Err("sold out"));
    /// assert_eq!(orders.len(), 1);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// [`SharedTableError`]: a table was not opened on this store, the store is unavailable, or a write was
    /// refused. After [`Unconfirmed`](SharedTableError::Unconfirmed), all writes may have happened.
    ///
    /// # Panics
    ///
    /// If `code` panics. The tables stay as they were.
    ///
    /// # Cancel safety
    ///
    /// After the first poll, dropping the future does not stop the transaction.
    pub fn transaction<T: TableSet, R: Send + 'static, E: Send + 'static, F>(
        &self,
        tables: T,
        code: F,
    ) -> impl Future<Output = Result<Result<R, E>, SharedTableError>> + Send + use<T, R, E, F>
    where
        F: FnMut(&mut T::Views) -> Result<R, E> + Send + 'static,
    {
        let step = self.step(&tables, code, Result::is_ok);
        async { step?.write(Result::is_ok).await }
    }

    /// Reads shared tables of this store as they are at one moment, with all writes that any node has
    /// committed so far.
    ///
    /// It is a [`transaction`](Store::transaction) that cannot write.
    ///
    /// # Errors
    ///
    /// [`SharedTableError`]: a table was not opened on this store, or the store is unavailable.
    ///
    /// # Panics
    ///
    /// If `code` panics.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub fn read_tables<T: TableSet, R: Send + 'static, F>(
        &self,
        tables: T,
        code: F,
    ) -> impl Future<Output = Result<R, SharedTableError>> + Send + use<T, R, F>
    where
        F: FnMut(&T::Views) -> R + Send + 'static,
    {
        let step = self.step(&tables, without_writes(code), |_| false);
        async { step?.submit(|_| false).await.map_err(SharedTableError::of_read) }
    }

    /// Makes a step, if its tables are those of this store.
    pub(crate) fn step<T: TableSet, O: 'static>(
        &self,
        tables: &T,
        code: impl FnMut(&mut T::Views) -> O + Send + 'static,
        is_kept: fn(&O) -> bool,
    ) -> Result<Step<O>, SharedTableError> {
        Ok(Step::on(self.own_tables(tables)?, code, is_kept))
    }

    /// Checks that the tables are those of this store.
    pub(crate) fn own_tables<T: TableSet>(&self, set: &T) -> Result<Tables<T::Views>, SharedTableError> {
        let tables = Tables::of(set)?;
        let is_own = self.local::<super::RunningWriter>().is(&tables.writer);
        if is_own { Ok(tables) } else { Err(SharedTableError::OF_ANOTHER_STORE) }
    }
}

fn without_writes<T: 'static, R>(mut code: impl FnMut(&T) -> R) -> impl FnMut(&mut T) -> R {
    move |views| code(views)
}
