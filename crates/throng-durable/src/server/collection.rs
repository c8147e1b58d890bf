//! `Collection`: the declaration of a collection (U44).

use std::{any::TypeId, fmt, marker::PhantomData};

use super::{entries::decode_pair, index::Storable};
use crate::schema::{DeclaredCollection, Order};

/// An ordered map that each process of a [`Durable`](crate::Durable) has beside its state, of any size.
///
/// A process loads no items when it starts, and writes only those that change, in the commit of their
/// handler. Keys are what an [`Index`](crate::queries::Index) takes as values. An item has at most 768 KiB.
///
/// ```
/// use throng::{prelude::*, queries::{AnyCollection, Collection}};
///
/// struct Room(u64);
///
/// const LINES: Collection<Room, u64, String> = Collection::new("lines");
///
/// impl Persist for Room {
///     type State = u64;
///     const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&LINES];
///     fn state(&self) -> &u64 {
///         &self.0
///     }
/// }
///
/// #[server(durable = "chat.room")]
/// impl Room {
///     #[call]
///     fn say(&mut self, line: String, ctx: &mut Ctx<Self>) {
///         self.0 += 1;
///         ctx.collection(&LINES).insert(self.0, line);
///     }
///
///     #[call]
///     async fn latest(&self, ctx: &mut Ctx<Self>) -> Result<Vec<(u64, String)>, String> {
///         let page = ctx.collection(&LINES).range(..).rev().limit(50).page().await;
///         page.map(|page| page.rows).map_err(|error| error.to_string())
///     }
/// }
/// # impl GenServer for Room {
/// #     type Args = String;
/// #     async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> { Ok(Room(ctx.load().await?)) }
/// # }
/// ```
pub struct Collection<S, K, V> {
    pub(crate) name: &'static str,
    types: PhantomData<fn(S, K) -> V>,
}

/// A [`Collection`] of a server with any keys and items, for
/// [`Persist::COLLECTIONS`](crate::Persist::COLLECTIONS).
pub trait AnyCollection<S>: Sync {
    #[doc(hidden)]
    fn declaration(&self) -> DeclaredCollection;
}

impl<S, K, V> Collection<S, K, V> {
    /// Makes a collection. Its name has 1 to 64 bytes, and has to stay.
    pub const fn new(name: &'static str) -> Self {
        Collection { name, types: PhantomData }
    }
}

impl<S, K: Storable, V: Storable> AnyCollection<S> for Collection<S, K, V> {
    fn declaration(&self) -> DeclaredCollection {
        DeclaredCollection {
            name: self.name,
            order: Order::of::<K>(),

            types: TypeId::of::<(K, V)>(),
            decode: |key, item| decode_pair::<K, V>(key, item).map(drop),
            #[cfg(feature = "schema")]
            traced: [throng_schema::TracedType::of::<K>(), throng_schema::TracedType::of::<V>()],
        }
    }
}

impl<S, K, V> fmt::Debug for Collection<S, K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Collection").field(&self.name).finish()
    }
}
