//! The serde deserializer for one pass over a form.

use std::{any::type_name, borrow::Cow, collections::BTreeMap};

use serde::de::{self, DeserializeSeed, Deserializer, IntoDeserializer, MapAccess, SeqAccess, Visitor};

use super::{
    names::child_name,
    number,
    other_types::adapt,
    passes::{Findings, ReadError},
    shape::Names,
    tree::Tree,
    untyped::{Kind, boolean, is_json_value},
};
use crate::language::translate;

type Result<T, E = ReadError> = std::result::Result<T, E>;

const CHOOSE: &str = "Choose one of the options.";

pub(super) struct Reader<'a> {
    pub(super) tree: &'a Tree<'a>,
    pub(super) findings: &'a mut Findings,
}

impl<'a> Reader<'a> {
    /// Returns the last text, because a ticked checkbox follows its hidden `false`.
    fn text(&self) -> &'a str {
        self.findings.substitute(&self.tree.name).or(self.tree.filled_texts().next_back()).unwrap_or_default()
    }

    /// Parses a required field, or records its error and returns `substitute`.
    fn parse<T>(self, substitute: T, parse: fn(&'a str) -> Result<T, String>) -> T {
        let parsed = match self.text() {
            "" => Err(translate("Fill in this field.")),
            text => parse(text),
        };
        parsed.unwrap_or_else(|message| self.refuse(&message, substitute))
    }

    fn refuse<T>(self, message: &str, substitute: T) -> T {
        self.findings.errors.add(&self.tree.name, message);
        substitute
    }

    fn items(self) -> Items<'a> {
        let list = &self.tree.name;
        let stored = if self.tree.texts.is_empty() { None } else { self.tree.stored_item() };
        let item = |index: usize| Tree {
            stored,
            ..Tree::item(child_name(list, &index.to_string()), self.tree.texts[index])
        };
        let texts = (0..self.tree.texts.len()).map(item).map(Cow::Owned);
        self.findings.shape.rows.remove(list);
        let mut rest: Vec<_> = texts.chain(self.tree.rows().into_iter().map(Cow::Borrowed)).collect();
        rest.retain(|item| !self.findings.is_omitted(&item.name));
        Items { list, rest: rest.into_iter(), findings: self.findings }
    }

    /// Returns the members that have text, and those that the struct is known to require.
    fn members(self, type_name: &str) -> Members<'a> {
        let Reader { tree, findings } = self;
        // A blank entry of a map is no entry.
        let is_struct = findings.shape.structs.contains_key(&tree.name);
        let filled = tree.children.iter().filter(|(_, child)| {
            let is_unticked =
                is_json_value(type_name) && matches!(Kind::of(child.stored), Some(Kind::Bool | Kind::List));
            child.json.is_some() || (is_struct && child.is_cleared) || is_unticked || !child.is_blank()
        });
        let mut rest: BTreeMap<_, _> =
            filled.map(|(key, child)| (key.as_str(), Cow::Borrowed(child))).collect();
        for key in findings.required(type_name) {
            let blank = || Cow::Owned(Tree::blank(&tree.name, key));
            rest.insert(key, tree.children.get(key).map_or_else(blank, Cow::Borrowed));
        }
        rest.retain(|_, member| !findings.is_omitted(&member.name));
        Members { rest, findings }
    }
}

macro_rules! integers {
    ($($method:ident $visit:ident $type:ty,)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            visitor.$visit(self.parse(1, |text| number::integer(text, <$type>::MIN, <$type>::MAX)))
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = ReadError;

    serde::forward_to_deserialize_any!(bytes byte_buf unit unit_struct);

    integers! {
        deserialize_i8 visit_i8 i8,
        deserialize_i16 visit_i16 i16,
        deserialize_i32 visit_i32 i32,
        deserialize_i64 visit_i64 i64,
        deserialize_i128 visit_i128 i128,
        deserialize_u8 visit_u8 u8,
        deserialize_u16 visit_u16 u16,
        deserialize_u32 visit_u32 u32,
        deserialize_u64 visit_u64 u64,
        deserialize_u128 visit_u128 u128,
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let has_text = !self.tree.is_blank();
        match Kind::to_read(type_name::<V::Value>(), self.tree.stored, self.text()) {
            Some(Kind::List) if !self.tree.is_item => self.deserialize_seq(visitor),
            _ if !self.tree.children.is_empty() => self.deserialize_map(visitor),
            Some(Kind::Bool) => self.deserialize_bool(visitor),
            _ if self.tree.filled_texts().count() > 1 => self.deserialize_seq(visitor),
            Some(Kind::Integer) if has_text => match number::integer(self.text(), u64::MIN, u64::MAX) {
                Ok(number) => visitor.visit_u64(number),
                Err(_) => self.deserialize_i64(visitor),
            },
            Some(Kind::Float) if has_text => self.deserialize_f64(visitor),
            _ => self.deserialize_str(visitor),
        }
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_f32(self.parse(1.0, number::float))
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_f64(self.parse(1.0, number::float))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_bool(boolean(self.text()).unwrap_or_else(|| self.refuse(&translate(CHOOSE), false)))
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor
            .visit_char(self.parse('1', |text| text.parse().map_err(|_| translate("Enter one character."))))
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let text = if self.tree.is_cleared { self.text() } else { self.parse("", Ok) };
        visitor.visit_str(&adapt(text, type_name::<V::Value>()))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.deserialize_str(visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_str(self.text())
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let was_refused = self.findings.substitute(&self.tree.name).is_some();
        if was_refused || self.tree.is_blank() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, variants: Names, visitor: V) -> Result<V::Value> {
        let mut variant = self.text();
        if !variants.contains(&variant) {
            variant = self.refuse(&translate(CHOOSE), variants.first().copied().unwrap_or_default());
        }
        visitor.visit_enum(variant.into_deserializer())
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        // A recursive list type would otherwise wrap one text in lists without end.
        if self.tree.is_item {
            return self.deserialize_str(visitor);
        }
        visitor.visit_seq(self.items())
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(self, _: &str, _: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let type_name = type_name::<V::Value>();
        let mut members = self.members(type_name);
        visitor.visit_map(&mut members).map_err(|error| members.findings.struct_failed(type_name, error))
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, fields: Names, visitor: V) -> Result<V::Value> {
        self.findings.shape.structs.insert(self.tree.name.clone(), fields);
        self.deserialize_map(visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }
}

struct Items<'a> {
    list: &'a str,
    rest: std::vec::IntoIter<Cow<'a, Tree<'a>>>,
    findings: &'a mut Findings,
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = ReadError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        // A blank text is no item, unless the list has a place for it.
        let takes_blanks = type_name::<S::Value>().starts_with("core::option::Option<");
        let Some(item) = self.rest.find(|item| takes_blanks || !item.is_item || !item.is_blank()) else {
            return Ok(None);
        };
        self.findings.shape.rows.entry(self.list.to_owned()).or_default().push(item.name.clone());
        read_field(seed, &item, self.findings).map(Some)
    }
}

struct Members<'a> {
    rest: BTreeMap<&'a str, Cow<'a, Tree<'a>>>,
    findings: &'a mut Findings,
}

impl<'de> MapAccess<'de> for Members<'_> {
    type Error = ReadError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let Some((key, _)) = self.rest.first_key_value() else { return Ok(None) };
        // A key has no substitute: an invalid key is an error of the whole map.
        let mut findings = Findings::default();
        let key = seed.deserialize(Reader { tree: &Tree::item(String::new(), key), findings: &mut findings });
        let key = key.ok().filter(|_| findings.errors.is_empty());
        key.map(Some).ok_or_else(|| de::Error::custom("invalid key"))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        let (_, member) = self.rest.pop_first().expect("serde reads a key before its value");
        read_field(seed, &member, self.findings)
    }
}

fn read_field<'de, S>(seed: S, tree: &Tree<'_>, findings: &mut Findings) -> Result<S::Value>
where
    S: DeserializeSeed<'de>,
{
    if let Some(json) = tree.json
        && !findings.needs_text.contains(&tree.name)
    {
        return seed
            .deserialize(&mut serde_json::Deserializer::from_reader(json.as_bytes()))
            .map_err(|_| findings.json_failed(tree));
    }
    seed.deserialize(Reader { tree, findings }).map_err(|error| findings.field_failed(tree, error))
}
