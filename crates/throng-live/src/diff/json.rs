//! Appends JSON to a string. Unlike a serializer, it can take back what it has written.

use std::fmt::{Arguments, Display, Write};

pub(super) struct Json<'a> {
    out: &'a mut String,
    /// Where the first member begins.
    start: usize,
}

impl<'a> Json<'a> {
    pub(super) fn new(out: &'a mut String) -> Self {
        Json { start: out.len(), out }
    }

    /// Begins a member of an object. Its name needs no escaping.
    pub(super) fn member(&mut self, name: impl Display) -> &mut Self {
        self.separate();
        self.format(format_args!("\"{name}\":"))
    }

    pub(super) fn raw(&mut self, json: &str) -> &mut Self {
        self.out.push_str(json);
        self
    }

    pub(super) fn number(&mut self, number: usize) -> &mut Self {
        self.format(format_args!("{number}"))
    }

    pub(super) fn strings(&mut self, texts: &[&str]) {
        self.raw("[");
        for text in texts {
            self.separate();
            self.string(text);
        }
        self.raw("]");
    }

    pub(super) fn string(&mut self, text: &str) {
        self.raw(&serde_json::to_string(text).expect("a string has a JSON form"));
    }

    pub(super) fn truncate(&mut self, len: usize) {
        self.out.truncate(len);
    }

    pub(super) fn len(&self) -> usize {
        self.out.len()
    }

    fn separate(&mut self) {
        if self.len() > self.start && !self.out.ends_with(['{', '[']) {
            self.out.push(',');
        }
    }

    fn format(&mut self, arguments: Arguments<'_>) -> &mut Self {
        self.out.write_fmt(arguments).expect("a string takes any text");
        self
    }
}
