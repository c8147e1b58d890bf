//! Prints terms in Elixir's syntax. Long parts are shortened, and control characters are escaped.

use std::fmt::{self, Debug, Display, Formatter};

use crate::{Atom, ErlangPid, Reference, Term};

const ITEMS_MAX: usize = 50;
const TEXT_BYTES_MAX: usize = 1_000;

impl Display for Term {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Term::Atom(atom) => write!(f, "{atom}"),
            Term::Integer(number) => write!(f, "{number}"),
            Term::Float(number) => write!(f, "{number:?}"),
            Term::Binary(bytes) => match str::from_utf8(bytes) {
                Ok(text) if text.len() <= TEXT_BYTES_MAX => write!(f, "{text:?}"),
                Ok(text) => write!(f, "{:?} <> ...", &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]),
                Err(_) => write!(f, "<<{}>>", listed(bytes.iter())),
            },
            Term::Tuple(items) => write!(f, "{{{}}}", listed(items.iter())),
            Term::List(items) => write!(f, "[{}]", listed(items.iter())),
            Term::ImproperList(items, tail) => write!(f, "[{} | {tail}]", listed(items.iter())),
            Term::Map(pairs) => {
                let pairs =
                    pairs.iter().map(|(key, value)| fmt::from_fn(move |f| write!(f, "{key} => {value}")));
                write!(f, "%{{{}}}", listed(pairs))
            }
            Term::Pid(pid) => write!(f, "{pid}"),
            Term::Reference(reference) => write!(f, "{reference}"),
            Term::Opaque(_) => write!(f, "#<{}>", self.kind()),
        }
    }
}

fn listed(items: impl Iterator<Item: Display> + Clone) -> impl Display {
    fmt::from_fn(move |f| {
        for (index, item) in items.clone().enumerate() {
            match index {
                0 => write!(f, "{item}")?,
                ITEMS_MAX => return f.write_str(", ..."),
                _ => write!(f, ", {item}")?,
            }
        }
        Ok(())
    })
}

impl Display for Atom {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let is_word = |word: &str| {
            word.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
                && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
        };
        match (self.as_str(), self.as_str().strip_prefix("Elixir.")) {
            (name @ ("nil" | "true" | "false"), _) => f.write_str(name),
            (_, Some(module)) if module.split('.').all(is_word) => f.write_str(module),
            (name, _) if is_word(name) => write!(f, ":{name}"),
            (name, _) => write!(f, ":{name:?}"),
        }
    }
}

impl Display for ErlangPid {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "#PID<{}.{}.{}>", self.node().escape_debug(), self.number() as u32, self.number() >> 32)
    }
}

impl Display for Reference {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "#Reference<{}", self.node().escape_debug())?;
        self.0
            .number
            .as_chunks()
            .0
            .iter()
            .rev()
            .try_for_each(|word| write!(f, ".{}", u32::from_be_bytes(*word)))?;
        f.write_str(">")
    }
}

macro_rules! debug_as_display {
    ($($type:ty),*) => {$(
        impl Debug for $type {
            fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
                Display::fmt(self, f)
            }
        }
    )*};
}

debug_as_display!(Term, Atom, ErlangPid, Reference);
