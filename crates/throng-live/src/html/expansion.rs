//! The items that the expansion of `html!` uses. They are no part of the public API.

use std::marker::PhantomData;

pub use throng_live_macros::template;

use super::Html;
pub use super::attribute::spread;
pub use super::tree::Template;
use super::tree::Tree;
pub use super::value::value;
use crate::Js;
use crate::event::{self, Binding};
pub use crate::stream::PendingRows;

/// An [`Html`] that is being rendered.
#[derive(Debug)]
pub struct Builder<E> {
    pub tree: Tree,
    events: PhantomData<fn() -> E>,
}

impl<E> Builder<E> {
    /// Writes the value of an `on:` attribute.
    pub fn event<Kind>(&mut self, binding: impl Binding<E, Kind>) {
        self.tree.binding(&event::binding::<E, Kind>(binding));
    }

    /// As [`Builder::event`], for an attribute that takes only commands.
    pub fn commands<Kind>(&mut self, binding: impl Binding<E, Kind>) {
        self.event::<Js>(binding.append_to(Js::new()));
    }

    pub fn finish(self) -> Html<E> {
        Html::new(self.tree)
    }
}

impl<E> Default for Builder<E> {
    fn default() -> Self {
        Builder { tree: Tree::default(), events: PhantomData }
    }
}
