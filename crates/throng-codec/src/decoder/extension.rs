//! The extension types of MessagePack, which serde sees as a pair of a tag and bytes.

use serde::{
    Deserializer,
    de::{IntoDeserializer, Visitor, value::SeqDeserializer},
    forward_to_deserialize_any,
};

use super::token::{Token, Tokens};
use crate::error::Error;

pub(crate) struct Extension<'de> {
    pub(crate) tag: i8,
    pub(crate) data: &'de [u8],
}

impl<'de> Extension<'de> {
    pub(crate) fn from_pair(pair: &'de [u8]) -> Result<Self, Error> {
        let mut tokens = Tokens(pair);
        let extension = match (tokens.read()?, tokens.read()?, tokens.read()?) {
            (Token::List(2), Token::Unsigned(tag), Token::Binary(data)) => {
                i8::try_from(tag).ok().zip(Some(data))
            }
            (Token::List(2), Token::Signed(tag), Token::Binary(data)) => {
                i8::try_from(tag).ok().zip(Some(data))
            }
            _ => None,
        };
        let (tag, data) =
            extension.ok_or_else(|| Error::other("an extension type needs an `i8` and bytes"))?;
        Ok(Extension { tag, data })
    }

    pub(super) fn visit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(SeqDeserializer::new(
            [Part::Tag(self.tag), Part::Data(self.data)].into_iter(),
        ))
    }
}

enum Part<'de> {
    Tag(i8),
    Data(&'de [u8]),
}

impl<'de> IntoDeserializer<'de, Error> for Part<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Part<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Part::Tag(tag) => visitor.visit_i8(tag),
            Part::Data(data) => visitor.visit_borrowed_bytes(data),
        }
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}
