//! Compares a render with what the client has, and writes the difference as the client's JSON.
//!
//! One pass reads the render and the old [`digest`], and writes the JSON and the new digest. A member of an
//! object is written before its value is compared, and is taken back if the value has not changed.

mod digest;
mod json;
#[cfg(test)]
pub(crate) mod tests;

use std::{hash::RandomState, sync::Arc};

use self::digest::{Digest, OldRows};
use self::json::Json;
use crate::Html;
use crate::html::reader::{List, Reader, Scope, Value};
use crate::html::tree::Template;
use crate::stream::Changes;

/// Hashes of the values that a client has: 8 bytes for each value and each row.
#[derive(Debug, Default)]
pub(crate) struct Sent {
    words: Box<[u64]>,
    /// Random, so that a user cannot hide a change by choosing two texts with one hash.
    seed: RandomState,
    /// The references of the streams that the page has.
    streams: Box<[u64]>,
}

#[derive(Debug)]
pub(crate) struct Outcome {
    /// The number of rows whose key an earlier row of their list has.
    pub(crate) repeated_keys: usize,
    /// A stream whose container has returned to the page without its rows.
    pub(crate) emptied_stream: Option<Arc<str>>,
}

impl Sent {
    /// Appends the members of the diff's object without braces, or nothing if no value has changed.
    /// Streams forget the rendered rows, so the diff has to reach the client.
    pub(crate) fn diff(&mut self, html: &Html, out: &mut String) -> Outcome {
        let mut differ = Differ {
            render: Reader::new(&html.tree),
            seed: &self.seed,
            words: Vec::with_capacity(self.words.len()),
            json: Json::new(out),
            shared: Vec::new(),
            list_depth: 0,
            is_in_stream: false,
            streams: Vec::new(),
        };
        differ.root(Digest::new(&self.words));
        self.words = differ.words.into_boxed_slice();
        let mut new_streams =
            differ.streams.iter().filter(|(reference, _)| !self.streams.contains(reference));
        let emptied_stream = new_streams.find_map(|(_, name)| name.clone());
        self.streams = differ.streams.iter().map(|(reference, _)| *reference).collect();
        Outcome { repeated_keys: html.tree.repeated_keys, emptied_stream }
    }
}

/// The methods that take an `old` digest return whether the value has changed. They write a value in full if
/// the digest is `None`.
struct Differ<'a> {
    render: Reader<'a>,
    seed: &'a RandomState,
    words: Vec<u64>,
    json: Json<'a>,
    /// The templates inside of rows. They may occur many times, so the diff has them once, in `p`.
    shared: Vec<&'static Template>,
    list_depth: usize,
    is_in_stream: bool,
    /// The reference of each stream, and its name if the client should have rows of it.
    streams: Vec<(u64, Option<Arc<str>>)>,
}

impl Differ<'_> {
    fn root(&mut self, old: Option<Digest<'_>>) {
        let Value::Node(template, scope) = self.render.value(Scope::PAGE, 0) else {
            unreachable!("the root of a page is a template");
        };
        let old = self.header(digest::node(template), template, old);
        self.slots(template, scope, old);
        if !self.shared.is_empty() {
            self.json.member("p").raw("{");
            for (index, template) in self.shared.iter().enumerate() {
                self.json.member(index).strings(template.statics);
            }
            self.json.raw("}");
        }
    }

    fn slots(&mut self, template: &Template, scope: Scope, mut old: Option<Digest<'_>>) -> bool {
        let is_new = old.is_none();
        let start = self.json.len();
        let mut next_old = || old.as_mut().map(Digest::take_value);
        for slot in 0..template.slots() {
            match self.render.value(scope, slot) {
                Value::Markup(markup) => self.markup(slot, markup, next_old()),
                Value::GeneratedId if is_new => self.json.member(slot).string(&scope.to_string()),
                Value::GeneratedId => {}
                Value::Node(inner, scope) => {
                    self.object(slot, |differ| differ.node(inner, scope, next_old()))
                }
                Value::List(list) => self.object(slot, |differ| differ.list(&list, next_old())),
            }
        }
        is_new || self.json.len() > start
    }

    fn markup(&mut self, slot: usize, markup: &str, old: Option<Digest<'_>>) {
        let word = digest::markup(markup, self.seed);
        self.words.push(word);
        if old.and_then(|old| old.after(word)).is_none() {
            self.json.member(slot).string(markup);
        }
    }

    /// Writes a member whose value is an object, and takes it back unless `members` reports a change.
    fn object(&mut self, index: usize, members: impl FnOnce(&mut Self) -> bool) {
        let start = self.json.len();
        self.json.member(index).raw("{");
        if members(self) {
            self.json.raw("}");
        } else {
            self.json.truncate(start);
        }
    }

    fn node(&mut self, template: &'static Template, scope: Scope, old: Option<Digest<'_>>) -> bool {
        let old = self.header(digest::node(template), template, old);
        // The rows of a stream are sent in full, and a new mark would make the client replace the element.
        if old.is_none() && template.is_skippable && !self.is_in_stream {
            self.json.member("r").number(1);
        }
        self.slots(template, scope, old)
    }

    /// Returns the rest of the old value if it has the same template. Otherwise writes the statics, which
    /// make the client replace the value.
    fn header<'o>(
        &mut self,
        word: u64,
        template: &'static Template,
        old: Option<Digest<'o>>,
    ) -> Option<Digest<'o>> {
        self.words.push(word);
        let rest = old.and_then(|old| old.after(word));
        if rest.is_none() {
            self.statics(template);
        }
        rest
    }

    fn statics(&mut self, template: &'static Template) {
        if self.list_depth == 0 {
            return self.json.member("s").strings(template.statics);
        }
        let known = self.shared.iter().position(|shared| shared.fingerprint == template.fingerprint);
        self.json.member("s").number(known.unwrap_or(self.shared.len()));
        if known.is_none() {
            self.shared.push(template);
        }
    }

    fn list(&mut self, list: &List<'_>, old: Option<Digest<'_>>) -> bool {
        if let Some(changes) = list.stream {
            return self.stream(list, changes, old);
        }
        let old = self.header(digest::list(list.template), list.template, old);
        self.words.push(list.rows as u64);
        let old_rows = old.map(|old| old.rows(list.template)).unwrap_or_default();
        self.rows(list, old_rows) || old.is_none()
    }

    fn stream(&mut self, list: &List<'_>, changes: &Changes, old: Option<Digest<'_>>) -> bool {
        let old = self.header(digest::stream(list.template), list.template, old);
        if !self.is_in_stream {
            self.streams.push((changes.reference, changes.name_if_filled.clone()));
        }
        let words_without_rows = self.words.len();
        let was_in_stream = std::mem::replace(&mut self.is_in_stream, true);
        self.rows(list, OldRows::default());
        self.is_in_stream = was_in_stream;
        self.words.truncate(words_without_rows);
        if let Some(instructions) = &changes.instructions {
            self.json.member("stream").raw(instructions);
            changes.mark_as_sent();
        }
        old.is_none() || changes.instructions.is_some()
    }

    fn rows(&mut self, list: &List<'_>, mut old_rows: OldRows<'_>) -> bool {
        self.json.member("k").raw("{");
        let start = self.json.len();
        let mut has_moves = false;
        self.list_depth += 1;
        for position in 0..list.rows {
            let row = self.render.row(list);
            self.words.push(row.0);
            match old_rows.take(row, position) {
                Some((old_position, old)) if old_position != position => {
                    has_moves = true;
                    self.json.member(position);
                    self.moved_row(list.template, row, old_position, old);
                }
                old => {
                    self.object(position, |differ| differ.slots(list.template, row, old.map(|(_, old)| old)))
                }
            }
        }
        self.list_depth -= 1;
        let has_changed = self.json.len() > start || list.rows != old_rows.len();
        if has_moves {
            self.json.member("km").raw("true");
        }
        self.json.member("kc").number(list.rows).raw("}");
        has_changed
    }

    fn moved_row(&mut self, template: &Template, row: Scope, old_position: usize, old: Digest<'_>) {
        let start = self.json.len();
        self.json.raw("[").number(old_position).raw(",{");
        if self.slots(template, row, Some(old)) {
            self.json.raw("}]");
        } else {
            self.json.truncate(start);
            self.json.number(old_position);
        }
    }
}
