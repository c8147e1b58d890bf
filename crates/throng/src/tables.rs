//! Maps that are read from memory.
//!
//! A [`SharedTable`] is kept in a [store](crate::store), and all nodes have it. A `Table`, with the feature
//! `store`, belongs to one node, and has its own file or none.
//!
//! The guides are `docs/data/shared-tables.md` and `docs/data/tables.md`.

#[doc(inline)]
pub use throng_durable::{
    ChangeFeed, SharedKey, SharedTable, SharedTableBuilder, SharedTableError, SharedValue, TableChange,
    TableLocation, TableSet, TableView,
};
#[cfg(feature = "store")]
#[doc(inline)]
pub use throng_store::{
    OpenError, Table, TableBuilder, TableKey, TableOptions, TableValue, Write, WriteError,
};
