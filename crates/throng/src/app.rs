//! One builder for an application: begin with [`App`].
//!
//! The guide is `docs/app.md`.

#[doc(inline)]
pub use throng_app::{App, AppError, Config, DurablePart, Part, PartCtx, Parts};
#[doc(inline)]
pub use throng_macros::{Part, durable};
