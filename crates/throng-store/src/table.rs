//! `Table`: the public handle.

use std::{
    borrow::Borrow,
    fmt,
    hash::Hash,
    sync::{Arc, Weak},
};

use throng_runtime::__private::contain;
use tokio::task::spawn_blocking;

use crate::{
    bounds::{TableKey, TableValue},
    builder::TableBuilder,
    entries::Entries,
    error::WriteError,
    node_tables::{NameSlot, close},
    write::Write,
};

/// A map that all processes of a node can use, with an optional copy on disk. Clones are the same table.
///
/// It belongs to its node, so a crash of a process loses nothing. Reads take no lock. Writes change the
/// memory at once, and a disk that keeps up within 100 ms; awaiting a [`Write`] waits for that.
///
/// ```
/// # use throng_runtime::Node;
/// # use throng_store::Table;
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("shop");
/// let carts: Table<String, Vec<u32>> = Table::builder("carts").open(&node).await?;
/// carts.update("alice".into(), |cart| cart.get_or_insert_default().push(7));
/// carts.put("bob".into(), vec![1, 2]).await?;
/// assert_eq!(carts.get("alice"), Some(vec![7]));
/// # Ok(()) }
/// ```
pub struct Table<K, V>(pub(crate) Arc<Entries<K, V>>, pub(crate) Weak<NameSlot>);

impl<K: TableKey, V: TableValue> Table<K, V> {
    /// Begins to describe the table of this name.
    pub fn builder(name: impl Into<Arc<str>>) -> TableBuilder<K, V> {
        TableBuilder::new(name.into())
    }

    /// Returns a copy of the value of a key.
    #[inline]
    pub fn get<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.0.read(key, V::clone)
    }

    /// Calls `f` with the value of a key, without copying it. Writes meanwhile do not change what it sees.
    #[inline]
    pub fn read<Q: Eq + Hash + ?Sized, R>(&self, key: &Q, f: impl FnOnce(&V) -> R) -> Option<R>
    where
        K: Borrow<Q>,
    {
        self.0.read(key, f)
    }

    /// Calls `f` with each entry, in no particular order. It may or may not see writes that happen meanwhile.
    pub fn for_each(&self, f: impl FnMut(&K, &V)) {
        self.0.for_each(f);
    }

    /// The number of entries, including expired ones until the next sweep.
    pub fn len(&self) -> usize {
        self.0.state.entries.used()
    }

    /// Whether [`len`](Table::len) is zero.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Sets the value of a key.
    pub fn put(&self, key: K, value: V) -> Write {
        Write::new(&self.0.state.name, self.0.write(key, |_| (Some(value), ())))
    }

    /// Changes, adds or removes the value of a key, atomically. The result is that of `change`.
    ///
    /// `change` runs once, with a copy of the value, and delays other writes meanwhile. If it panics, or the
    /// write is refused, the table stays as it was.
    ///
    /// # Panics
    ///
    /// If `change` writes to any table. It may read.
    pub fn update<R>(&self, key: K, change: impl FnOnce(&mut Option<V>) -> R) -> Write<R> {
        let written = self.0.write(key, |old| {
            let mut value = old.cloned();
            let result = change(&mut value);
            (value, result)
        });
        Write::new(&self.0.state.name, written)
    }

    /// Removes a key. The result is its value.
    pub fn remove<Q: ToOwned<Owned = K> + ?Sized>(&self, key: &Q) -> Write<Option<V>> {
        self.update(key.to_owned(), Option::take)
    }

    /// Waits until all earlier writes are on disk.
    ///
    /// # Errors
    ///
    /// [`WriteError::NotSynced`] if the disk fails, and [`WriteError::Closed`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn sync(&self) -> Result<(), WriteError> {
        let Some(writer) = &self.0.state.writer else { return Ok(()) };
        writer.next_commit()?.wait().await
    }

    /// Writes what remains to disk, and frees the file and the name. Its clones can still be read, but not
    /// written.
    ///
    /// # Errors
    ///
    /// [`WriteError::NotSynced`] if the last writes did not reach the disk.
    ///
    /// # Cancel safety
    ///
    /// After its first poll, dropping the future only stops waiting.
    pub async fn close(&self) -> Result<(), WriteError> {
        let Self(entries, slot) = self.clone();
        let sweep_and_close = move || {
            if entries.state.writer.is_some() {
                // The wall clock may have been corrected since the last sweep.
                contain("removing the expired entries of a table", || entries.sweep());
            }
            close(&entries.state, &slot)
        };
        spawn_blocking(sweep_and_close)
            .await
            .unwrap_or_else(|error| Err(WriteError::NotSynced(error.to_string())))
    }
}

impl<K, V> Clone for Table<K, V> {
    fn clone(&self) -> Self {
        Self(self.0.clone(), self.1.clone())
    }
}

impl<K, V> fmt::Debug for Table<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Table").field("name", &self.0.state.name).finish_non_exhaustive()
    }
}
