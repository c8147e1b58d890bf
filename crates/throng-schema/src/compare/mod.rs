//! Compares two locks. A change is safe if old and new nodes read each other's values unaltered. Pure.

mod advice;
mod behavior;
mod defaults;
mod difference;
mod items;
mod jobs;
mod members;
mod samples;
mod shapes;
mod swaps;

use std::{collections::BTreeSet, fmt};

use self::{items::Judge, shapes::Inherited};
use crate::{
    SchemaError,
    lock::{Lock, accepted_line},
    trace::Traced,
};

/// The changes of a program's types since its lock file was written. It is displayed as their list.
#[derive(Debug)]
pub struct Comparison {
    changes: Vec<Change>,
    accepted: BTreeSet<String>,
    blind_spots: Vec<String>,
    lock_text: String,
}

#[derive(Debug)]
struct Change {
    is_safe: bool,
    text: String,
    /// The recipe, or what to know of a safe change.
    advice: &'static str,
    /// Each place, with what would fail there.
    places: Vec<(String, String)>,
}

impl Comparison {
    pub(crate) fn new(old: &Lock, mut new: Traced) -> Comparison {
        let Judge { changes: found, inherited, .. } = Judge::run(old, &new);
        for (name, inherited) in inherited {
            let definition = new.lock.definitions.get_mut(&name).expect("only new definitions inherit");
            match inherited {
                Inherited::RemovedField(field) => definition.removed.extend([field]),
                Inherited::Sample(sample, behaviors) => definition.samples.extend([(sample, behaviors)]),
            }
        }
        let mut changes = Vec::<Change>::new();
        for change in found {
            match changes.iter_mut().find(|known| known.identity() == change.identity()) {
                Some(known) => {
                    known.places.extend(change.places);
                    known.places.dedup();
                }
                None => changes.push(change),
            }
        }
        changes.sort_by_key(|change| change.is_safe);
        let blind_spots = Vec::from_iter(new.blind_spots);
        Comparison { changes, accepted: old.accepted.clone(), blind_spots, lock_text: new.lock.to_string() }
    }

    pub(crate) fn note_missing_behavior(&mut self) {
        let text = "changes of units, limits, defaults and the fields of samples, because another release \
                    wrote the lock file; run `THRONG_SCHEMA=update cargo test` before you change a type";
        self.blind_spots.insert(0, text.to_owned());
    }

    /// Accepts the changes with these ids, and returns the lock file that replaces `locked`.
    ///
    /// While other unsafe changes remain, that file has the old types, and remembers the ids.
    ///
    /// # Errors
    ///
    /// An id belongs to no change. Nothing is accepted then.
    pub fn accept(&mut self, ids: &[String], locked: &str) -> Result<String, SchemaError> {
        if let Some(id) = ids.iter().find(|id| self.changes.iter().all(|change| change.id() != **id)) {
            return Err(SchemaError::UnknownChange(id.clone()));
        }
        let mut text = format!("{}\n", locked.trim_end());
        for id in ids {
            if self.accepted.insert(id.clone()) {
                text += &accepted_line(id);
            }
        }
        Ok(if self.is_safe() { self.lock_text.clone() } else { text })
    }

    /// What the comparison cannot see, each with its remedy.
    pub fn blind_spots(&self) -> &[String] {
        &self.blind_spots
    }

    /// Whether the types are those of the lock file, apart from their Rust names.
    pub fn is_unchanged(&self) -> bool {
        self.changes.is_empty()
    }

    /// Whether the program can be deployed node by node, and rolled back, apart from accepted changes.
    pub fn is_safe(&self) -> bool {
        self.changes.iter().all(|change| change.is_safe || self.accepted.contains(&change.id()))
    }

    /// The lock file with all changes.
    pub fn lock_text(&self) -> &str {
        &self.lock_text
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for change in &self.changes {
            if self.accepted.contains(&change.id()) {
                writeln!(f, "accepted: {}\n", change.text)?;
                continue;
            }
            writeln!(f, "{}: {}", if change.is_safe { "safe" } else { "UNSAFE" }, change.text)?;
            for (place, harm) in &change.places {
                write_lines("place:", place, f)?;
                write_lines("risk:", harm, f)?;
            }
            write_lines(if change.is_safe { "note:" } else { "recipe:" }, change.advice, f)?;
            if !change.is_safe {
                write_lines("id:", &change.id(), f)?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}

impl Change {
    fn safe(text: String) -> Change {
        Change { is_safe: true, text, advice: "", places: Vec::new() }
    }

    fn harmful(text: String, recipe: &'static str) -> Change {
        Change { is_safe: false, text, advice: recipe, places: Vec::new() }
    }

    fn at(mut self, place: String, harm: &str) -> Change {
        self.places.push((place, harm.to_owned()));
        self
    }

    /// The FNV-1a hash of the text and the places, which is the same in each run.
    fn id(&self) -> String {
        let bytes = self.text.bytes().chain(self.places.iter().flat_map(|(place, _)| place.bytes()));
        let hash =
            bytes.fold(0x811c_9dc5, |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
        format!("{hash:08x}")
    }

    fn identity(&self) -> (bool, &str, &str) {
        (self.is_safe, &self.text, self.advice)
    }
}

fn write_lines(mut label: &str, text: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    for line in text.lines() {
        writeln!(f, "  {label:8}{line}")?;
        label = "";
    }
    Ok(())
}
