//! `Records`: the handle of the records of one type.

use std::{fmt, marker::PhantomData};

use serde::Serialize;
use throng_runtime::{ChildSpec, IntoChild};

use super::{
    create::Create,
    id::Id,
    id_source::new_id,
    messages::{Delete, Get, Insert},
    record::Record,
    server::RecordServer,
};
use crate::{
    calls::{DurableAddress, DurableCall, DurableVia},
    distribution::Hosts,
    erasure::EraseError,
    host::{Durable, DurableHost},
    process::DurableOptions,
    query::{QueryError, Watch},
    server::{Index, Storable},
    store::Store,
};

/// The records of one type, by key. Cloning gives another handle.
///
/// Each record is a [durable process](Durable): its methods run one at a time, and a reply means that their
/// changes are saved. A call to a record that does not exist fails with
/// [`NotFound`](crate::DurableError::NotFound), which a route or a view answers with 404.
///
/// ```
/// use serde::{Deserialize, Serialize};
/// use throng::{prelude::*, records::{Record, Records, methods}, store::Store};
///
/// #[derive(Clone, Serialize, Deserialize, Record)]
/// #[record("articles")]
/// struct Article {
///     #[record(unique)]
///     slug: String,
///     views: u64,
/// }
///
/// #[methods]
/// impl Article {
///     #[call]
///     fn view(&mut self) -> u64 {
///         self.views += 1;
///         self.views
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("blog");
/// let articles = Records::<Article>::new(&Store::in_memory(&node)); // or a field of an `App`'s services
/// node.start(&articles).await?;
///
/// let id = articles.create(Article { slug: "hello".into(), views: 0 }).await?;
/// assert_eq!(articles.via(id).view().await?, 1);
/// assert_eq!(articles.find(&Article::BY_SLUG, "hello").await?, Some(id));
///
/// articles.delete(id).await?;
/// assert!(articles.get(id).await.is_err());
/// # Ok(()) }
/// ```
pub struct Records<T: Record> {
    durable: Durable<RecordServer<T>>,
}

impl<T: Record> Records<T> {
    /// Makes the handle, for a program without an `App`. `&Records` is a child for the supervision tree,
    /// after its store.
    pub fn new(store: &Store) -> Self {
        // A read saves no migrated record, so a faulty migration can still be rolled back.
        let options = DurableOptions::default().with(|options| options.lazy_migration = true);
        Records { durable: T::configure(Durable::new(T::NAME, store).options(options)) }
    }

    /// As [`Durable::distributed`], for a program without an `App`.
    ///
    /// # Panics
    ///
    /// If the records run, or are already distributed.
    #[must_use]
    pub fn distributed(self, cluster: &impl Hosts) -> Self {
        Records { durable: self.durable.distributed(cluster) }
    }

    /// Creates the record of a key that the application chooses, also if an earlier one was deleted.
    ///
    /// The call fails with [`AlreadyExists`](crate::DurableError::AlreadyExists) if the key has a record.
    ///
    /// # Cancel safety
    ///
    /// Dropping the call stops waiting: the record may still be created.
    pub fn create_at(&self, key: T::Key, record: T) -> DurableCall<RecordServer<T>, Insert<T>> {
        self.via(key).call(Insert { record })
    }

    /// Reads a record. It shows all calls that were answered before.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub fn get(&self, key: T::Key) -> DurableCall<RecordServer<T>, Get<T>> {
        self.via(key).call(Get(PhantomData))
    }

    /// The address of a record, which has the calls and casts of its `#[methods]`.
    pub fn via(&self, key: T::Key) -> DurableVia<RecordServer<T>> {
        self.durable.via(key)
    }

    /// Deletes a record with its items and timers, as `ctx.delete()` does in a method.
    ///
    /// What refers to the record is deleted or cleared soon after the reply, also after a crash.
    ///
    /// # Cancel safety
    ///
    /// Dropping the call stops waiting: the record may still be deleted.
    pub fn delete(&self, key: T::Key) -> DurableCall<RecordServer<T>, Delete> {
        self.via(key).call(Delete)
    }

    /// [Erases](Durable::erase) a record, and all records that depend on it. It returns when they are gone,
    /// and when all other references are cleared.
    ///
    /// # Errors
    ///
    /// The erasure has not finished. It continues by itself, and a repeat waits for it again.
    ///
    /// # Cancel safety
    ///
    /// An erasure that has begun continues, also after a crash.
    pub fn erase(&self, key: T::Key) -> impl Future<Output = Result<(), EraseError>> + Send + use<T> {
        self.durable.erase(&key)
    }

    /// The key of the record that has a unique value. A field `slug` has the index `BY_SLUG`.
    ///
    /// # Errors
    ///
    /// The value has another type than the field, the index is still building, or the store fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn find<V: Storable>(
        &self,
        unique: &Index<RecordServer<T>, V>,
        value: impl Serialize,
    ) -> Result<Option<T::Key>, QueryError> {
        let query = self.durable.query(unique).eq(value).limit(2);
        let mut page = query.page().await?;
        if let Some(unreadable) = page.unreadable.pop() {
            return Err(QueryError::Unreadable(unreadable));
        }
        if page.rows.len() > 1 {
            return Err(QueryError::invalid("several records match; give a value for each unique field"));
        }
        Ok(page.rows.pop().map(|row| row.key))
    }

    /// Follows a record, which is `None` while it does not exist.
    pub fn watch(&self, key: T::Key) -> Watch<Option<T>> {
        self.durable.watch(&key).map_results(Option::flatten)
    }

    /// Their durable processes, for indexes, exports and the handwritten tables of a mirror.
    pub fn durable(&self) -> &Durable<RecordServer<T>> {
        &self.durable
    }
}

impl<T: Record<Key = Id<T>>> Records<T> {
    /// Creates a record with a new id, and returns that id.
    pub fn create(&self, record: T) -> Create<T> {
        Create::new(self.clone(), record)
    }

    /// An id that no record has, for a method that creates its record. It is higher than this node's earlier
    /// ids.
    pub fn new_id(&self) -> Id<T> {
        new_id(self.durable.namespace.node(), 0)
    }
}

impl<T: Record> IntoChild for &Records<T> {
    type Server = DurableHost;

    fn into_child(self) -> ChildSpec<DurableHost> {
        (&self.durable).into_child()
    }
}

impl<T: Record> Clone for Records<T> {
    fn clone(&self) -> Self {
        Records { durable: self.durable.clone() }
    }
}

impl<T: Record> fmt::Debug for Records<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Records").field(&T::NAME).finish()
    }
}
