//! Records: the things that an application creates, changes, relates and deletes. Begin with [`Records`].
//!
//! The guide is `docs/data/model.md`.

#[doc(hidden)]
pub use throng_durable::records::__private;
#[doc(inline)]
pub use throng_durable::records::{
    Create, FieldError, Id, InvalidId, Item, Record, RecordServer, Records, Referable, WithId,
};
#[doc(inline)]
pub use throng_macros::{Item, Record, methods};
