//! Reads and writes encoded items.
//!
//! A read copies the pending writes first, and then asks the store. In the other order, a commit could end in
//! between, and its writes would be in neither.

use std::{any::TypeId, collections::BTreeMap, ops::Bound, sync::Arc};

use futures_util::future::BoxFuture;
use throng_runtime::__private::planted;

use crate::{
    cleanup::files,
    format::{Blob, ITEMS, encode_item},
    indexes::commit::ListWriter,
    process::{Changes, DurableError, OutputGate, PendingWrite},
    query::{EncodedPage, QueryError, Selection},
    store::{KEY_BYTES_MAX, KeyRange, PAGE_BYTES, StoreError},
};

/// A `Vec<u8>` takes up to two bytes for each byte, and 256 KiB of binary data have to fit.
const ITEM_BYTES_MAX: usize = 768 << 10;

/// The key of an item, and the item unless it is removed.
pub(crate) type EncodedWrite = (Vec<u8>, Option<Blob>);

#[derive(Clone)]
pub(crate) struct Access {
    pub(crate) gate: Arc<OutputGate>,
    pub(crate) name: &'static str,
    pub(crate) types: TypeId,
}

impl Access {
    pub(crate) fn write(&self, encode: &dyn Fn() -> Result<EncodedWrite, DurableError>) {
        self.gate.in_turn(|gate| {
            self.check().map_err(|reason| DurableError::unstorable("an item", reason))?;
            let (key, item) = encode()?;
            if let Some(item) = &item {
                DurableError::check_limit("the size of an item in bytes", item.len(), ITEM_BYTES_MAX)?;
                self.list().begin_generation(&gate.namespace);
                if let Some(links) = files::links(gate, &[], item) {
                    gate.join(links);
                }
            }
            let Some(prefix) = self.prefix() else { return Ok(()) };
            let mut write =
                PendingWrite::new(&ITEMS, [prefix, key].concat(), item.as_deref().map(encode_item));
            write.is_new = item.is_some() && planted!(gate.namespace.fault(), RemovalCancelsPut);
            gate.join(Changes { bytes: write.write.bytes(), writes: vec![write], ..Changes::default() });
            Ok(())
        });
    }

    pub(crate) async fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, QueryError> {
        self.check().map_err(QueryError::invalid)?;
        let key = self.prefix().map(|prefix| [&prefix, key].concat());
        let Some(key) = key.filter(|key| key.len() <= KEY_BYTES_MAX) else { return Ok(None) };
        let range = KeyRange { start: Bound::Included(key.clone()), end: Bound::Included(key.clone()) };
        let pending = self.gate.lock().session.pending_writes(&ITEMS, &range).pop_first();
        if let Some((_, item)) = pending {
            return Ok(item);
        }
        let entry = self.gate.namespace.store.get(&ITEMS, &key).await.map_err(|error| self.fail(error))?;
        Ok(entry.map(|entry| entry.value))
    }

    pub(super) fn page<'a>(
        &'a self,
        selection: &'a Selection,
    ) -> BoxFuture<'a, Result<EncodedPage, QueryError>> {
        Box::pin(async move {
            self.check().map_err(QueryError::invalid)?;
            let Some(prefix) = self.prefix() else {
                return selection.ranges(&[]).map(|_| EncodedPage::default());
            };
            let range = selection.ranges(&prefix)?.pop().expect("a range of items has one branch");
            let mut items = self.gate.lock().session.pending_writes(&ITEMS, &range);
            let is_copied_late = planted!(self.gate.namespace.fault(), PendingItemsCopiedLate);
            if is_copied_late {
                items.clear();
            }
            let added = self.add_stored(selection, range.clone(), &mut items).await;
            let may_have_more = added.map_err(|error| self.fail(error))?;
            if is_copied_late {
                items.extend(self.gate.lock().session.pending_writes(&ITEMS, &range));
            }
            let items = items.into_iter().filter_map(|(key, item)| Some((key, item?)));
            Ok(match selection.is_reversed {
                true => selection.to_page(&prefix, items.rev(), may_have_more),
                false => selection.to_page(&prefix, items, may_have_more),
            })
        })
    }

    /// Checks that the stored order gives the right items for these bounds.
    pub(super) fn check_order(&self, bounds: [&Bound<Vec<u8>>; 2]) -> Result<(), QueryError> {
        let mut declared = self.gate.namespace.server.collections.iter();
        let Some(collection) = declared.find(|known| known.name == self.name) else { return Ok(()) };
        let invalid =
            |unsorted| QueryError::invalid(format_args!("in the collection {:?}, {unsorted}", self.name));
        let fixed = collection.order.check_range(self.name, &[], bounds).map_err(invalid)?;
        collection.order.check_page(self.gate.namespace.node(), self.name, &fixed, None).map_err(invalid)
    }

    /// Adds stored items until those without a pending write fill a page. Returns whether more may follow.
    async fn add_stored(
        &self,
        selection: &Selection,
        mut range: KeyRange,
        items: &mut BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    ) -> Result<bool, StoreError> {
        let removals = items.values().filter(|item| item.is_none()).count();
        let mut limit = selection.limit + 1 + removals;
        let mut count = 0;
        let mut bytes = 0;
        while count <= selection.limit && bytes < PAGE_BYTES {
            let (entries, may_have_more) =
                selection.scan(&self.gate.namespace.store, &ITEMS, range.clone(), limit).await?;
            let last = entries.last().map(|entry| entry.key.clone());
            for entry in entries {
                let key_bytes = entry.key.len();
                if let Some(item) = items.entry(entry.key).or_insert(Some(entry.value)) {
                    count += 1;
                    bytes += key_bytes + item.len();
                }
                limit -= 1;
            }
            let Some(last) = last.filter(|_| may_have_more) else { return Ok(false) };
            range = if selection.is_reversed { range.before(last) } else { range.after(last) };
        }
        Ok(true)
    }

    fn check(&self) -> Result<(), String> {
        let namespace = &self.gate.namespace;
        if !namespace
            .server
            .collections
            .iter()
            .any(|known| (known.name, known.types) == (self.name, self.types))
        {
            return Err(format!(
                "the collection {:?} is not in the `COLLECTIONS` of {:?}",
                self.name, namespace.name
            ));
        }
        match self.gate.lock().session.encoded_state {
            Some(_) => Ok(()),
            None => Err("`init` has to call `ctx.load()` before it uses a collection".to_owned()),
        }
    }

    /// It is missing if the process has never had an item.
    fn prefix(&self) -> Option<Vec<u8>> {
        let generation = self.list().generation()?;
        Some(generation.collection_prefix(&self.gate.namespace.name, &self.gate.queue.key, self.name))
    }

    fn list(&self) -> &ListWriter {
        ListWriter::of(&self.gate).expect("a process with a declared collection has a list")
    }

    /// The message is handled again. Otherwise a passing failure could be stored as a reply.
    fn fail(&self, error: StoreError) -> QueryError {
        self.gate.fail(error.clone());
        error.into()
    }
}
