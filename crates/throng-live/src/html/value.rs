//! Chooses by its type how a value of a template is written.
//!
//! One trait cannot do that, because its implementations would overlap: `Html` and `bool` have `Display`,
//! and a plain `Html` is an `Html<E>`. So each case is a wrapper that dereferences to the next case, and the
//! compiler calls the method of the first wrapper whose bounds hold.
//!
//! | wrapper | between tags | in an attribute |
//! |---|---|---|
//! | [`Plain`] | markup without events | `bool` |
//! | [`WithEvents`] | markup with events | |
//! | [`Optional`] | an `Option` of text | an `Option` of text |
//! | [`Text`] | text | text |

use std::fmt::Display;
use std::ops::Deref;

use super::attribute::{self, AttributeValue};
use super::expansion::Builder;
use super::tree::Tree;
use super::{Html, NoEvent};

/// Wraps a value in all cases.
pub fn value<T: ?Sized>(value: &T) -> Plain<'_, T> {
    Plain(WithEvents(Optional(Text { value })))
}

macro_rules! wrapper {
    ($name:ident, $next:ident) => {
        #[derive(Debug)]
        pub struct $name<'a, T: ?Sized>($next<'a, T>);

        impl<'a, T: ?Sized> Deref for $name<'a, T> {
            type Target = $next<'a, T>;

            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }
    };
}

wrapper!(Plain, WithEvents);
wrapper!(WithEvents, Optional);
wrapper!(Optional, Text);

#[derive(Debug)]
pub struct Text<'a, T: ?Sized> {
    value: &'a T,
}

// Markup whose type of events is still open has no events, and so becomes plain here.
impl<T: Markup<Event = NoEvent>> Plain<'_, T> {
    pub fn write_content<E>(&self, builder: &mut Builder<E>) {
        self.value.append_to(&mut builder.tree);
    }
}

impl<T: Flag> Plain<'_, T> {
    pub fn write_attribute(&self, tree: &mut Tree, element: &str, name: &str) {
        write_attribute(tree, element, name, self.value.flag().map(AttributeValue::Flag));
    }
}

impl<T: Markup> WithEvents<'_, T> {
    pub fn write_content(&self, builder: &mut impl AcceptsEvents<T::Event>) {
        self.value.append_to(builder.tree());
    }
}

impl<T: OptionalText> Optional<'_, T> {
    pub fn write_content<E>(&self, builder: &mut Builder<E>) {
        builder.tree.text(self.value.text().unwrap_or(&""));
    }

    pub fn write_attribute(&self, tree: &mut Tree, element: &str, name: &str) {
        write_attribute(tree, element, name, self.value.text().map(AttributeValue::Text));
    }
}

// The bounds are on the methods, so that a value of no case is reported as lacking `Display`.
impl<T: ?Sized> Text<'_, T> {
    pub fn write_content<E>(&self, builder: &mut Builder<E>)
    where
        T: Display,
    {
        builder.tree.text(&self.value);
    }

    pub fn write_attribute(&self, tree: &mut Tree, element: &str, name: &str)
    where
        T: Display,
    {
        write_attribute(tree, element, name, Some(AttributeValue::Text(&self.value)));
    }
}

fn write_attribute(tree: &mut Tree, element: &str, name: &str, value: Option<AttributeValue<'_>>) {
    tree.markup(|out| attribute::write(out, element, name, value.unwrap_or(AttributeValue::Absent)));
}

#[diagnostic::on_unimplemented(
    message = "this markup sends events of the type `{E}`, which are not those of its template",
    label = "expected markup with the template's events, or a plain `Html`"
)]
pub trait AcceptsEvents<E> {
    fn tree(&mut self) -> &mut Tree;
}

#[diagnostic::do_not_recommend]
impl<E> AcceptsEvents<E> for Builder<E> {
    fn tree(&mut self) -> &mut Tree {
        &mut self.tree
    }
}

pub trait Markup {
    type Event;

    fn append_to(&self, tree: &mut Tree);
}

impl<E> Markup for Html<E> {
    type Event = E;

    fn append_to(&self, tree: &mut Tree) {
        tree.append(&self.tree);
    }
}

impl<T: Markup> Markup for Option<T> {
    type Event = T::Event;

    fn append_to(&self, tree: &mut Tree) {
        match self {
            Some(markup) => markup.append_to(tree),
            None => tree.empty(),
        }
    }
}

macro_rules! markup_behind {
    ($($pointer:ty),*) => {$(
        impl<T: Markup> Markup for $pointer {
            type Event = T::Event;

            fn append_to(&self, tree: &mut Tree) {
                T::append_to(self, tree);
            }
        }
    )*};
}

markup_behind!(&T, Box<T>, std::sync::Arc<T>);

pub trait Flag {
    fn flag(&self) -> Option<bool>;
}

impl Flag for bool {
    fn flag(&self) -> Option<bool> {
        Some(*self)
    }
}

impl<T: Flag> Flag for Option<T> {
    fn flag(&self) -> Option<bool> {
        self.as_ref().and_then(T::flag)
    }
}

impl<T: Flag> Flag for &T {
    fn flag(&self) -> Option<bool> {
        T::flag(self)
    }
}

pub trait OptionalText {
    fn text(&self) -> Option<&dyn Display>;
}

impl<T: Display> OptionalText for Option<T> {
    fn text(&self) -> Option<&dyn Display> {
        Some(self.as_ref()?)
    }
}

impl<T: OptionalText> OptionalText for &T {
    fn text(&self) -> Option<&dyn Display> {
        T::text(self)
    }
}
