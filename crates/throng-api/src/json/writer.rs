//! Writes JSON in which JavaScript loses no digit (pure, X4).

use std::{
    fmt::Display,
    io::{self, Write},
};

use serde::Serialize;
use serde_json::{Serializer, ser::Formatter};

use super::SAFE_INTEGER_MAX;

pub(super) fn to_vec(value: &impl Serialize) -> serde_json::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(256);
    value.serialize(&mut Serializer::with_formatter(&mut bytes, LargeIntegersAsStrings::default()))?;
    Ok(bytes)
}

#[derive(Default)]
struct LargeIntegersAsStrings {
    /// The key of a map has its quotes already.
    is_in_string: bool,
}

impl LargeIntegersAsStrings {
    fn write(
        &self,
        writer: &mut (impl Write + ?Sized),
        number: impl Display + Copy + TryInto<i64>,
    ) -> io::Result<()> {
        let is_safe =
            number.try_into().is_ok_and(|number| (-SAFE_INTEGER_MAX..=SAFE_INTEGER_MAX).contains(&number));
        if is_safe || self.is_in_string { write!(writer, "{number}") } else { write!(writer, "\"{number}\"") }
    }
}

macro_rules! large_integers {
    ($($method:ident $type:ty),*) => {$(
        fn $method<W: Write + ?Sized>(&mut self, writer: &mut W, number: $type) -> io::Result<()> {
            self.write(writer, number)
        }
    )*};
}

impl Formatter for LargeIntegersAsStrings {
    large_integers!(write_i64 i64, write_u64 u64, write_i128 i128, write_u128 u128);

    fn begin_string<W: Write + ?Sized>(&mut self, writer: &mut W) -> io::Result<()> {
        self.is_in_string = true;
        writer.write_all(b"\"")
    }

    fn end_string<W: Write + ?Sized>(&mut self, writer: &mut W) -> io::Result<()> {
        self.is_in_string = false;
        writer.write_all(b"\"")
    }
}
