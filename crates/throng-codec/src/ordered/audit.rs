//! Finds the parts of a type whose encodings do not sort as its `Ord` does.
//!
//! serde shows no `Ord`, so the types are judged by their names while a value is decoded. A type that is
//! parsed from text counts as unsorted unless it is listed here.

use std::{
    any::type_name,
    fmt,
    path::{Path, PathBuf},
};

use serde::{Serialize, de::DeserializeOwned};

use super::{Part, deserializer::PartDeserializer};
use crate::Error;

/// The last segments of the names of the types whose text sorts as they do.
const SORTED_TEXTS: [&str; 10] =
    ["String", "str", "char", "Uuid", "Ulid", "Url", "SmolStr", "CompactString", "EcoString", "ArcStr"];
/// The same holds for these, in the years from 0 to 9999.
const CIVIL_TIMES: [&str; 9] = [
    "PlainDateTime",
    "PrimitiveDateTime",
    "UtcDateTime",
    "NaiveDate",
    "NaiveTime",
    "NaiveDateTime",
    "Date",
    "Time",
    "DateTime",
];
/// Equal values of these types can have different encodings.
const AMBIGUOUS: [&str; 5] = ["Decimal", "BigDecimal", "OffsetDateTime", "Zoned", "ZonedDateTime"];
/// The search for an example tries these for a part that is text.
const EXAMPLES: [&str; 19] = [
    "001:0",
    "1",
    "2001-01-01",
    "01:01:01",
    "2001-01-01T01:01:01",
    "2001-01-01T01:01:01Z",
    "2001-01-01 01:01:01.0 +00:00:00",
    "2001-01-01T01:01:01+00:00[UTC]",
    "00000000-0000-0000-0000-000000000001",
    "00000000000000000000000001",
    "127.0.0.1",
    "127.0.0.1:1",
    "::1",
    "1.1.1",
    "January",
    "Monday",
    "PT1S",
    "https://example.com/",
    "user@example.com",
];
const EXAMPLE_PARTS_MAX: usize = 64;
const VARIANT_REMEDY: &str = "variants sort by name, so use `value as u8`, or select them with `one_of`";

/// A part that does not sort as its type does. Its text says what to use instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unsorted {
    /// Its number among the parts, from 0.
    pub part: usize,
    /// Whether even equal values can have different encodings.
    pub is_ambiguous: bool,
    name: &'static str,
    remedy: &'static str,
}

/// What a deserializer has met so far.
#[derive(Default)]
pub(super) struct Audit {
    found: Vec<Unsorted>,
    /// The enums whose variants are declared in the order of their names.
    enums: Vec<(Unsorted, &'static [&'static str])>,
    last_discriminant: Option<i128>,
    has_unusual_path: bool,
    /// The name of the innermost item of a tuple, with its options and transparent wrappers.
    item: &'static str,
    /// Whether newtypes are visited as tuples, which reveals the name of their item.
    pub(super) opens_newtypes: bool,
    /// The variants of the last enum.
    pub(super) wanted_variants: &'static [&'static str],
    /// What the type has asked for after the last part, if that is no part.
    pub(super) unsupported: Option<&'static str>,
}

/// The unsorted parts among the leading parts of a `T`.
pub fn unsorted_parts<T: DeserializeOwned>(bytes: &[u8]) -> Vec<Unsorted> {
    // A visitor that is written by hand may refuse a newtype as a tuple.
    let [opened, plain] = [true, false].map(|opens_newtypes| audit::<T>(bytes, opens_newtypes));
    let mut found = [opened.found, plain.found].concat();
    for (unsorted, variants) in plain.enums {
        if !has_sorted_discriminants(audit::<T>, bytes, unsorted.part, variants) {
            found.push(unsorted);
        }
    }
    found.retain(|unsorted| unsorted.part < count_parts(bytes));
    found
}

/// The first part that an equal value can encode differently.
pub fn ambiguous_part<T: DeserializeOwned>(bytes: &[u8]) -> Option<Unsorted> {
    audit::<T>(bytes, false).found.into_iter().find(|unsorted| unsorted.is_ambiguous)
}

/// Whether a value has a path that equals a shorter one, as `a/b/` equals `a/b`.
pub fn has_unusual_path<T: DeserializeOwned>(bytes: &[u8]) -> bool {
    bytes.contains(&b'/') && audit::<T>(bytes, false).has_unusual_path
}

/// A derived `Ord` compares discriminants, so each variant is decoded in place of the part.
fn has_sorted_discriminants(
    audit: fn(&[u8], bool) -> Audit,
    bytes: &[u8],
    part: usize,
    variants: &[&str],
) -> bool {
    let mut rest = bytes;
    for _ in 0..part {
        Part::read(&mut rest);
    }
    let discriminant_of = |variant: &&str| {
        let mut value = bytes[..bytes.len() - rest.len()].to_vec();
        Part::String((*variant).to_owned()).write(&mut value);
        audit(&value, false).last_discriminant
    };
    variants.iter().filter_map(discriminant_of).is_sorted()
}

/// The unsorted parts of a type, as far as it accepts an example.
///
/// # Errors
///
/// Its values cannot be encoded.
pub fn check_type<T: Serialize + DeserializeOwned>() -> Result<Vec<Unsorted>, Error> {
    let example = find_example(|bytes| audit::<T>(bytes, false), super::check_prefix::<T>)?;
    if let Ok(value) = super::decode::<T>(&example) {
        let mut bytes = Vec::new();
        super::encode(&value, &mut bytes)?;
        super::decode::<T>(&bytes)?;
    }
    Ok(unsorted_parts::<T>(&with_offsets::<T>(&example).unwrap_or(example)))
}

/// The example with an offset in each time that keeps it. A transparent wrapper hides the name of the zone.
fn with_offsets<T: Serialize + DeserializeOwned>(mut example: &[u8]) -> Result<Vec<u8>, Error> {
    let mut offered = Vec::new();
    while let Some(mut part) = Part::read(&mut example) {
        if let Part::String(text) = &mut part {
            *text = text.replace(":01Z", ":01+01:00");
        }
        part.write(&mut offered);
    }
    let mut kept = Vec::new();
    super::encode(&super::decode::<T>(&offered)?, &mut kept)?;
    Ok(kept)
}

/// Whether a value has a date with a sign before its year, such as chrono's `NaiveDate::MAX`.
pub fn has_far_date<T: DeserializeOwned>(bytes: &[u8]) -> bool {
    bytes.windows(2).any(|pair| pair == [super::STRING, b'+'])
        && unsorted_parts::<T>(bytes).iter().any(|unsorted| CIVIL_TIMES.contains(&unsorted.name))
}

/// The number of parts of an encoded value.
pub fn count_parts(mut bytes: &[u8]) -> usize {
    std::iter::from_fn(|| Part::read(&mut bytes)).count()
}

fn audit<T: DeserializeOwned>(bytes: &[u8], opens_newtypes: bool) -> Audit {
    let mut audit = Audit { opens_newtypes, ..Audit::default() };
    audit.enter(0, type_name::<T>());
    let mut deserializer = PartDeserializer::new(bytes);
    deserializer.audit = Some(audit);
    let _ = deserializer.decode::<T>();
    deserializer.audit.unwrap_or_default()
}

/// Adds one part after the other that the type accepts.
fn find_example(audit: fn(&[u8]) -> Audit, check: fn(&[u8]) -> Result<(), Error>) -> Result<Vec<u8>, Error> {
    let mut example = Vec::new();
    for _ in 0..EXAMPLE_PARTS_MAX {
        let Audit { wanted_variants, unsupported, .. } = audit(&example);
        let texts = wanted_variants.iter().chain(&EXAMPLES).map(|text| Part::String((*text).to_owned()));
        let time = unsupported.is_none().then_some(Part::Time(Default::default()));
        let candidates = texts.chain([Part::Unsigned(1), Part::Bool(true)]).chain(time);
        let extend = |part: Part| {
            let mut longer = example.clone();
            part.write(&mut longer);
            longer
        };
        match (candidates.map(extend).find(|longer| check(longer).is_ok()), unsupported) {
            (Some(longer), _) => example = longer,
            (None, Some(what)) => return Err(super::serializer::refusal(what)),
            (None, None) => break,
        }
    }
    Ok(example)
}

impl Audit {
    /// Notes the start of the value, or of an item of a tuple.
    pub(super) fn enter(&mut self, part: usize, name: &'static str) {
        self.item = name.split('(').next().unwrap_or(name);
        if self.item.contains("::cmp::Reverse<") {
            self.add(part, "Reverse", false, "use the value itself with `rev()`, or a negated number");
        }
    }

    pub(super) fn tuple(&mut self, part: usize, length: usize, name: &'static str) {
        // A wrapper of the tuple applies to each of its items.
        for later in 1..length {
            self.enter(part + later, self.item);
        }
        if AMBIGUOUS.contains(&last_segment(name)) {
            self.text(part, name, "");
        }
    }

    pub(super) fn text(&mut self, part: usize, full_name: &'static str, text: &str) {
        let name = last_segment(full_name);
        if name == "PathBuf" {
            self.has_unusual_path |= PathBuf::from_iter(Path::new(text).components()).as_os_str() != text;
        }
        // chrono parses each `DateTime` with an offset, so only the item's name has its time zone.
        let has_zone = full_name.contains("DateTime<");
        let names_offset = ["::FixedOffset>", "::Local>"].iter().any(|zone| self.item.contains(zone));
        let has_offset = has_zone && (names_offset || !text.ends_with('Z'));
        let is_civil = CIVIL_TIMES.contains(&name) && !has_zone && !text.starts_with('+');
        if is_civil || SORTED_TEXTS.contains(&name) {
            return;
        }
        let remedy = if name.contains("Decimal") {
            "use `Numeric(value)`"
        } else if ["Time", "Date", "Zoned", "Duration"].iter().any(|word| name.contains(word)) {
            "use a `SystemTime`, or an integer such as its microseconds or its days"
        } else {
            "use integers that have its order, or its `to_string()` for the order of its text"
        };
        self.add(part, name, has_offset || AMBIGUOUS.contains(&name), remedy);
    }

    pub(super) fn variant(&mut self, part: usize, name: &'static str, variants: &'static [&'static str]) {
        let unsorted = Unsorted { part, is_ambiguous: false, name, remedy: VARIANT_REMEDY };
        if variants.is_sorted() {
            self.enums.push((unsorted, variants));
        } else {
            self.found.push(unsorted);
        }
    }

    /// Only its `Debug` shows the number of a `Discriminant`.
    pub(super) fn discriminant(&mut self, discriminant: &dyn fmt::Debug) {
        let text = format!("{discriminant:?}");
        self.last_discriminant = text.split(['(', ')']).nth(1).and_then(|number| number.parse().ok());
    }

    fn add(&mut self, part: usize, name: &'static str, is_ambiguous: bool, remedy: &'static str) {
        self.found.push(Unsorted { part, is_ambiguous, name, remedy });
    }
}

impl fmt::Display for Unsorted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a stored `{}` does not compare as its type does; {}", self.name, self.remedy)
    }
}

fn last_segment(name: &str) -> &str {
    let path = name.split('<').next().unwrap_or(name);
    path.rsplit("::").next().unwrap_or(path)
}
