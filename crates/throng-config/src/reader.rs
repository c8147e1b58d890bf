//! The deserializer. It records every error with the place of its value.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde::{
    Deserializer,
    de::{
        DeserializeSeed, IntoDeserializer, MapAccess, SeqAccess, Visitor,
        value::{MapAccessDeserializer, SeqDeserializer, StrDeserializer},
    },
    forward_to_deserialize_any,
};

use crate::{
    buffered::{self, Buffered, Kind, Refusal, Seen},
    document, duration,
    error::{self, Error},
    mistake::{Mistake, Place},
    names,
    numbered::{self, MissingElement},
    placeholder::{self, Choice},
    recovery::{Run, Unplaced},
    redact,
    setting::{Setting, Value},
    text::{self, Whole},
};

const IN_QUOTES: &str = "a quoted value; remove the quotes";

/// Deserializes one setting.
pub(crate) struct Reader<'a> {
    source: ReaderInput<'a>,
    path: String,
    /// Whether it is part of a value that was already reported, so that errors in its placeholders are not.
    is_reported: bool,
    /// Whether it is the key of a section, not a value.
    is_key: bool,
    run: &'a Run<'a>,
}

#[derive(Clone, Copy)]
enum ReaderInput<'a> {
    Given(&'a Setting),
    /// A placeholder for a wrong or missing value, with the number of the attempt.
    Placeholder(usize),
}

impl<'a> Reader<'a> {
    pub(crate) fn root(settings: &'a Setting, run: &'a Run<'a>) -> Self {
        Self {
            source: ReaderInput::Given(settings),
            path: String::new(),
            is_reported: false,
            is_key: false,
            run,
        }
    }

    /// The value, unless it is a placeholder.
    fn value(&self) -> Option<&'a Value> {
        match self.source {
            ReaderInput::Given(setting) => Some(&setting.value),
            ReaderInput::Placeholder(_) => None,
        }
    }

    fn text(&self) -> Option<&'a str> {
        match self.value() {
            Some(Value::Text(text)) => Some(text),
            _ => None,
        }
    }

    /// A reader for the list or section that is written in this one's text.
    fn of<'b>(&self, setting: &'b Setting) -> Reader<'b>
    where
        'a: 'b,
    {
        Reader { source: ReaderInput::Given(setting), ..self.again() }
    }

    /// Another reader for the same setting.
    pub(crate) fn again(&self) -> Self {
        Self { path: self.path.clone(), ..*self }
    }

    /// Records an error at this setting, unless the reader of a part has recorded it.
    pub(crate) fn record_error<T>(&self, read: Result<T, Error>) -> Result<T, Error> {
        read.map_err(|error| self.record(error))
    }

    fn record(&self, error: Error) -> Error {
        let given = match self.source {
            ReaderInput::Given(setting) => Some(setting),
            ReaderInput::Placeholder(_) => None,
        };
        let place = given.map(|setting| &setting.place);
        match error {
            Error::Recorded => {}
            Error::Missing(key) => self.missing(key),
            Error::Empty => self.run.empty(&self.path, place),
            Error::SafeMessage(why) => self.wrong(why),
            Error::Message(why) => {
                let values = given.map(Setting::texts).unwrap_or_default();
                self.wrong(redact::redacted(&why, &values));
            }
            Error::WrongType { refusal, expected, found } => self.refused(&refusal, &expected, found),
        }
        Error::Recorded
    }

    /// Handles a type error of this setting, or of an untyped value in it.
    fn refused(&self, refusal: &Refusal, expected: &str, found: &'static str) {
        let mut same = self.run.buffered_in(&self.path);
        same.retain(|buffered| buffered.seen == refusal.seen);
        let wanted = refusal.wanted;
        // Equal numbers cannot be distinguished, but texts can: read as texts, the next run shows which one
        // is refused.
        let as_text = |one: &&Buffered| one.is_text() && self.run.give_as(&one.path, Kind::Text);
        if same.len() > 1 && same.iter().filter(as_text).count() > 0 {
            return;
        }
        if same.iter().any(|one| one.can_be(wanted) && self.run.give_as(&one.path, wanted)) {
            return;
        }
        match same.as_slice() {
            [one] => {
                let why = format!("expected {expected}, found {}", one.found(wanted, found));
                self.run.wrong(&one.path, one.place.as_ref(), &why);
            }
            _ => self.wrong(format!("expected {expected}, found {found}")),
        }
    }

    /// Records an error of this setting, or of an untyped value in it.
    fn wrong(&self, why: String) {
        let ReaderInput::Given(setting) = self.source else { return self.run.wrong(&self.path, None, &why) };
        let mut candidates = self.run.buffered_in(&self.path);
        candidates.retain(|buffered| buffered.path != self.path && buffered.seen != Seen::Section);
        if candidates.is_empty() && !self.run.is_trial() {
            return self.run.wrong(&self.path, Some(&setting.place), &why);
        }
        let (path, place) = (self.path.clone(), setting.place.clone());
        self.run.unplaced(Unplaced { path, place, why, candidates });
    }

    /// Handles a missing key, unless a variable sets it in another spelling or to an empty value.
    fn missing(&self, key: &'static str) {
        let Some(Value::Table(table)) = self.value() else {
            return self.run.missing(&self.path, key, self.is_reported);
        };
        let of_variable = table.iter().find(|(written, setting)| {
            matches!(setting.place, Place::Variable(_)) && names::is_same(written, key)
        });
        match of_variable {
            Some((written, _))
                if written != key && self.run.spelling(&names::join(&self.path, written)).is_none() =>
            {
                self.run.spell(names::join(&self.path, written), key);
            }
            Some((_, Setting { value: Value::Empty, .. })) => {
                self.run.fail(&names::join(&self.path, key), false)
            }
            _ => self.run.missing(&self.path, key, self.is_reported),
        }
    }

    fn any<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let read = match self.value() {
            None => visitor.visit_unit(),
            Some(value) => self.visit(value, visitor),
        };
        self.record_error(read)
    }

    fn visit<'de, V: Visitor<'de>>(&self, value: &Value, visitor: V) -> Result<V::Value, Error> {
        match value {
            Value::Boolean(boolean) => visitor.visit_bool(*boolean),
            Value::Integer(number) => visitor.visit_i64(*number),
            Value::Float(number) => visitor.visit_f64(*number),
            Value::String(text) | Value::Text(text) => visitor.visit_string(text.clone()),
            Value::Array(elements) => visitor.visit_seq(self.elements(elements)),
            Value::Table(table) => visitor.visit_map(self.entries(Some(table), None)),
            Value::Empty => Err(Error::Empty),
        }
    }

    /// Reads a value for a type that does not request one, as flattened, tagged and untagged types do.
    fn buffered<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let kind = self.run.kind(&self.path);
        if self.is_key {
            return self.any(visitor);
        }
        let made = match (self.source, self.value()) {
            (ReaderInput::Placeholder(attempt), _) => Some(buffered::placeholder(attempt, kind)),
            (ReaderInput::Given(setting), Some(Value::Text(text) | Value::String(text))) => match kind {
                Some(kind) => buffered::given_as(kind, text, &setting.place),
                None if matches!(setting.value, Value::Text(_)) => Some(buffered::guessed(text)),
                None => None,
            },
            (ReaderInput::Given(setting), _) if kind == Some(Kind::List) => self.numbered_list(setting)?,
            _ => None,
        };
        let Some(value) = made.as_ref().or_else(|| self.value()) else { return self.any(visitor) };
        let given = match self.source {
            ReaderInput::Given(setting) => Some(setting),
            ReaderInput::Placeholder(_) => None,
        };
        let note = |seen| self.run.buffer(Buffered::new(&self.path, given, seen));
        let read = match value {
            Value::String(text) | Value::Text(text) => {
                // Record the text that is passed on, since it is identified by its address.
                let text = text.clone();
                note(Seen::text(&text));
                visitor.visit_string(text)
            }
            value => {
                note(Seen::of(value));
                self.visit(value, visitor)
            }
        };
        self.record_error(read)
    }

    fn integer<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let read = match (self.source, self.value()) {
            (ReaderInput::Placeholder(attempt), _) => visitor.visit_u64(u64::from(attempt == 0)),
            (_, Some(Value::Text(text))) => match text::whole(text) {
                Some(Whole::Signed(number)) => visitor.visit_i64(number),
                Some(Whole::Unsigned(number)) => visitor.visit_u64(number),
                Some(Whole::Wide(number)) => {
                    visitor.visit_i128(number).map_err(error::found(text::OUT_OF_RANGE))
                }
                Some(Whole::Widest(number)) => {
                    visitor.visit_u128(number).map_err(error::found(text::OUT_OF_RANGE))
                }
                None => visitor.visit_str(text).map_err(error::found(text::instead_of_a_number(text))),
            },
            (_, Some(Value::String(text))) if text::whole(text).is_some() => {
                visitor.visit_str(text).map_err(error::found(IN_QUOTES))
            }
            _ => return self.any(visitor),
        };
        self.record_error(read)
    }

    fn float<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let read = match (self.source, self.value()) {
            (ReaderInput::Placeholder(_), _) => visitor.visit_f64(1.0),
            (_, Some(Value::Text(text))) => match text::float(text) {
                Some(number) => visitor.visit_f64(number),
                None => visitor.visit_str(text).map_err(error::found(text::instead_of_a_number(text))),
            },
            (_, Some(Value::String(text))) if text::float(text).is_some() => {
                visitor.visit_str(text).map_err(error::found(IN_QUOTES))
            }
            _ => return self.any(visitor),
        };
        self.record_error(read)
    }

    fn string<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.source {
            ReaderInput::Placeholder(attempt) => {
                let text = placeholder::TEXTS.get(attempt).copied().unwrap_or_default();
                self.record_error(visitor.visit_str(text))
            }
            ReaderInput::Given(_) => self.any(visitor),
        }
    }

    fn list<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match (self.source, self.text()) {
            (ReaderInput::Placeholder(_), _) => self.record_error(visitor.visit_seq(self.elements(&[]))),
            (ReaderInput::Given(setting), Some(text)) => match document::list_in(text, &setting.place) {
                Some(value) => self.of(&Setting::new(value, setting.place.clone())).any(visitor),
                None => self.any(visitor),
            },
            // The type requires a list, so an empty variable is an empty list.
            _ if matches!(self.value(), Some(Value::Empty)) => {
                self.record_error(visitor.visit_seq(self.elements(&[])))
            }
            (ReaderInput::Given(setting), None) => match (self.numbered_list(setting)?, &setting.value) {
                (Some(list), _) => self.of(&Setting::new(list, setting.place.clone())).any(visitor),
                (None, value @ Value::Table(_)) if matches!(setting.place, Place::Variable(_)) => self
                    .record_error(self.visit(value, visitor).map_err(error::found(text::INSTEAD_OF_A_LIST))),
                (None, _) => self.any(visitor),
            },
        }
    }

    /// The list that numbered variables make, if the setting is one.
    fn numbered_list(&self, setting: &Setting) -> Result<Option<Value>, Error> {
        numbered::list(setting).transpose().map_err(|MissingElement { index, place }| {
            let why = format!("element {index} is missing; number the elements from 0, without gaps");
            self.run.wrong(&self.path, Some(&place), &why);
            Error::Recorded
        })
    }

    fn section<'de, V: Visitor<'de>>(
        self,
        fields: Option<&'static [&'static str]>,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let read = match (self.source, self.value()) {
            (ReaderInput::Placeholder(_), _) => visitor.visit_map(self.entries(None, fields)),
            (_, Some(Value::Table(table))) => visitor.visit_map(self.entries(Some(table), fields)),
            (ReaderInput::Given(setting), Some(Value::Text(text))) => {
                match buffered::given_as(Kind::Section, text, &setting.place) {
                    Some(value) => {
                        return self.of(&Setting::new(value, setting.place.clone())).section(fields, visitor);
                    }
                    None => visitor.visit_str(text).map_err(error::found(text::INSTEAD_OF_A_SECTION)),
                }
            }
            _ => return self.any(visitor),
        };
        self.record_error(read)
    }

    /// Accepts a text with a unit, or a table with the fields of serde's `Duration`.
    fn duration<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let time = match (self.source, self.value()) {
            (ReaderInput::Placeholder(attempt), _) => Some(Duration::from_secs(u64::from(attempt == 0))),
            (_, Some(Value::Table(_))) => return self.section(Some(&duration::FIELDS), visitor),
            (_, Some(Value::String(text) | Value::Text(text))) => duration::parse(text),
            (_, Some(Value::Empty)) => return self.any(visitor),
            _ => None,
        };
        let read = match time {
            Some(time) => visitor.visit_seq(SeqDeserializer::new(
                [time.as_secs(), u64::from(time.subsec_nanos())].into_iter(),
            )),
            None => Err(Error::SafeMessage(format!("expected {}", duration::EXPECTED))),
        };
        self.record_error(read)
    }

    /// The entries of a table for a type with these fields, or with unknown ones.
    fn entries<'b>(
        &self,
        table: Option<&'b BTreeMap<String, Setting>>,
        fields: Option<&[&str]>,
    ) -> Entries<'b>
    where
        'a: 'b,
    {
        let mut entries = Vec::new();
        let mut there = BTreeSet::new();
        // If the type does not list its fields, only those that it reported as missing are known.
        let missing = if fields.is_none() { self.run.missing_in(&self.path) } else { Vec::new() };
        let known = fields.unwrap_or(&missing);
        for (key, setting) in table.into_iter().flatten() {
            let Some(field) = field(key, &setting.place, fields) else {
                self.run.note(unknown(&self.path, key, &setting.place, known));
                continue;
            };
            let field = if fields.is_none() { self.spelling(field) } else { field };
            if known.contains(&field) {
                there.insert(field);
            }
            self.push(&mut entries, field, Some(setting));
        }
        for key in known {
            self.run.know(names::join(&self.path, key));
            if !there.contains(key) {
                self.push(&mut entries, key, None);
            }
        }
        if self.run.has_given_up() {
            entries.sort_by_cached_key(|entry| self.run.comes_last(&entry.path));
        }
        Entries { entries: entries.into_iter(), value: None, run: self.run }
    }

    /// The key as the type writes it, if that is known.
    fn spelling<'k>(&self, key: &'k str) -> &'k str {
        self.run.spelling(&names::join(&self.path, key)).unwrap_or(key)
    }

    fn push<'b>(&self, entries: &mut Vec<Entry<'b>>, key: &str, setting: Option<&'b Setting>) {
        let path = names::join(&self.path, key);
        if self.run.leaves_out(&path) {
            return;
        }
        let choice = match self.run.adds(&path) {
            true => Choice::Placeholder(0),
            false => placeholder::choose(setting, self.run.failures(&path)),
        };
        match choice {
            Choice::Nothing => {}
            choice => {
                let is_reported =
                    self.is_reported || (setting.is_some() && matches!(choice, Choice::Placeholder(_)));
                entries.push(Entry { key: key.to_owned(), path, choice, is_reported });
            }
        }
    }

    fn elements<'b>(&self, elements: &'b [Setting]) -> Elements<'b>
    where
        'a: 'b,
    {
        let chosen = elements.iter().enumerate().filter_map(|(index, element)| {
            let path = names::element(&self.path, index);
            match placeholder::choose(Some(element), self.run.failures(&path)) {
                Choice::Nothing => None,
                choice => {
                    let is_reported = self.is_reported || matches!(choice, Choice::Placeholder(_));
                    Some(Entry { key: String::new(), path, choice, is_reported })
                }
            }
        });
        Elements { elements: chosen.collect::<Vec<_>>().into_iter(), run: self.run }
    }
}

/// The field that a key refers to.
fn field<'k>(key: &'k str, place: &Place, fields: Option<&[&'k str]>) -> Option<&'k str> {
    let Some(fields) = fields else { return Some(key) };
    let of_variable = matches!(place, Place::Variable(_));
    let exact = fields.iter().find(|field| **field == key);
    exact.or_else(|| fields.iter().find(|field| of_variable && names::is_same(key, field))).copied()
}

fn unknown(path: &str, key: &str, place: &Place, fields: &[&str]) -> Mistake {
    let path = names::join(path, key);
    Mistake::unknown(place.clone(), path, &error::did_you_mean(key, fields))
}

/// An entry of a table or a list.
struct Entry<'a> {
    key: String,
    path: String,
    choice: Choice<'a>,
    is_reported: bool,
}

impl<'a> Entry<'a> {
    fn read<'de, T: DeserializeSeed<'de>>(self, seed: T, run: &'a Run<'a>) -> Result<T::Value, Error> {
        let source = match self.choice {
            Choice::Given(setting) => ReaderInput::Given(setting),
            Choice::Placeholder(attempt) => ReaderInput::Placeholder(attempt),
            Choice::Nothing | Choice::GiveUp => {
                run.give_up(&self.path);
                return Err(Error::Recorded);
            }
        };
        let reader = Reader { source, path: self.path, is_reported: self.is_reported, is_key: false, run };
        // The type may also report an error after it has read the value.
        let again = reader.again();
        again.record_error(seed.deserialize(reader))
    }
}

struct Entries<'a> {
    entries: std::vec::IntoIter<Entry<'a>>,
    value: Option<Entry<'a>>,
    run: &'a Run<'a>,
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Error> {
        let Some(entry) = self.entries.next() else { return Ok(None) };
        let place = match entry.choice {
            Choice::Given(setting) => setting.place.clone(),
            _ => Place::Nowhere,
        };
        // A key may be a number or a boolean, so it is read like the text of a variable.
        let key = Setting::new(Value::Text(entry.key.clone()), place);
        let path = entry.path.clone();
        let is_reported = entry.is_reported;
        let reader =
            Reader { source: ReaderInput::Given(&key), path, is_reported, is_key: true, run: self.run };
        let again = reader.again();
        let key = again.record_error(seed.deserialize(reader))?;
        self.value = Some(entry);
        Ok(Some(key))
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, Error> {
        match self.value.take() {
            Some(entry) => entry.read(seed, self.run),
            None => Err(Error::SafeMessage("a value was asked for before its key".into())),
        }
    }
}

struct Elements<'a> {
    elements: std::vec::IntoIter<Entry<'a>>,
    run: &'a Run<'a>,
}

impl<'de> SeqAccess<'de> for Elements<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        self.elements.next().map(|entry| entry.read(seed, self.run)).transpose()
    }
}

/// Implements methods that all read in the same way.
macro_rules! read_as {
    ($($method:ident: $how:ident,)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.$how(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Error;

    read_as! {
        deserialize_any: buffered,
        deserialize_i8: integer, deserialize_i16: integer, deserialize_i32: integer,
        deserialize_i64: integer, deserialize_i128: integer,
        deserialize_u8: integer, deserialize_u16: integer, deserialize_u32: integer,
        deserialize_u64: integer, deserialize_u128: integer,
        deserialize_f32: float, deserialize_f64: float,
        deserialize_char: string, deserialize_str: string, deserialize_string: string,
        deserialize_bytes: string, deserialize_byte_buf: string, deserialize_identifier: string,
        deserialize_seq: list,
    }

    forward_to_deserialize_any! { unit ignored_any }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let read = match (self.source, self.value()) {
            (ReaderInput::Placeholder(_), _) => visitor.visit_bool(false),
            (_, Some(Value::Text(text))) => match text::boolean(text) {
                Some(boolean) => visitor.visit_bool(boolean),
                None => visitor.visit_str(text),
            },
            (_, Some(Value::String(text))) if text::boolean(text).is_some() => {
                visitor.visit_str(text).map_err(error::found(IN_QUOTES))
            }
            _ => return self.any(visitor),
        };
        self.record_error(read)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.source {
            ReaderInput::Placeholder(_) => self.record_error(visitor.visit_none()),
            ReaderInput::Given(Setting { value: Value::Empty, .. }) => {
                self.record_error(visitor.visit_none())
            }
            ReaderInput::Given(_) => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.any(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.list(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.list(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.section(None, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if name == duration::NAME && *fields == duration::FIELDS {
            return self.duration(visitor);
        }
        self.section(Some(fields), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let read = match (self.source, self.value()) {
            (ReaderInput::Placeholder(attempt), _) => match variants.get(attempt) {
                Some(variant) => visitor.visit_enum(unit(variant)),
                None => Err(Error::SafeMessage(String::new())),
            },
            (ReaderInput::Given(setting), Some(Value::Text(text))) => {
                match buffered::given_as(Kind::Section, text, &setting.place) {
                    Some(Value::Table(table)) => {
                        visitor.visit_enum(MapAccessDeserializer::new(self.entries(Some(&table), None)))
                    }
                    _ => visitor.visit_enum(unit(text)),
                }
            }
            (_, Some(Value::String(text))) => visitor.visit_enum(unit(text)),
            (_, Some(Value::Table(table))) => {
                visitor.visit_enum(MapAccessDeserializer::new(self.entries(Some(table), None)))
            }
            _ => return self.any(visitor),
        };
        self.record_error(read)
    }
}

/// A unit variant.
fn unit(name: &str) -> StrDeserializer<'_, Error> {
    name.into_deserializer()
}
