//! Reads Rust values from terms.

use std::any::type_name;

use serde::{
    Deserializer,
    de::{Visitor, value::BytesDeserializer},
    forward_to_deserialize_any,
};

use super::{
    ELIXIR,
    access::{Byte, Fields, Pairs, Variant, visit_items},
    embedded::{EMBEDDED, encoded},
    errors::mismatch,
    variant_atom,
};
use crate::{
    Atom, Term, TermError,
    decode::magnitude,
    struct_text::{DecimalForm, struct_text},
    tag,
};

pub(super) struct TermDeserializer<'de>(pub(super) &'de Term);

impl<'de> TermDeserializer<'de> {
    /// Hands an Elixir struct to a type that has not asked for fields.
    fn visit_struct<V: Visitor<'de>>(self, module: &str, visitor: V) -> Result<V::Value, TermError> {
        let reader = type_name::<V::Value>();
        // serde buffers flattened fields and some enums, whose types may ask for the fields later.
        let is_buffer = reader.contains("::content::Content");
        if !is_buffer && let Some(text) = struct_text(self.0, DecimalForm::Plain) {
            return visitor.visit_string(text);
        }
        // JSON usually goes on to a client, and the struct's encoder may hide a field such as a password.
        if reader.starts_with("serde_json::") {
            return Err(TermError::new(format_args!(
                "cannot convert the struct {} into JSON; read it as a Rust struct, or convert it into a map first",
                Atom::new(module)
            )));
        }
        self.deserialize_map(visitor)
    }

    fn is_nil(&self) -> bool {
        matches!(self.0.as_atom(), Some("nil" | "undefined"))
    }
}

impl<'de> Deserializer<'de> for TermDeserializer<'de> {
    type Error = TermError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        match self.0 {
            Term::Atom(_) if self.is_nil() => visitor.visit_unit(),
            Term::Atom(atom) => match atom.as_str() {
                name @ ("true" | "false") => visitor.visit_bool(name == "true"),
                name => visitor.visit_borrowed_str(name),
            },
            Term::Integer(number) => match (u64::try_from(*number), i64::try_from(*number)) {
                (Ok(number), _) => visitor.visit_u64(number),
                (_, Ok(number)) => visitor.visit_i64(number),
                _ => visitor.visit_i128(*number),
            },
            Term::Float(number) => visitor.visit_f64(*number),
            Term::Binary(bytes) => match str::from_utf8(bytes) {
                Ok(text) => visitor.visit_borrowed_str(text),
                Err(_) => visitor.visit_borrowed_bytes(bytes),
            },
            Term::Tuple(items) | Term::List(items) => Fields(items).deserialize_any(visitor),
            Term::Map(_) if let Some(module) = self.0.struct_name() => self.visit_struct(module, visitor),
            Term::Map(pairs) => visitor.visit_map(Pairs::new(pairs, None)),
            other => visitor.visit_newtype_struct(BytesDeserializer::new(&encoded(other))),
        }
    }

    forward_to_deserialize_any!(bool i8 i16 i32 i64 i128 u8 u16 u32 u64 f32 f64 char str string unit);

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        match self.0 {
            Term::Map(pairs) => visitor.visit_map(Pairs::new(pairs, None)),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_u128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        if let Term::Opaque(opaque) = self.0
            && let [tag::SMALL_BIG, _, 0, digits @ ..] = &*opaque.0
            && let Some(number) = magnitude(digits)
        {
            return visitor.visit_u128(number);
        }
        self.deserialize_any(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        let Term::Binary(bytes) = self.0 else { return Err(mismatch(self.0, "a binary")) };
        visitor.visit_borrowed_bytes(bytes)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        if self.is_nil() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, TermError> {
        if self.0.struct_name() == Some(name) { visitor.visit_unit() } else { self.deserialize_any(visitor) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, TermError> {
        if name == EMBEDDED {
            visitor.visit_bytes(&encoded(self.0))
        } else {
            visitor.visit_newtype_struct(self)
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        match self.0 {
            Term::List(items) => Fields(items).deserialize_any(visitor),
            Term::Binary(bytes) => visit_items(bytes.iter().copied().map(Byte), &[], visitor),
            other => Err(mismatch(other, "a list")),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, TermError> {
        Fields(self.0.as_tuple().ok_or_else(|| mismatch(self.0, "a tuple"))?).deserialize_any(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, TermError> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TermError> {
        visitor.visit_map(Pairs::new(pairs_of_struct(self.0, name)?, Some(fields)))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, TermError> {
        visitor.visit_enum(find_variant(self.0, name, variants)?)
    }

    /// serde would take an integer key for the position of a field, so such a key gets a name that no field
    /// has.
    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        visitor.visit_borrowed_str(self.0.as_atom().or(self.0.as_str()).unwrap_or(self.0.kind()))
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, TermError> {
        visitor.visit_unit()
    }
}

fn pairs_of_struct<'a>(term: &'a Term, name: &str) -> Result<&'a [(Term, Term)], TermError> {
    match name.strip_prefix(ELIXIR) {
        Some(module) if term.struct_name() != Some(name) => {
            Err(mismatch(term, format_args!("%{module}{{}}")))
        }
        _ => term.as_map().ok_or_else(|| mismatch(term, "a map")),
    }
}

fn find_variant<'a>(
    term: &'a Term,
    name: &str,
    variants: &'static [&'static str],
) -> Result<Variant<'a>, TermError> {
    if let Some((tag, fields)) = term.as_tagged()
        && let Some(variant) = variants.iter().find(|variant| variant_atom(name, variant).as_str() == tag)
    {
        // `:ok` is `Ok(())`.
        static UNIT: [Term; 1] = [Term::NIL];
        let fields = if name == "Result" && fields.is_empty() { &UNIT } else { fields };
        return Ok(Variant { name: variant, fields: Fields(fields) });
    }
    let tags = Vec::from_iter(variants.iter().map(|variant| variant_atom(name, variant).to_string()));
    Err(mismatch(term, format_args!("{}, alone or at the start of a tuple", tags.join(" or "))))
}
