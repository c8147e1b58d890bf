//! `Index`: the declaration of an index (U35).

use std::{any::TypeId, fmt};

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::key;

use super::{
    entries::{Entries, decode_pair},
    persist::Persist,
};
use crate::{
    format::IndexId,
    process::DurableError,
    schema::{Declaration, Order},
};

/// A sorted list of the keys of a [`Durable`](crate::Durable), computed from their states.
///
/// Its function returns the *entries* of a state. Each has a value `V`, by which
/// [queries](crate::queries::Query) filter and sort, and a `Summary`, which they return. The entries are
/// committed with the state. A default state has none.
///
/// A value has booleans, numbers, strings, `SystemTime`s, `Duration`s, options, variants without data, and
/// tuples or newtypes of these, in at most 512 bytes. A summary has at most 1 KiB, and a state's entries at
/// most 512 KiB.
///
/// ```
/// use throng::{prelude::*, queries::{AnyIndex, Index}, store::Store};
///
/// struct Cart(Vec<String>);
///
/// const BY_ITEM: Index<Cart, String, usize> = Index::new("by_item", |items: &Vec<String>| {
///     items.iter().map(|item| (item.clone(), items.len())).collect()
/// });
///
/// impl Persist for Cart {
///     type State = Vec<String>;
///     const INDEXES: &[&dyn AnyIndex<Self>] = &[&BY_ITEM];
///     fn state(&self) -> &Self::State {
///         &self.0
///     }
/// }
/// # impl GenServer for Cart {
/// #     type Args = String;
/// #     async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> { Ok(Cart(ctx.load().await?)) }
/// # }
/// # #[server(durable = "shop.cart")]
/// # impl Cart { #[call] fn add(&mut self, item: String) { self.0.push(item) } }
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = Node::new("shop");
/// # let carts = Durable::<Cart>::new("carts", &Store::in_memory(&node));
/// # node.start(&carts).await?;
///
/// carts.via("alice".into()).add("tea".into()).await?;
/// let page = carts.query(&BY_ITEM).eq("tea").page().await?;
/// assert_eq!((page.rows[0].key.as_str(), page.rows[0].summary), ("alice", 1));
/// # Ok(()) }
/// ```
pub struct Index<S: Persist, V, Summary = (), K = ()> {
    name: &'static str,
    version: u32,
    is_unique: bool,
    entries: EntriesOf<K, S::State, (V, Summary)>,
}

enum EntriesOf<K, State, Entry> {
    State(fn(&State) -> Vec<Entry>),
    KeyAndState(fn(&K, &State) -> Vec<Entry>),
}

/// An [`Index`] of a server with any value and summary, for [`Persist::INDEXES`].
pub trait AnyIndex<S: Persist>: Sync {
    #[doc(hidden)]
    fn name(&self) -> &'static str;

    #[doc(hidden)]
    fn declaration(&self) -> Declaration;

    #[doc(hidden)]
    fn add_entries(&self, key: &str, state: &S::State, entries: &mut Entries) -> Result<(), DurableError>;
}

/// A value or a summary of an index, or a key or an item of a collection: every type with these traits.
pub trait Storable: Serialize + DeserializeOwned + Send + 'static {}

impl<T: Serialize + DeserializeOwned + Send + 'static> Storable for T {}

impl<S: Persist, V, Summary> Index<S, V, Summary> {
    /// Makes an index. Its name has 1 to 64 bytes, and its function has to be pure.
    ///
    /// If the function returns a value twice for one state, the first entry counts.
    pub const fn new(name: &'static str, entries: fn(&S::State) -> Vec<(V, Summary)>) -> Self {
        Index { name, version: 1, is_unique: false, entries: EntriesOf::State(entries) }
    }
}

impl<S: Persist, V, Summary, K> Index<S, V, Summary, K> {
    /// As [`new`](Index::new), with a function that also gets the key of the state. `K` is the type of the
    /// `Durable`'s keys.
    #[allow(clippy::type_complexity, reason = "an alias would hide the signature from the reader")]
    pub const fn with_key(name: &'static str, entries: fn(&K, &S::State) -> Vec<(V, Summary)>) -> Self {
        Index { name, version: 1, is_unique: false, entries: EntriesOf::KeyAndState(entries) }
    }

    /// Lets at most one key have each value. A handler that adds a taken value changes nothing, and fails
    /// with [`DurableError::Duplicate`].
    #[must_use]
    pub const fn unique(self) -> Self {
        Index { is_unique: true, ..self }
    }

    /// Sets the version. Raise it when the function's results change, so that the index is built again.
    /// Default: 1.
    #[must_use]
    pub const fn version(self, version: u32) -> Self {
        Index { version, ..self }
    }

    pub(crate) fn id(&self) -> IndexId {
        IndexId { name: self.name.into(), version: self.version, is_unique: self.is_unique }
    }
}

impl<S: Persist, V: Storable, Summary: Storable, K: Storable> AnyIndex<S> for Index<S, V, Summary, K> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn declaration(&self) -> Declaration {
        Declaration {
            id: self.id(),
            order: Order::of::<V>(),

            key_type: matches!(self.entries, EntriesOf::KeyAndState(_)).then(TypeId::of::<K>),
            types: TypeId::of::<(V, Summary)>(),
            decode: |value, summary| decode_pair::<V, Summary>(value, summary).map(drop),
            check_prefix: throng_codec::ordered::check_prefix::<V>,
            check_string_follows: throng_codec::ordered::check_string_follows::<V>,
            #[cfg(feature = "schema")]
            traced: [throng_schema::TracedType::of::<V>(), throng_schema::TracedType::of::<Summary>()],
        }
    }

    fn add_entries(&self, key: &str, state: &S::State, entries: &mut Entries) -> Result<(), DurableError> {
        let computed = match self.entries {
            EntriesOf::State(of) => of(state),
            EntriesOf::KeyAndState(of) => of(
                &key::decode(key).map_err(|cause| DurableError::unstorable("an index entry", cause))?,
                state,
            ),
        };
        computed.iter().try_for_each(|(value, summary)| entries.add(&self.id(), value, summary))
    }
}

impl<S: Persist, V, Summary, K> fmt::Debug for Index<S, V, Summary, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Index")
            .field("name", &self.name)
            .field("version", &self.version)
            .finish_non_exhaustive()
    }
}
