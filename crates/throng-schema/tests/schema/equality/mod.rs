//! The property of U52: after a safe change, each side reads the other's values as equal values.

mod values;
mod versions;

use std::any::type_name;

use throng_codec::stored;
use throng_schema::{Description, Samples, compare};
use throng_test_support::Rng;

use self::versions::{Meaning, Record};
use crate::support::{lock, value};

const VALUES: usize = 64;

/// A version of a type, with random values and their encodings.
struct Version {
    name: &'static str,
    description: Description,
    values: Vec<(Meaning, Vec<u8>)>,
    decode: fn(&[u8]) -> Option<Meaning>,
}

#[test]
fn u52_after_a_safe_change_each_side_reads_equal_values() {
    let mut failures = Vec::new();
    for family in versions::families(&mut Rng::new("equal values")) {
        let mut safe_changes = 0;
        // A locked sample has to show all fields, which a type that never writes a field cannot do.
        for old in
            family.iter().filter(|old| old.description.samples.is_empty() || !old.name.contains("Unwritten"))
        {
            let locked = lock(&old.description);
            for new in &family {
                let changes = compare(&new.description, Some(&locked)).unwrap();
                if let Some(harm) = harm(old, new).filter(|_| changes.is_safe()) {
                    failures.push(format!("{} => {} is safe, but {harm}", old.name, new.name));
                }
                safe_changes += usize::from(changes.is_safe() && !changes.is_unchanged());
            }
        }
        if safe_changes < 4 {
            failures.push(format!("only {safe_changes} changes of {} are safe", family[0].name));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn harm(old: &Version, new: &Version) -> Option<String> {
    if !old.fields().all(|field| new.fields().any(|kept| kept == field)) {
        return Some("a field is dropped".to_owned());
    }
    if old.is_lossless() && !new.is_lossless() {
        return Some("the new type loses its own values".to_owned());
    }
    new.misreading(old).or_else(|| old.misreading(new))
}

impl Version {
    fn traced<T: Record>(rng: &mut Rng) -> Version {
        let mut values = Vec::new();
        for _ in 0..VALUES {
            let record = T::random(rng);
            let mut bytes = Vec::new();
            stored::encode_plain(&record, &mut bytes).unwrap();
            values.push((record.meaning(), bytes));
        }
        let decode = |bytes: &[u8]| Some(stored::decode::<T>(bytes).ok()?.meaning());
        Version { name: type_name::<T>(), description: value::<T>(), values, decode }
    }

    fn sampled<T: Record>(rng: &mut Rng) -> Version {
        let mut version = Version::traced::<T>(rng);
        version.description.samples.push(Samples::of([T::sample()]));
        version
    }

    fn fields(&self) -> impl Iterator<Item = &str> {
        self.values[0].0.keys().copied()
    }

    fn is_lossless(&self) -> bool {
        self.values.iter().all(|(meaning, bytes)| (self.decode)(bytes).as_ref() == Some(meaning))
    }

    /// A value that this version reads differently from its writer, in the fields that both have.
    fn misreading(&self, writer: &Version) -> Option<String> {
        writer.values.iter().find_map(|(_, bytes)| {
            let written = (writer.decode)(bytes).unwrap();
            let Some(read) = (self.decode)(bytes) else { return Some(format!("{written:?} is unreadable")) };
            let differs =
                read.iter().any(|(field, value)| written.get(field).is_some_and(|own| own != value));
            differs.then(|| format!("{written:?} is read as {read:?}"))
        })
    }
}
