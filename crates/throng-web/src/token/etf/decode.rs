//! Decodes Erlang terms.
//!
//! Refuses malformed or deeply nested input, and terms that are not plain data.

use std::io::Read;

use flate2::read::ZlibDecoder;
use throng_etf::{Term as AnyTerm, VERSION};

use super::{COMPRESSED, DEPTH_MAX, INFLATED_BYTES_MAX, Term};

/// Decodes a term with its version byte; `None` unless the input is exactly one term of plain data.
///
/// A compressed term may take 1 MiB of memory, so verify the signature first.
pub(crate) fn decode(bytes: &[u8]) -> Option<Term> {
    let inflated = if is_compressed(bytes) { Some(inflate(&bytes[2..])?) } else { None };
    let (term, []) = throng_etf::decode(inflated.as_deref().unwrap_or(bytes)).ok()? else { return None };
    plain_data(term, DEPTH_MAX)
}

/// Whether a term was encoded with Erlang's option `compressed`.
pub(crate) fn is_compressed(bytes: &[u8]) -> bool {
    bytes.starts_with(&[VERSION, COMPRESSED])
}

/// Inflates a compressed term, and adds the version byte. The term must have the length given in front of it.
fn inflate(bytes: &[u8]) -> Option<Vec<u8>> {
    let (len, compressed) = bytes.split_first_chunk()?;
    let len = Some(u32::from_be_bytes(*len) as usize).filter(|len| *len <= INFLATED_BYTES_MAX)?;
    let mut inflated = vec![VERSION];
    let read = ZlibDecoder::new(compressed).take(len as u64 + 1).read_to_end(&mut inflated).ok()?;
    (read == len).then_some(inflated)
}

fn plain_data(term: AnyTerm, depth: usize) -> Option<Term> {
    // Erlang writes a list of bytes as one term, so its items need no level of their own.
    let is_string =
        term.as_list().is_some_and(|items| items.iter().all(|item| item.as_integer::<u8>().is_some()));
    let depth = depth.checked_sub(1)? + usize::from(is_string);
    let part = |part| plain_data(part, depth);
    Some(match term {
        AnyTerm::Atom(atom) => Term::Atom(atom.as_str().to_owned()),
        AnyTerm::Integer(number) => Term::Integer(number.try_into().ok()?),
        AnyTerm::Float(number) => Term::Float(number),
        AnyTerm::Binary(bytes) => Term::Binary(bytes),
        AnyTerm::Tuple(items) => Term::Tuple(items.into_iter().map(part).collect::<Option<_>>()?),
        AnyTerm::List(items) => Term::List(items.into_iter().map(part).collect::<Option<_>>()?),
        AnyTerm::Map(pairs) => Term::Map(
            pairs.into_iter().map(|(key, value)| part(key).zip(part(value))).collect::<Option<_>>()?,
        ),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::token::etf::encode;

    fn term() -> impl Strategy<Value = Term> {
        let leaf = prop_oneof![
            any::<i64>().prop_map(Term::Integer),
            (-300_i64..300).prop_map(Term::Integer),
            (-1e9..1e9).prop_map(Term::Float),
            "[a-z]{0,9}".prop_map(Term::Atom),
            prop::collection::vec(any::<u8>(), 0..40).prop_map(Term::Binary),
        ];
        leaf.prop_recursive(4, 40, 6, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..6).prop_map(Term::Tuple),
                prop::collection::vec(inner.clone(), 0..6).prop_map(Term::List),
                prop::collection::vec((inner.clone(), inner), 0..6).prop_map(Term::Map),
            ]
        })
    }

    proptest! {
        #[test]
        fn an_encoded_term_decodes_to_the_same(term in term()) {
            prop_assert_eq!(encode(&term).and_then(|bytes| decode(&bytes)), Some(term));
        }

        #[test]
        fn no_input_makes_the_decoder_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let mut versioned = vec![VERSION];
            versioned.extend(&bytes);
            drop((decode(&bytes), decode(&versioned)));
        }
    }

    #[test]
    fn atoms_of_old_and_new_erlang_releases_are_decoded() {
        // §11.6: 100 before OTP 26, 119 from then on.
        assert_eq!(decode(&[131, 100, 0, 3, b'n', b'i', b'l']), Some(Term::Atom("nil".into())));
        assert_eq!(decode(&[131, 119, 4, b't', b'r', b'u', b'e']), Some(Term::Atom("true".into())));
    }

    #[test]
    fn wrong_lengths_and_deep_nesting_are_refused() {
        assert_eq!(decode(&[]), None);
        assert_eq!(decode(&[131]), None);
        assert_eq!(decode(&[130, 97, 1]), None);
        assert_eq!(decode(&[131, 97, 1, 0]), None, "trailing bytes");
        assert_eq!(decode(&[131, 108, 255, 255, 255, 255, 97, 1]), None);
        assert_eq!(decode(&[131, 116, 255, 255, 255, 255, 97, 1]), None);
        assert_eq!(decode(&[131, 109, 255, 255, 255, 255, 97, 1]), None);
        assert_eq!(decode(&[131, 108, 0, 0, 0, 1, 97, 1, 97, 2]), None, "improper list");
        assert_eq!(decode(&[131, 110, 200, 0, 1]), None);
        let mut deep = vec![131];
        deep.extend([104, 1].repeat(100));
        deep.extend([97, 1]);
        assert_eq!(decode(&deep), None);
        assert_eq!(decode(&[131, 113, 0]), None, "functions are not data");
    }

    #[test]
    fn a_compressed_term_must_have_the_length_it_states() {
        let compress = |term: &Term, len: Option<u32>| {
            use std::io::Write;
            let plain = encode(term).unwrap();
            let mut encoder = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::default());
            encoder.write_all(&plain[1..]).unwrap();
            let len = len.unwrap_or(u32::try_from(plain.len() - 1).unwrap());
            [&[VERSION, COMPRESSED], &len.to_be_bytes()[..], &encoder.finish().unwrap()].concat()
        };
        let text = |len: usize| Term::from("a".repeat(len));
        for term in [text(0), text(1_000), text(INFLATED_BYTES_MAX - 5), Term::List(vec![text(9); 100])] {
            assert_eq!(decode(&compress(&term, None)), Some(term));
        }
        assert_eq!(decode(&compress(&text(INFLATED_BYTES_MAX - 4), None)), None, "too large");
        for len in [0, 1_004, 1_006, u32::MAX] {
            assert_eq!(decode(&compress(&text(1_000), Some(len))), None, "{len} bytes of 1005");
        }
        let good = compress(&text(1_000), None);
        for end in 0..good.len() - 4 {
            assert_eq!(decode(&good[..end]), None, "cut after {end} bytes");
        }
    }

    #[test]
    fn a_string_term_is_a_list_of_small_integers() {
        let expected = Term::List(vec![Term::Integer(1), Term::Integer(2)]);
        assert_eq!(decode(&[131, 107, 0, 2, 1, 2]), Some(expected));
    }
}
