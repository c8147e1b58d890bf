//! The references in records and items (U119).

use std::{
    collections::{BTreeSet, HashSet},
    marker::PhantomData,
};

use throng_codec::stored;

use super::id::Id;
use crate::{
    format::{
        Blob,
        references::{CheckedItem, Reference, ReferenceField, Row, Target},
    },
    server::{Storable, decode_pair, encode_checked},
};

/// What an [`Id`] in a record or an item can refer to: a record whose key is an `Id`, or an account.
#[diagnostic::on_unimplemented(
    message = "an `Id<{Self}>` cannot be a reference",
    note = "a reference needs a type with `#[derive(Record)]` and without the option `key`, or \
            `throng::accounts::Account`"
)]
pub trait Referable: 'static {
    /// The name of these records in the store.
    const STORED_AS: &'static str;

    #[doc(hidden)]
    fn row_of_state(_version: u32, _state: &[u8]) -> Result<Row, String> {
        Ok(Row::default())
    }
}

/// A value in a record's collection, which may refer to records. `#[derive(Item)]` implements it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be an item of a record's collection",
    note = "add `#[derive(Item)]` to it, or wrap it in a struct that has this derive"
)]
pub trait Item {
    #[doc(hidden)]
    const REFERENCES: &'static [ReferenceField] = &[];

    #[doc(hidden)]
    fn references(&self, _found: &mut Vec<Reference>) {}

    #[doc(hidden)]
    fn clear_references(&mut self, _missing: &BTreeSet<Target>) {}

    #[doc(hidden)]
    fn row(&self) -> Row {
        Row::default()
    }
}

/// The row of a type without `#[derive(Table)]`. That derive adds an inherent function of this name, which
/// the compiler prefers.
pub trait NoTable {
    /// It has no tenant, and each value fits.
    fn __row(&self) -> Row {
        Row::default()
    }
}

impl<T: Item> NoTable for T {}

macro_rules! without_references {
    ($($type:ty),*) => {$(impl Item for $type {})*};
}

without_references!((), bool, i8, i16, i32, i64, u8, u16, u32, u64, usize, f32, f64, String, Vec<u8>);

/// The type of a field that has `on_delete`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no reference, so it cannot have `on_delete`",
    note = "a reference is an `Id<T>`, or an `Option`, a `Vec` or a set of those",
    note = "keep the ids in such a field, or leave them after a deletion with `on_delete = keep`"
)]
pub trait Ids {
    /// The type of the records.
    type Target: Referable;

    /// Calls a function for each id.
    fn each(&self, visit: &mut dyn FnMut(&str));
}

/// The type of a field that has `on_delete = clear`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be cleared",
    note = "make the field an `Option<{Self}>`, or write `on_delete = delete`"
)]
pub trait Clear: Ids {
    /// Removes the ids that are missing.
    fn remove_ids(&mut self, is_missing: &dyn Fn(&str) -> bool);
}

impl<T: Referable> Ids for Id<T> {
    type Target = T;

    fn each(&self, visit: &mut dyn FnMut(&str)) {
        visit(self.as_str());
    }
}

macro_rules! many_ids {
    ($($container:ident),*) => {$(
        impl<T: Referable> Ids for $container<Id<T>> {
            type Target = T;

            fn each(&self, visit: &mut dyn FnMut(&str)) {
                for id in self.iter() {
                    visit(id.as_str());
                }
            }
        }
    )*};
}

many_ids!(Option, Vec, BTreeSet, HashSet);

impl<T: Referable> Clear for Option<Id<T>> {
    fn remove_ids(&mut self, is_missing: &dyn Fn(&str) -> bool) {
        self.take_if(|id| is_missing(id.as_str()));
    }
}

macro_rules! cleared_lists {
    ($($container:ident),*) => {$(
        impl<T: Referable> Clear for $container<Id<T>> {
            fn remove_ids(&mut self, is_missing: &dyn Fn(&str) -> bool) {
                self.retain(|id| !is_missing(id.as_str()));
            }
        }
    )*};
}

cleared_lists!(Vec, BTreeSet, HashSet);

/// Tells whether a type is [`Ids`]. The compiler prefers the inherent constant.
#[derive(Debug)]
pub struct FieldOf<F>(PhantomData<F>);

impl<F: Ids> FieldOf<F> {
    /// It has ids.
    pub const HAS_IDS: bool = true;
}

/// The constant of each other [`FieldOf`].
pub trait HasNoIds {
    /// It has no ids.
    const HAS_IDS: bool = false;
}

impl<F> HasNoIds for FieldOf<F> {}

/// Declares a field.
pub const fn reference_field<F: Ids>(name: &'static str, deletes: bool) -> ReferenceField {
    ReferenceField { name, target: F::Target::STORED_AS, deletes, row_of_target: F::Target::row_of_state }
}

/// Adds the references of one field.
pub fn add_references<F: Ids>(field: ReferenceField, ids: &F, found: &mut Vec<Reference>) {
    ids.each(&mut |id| found.push(Reference { field, target: (field.target.to_owned(), id.to_owned()) }));
}

/// Removes the missing targets from one field.
pub fn clear<F: Clear>(ids: &mut F, missing: &BTreeSet<Target>) {
    ids.remove_ids(&|id| missing.contains(&(F::Target::STORED_AS.to_owned(), id.to_owned())));
}

/// Returns the references of an encoded key and its item.
///
/// # Errors
///
/// Why they cannot be decoded.
pub fn find_in_item<K: Storable, V: Storable + Item>(
    key: &[u8],
    item: &[u8],
    of_key: fn(&K, &mut Vec<Reference>),
) -> Result<Vec<Reference>, String> {
    let (key, item) = decode_pair::<K, V>(key, item)?;
    Ok(references_of(&key, &item, of_key))
}

/// Returns all that is checked before an encoded key and its item are saved.
///
/// # Errors
///
/// Why they cannot be decoded.
pub fn check_item<K: Storable, V: Storable + Item>(
    key: &[u8],
    item: &[u8],
    of_key: fn(&K, &mut Vec<Reference>),
) -> Result<CheckedItem, String> {
    let (key, item) = decode_pair::<K, V>(key, item)?;
    let references = references_of(&key, &item, of_key);
    // A key without JSON has no column either.
    Ok(CheckedItem { key: serde_json::to_value(key).unwrap_or_default(), references, row: item.row() })
}

fn references_of<K>(key: &K, item: &impl Item, of_key: fn(&K, &mut Vec<Reference>)) -> Vec<Reference> {
    let mut found = Vec::new();
    of_key(key, &mut found);
    item.references(&mut found);
    found
}

/// Returns an encoded item without its references to missing targets.
///
/// # Errors
///
/// Why it cannot be decoded or encoded.
pub fn clear_in_item<V: Storable + Item>(item: &[u8], missing: &BTreeSet<Target>) -> Result<Blob, String> {
    let mut item: V = stored::decode(item).map_err(|error| error.to_string())?;
    item.clear_references(missing);
    encode_checked("an item", &item).map_err(|error| error.to_string())
}
