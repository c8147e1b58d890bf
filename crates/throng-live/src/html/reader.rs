//! Reads a rendered tree from its first value to its last.

use std::{fmt, slice};

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::tree::{Part, Template, Tree};
use crate::stream::Changes;

pub(crate) struct Reader<'a> {
    parts: slice::Iter<'a, Part>,
    markup: &'a str,
}

/// The beginning of a value. The slots of a node and the rows of a list are read next.
pub(crate) enum Value<'a> {
    Markup(&'a str),
    GeneratedId,
    Node(&'static Template, Scope),
    List(List<'a>),
}

pub(crate) struct List<'a> {
    pub(crate) template: &'static Template,
    pub(crate) rows: usize,
    pub(crate) stream: Option<&'a Changes>,
    scope: Scope,
}

/// The identity of a node or a row: a hash of the slots and keys that lead to it. It displays as an id.
#[derive(Clone, Copy)]
pub(crate) struct Scope(pub(crate) u64);

impl<'a> Reader<'a> {
    pub(crate) fn new(tree: &'a Tree) -> Self {
        Reader { parts: tree.parts.iter(), markup: &tree.markup }
    }

    /// Reads the value in a slot of `parent`.
    pub(crate) fn value(&mut self, parent: Scope, slot: usize) -> Value<'a> {
        let scope = || parent.child(slot as u64);
        match self.parts.next() {
            Some(Part::Markup { bytes } | Part::Binding { bytes }) => {
                let (markup, rest) = self.markup.split_at(*bytes);
                self.markup = rest;
                Value::Markup(markup)
            }
            Some(Part::GeneratedId) => Value::GeneratedId,
            Some(Part::Node { template, is_view: true }) => Value::Node(template, Scope::PAGE.child(0)),
            Some(Part::Node { template, is_view: false }) => Value::Node(template, scope()),
            Some(Part::List { template, rows }) => {
                let scope = scope().child(template.fingerprint);
                Value::List(List { template, rows: *rows as usize, stream: None, scope })
            }
            Some(Part::Stream(changes)) => match self.value(parent, slot) {
                Value::List(list) => Value::List(List { stream: Some(changes), ..list }),
                _ => unreachable!("the changes of a stream precede its list"),
            },
            Some(Part::Row { .. }) | None => unreachable!("each slot of a template has a value"),
        }
    }

    /// Reads the beginning of the list's next row.
    pub(crate) fn row(&mut self, list: &List<'_>) -> Scope {
        match self.parts.next() {
            Some(Part::Row { key }) => list.scope.child(*key),
            _ => unreachable!("a list has as many rows as it has counted"),
        }
    }

    /// Reads a whole value, and writes it as HTML.
    pub(super) fn display(
        &mut self,
        parent: Scope,
        slot: usize,
        out: &mut fmt::Formatter<'_>,
    ) -> fmt::Result {
        match self.value(parent, slot) {
            Value::Markup(markup) => out.write_str(markup),
            Value::GeneratedId => write!(out, "{parent}"),
            Value::Node(template, scope) => self.display_slots(template, scope, out),
            Value::List(list) => {
                for _ in 0..list.rows {
                    let row = self.row(&list);
                    self.display_slots(list.template, row, out)?;
                }
                Ok(())
            }
        }
    }

    fn display_slots(
        &mut self,
        template: &Template,
        scope: Scope,
        out: &mut fmt::Formatter<'_>,
    ) -> fmt::Result {
        for slot in 0..template.slots() {
            out.write_str(template.statics[slot])?;
            self.display(scope, slot, out)?;
        }
        out.write_str(template.statics[template.slots()])
    }
}

impl Scope {
    /// The parent of the outermost value, which is in its slot 0.
    pub(crate) const PAGE: Scope = Scope(0);

    fn child(self, step: u64) -> Scope {
        Scope(xxh3_64_with_seed(&step.to_le_bytes(), self.0))
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "k{:x}", self.0)
    }
}
