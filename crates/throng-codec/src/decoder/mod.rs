//! Reads a value from MessagePack, and limits its depth. It accepts whatever `rmp-serde` accepts.

mod access;
mod extension;
mod limit;
mod token;

use rmp::Marker;
use serde::{
    Deserializer,
    de::{DeserializeOwned, Visitor, value::SeqDeserializer},
    forward_to_deserialize_any,
};

use self::{
    access::{Items, Variant},
    token::{Token, Tokens},
};
pub(crate) use self::{extension::Extension, limit::Limit};
use crate::{
    error::Error,
    form::{EXTENSION, Form, MARK, NIL, RAW_VALUE},
    level::Level,
};

/// Decodes bytes in the form `plain`, in the extended form, or in both. Of both, the extended form counts.
#[inline]
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8], plain: Form, limit: Limit) -> Result<T, Error> {
    let (form, bytes) = plain.split_header(bytes)?;
    let mut decoder = Decoder { tokens: Tokens(bytes), form, limit };
    let value = T::deserialize(&mut decoder)?;
    match decoder.tokens.0 {
        extended @ [MARK, ..] if form == plain => decode_extended(extended, decoder.limit),
        _ => Ok(value),
    }
}

#[cold]
fn decode_extended<T: DeserializeOwned>(bytes: &[u8], limit: Limit) -> Result<T, Error> {
    let (form, bytes) = Form::Extended.split_header(bytes)?;
    T::deserialize(&mut Decoder { tokens: Tokens(bytes), form, limit })
}

struct Decoder<'de> {
    tokens: Tokens<'de>,
    form: Form,
    limit: Limit,
}

impl<'de> Decoder<'de> {
    #[inline]
    fn nested<T>(
        &mut self,
        level: Level,
        decode: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.limit.descend(level)?;
        let decoded = decode(self);
        self.limit.ascend(level);
        decoded
    }

    #[inline]
    fn items<T>(
        &mut self,
        count: usize,
        visit: impl FnOnce(&mut Items<'_, 'de>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.nested(Level::Collection, |decoder| {
            let mut items = Items { decoder, left: count };
            let value = visit(&mut items)?;
            match items.left {
                0 => Ok(value),
                left => Err(Error::other(format_args!("it has {count} items instead of {}", count - left))),
            }
        })
    }

    #[inline]
    fn visit<V: Visitor<'de>>(&mut self, token: Token<'de>, visitor: V) -> Result<V::Value, Error> {
        match token {
            Token::List(count) => self.items(count, |items| visitor.visit_seq(items)),
            Token::Map(count) => self.items(count, |items| visitor.visit_map(items)),
            Token::Mark if self.form == Form::Extended => {
                self.nested(Level::Wrapper, |decoder| visitor.visit_some(decoder))
            }
            scalar => visit_scalar(scalar, visitor),
        }
    }

    /// A type that expects a list also takes bytes.
    #[inline]
    fn list<V: Visitor<'de>>(&mut self, visitor: V) -> Result<V::Value, Error> {
        match self.tokens.read()? {
            Token::Binary(bytes) => visitor.visit_seq(SeqDeserializer::new(bytes.iter().copied())),
            token => self.visit(token, visitor),
        }
    }

    fn wide_integer(&mut self) -> Result<i128, Error> {
        match self.tokens.read()? {
            Token::Unsigned(number) => Some(number.into()),
            Token::Signed(number) => Some(number.into()),
            Token::Binary(bytes) => bytes.try_into().ok().map(i128::from_be_bytes),
            _ => None,
        }
        .ok_or_else(|| Error::other("invalid type: expected a 128-bit integer"))
    }
}

/// It is apart from [`Decoder::visit`] to keep the stack frames of the recursion small.
#[inline]
fn visit_scalar<'de, V: Visitor<'de>>(token: Token<'de>, visitor: V) -> Result<V::Value, Error> {
    match token {
        Token::Nil => visitor.visit_unit(),
        Token::Bool(value) => visitor.visit_bool(value),
        // A visitor may implement only the method of a small type, whose default calls that of 64 bits.
        Token::Unsigned(number @ ..=0xff) => visitor.visit_u8(number as u8),
        Token::Unsigned(number @ ..=0xffff) => visitor.visit_u16(number as u16),
        Token::Unsigned(number @ ..=0xffff_ffff) => visitor.visit_u32(number as u32),
        Token::Unsigned(number) => visitor.visit_u64(number),
        Token::Signed(number @ -0x80..0x80) => visitor.visit_i8(number as i8),
        Token::Signed(number @ -0x8000..0x8000) => visitor.visit_i16(number as i16),
        Token::Signed(number @ -0x8000_0000..0x8000_0000) => visitor.visit_i32(number as i32),
        Token::Signed(number) => visitor.visit_i64(number),
        Token::F32(number) => visitor.visit_f32(number),
        Token::F64(number) => visitor.visit_f64(number),
        Token::String(bytes) => match str::from_utf8(bytes) {
            Ok(text) => visitor.visit_borrowed_str(text),
            Err(_) => visitor.visit_borrowed_bytes(bytes),
        },
        Token::Binary(bytes) => visitor.visit_borrowed_bytes(bytes),
        Token::Extension(extension) => extension.visit(visitor),
        Token::Mark | Token::List(_) | Token::Map(_) => Err(Error::other("it is not valid MessagePack")),
    }
}

impl<'de> Deserializer<'de> for &mut Decoder<'de> {
    type Error = Error;

    #[inline]
    fn is_human_readable(&self) -> bool {
        self.form != Form::Compact
    }

    #[inline]
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let token = self.tokens.read()?;
        self.visit(token, visitor)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit map identifier ignored_any
    }

    fn deserialize_i128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_i128(self.wide_integer()?)
    }

    fn deserialize_u128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_u128(self.wide_integer()?.cast_unsigned())
    }

    #[inline]
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.tokens.skip(NIL) {
            return visitor.visit_none();
        }
        if self.form == Form::Extended {
            self.tokens.skip(MARK);
        }
        self.nested(Level::Wrapper, |decoder| visitor.visit_some(decoder))
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        if self.tokens.skip(Marker::FixArray(0).to_u8()) {
            return visitor.visit_unit();
        }
        self.deserialize_any(visitor)
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        if name == RAW_VALUE || name == EXTENSION {
            return self.deserialize_any(visitor);
        }
        self.nested(Level::Wrapper, |decoder| visitor.visit_newtype_struct(decoder))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.list(visitor)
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

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.list(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let mut ahead = self.tokens;
        if !matches!(ahead.read()?, Token::Map(1)) {
            return visitor.visit_enum(Variant { decoder: self, has_data: false });
        }
        self.tokens = ahead;
        self.nested(Level::Variant, |decoder| visitor.visit_enum(Variant { decoder, has_data: true }))
    }
}
