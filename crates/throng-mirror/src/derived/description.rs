//! `Table`: what the derive says of a type.

use std::fmt;

use serde::Serialize;

use super::column::Column;
use crate::datum::Datum;

/// A record or an item whose table follows from its fields. `#[derive(Table)]` implements it.
///
/// The example is at [`MirrorBuilder::records`](crate::MirrorBuilder::records).
#[diagnostic::on_unimplemented(
    message = "`{Self}` has no table",
    note = "add `#[derive(Table)]` to it, from `throng::mirror`"
)]
pub trait Table {
    /// Whether a field has an id.
    #[doc(hidden)]
    const HAS_IDS: bool = false;

    #[doc(hidden)]
    fn describe(table: &mut TableDescription);

    /// Adds a value for each described column, in their order.
    #[doc(hidden)]
    fn values(&self, values: &mut Values);
}

/// The columns and options of a table. A column is a name and an SQL type.
#[derive(Debug, Default)]
pub struct TableDescription {
    pub(super) name: Option<&'static str>,
    pub(super) key: Option<&'static [&'static str]>,
    pub(super) columns: Vec<(&'static str, String)>,
    pub(super) tenants: Vec<&'static str>,
    pub(super) indexes: Vec<&'static [&'static str]>,
    /// The indexed lists, each with the type of its elements.
    pub(super) lists: Vec<(&'static str, String)>,
    /// The fields that refer to records, each with the name of those.
    pub(super) references: Vec<(&'static str, &'static str)>,
    /// Those that may refer to the records of other tenants.
    pub(super) shared_references: Vec<&'static str>,
    pub(super) is_shared: bool,
}

/// The values of one row.
#[derive(Default)]
pub struct Values(pub(super) Vec<Result<Datum, String>>);

impl TableDescription {
    pub(super) fn of<T: Table>() -> TableDescription {
        let mut description = TableDescription::default();
        T::describe(&mut description);
        description
    }

    /// Sets the name of the table.
    pub fn name(&mut self, name: &'static str) {
        self.name = Some(name);
    }

    /// Names the columns of the key.
    pub fn key(&mut self, names: &'static [&'static str]) {
        self.key = Some(names);
    }

    /// Adds a column.
    pub fn column(&mut self, name: &'static str, sql_type: String) {
        self.columns.push((name, sql_type));
    }

    /// Marks the tenant's column.
    pub fn tenant(&mut self, name: &'static str) {
        self.tenants.push(name);
    }

    /// Notes a field that refers to records.
    pub fn reference(&mut self, name: &'static str, target: &'static str) {
        self.references.push((name, target));
    }

    /// Lets a field refer to the records of other tenants.
    pub fn shared_reference(&mut self, name: &'static str) {
        self.shared_references.push(name);
    }

    /// Lets all tenants see its rows, although they belong to records of tenants.
    pub fn shared(&mut self) {
        self.is_shared = true;
    }

    /// Adds an index.
    pub fn index(&mut self, names: &'static [&'static str]) {
        self.indexes.push(names);
    }

    /// Adds a table with a row for each element of a column's list.
    pub fn list(&mut self, name: &'static str, element_type: String) {
        self.lists.push((name, element_type));
    }
}

impl Values {
    /// Adds the value of the next column.
    pub fn add<T: Serialize>(&mut self, value: &T) {
        self.0.push(Datum::of(value));
    }
}

impl fmt::Debug for Values {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Values").finish_non_exhaustive()
    }
}

/// An item that is only its key.
#[diagnostic::do_not_recommend]
impl Table for () {
    fn describe(_: &mut TableDescription) {}

    fn values(&self, _: &mut Values) {}
}

macro_rules! single_values {
    ($($type:ty),*) => {$(
        /// Its column is `value`.
        #[diagnostic::do_not_recommend]
        impl Table for $type {
            fn describe(table: &mut TableDescription) {
                table.column("value", Self::sql_type());
            }

            fn values(&self, values: &mut Values) {
                values.add(self);
            }
        }
    )*};
}

single_values!(String, bool, i32, i64, u32, u64, f64);
