//! Encodes indexed values and the keys of items, so that their bytes sort as the values do. Version 1.
//!
//! A value is a sequence of *parts*: tuples are flattened, and `Some` and newtypes add nothing. So the
//! encoding of the leading parts is a prefix, and tools can read a value without its type. A variant is its
//! name. The crates storekey and memcomparable encode its position, which changes when a variant is inserted.
//!
//! | part | bytes |
//! |---|---|
//! | `None`, `false`, `true` | `02`, `03`, `04` |
//! | an integer with `n` significant bytes | `20 + n` and these bytes; if negative, `20 - n` and their complement |
//! | a string or a unit variant | `40`, its bytes with `00 ff` for a zero, and `00 01` |
//! | a float | the string of its digits, as `decimal` makes it |
//! | a `SystemTime` or a `Duration` | `50`, eight bytes of seconds and four of nanoseconds |
//!
//! No part begins with `00` or `ff`, so callers can end a value with the first, and a range with the second.

#[doc(hidden)]
pub mod audit;
#[doc(hidden)]
pub mod decimal;
mod deserializer;
mod serializer;

use std::time::Duration;

use serde::{Serialize, de::DeserializeOwned};

use self::{deserializer::PartDeserializer, serializer::PartSerializer};
use crate::Error;

const NONE: u8 = 0x02;
const FALSE: u8 = 0x03;
const TRUE: u8 = 0x04;
const ZERO: u8 = 0x20;
const STRING: u8 = 0x40;
const TIME: u8 = 0x50;
const STRING_END: [u8; 2] = [0, 1];

/// One part of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// `None`.
    None,
    /// A boolean.
    Bool(bool),
    /// An integer below zero.
    Negative(i128),
    /// Any other integer.
    Unsigned(u128),
    /// A string, or the name of a unit variant.
    String(String),
    /// A `SystemTime`, as the time since 1970, or a `Duration`.
    Time(Duration),
}

/// Appends a value to `bytes`.
///
/// # Errors
///
/// The value has a list, a map, a struct or a variant with data.
pub fn encode(value: &(impl Serialize + ?Sized), bytes: &mut Vec<u8>) -> Result<(), Error> {
    value.serialize(&mut PartSerializer(bytes))
}

/// Appends what the encodings of all strings with this prefix begin with.
pub fn encode_string_prefix(prefix: &str, bytes: &mut Vec<u8>) {
    bytes.push(STRING);
    for byte in prefix.bytes() {
        bytes.push(byte);
        if byte == 0 {
            bytes.push(0xff);
        }
    }
}

/// Decodes a whole value.
///
/// # Errors
///
/// The bytes are malformed, or of another type.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    PartDeserializer::new(bytes).decode()
}

/// Checks that the bytes are the leading parts of a `T`.
///
/// # Errors
///
/// A part has another type, or there are too many.
pub fn check_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Result<(), Error> {
    let mut deserializer = PartDeserializer::new(bytes);
    let decoded = deserializer.decode::<T>().map(drop);
    if deserializer.wants_more { Ok(()) } else { decoded }
}

/// Checks that the bytes are leading parts of a `T`, and that a string or a variant follows them.
///
/// # Errors
///
/// A part has another type, or there are too many.
pub fn check_string_follows<T: DeserializeOwned>(bytes: &[u8]) -> Result<(), Error> {
    let mut deserializer = PartDeserializer::new(bytes);
    let _ = deserializer.decode::<T>();
    if deserializer.wants_string { Ok(()) } else { Err(Error::other("the next part is no string")) }
}

impl Part {
    /// Takes the first part of the bytes. Returns `None` if they do not begin with one.
    pub fn read(bytes: &mut &[u8]) -> Option<Part> {
        let (&tag, mut rest) = bytes.split_first()?;
        let part = match tag {
            NONE => Part::None,
            FALSE | TRUE => Part::Bool(tag == TRUE),
            0x10..ZERO => {
                Part::Negative(0_i128.checked_sub_unsigned(read_number(&mut rest, ZERO - tag, 0xff)?)?)
            }
            ZERO..=0x30 => Part::Unsigned(read_number(&mut rest, tag - ZERO, 0)?),
            STRING => Part::String(read_string(&mut rest)?),
            TIME => {
                let seconds = read_number(&mut rest, 8, 0)?;
                let nanos = read_number(&mut rest, 4, 0).filter(|nanos| *nanos < 1_000_000_000)?;
                Part::Time(Duration::new(seconds as u64, nanos as u32))
            }
            _ => return None,
        };
        *bytes = rest;
        Some(part)
    }

    /// Appends the part to `bytes`.
    pub fn write(&self, bytes: &mut Vec<u8>) {
        match self {
            Part::None => bytes.push(NONE),
            Part::Bool(value) => bytes.push(if *value { TRUE } else { FALSE }),
            Part::Negative(number) => write_integer(number.unsigned_abs(), *number < 0, bytes),
            Part::Unsigned(number) => write_integer(*number, false, bytes),
            Part::String(text) => write_string(text, bytes),
            Part::Time(time) => {
                bytes.push(TIME);
                bytes.extend(time.as_secs().to_be_bytes());
                bytes.extend(time.subsec_nanos().to_be_bytes());
            }
        }
    }
}

fn write_integer(magnitude: u128, is_negative: bool, bytes: &mut Vec<u8>) {
    let digits = &magnitude.to_be_bytes()[magnitude.leading_zeros() as usize / 8..];
    let length = digits.len() as u8;
    bytes.push(if is_negative { ZERO - length } else { ZERO + length });
    bytes.extend(digits.iter().map(|digit| if is_negative { !digit } else { *digit }));
}

fn write_string(text: &str, bytes: &mut Vec<u8>) {
    encode_string_prefix(text, bytes);
    bytes.extend(STRING_END);
}

fn read_number(bytes: &mut &[u8], length: u8, mask: u8) -> Option<u128> {
    let digits = bytes.split_off(..usize::from(length))?;
    Some(digits.iter().fold(0, |number, digit| number << 8 | u128::from(digit ^ mask)))
}

fn read_string(bytes: &mut &[u8]) -> Option<String> {
    let mut text = Vec::new();
    loop {
        let zero = bytes.iter().position(|byte| *byte == 0)?;
        text.extend(bytes.split_off(..zero)?);
        match bytes.split_off(..2)? {
            [0, 0xff] => text.push(0),
            end if end == STRING_END => return String::from_utf8(text).ok(),
            _ => return None,
        }
    }
}
