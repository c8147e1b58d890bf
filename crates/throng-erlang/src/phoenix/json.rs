//! Converts payloads between terms and the JSON that Phoenix's clients would get (pure, E28).

use serde::{Serialize, Serializer, ser::Error};
use serde_json::value::{RawValue, to_raw_value};
use throng_etf::{
    __private::{DecimalForm, struct_text},
    ATOM_CHARS_MAX, Atom, Term, to_term, tuple,
};
use throng_pubsub::Payload;

pub(super) fn payload_of(term: &Term) -> Result<Payload, String> {
    if let Some(("binary", [Term::Binary(bytes)])) = term.as_tagged() {
        return Ok(Payload::bytes(bytes.clone()));
    }
    to_raw_value(&Json(term)).map(|json| Payload::from_raw(&json)).map_err(|error| error.to_string())
}

/// Keys other than `atom_keys` stay strings, because they may be the data of users (E15).
pub(super) fn term_of(payload: &Payload, atom_keys: &[&'static str]) -> Result<Term, String> {
    if let Some(bytes) = payload.as_bytes() {
        return Ok(tuple![Term::atom("binary"), &bytes[..]]);
    }
    let json: &RawValue = serde_json::from_str(payload.as_json()).map_err(|error| error.to_string())?;
    let mut term = to_term(&json).map_err(|error| error.to_string())?;
    make_atom_keys(&mut term, atom_keys);
    Ok(term)
}

fn make_atom_keys(term: &mut Term, names: &[&'static str]) {
    match term {
        Term::List(items) => items.iter_mut().for_each(|item| make_atom_keys(item, names)),
        Term::Map(pairs) => {
            for (key, value) in pairs {
                if let Some(name) =
                    names.iter().find(|name| key.as_str() == Some(name) && name.len() <= ATOM_CHARS_MAX)
                {
                    *key = Term::atom(name);
                }
                make_atom_keys(value, names);
            }
        }
        _ => {}
    }
}

/// Returns a key of a map or of a presence as text.
pub(super) fn key_of(term: &Term) -> Option<String> {
    match term {
        Term::Integer(_) | Term::Float(_) => Some(term.to_string()),
        Term::Map(_) => struct_text(term, DecimalForm::Scientific),
        _ => term.as_str().or(term.as_atom()).map(str::to_owned),
    }
}

struct Json<'a>(&'a Term);

impl Serialize for Json<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let unsupported = |what: &str| {
            S::Error::custom(format_args!("the payload has {what}, which cannot be encoded as JSON"))
        };
        match self.0 {
            Term::Atom(atom) => match atom.as_str() {
                "nil" => serializer.serialize_unit(),
                name @ ("true" | "false") => serializer.serialize_bool(name == "true"),
                name => serializer.serialize_str(name),
            },
            Term::Integer(number) => serializer.serialize_i128(*number),
            Term::Float(number) => serializer.serialize_f64(*number),
            Term::Binary(_) => serializer
                .serialize_str(self.0.as_str().ok_or_else(|| unsupported("a binary that is not UTF-8"))?),
            Term::List(items) => serializer.collect_seq(items.iter().map(Json)),
            // The encoder of another struct is Elixir code, and may hide fields such as a password's hash.
            Term::Map(_) if let Some(module) = self.0.struct_name() => {
                match struct_text(self.0, DecimalForm::Plain) {
                    Some(text) => serializer.serialize_str(&text),
                    None => Err(S::Error::custom(format_args!(
                        "the payload has the struct {}; convert it into a map before the broadcast",
                        Atom::new(module)
                    ))),
                }
            }
            Term::Map(pairs) => {
                let keys = pairs.iter().map(|(key, _)| {
                    key_of(key).ok_or_else(|| unsupported(&format!("{} as a key", key.kind())))
                });
                let keys = keys.collect::<Result<Vec<_>, _>>()?;
                serializer.collect_map(keys.iter().zip(pairs.iter().map(|(_, value)| Json(value))))
            }
            other => Err(unsupported(other.kind())),
        }
    }
}
