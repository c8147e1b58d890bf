//! Tables that follow from types: `#[derive(Table)]` (U121).

mod column;
mod description;
mod layout;
mod row_check;
#[cfg(test)]
mod tests;

pub(crate) use self::layout::{Layout, Owner};
pub use self::{
    column::{Column, ColumnOf, ForeignColumn, KeyColumns, enum_type},
    description::{Table, TableDescription, Values},
    row_check::RowCheck,
};
