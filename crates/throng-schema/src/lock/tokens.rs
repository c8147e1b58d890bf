//! Reads the names, shapes and values of one line.

use super::Shape;
use crate::value::Value;

/// More than the codec allows for a value.
const DEPTH_MAX: usize = 2 * throng_codec::DEPTH_MAX + 1;

pub(super) struct Tokens<'a> {
    rest: &'a str,
    depth: usize,
}

pub(super) fn is_word_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || "_-.#".contains(character)
}

impl<'a> Tokens<'a> {
    pub(super) fn new(line: &'a str) -> Tokens<'a> {
        Tokens { rest: line.trim(), depth: 0 }
    }

    /// Skips a sign, if it is next.
    pub(super) fn skip(&mut self, sign: char) -> bool {
        let is_next = self.rest.starts_with(sign);
        self.advance(usize::from(is_next));
        is_next
    }

    /// Skips a word, if it is next.
    pub(super) fn skip_word(&mut self, word: &str) -> bool {
        let is_next = self.next_word() == word;
        self.advance(if is_next { word.len() } else { 0 });
        is_next
    }

    pub(super) fn expect(&mut self, sign: char) -> Result<(), String> {
        if self.skip(sign) { Ok(()) } else { Err(format!("expected `{sign}`")) }
    }

    pub(super) fn expect_end(&self) -> Result<(), String> {
        if self.rest.is_empty() { Ok(()) } else { Err("expected the end of the line".to_owned()) }
    }

    pub(super) fn name(&mut self) -> Result<String, String> {
        if !self.rest.starts_with('"') {
            return self.word().map(str::to_owned);
        }
        let mut strings = serde_json::Deserializer::from_str(self.rest).into_iter();
        let name = strings.next().and_then(Result::ok).ok_or("expected a JSON string")?;
        self.advance(strings.byte_offset());
        Ok(name)
    }

    pub(super) fn word(&mut self) -> Result<&'a str, String> {
        let word = self.next_word();
        self.advance(word.len());
        if word.is_empty() { Err("expected a word".to_owned()) } else { Ok(word) }
    }

    pub(super) fn shape(&mut self) -> Result<Shape, String> {
        let name = self.name()?;
        let arguments = if self.skip('<') { self.list('>', Tokens::shape)? } else { Vec::new() };
        Ok(Shape::of(name, arguments))
    }

    pub(super) fn value(&mut self) -> Result<Value, String> {
        if self.skip('[') {
            self.list(']', Tokens::value).map(Value::List)
        } else if self.skip('{') {
            self.list('}', Tokens::entry).map(Value::Map)
        } else if self.rest.starts_with('"') {
            self.name().map(Value::String)
        } else {
            scalar(self.word()?).ok_or_else(|| "expected a value".to_owned())
        }
    }

    fn entry(&mut self) -> Result<(Value, Value), String> {
        let key = self.value()?;
        self.expect(':')?;
        Ok((key, self.value()?))
    }

    fn list<T>(&mut self, end: char, item: fn(&mut Self) -> Result<T, String>) -> Result<Vec<T>, String> {
        if self.depth == DEPTH_MAX {
            return Err(format!("it is nested deeper than {DEPTH_MAX} levels"));
        }
        self.depth += 1;
        let mut items = Vec::new();
        while !self.skip(end) {
            if !items.is_empty() {
                self.expect(',')?;
            }
            items.push(item(self)?);
        }
        self.depth -= 1;
        Ok(items)
    }

    fn next_word(&self) -> &'a str {
        self.rest.split(|character| !is_word_character(character)).next().unwrap_or_default()
    }

    fn advance(&mut self, bytes: usize) {
        self.rest = self.rest[bytes..].trim_start();
    }
}

fn scalar(word: &str) -> Option<Value> {
    if let Some(digits) = word.strip_prefix("0x") {
        let byte = |at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok();
        return (0..digits.len()).step_by(2).map(byte).collect::<Option<_>>().map(Value::Bytes);
    }
    match word {
        "null" => Some(Value::Null),
        "true" | "false" => Some(Value::Bool(word == "true")),
        _ => word.parse().map(Value::Integer).ok().or_else(|| word.parse().map(Value::float).ok()),
    }
}
