//! Encodes terms in the same form as Erlang.

use throng_etf::{ATOM_CHARS_MAX, Atom, Term as AnyTerm};

use super::{DEPTH_MAX, Term};

/// The most items of a tuple that every release of Throng decodes.
const TUPLE_ITEMS_MAX: usize = 255;

/// Encodes a term with its version byte.
///
/// `None` if decoders would refuse it: it is nested too deeply, or contains a tuple or atom that is too long.
pub(crate) fn encode(term: &Term) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    throng_etf::encode(&convert(term, DEPTH_MAX)?, &mut bytes);
    u32::try_from(bytes.len()).is_ok().then_some(bytes)
}

fn convert(term: &Term, depth: usize) -> Option<AnyTerm> {
    let depth = depth.checked_sub(1)?;
    let part = |part| convert(part, depth);
    Some(match term {
        Term::Atom(name) if name.chars().count() > ATOM_CHARS_MAX => return None,
        Term::Tuple(items) if items.len() > TUPLE_ITEMS_MAX => return None,
        Term::Atom(name) => Atom::new(name).into(),
        Term::Integer(number) => (*number).into(),
        Term::Float(number) => (*number).into(),
        Term::Binary(bytes) => AnyTerm::Binary(bytes.clone()),
        Term::Tuple(items) => AnyTerm::Tuple(items.iter().map(part).collect::<Option<_>>()?),
        Term::List(items) => AnyTerm::List(items.iter().map(part).collect::<Option<_>>()?),
        Term::Map(pairs) => {
            AnyTerm::Map(pairs.iter().map(|(key, value)| part(key).zip(part(value))).collect::<Option<_>>()?)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::token::etf::decode;

    #[test]
    fn a_term_that_decoders_would_refuse_is_not_encoded() {
        let nested = |levels| (1..levels).fold(Term::Integer(1), |inner, _| Term::Tuple(vec![inner]));
        let good = [
            Term::Tuple(vec![Term::Integer(1); 255]),
            Term::Atom("ü".repeat(255)),
            Term::List(vec![Term::Integer(1); 300]),
            nested(DEPTH_MAX),
        ];
        for term in good {
            assert_eq!(encode(&term).and_then(|bytes| decode(&bytes)), Some(term));
        }
        let bad = [
            Term::Tuple(vec![Term::Integer(1); 256]),
            Term::Atom("a".repeat(256)),
            Term::List(vec![Term::Tuple(vec![Term::Integer(1); 256])]),
            nested(DEPTH_MAX + 1),
        ];
        for term in bad {
            assert_eq!(encode(&term), None, "{term:?}");
        }
    }
}
