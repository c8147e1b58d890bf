//! The digest of a render: its shape and the hashes of its values, as words of 64 bits.
//!
//! ```text
//! value = markup | stream | node value* | list row-count (row-scope value*)*
//! ```
//!
//! The lowest 2 bits of a value's first word are its kind. Markup has its hash in the other 62 bits. The
//! other kinds have their number of values in 16 bits, and the fingerprint of their template in 46 bits.
//! Generated ids have no word, because they follow from the scope of their row.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

use crate::html::reader::Scope;
use crate::html::tree::Template;

const KIND_BITS: u32 = 2;
const MARKUP: u64 = 0;
const NODE: u64 = 1;
const LIST: u64 = 2;
const STREAM: u64 = 3;

/// A position in the digest of the previous render.
#[derive(Clone, Copy)]
pub(super) struct Digest<'a>(&'a [u64]);

/// The rows that a list had in the previous render.
#[derive(Default)]
pub(super) struct OldRows<'a> {
    /// The scope and the values of each row.
    rows: Vec<(u64, Digest<'a>)>,
    /// Positions by scope. Built when the first row is not at its old position.
    positions: Option<HashMap<u64, usize>>,
}

impl<'a> Digest<'a> {
    /// Returns `None` before the first render.
    pub(super) fn new(words: &'a [u64]) -> Option<Self> {
        (!words.is_empty()).then_some(Digest(words))
    }

    /// Returns the position of the next value, and moves behind that value.
    pub(super) fn take_value(&mut self) -> Digest<'a> {
        let start = *self;
        let word = self.take_word();
        let values = (word >> KIND_BITS) as u16;
        match word % (1 << KIND_BITS) {
            NODE => self.skip(values),
            LIST => {
                for _ in 0..self.take_word() {
                    self.take_row(values);
                }
            }
            _ => {}
        }
        start
    }

    /// Returns the position after the next word, if that is `word`.
    pub(super) fn after(mut self, word: u64) -> Option<Digest<'a>> {
        (self.take_word() == word).then_some(self)
    }

    /// Reads a list, from its row count on.
    pub(super) fn rows(mut self, template: &Template) -> OldRows<'a> {
        let rows = (0..self.take_word()).map(|_| self.take_row(value_count(template))).collect();
        OldRows { rows, positions: None }
    }

    fn take_row(&mut self, values: u16) -> (u64, Digest<'a>) {
        let scope = self.take_word();
        let start = *self;
        self.skip(values);
        (scope, start)
    }

    fn skip(&mut self, values: u16) {
        for _ in 0..values {
            self.take_value();
        }
    }

    fn take_word(&mut self) -> u64 {
        *self.0.split_off_first().expect("a digest holds whole values")
    }
}

impl<'a> OldRows<'a> {
    /// Returns the old position and values of the row that is now at `position`. An old row moves at most
    /// once, even if hashes collide, because the client would share it between its new positions.
    pub(super) fn take(&mut self, row: Scope, position: usize) -> Option<(usize, Digest<'a>)> {
        if let Some(&(scope, values)) = self.rows.get(position)
            && scope == row.0
        {
            return Some((position, values));
        }
        let scopes = self.rows.iter().map(|(scope, _)| *scope);
        let positions = self.positions.get_or_insert_with(|| scopes.zip(0..).collect());
        let old_position = positions.remove(&row.0)?;
        Some((old_position, self.rows[old_position].1))
    }

    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }
}

pub(super) fn markup(markup: &str, seed: &RandomState) -> u64 {
    seed.hash_one(markup) << KIND_BITS | MARKUP
}

pub(super) fn node(template: &Template) -> u64 {
    header(template) | NODE
}

pub(super) fn list(template: &Template) -> u64 {
    header(template) | LIST
}

pub(super) fn stream(template: &Template) -> u64 {
    header(template) | STREAM
}

fn header(template: &Template) -> u64 {
    (template.fingerprint << u16::BITS | u64::from(value_count(template))) << KIND_BITS
}

fn value_count(template: &Template) -> u16 {
    let values = template.slots() - usize::from(template.has_generated_id);
    values.try_into().expect("the source of one template has fewer than 65,536 values")
}
