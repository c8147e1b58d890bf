//! The kinds of sources, and the requirements on items and keys.

use std::hash::Hash;

/// A flow that ends. Its first failure ends it, and it can have a result.
#[derive(Debug)]
pub enum Finite {}

/// A flow that runs until it is stopped. A failure affects only its item.
#[derive(Debug)]
pub enum Infinite {}

/// An infinite flow with an [`AckHandle`](crate::AckHandle) for each item.
#[derive(Debug)]
pub enum Acked {}

/// The kind of a flow's source: [`Finite`], [`Infinite`] or [`Acked`].
pub trait SourceKind: sealed::Sealed + Send + Sync + 'static {}

impl SourceKind for Finite {}
impl SourceKind for Infinite {}
impl SourceKind for Acked {}

/// [`Finite`]: required by the methods that need all items of a flow.
#[diagnostic::on_unimplemented(
    message = "this flow is infinite, so it never has all of its items",
    label = "needs a finite flow, but the source is `{Self}`",
    note = "fold or join it within windows: `.key_by(…).window(Window::tumbling(…))`",
    note = "end it with `.for_each(…)` or `.stream(…)`, also after a window"
)]
pub trait IsFinite: SourceKind {}

#[diagnostic::do_not_recommend]
impl IsFinite for Finite {}

/// A value that can pass between stages: every type that is `Send + 'static`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be an item of a flow, because it cannot be sent between threads",
    label = "not `Send`",
    note = "use `Arc` instead of `Rc`, and owned values instead of guards and pointers"
)]
pub trait Item: Send + 'static {}

#[diagnostic::do_not_recommend]
impl<T: Send + 'static> Item for T {}

/// A value by which items are grouped: every type that is `Eq + Hash + Clone + Send + 'static`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a key",
    label = "a key has to be `Eq + Hash + Clone + Send`",
    note = "derive these traits, or return another value: for a float, a rounded integer or `to_bits()`"
)]
pub trait Key: Eq + Hash + Clone + Send + 'static {}

#[diagnostic::do_not_recommend]
impl<K: Eq + Hash + Clone + Send + 'static> Key for K {}

pub(crate) mod sealed {
    /// The properties of a kind, as values.
    pub trait Sealed {
        const IS_FINITE: bool = false;
        const IS_ACKED: bool = false;
    }

    impl Sealed for super::Finite {
        const IS_FINITE: bool = true;
    }

    impl Sealed for super::Infinite {}

    impl Sealed for super::Acked {
        const IS_ACKED: bool = true;
    }
}
