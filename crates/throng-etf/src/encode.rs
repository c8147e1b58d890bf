//! Encodes terms as Erlang does.

use crate::{Term, tag};

/// Appends a term, with the version byte.
///
/// Erlang decodes the result if the term passes [`check`](crate::check()) and the result is shorter than
/// 4 GiB.
pub fn encode(term: &Term, out: &mut Vec<u8>) {
    out.push(tag::VERSION);
    write(term, out);
}

fn write(term: &Term, out: &mut Vec<u8>) {
    match term {
        Term::Atom(atom) => write_atom(atom.as_str(), out),
        Term::Integer(number) => write_integer(*number, out),
        Term::Float(number) => {
            out.push(tag::NEW_FLOAT);
            out.extend(number.to_be_bytes());
        }
        Term::Binary(bytes) => {
            write_header(tag::BINARY, bytes.len(), out);
            out.extend(bytes);
        }
        Term::Tuple(items) => {
            match u8::try_from(items.len()) {
                Ok(length) => out.extend([tag::SMALL_TUPLE, length]),
                Err(_) => write_header(tag::LARGE_TUPLE, items.len(), out),
            }
            for item in items.iter() {
                write(item, out);
            }
        }
        Term::List(items) if items.is_empty() => out.push(tag::NIL),
        Term::List(items) => write_list(items, &Term::List(Vec::new()), out),
        Term::ImproperList(items, tail) => write_list(items, tail, out),
        Term::Map(pairs) => {
            write_header(tag::MAP, pairs.len(), out);
            for (key, value) in pairs {
                write(key, out);
                write(value, out);
            }
        }
        Term::Pid(pid) => {
            out.push(tag::NEW_PID);
            write_atom(pid.node(), out);
            out.extend(pid.number().rotate_left(32).to_be_bytes());
            out.extend(pid.creation().to_be_bytes());
        }
        Term::Reference(reference) => {
            out.push(tag::NEWER_REFERENCE);
            out.extend(((reference.0.number.len() / 4) as u16).to_be_bytes());
            write_atom(reference.node(), out);
            out.extend(reference.0.creation.to_be_bytes());
            out.extend(&reference.0.number);
        }
        Term::Opaque(opaque) => out.extend(&opaque.0),
    }
}

fn write_header(tag: u8, length: usize, out: &mut Vec<u8>) {
    out.push(tag);
    out.extend((length as u32).to_be_bytes());
}

fn write_list(items: &[Term], tail: &Term, out: &mut Vec<u8>) {
    write_header(tag::LIST, items.len(), out);
    for item in items.iter() {
        write(item, out);
    }
    write(tail, out);
}

fn write_atom(name: &str, out: &mut Vec<u8>) {
    match u8::try_from(name.len()) {
        Ok(length) => out.extend([tag::SMALL_ATOM_UTF8, length]),
        Err(_) => {
            out.push(tag::ATOM_UTF8);
            out.extend((name.len() as u16).to_be_bytes());
        }
    }
    out.extend(name.as_bytes());
}

fn write_integer(number: i128, out: &mut Vec<u8>) {
    if let Ok(small) = u8::try_from(number) {
        out.extend([tag::SMALL_INTEGER, small]);
    } else if let Ok(medium) = i32::try_from(number) {
        out.push(tag::INTEGER);
        out.extend(medium.to_be_bytes());
    } else {
        write_big(number.unsigned_abs(), number < 0, out);
    }
}

pub(crate) fn write_big(magnitude: u128, is_negative: bool, out: &mut Vec<u8>) {
    let length = (u128::BITS - magnitude.leading_zeros()).div_ceil(8) as u8;
    out.extend([tag::SMALL_BIG, length, u8::from(is_negative)]);
    out.extend(&magnitude.to_le_bytes()[..length.into()]);
}
