//! Makes terms of Rust values. Only the names of fields and variants become atoms (E15).

use serde::{Serialize, Serializer, ser};

use super::{
    ELIXIR,
    embedded::EMBEDDED,
    raw_json::{RAW_VALUE, RawJson},
    variant_atom,
};
use crate::{DEPTH_MAX, DecodeError, Opaque, Term, TermError, decode, encode::write_big, tuple};

type Made<T = Term> = Result<T, TermError>;

#[derive(Clone, Copy)]
pub(super) struct TermSerializer {
    depth_left: usize,
}

/// Collects a list or a tuple.
pub(super) struct Items {
    inner: TermSerializer,
    items: Vec<Term>,
}

/// Collects a map or a struct.
pub(super) struct Pairs {
    inner: TermSerializer,
    pairs: Vec<(Term, Term)>,
}

impl TermSerializer {
    pub(super) const ROOT: TermSerializer = TermSerializer { depth_left: DEPTH_MAX };

    fn inner(self) -> Made<TermSerializer> {
        let depth_left =
            self.depth_left.checked_sub(1).ok_or_else(|| TermError::new(DecodeError::TooDeep))?;
        Ok(TermSerializer { depth_left })
    }
}

macro_rules! scalars {
    ($($method:ident($type:ty)),*) => {$(
        fn $method(self, value: $type) -> Made {
            Ok(value.into())
        }
    )*};
}

impl Serializer for TermSerializer {
    type Ok = Term;
    type Error = TermError;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeStructVariant = Items;
    type SerializeMap = Pairs;
    type SerializeStruct = Pairs;

    scalars! {
        serialize_bool(bool), serialize_str(&str), serialize_bytes(&[u8]), serialize_f32(f32), serialize_f64(f64),
        serialize_i8(i8), serialize_i16(i16), serialize_i32(i32), serialize_i64(i64), serialize_i128(i128),
        serialize_u8(u8), serialize_u16(u16), serialize_u32(u32), serialize_u64(u64)
    }

    fn serialize_u128(self, number: u128) -> Made {
        Ok(i128::try_from(number).map(Term::Integer).unwrap_or_else(|_| {
            let mut bytes = Vec::new();
            write_big(number, false, &mut bytes);
            Term::Opaque(Opaque(bytes.into()))
        }))
    }

    fn serialize_char(self, character: char) -> Made {
        Ok(character.to_string().into())
    }

    fn serialize_none(self) -> Made {
        Ok(Term::NIL)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Made {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Made {
        Ok(Term::NIL)
    }

    fn serialize_unit_struct(self, name: &'static str) -> Made {
        Ok(if name.starts_with(ELIXIR) { Term::elixir_struct(name, []) } else { Term::NIL })
    }

    fn serialize_unit_variant(self, name: &'static str, _: u32, variant: &'static str) -> Made {
        Ok(variant_atom(name, variant).into())
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &'static str, value: &T) -> Made {
        match value.serialize(self)? {
            Term::Binary(bytes) if name == EMBEDDED => {
                decode(&bytes).map(|(term, _)| term).map_err(TermError::new)
            }
            term => Ok(term),
        }
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Made {
        let term = value.serialize(self.inner()?)?;
        // `()` has no size, which tells it from `None`.
        if name == "Result" && size_of_val(value) == 0 && term == Term::NIL {
            return Ok(variant_atom(name, variant).into());
        }
        Ok(tuple![variant_atom(name, variant), term])
    }

    fn serialize_seq(self, length: Option<usize>) -> Made<Items> {
        Ok(Items { inner: self.inner()?, items: Vec::with_capacity(length.unwrap_or(0)) })
    }

    fn serialize_tuple(self, length: usize) -> Made<Items> {
        self.serialize_seq(Some(length))
    }

    fn serialize_tuple_struct(self, _: &'static str, length: usize) -> Made<Items> {
        self.serialize_tuple(length)
    }

    fn serialize_tuple_variant(
        self,
        name: &'static str,
        _: u32,
        variant: &'static str,
        length: usize,
    ) -> Made<Items> {
        let mut tuple = self.serialize_tuple(length + 1)?;
        tuple.items.push(variant_atom(name, variant).into());
        Ok(tuple)
    }

    fn serialize_struct_variant(
        self,
        name: &'static str,
        index: u32,
        variant: &'static str,
        length: usize,
    ) -> Made<Items> {
        self.serialize_tuple_variant(name, index, variant, length)
    }

    fn serialize_map(self, length: Option<usize>) -> Made<Pairs> {
        Ok(Pairs { inner: self.inner()?, pairs: Vec::with_capacity(length.unwrap_or(0)) })
    }

    fn serialize_struct(self, name: &'static str, length: usize) -> Made<Pairs> {
        let mut map = self.serialize_map(Some(length + 1))?;
        map.pairs.extend(name.starts_with(ELIXIR).then(|| (Term::atom("__struct__"), Term::atom(name))));
        Ok(map)
    }
}

macro_rules! items {
    ($($trait:ident::$method:ident => $variant:ident),*) => {$(
        impl ser::$trait for Items {
            type Ok = Term;
            type Error = TermError;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Made<()> {
                self.items.push(value.serialize(self.inner).map_err(|error| error.in_item(self.items.len()))?);
                Ok(())
            }

            fn end(self) -> Made {
                Ok(Term::$variant(self.items))
            }
        }
    )*};
}

items! {
    SerializeSeq::serialize_element => List,
    SerializeTuple::serialize_element => Tuple,
    SerializeTupleStruct::serialize_field => Tuple,
    SerializeTupleVariant::serialize_field => Tuple
}

impl ser::SerializeStructVariant for Items {
    type Ok = Term;
    type Error = TermError;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, _: &'static str, value: &T) -> Made<()> {
        ser::SerializeTuple::serialize_element(self, value)
    }

    /// The later fields have to keep their positions.
    fn skip_field(&mut self, name: &'static str) -> Made<()> {
        self.serialize_field(name, &())
    }

    fn end(self) -> Made {
        Ok(Term::Tuple(self.items))
    }
}

impl ser::SerializeMap for Pairs {
    type Ok = Term;
    type Error = TermError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Made<()> {
        self.pairs.push((key.serialize(self.inner)?, Term::NIL));
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Made<()> {
        let pair = self.pairs.last_mut().ok_or_else(|| TermError::new("a value of a map has no key"))?;
        pair.1 = value.serialize(self.inner)?;
        Ok(())
    }

    fn end(self) -> Made {
        Ok(Term::Map(self.pairs))
    }
}

impl ser::SerializeStruct for Pairs {
    type Ok = Term;
    type Error = TermError;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Made<()> {
        self.pairs
            .push((Term::atom(name), value.serialize(self.inner).map_err(|error| error.in_field(name))?));
        Ok(())
    }

    fn end(self) -> Made {
        match &self.pairs[..] {
            [(name, json)] if name.as_atom() == Some(RAW_VALUE) => {
                RawJson(json.as_str().unwrap_or_default()).term(self.inner.depth_left + 1)
            }
            _ => Ok(Term::Map(self.pairs)),
        }
    }
}
