//! Where a shared table can be built.

use std::ops::Deref;

use super::handle::WriterHandle;

/// Where a [`SharedTable`](crate::SharedTable) is stored: a [`Store`](crate::Store), or a `Database` of
/// `throng::sql`.
pub trait TableLocation {
    #[doc(hidden)]
    fn table_writer(&self) -> WriterHandle;
}

impl<T: Deref<Target: TableLocation>> TableLocation for T {
    fn table_writer(&self) -> WriterHandle {
        (**self).table_writer()
    }
}
