//! Converts between terms and Rust types, with serde (E16).

mod access;
mod deserializer;
mod embedded;
mod errors;
mod raw_json;
mod serializer;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

use self::{access::Fields, deserializer::TermDeserializer, serializer::TermSerializer};
use crate::{Atom, Term, TermError, check};

/// The prefix of the names of Elixir's modules.
const ELIXIR: &str = "Elixir.";

/// Converts a value into a term.
///
/// | Rust | Elixir |
/// |---|---|
/// | `String`, bytes | binary |
/// | `bool`; `None`, `()` | `true`, `false`; `nil` |
/// | `Vec`, tuple, map | list, tuple, map |
/// | struct | map with atom keys |
/// | struct renamed to `Elixir.Shop.Item` | `%Shop.Item{}` |
/// | the variants `SoldOut` and `Take(2)` | `:sold_out` and `{:take, 2}` |
/// | `Result` | `{:ok, value}`, `{:error, reason}`; `Ok(())` is `:ok` |
///
/// ```
/// # use throng_etf::to_term;
/// assert_eq!(to_term(&Ok::<_, ()>(vec!["tea"]))?.to_string(), r#"{:ok, ["tea"]}"#);
/// # Ok::<(), throng_etf::TermError>(())
/// ```
///
/// # Errors
///
/// The value has NaN, an infinity, an atom of more than 255 characters or a duplicate map key, it is nested
/// deeper than 128 levels, or its `Serialize` fails.
pub fn to_term<T: Serialize + ?Sized>(value: &T) -> Result<Term, TermError> {
    let term = value.serialize(TermSerializer::ROOT)?;
    check(&term)?;
    Ok(term)
}

/// Converts a term into a value: the reverse of [`to_term`].
///
/// It also reads `:undefined` as `None`, binary keys as fields, an atom as a `String`, and a binary as a
/// `Vec<u8>`. A date, a time or a `Decimal` is text, unless the type asks for its fields. No other struct
/// becomes a `serde_json::Value`, because its encoder in Elixir may hide fields.
///
/// # Errors
///
/// The term has another type.
pub fn from_term<'a, T: Deserialize<'a>>(term: &'a Term) -> Result<T, TermError> {
    T::deserialize(TermDeserializer(term))
}

/// Converts the arguments of a call into the fields of a struct or a tuple, by their positions.
///
/// # Errors
///
/// The number or the types of the arguments are wrong.
pub fn from_fields<'a, T: Deserialize<'a>>(fields: &'a [Term]) -> Result<T, TermError> {
    T::deserialize(Fields(fields))
}

/// Returns the atom of a variant: `:sold_out` for `SoldOut`. A name that is not in camel case stays as it is.
fn variant_atom(enumeration: &str, variant: &str) -> Atom {
    if (enumeration, variant) == ("Result", "Err") {
        return Atom::new("error");
    }
    let letters = variant.as_bytes();
    if !letters.first().is_some_and(u8::is_ascii_uppercase) || !letters.iter().all(u8::is_ascii_alphanumeric)
    {
        return Atom::new(variant);
    }
    let mut name = String::with_capacity(letters.len() + 4);
    for (index, letter) in letters.iter().enumerate() {
        let ends_acronym = letters.get(index + 1).is_some_and(u8::is_ascii_lowercase);
        if index > 0
            && letter.is_ascii_uppercase()
            && (!letters[index - 1].is_ascii_uppercase() || ends_acronym)
        {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase().into());
    }
    Atom::new(name)
}
