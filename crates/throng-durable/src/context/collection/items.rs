//! A collection as the running handler sees it.

use std::{any::TypeId, borrow::Borrow, fmt, marker::PhantomData, ops::RangeBounds, sync::Arc};

use serde::Serialize;

use super::access::Access;
use crate::{
    format::{decode_item, json},
    process::OutputGate,
    query::{
        Cursor, Page, QueryError, Selection, UnreadableRow, encode_bound, encode_parts, warn_of_cut_page,
    },
    server::{Collection, Storable, decode_pair, encode_checked, encode_ordered},
};

/// The items of a process's [`Collection`], from [`DurableCtx::collection`](crate::DurableCtx::collection).
///
/// Reads see all earlier writes of the process. A write that cannot be stored makes the handler fail when it
/// returns. One handler writes at most 1 MiB.
pub struct Items<'a, K, V> {
    access: Access,
    /// It borrows the context, so that no task uses it during another handler.
    types: PhantomData<&'a fn(K) -> V>,
}

/// Selects items by their keys, from [`Items::range`].
#[must_use = "a range does nothing until `page`"]
pub struct ItemRange<'a, K, V> {
    items: Items<'a, K, V>,
    selection: Selection,
    /// Whether the application has set a limit or a cursor.
    is_paged: bool,
    mistake: Option<QueryError>,
}

impl<'a, K: Storable, V: Storable> Items<'a, K, V> {
    pub(crate) fn new<S>(gate: Arc<OutputGate>, collection: &Collection<S, K, V>) -> Self {
        Items {
            access: Access { gate, name: collection.name, types: TypeId::of::<(K, V)>() },
            types: PhantomData,
        }
    }

    /// Sets the item of a key.
    pub fn insert(&self, key: K, item: V) {
        self.access.write(&|| {
            let key = encode_ordered("an item", self.access.name, &key)?;
            Ok((key, Some(encode_checked("an item", &item)?)))
        });
    }

    /// Removes the item of a key, if there is one.
    pub fn remove<Q: ToOwned<Owned = K> + ?Sized>(&self, key: &Q) {
        self.access.write(&|| Ok((encode_ordered("an item", self.access.name, &key.to_owned())?, None)));
    }

    /// Reads the item of a key.
    ///
    /// # Errors
    ///
    /// [`QueryError`]: the collection is not declared, the item is unreadable, or the store fails. After an
    /// error of the store the handler counts for nothing, whatever it returns: a call, a timer or a posted
    /// message is handled again, and a cast is lost.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub fn get<Q: Serialize + ?Sized>(
        &self,
        key: &Q,
    ) -> impl Future<Output = Result<Option<V>, QueryError>> + Send + use<'a, K, V, Q>
    where
        K: Borrow<Q>,
    {
        let key = encode_parts(key);
        let access = self.access.clone();
        async move {
            let key = key?;
            let Some(stored) = access.get(&key).await? else { return Ok(None) };
            let (_, item) = decode::<K, V>(&key, &stored).map_err(QueryError::Unreadable)?;
            Ok(Some(item))
        }
    }

    /// Selects the items in a range of keys, such as `..` or `..before`.
    pub fn range(&self, range: impl RangeBounds<K>) -> ItemRange<'a, K, V> {
        let mut selection = Selection::new(self.access.name);
        let mistake = match (encode_bound(range.start_bound()), encode_bound(range.end_bound())) {
            (Ok(start), Ok(end)) => {
                let order = self.access.check_order([&start, &end]);
                selection.limit_to(start, end);
                order.err()
            }
            (Err(error), _) | (_, Err(error)) => Some(error),
        };
        let items = Items { access: self.access.clone(), types: PhantomData };
        ItemRange { items, selection, is_paged: false, mistake }
    }
}

impl<K: Storable, V: Storable> ItemRange<'_, K, V> {
    /// Reverses the order.
    pub fn rev(mut self) -> Self {
        self.selection.is_reversed ^= true;
        self
    }

    /// Sets the items of a page: 1 to 1,000. Default: 100.
    pub fn limit(mut self, items: usize) -> Self {
        self.selection.limit = items;
        self.is_paged = true;
        self
    }

    /// Continues after the page that had this [cursor](Page::next). With `None`, it begins with the first
    /// page.
    pub fn after(mut self, cursor: impl Into<Option<Cursor>>) -> Self {
        self.selection.after = cursor.into().unwrap_or_default();
        self.is_paged = true;
        self
    }

    /// Reads a page of keys with their items.
    ///
    /// # Errors
    ///
    /// As [`Items::get`], and for an invalid limit or cursor. Unreadable items are listed in the page.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn page(&self) -> Result<Page<(K, V)>, QueryError> {
        self.mistake.clone().map_or(Ok(()), Err)?;
        let access = &self.items.access;
        let page = access.page(&self.selection).await?;
        if !self.is_paged && page.next.is_some() {
            warn_of_cut_page(access.gate.namespace.node(), access.name, "limit");
        }
        Ok(page.decode(decode))
    }
}

fn decode<K: Storable, V: Storable>(key: &[u8], stored: &[u8]) -> Result<(K, V), UnreadableRow> {
    let pair = decode_item(stored).and_then(|item| decode_pair(key, item));
    pair.map_err(|cause| UnreadableRow { key: json::of_parts(key).to_string(), cause })
}

impl<K, V> fmt::Debug for Items<'_, K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Items").field(&self.access.name).finish()
    }
}

impl<K, V> fmt::Debug for ItemRange<'_, K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ItemRange").field(&self.items.access.name).finish()
    }
}
