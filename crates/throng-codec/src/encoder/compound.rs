//! Writes the items of a list or a map.

use std::ops::Range;

use rmp::encode::{ByteBuf, write_array_len, write_map_len};
use serde::{Serialize, ser};

use super::{Encoder, length};
use crate::{error::Error, level::Level};

#[derive(Clone, Copy)]
pub(super) enum Kind {
    List,
    Map,
}

impl Kind {
    #[inline]
    fn write_header(self, count: usize, bytes: &mut ByteBuf) -> Result<(), Error> {
        let _ = match self {
            Kind::List => write_array_len(bytes, length(count)?),
            Kind::Map => write_map_len(bytes, length(count)?),
        };
        Ok(())
    }
}

pub(super) struct Compound<'a> {
    encoder: &'a mut Encoder,
    kind: Kind,
    is_variant: bool,
    header: Range<usize>,
    /// The number of items in the header, and of those that were written.
    announced: usize,
    count: usize,
}

impl<'a> Compound<'a> {
    #[inline]
    pub(super) fn begin(encoder: &'a mut Encoder, kind: Kind, announced: usize) -> Result<Self, Error> {
        encoder.descend(Level::Collection)?;
        let start = encoder.position();
        kind.write_header(announced, &mut encoder.bytes)?;
        Ok(Compound {
            header: start..encoder.position(),
            encoder,
            kind,
            is_variant: false,
            announced,
            count: 0,
        })
    }

    #[inline]
    pub(super) fn begin_variant(
        encoder: &'a mut Encoder,
        kind: Kind,
        announced: usize,
    ) -> Result<Self, Error> {
        encoder.descend(Level::Variant)?;
        Ok(Compound { is_variant: true, ..Compound::begin(encoder, kind, announced)? })
    }

    #[inline]
    fn item<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.count += 1;
        self.encoder.part(value)
    }

    #[inline]
    fn finish(self) -> Result<(), Error> {
        self.encoder.ascend(Level::Collection);
        if self.is_variant {
            self.encoder.ascend(Level::Variant);
        }
        if self.count == self.announced { Ok(()) } else { self.correct_header() }
    }

    fn correct_header(self) -> Result<(), Error> {
        let mut header = ByteBuf::new();
        self.kind.write_header(self.count, &mut header)?;
        self.encoder.bytes.as_mut_vec().splice(self.header, header.into_vec());
        Ok(())
    }
}

macro_rules! compounds {
    ($($trait:ident::$method:ident($($name:ident)?),)*) => {$(
        impl ser::$trait for Compound<'_> {
            type Ok = ();
            type Error = Error;

            #[inline]
            fn $method<T: Serialize + ?Sized>(&mut self, $($name: &'static str,)? value: &T) -> Result<(), Error> {
                $(self.encoder.string($name)?;)?
                self.item(value)
            }

            #[inline]
            fn end(self) -> Result<(), Error> {
                self.finish()
            }
        }
    )*};
}

compounds! {
    SerializeSeq::serialize_element(),
    SerializeTuple::serialize_element(),
    SerializeTupleStruct::serialize_field(),
    SerializeTupleVariant::serialize_field(),
    SerializeStruct::serialize_field(name),
    SerializeStructVariant::serialize_field(name),
}

impl ser::SerializeMap for Compound<'_> {
    type Ok = ();
    type Error = Error;

    #[inline]
    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.encoder.part(key)
    }

    #[inline]
    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.item(value)
    }

    #[inline]
    fn end(self) -> Result<(), Error> {
        self.finish()
    }
}
