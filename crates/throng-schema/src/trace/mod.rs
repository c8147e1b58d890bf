//! Describes types by driving their `Deserialize`.
//!
//! A *probe* feeds a type a value along one path, notes what the type asks for there, and aborts. Further
//! probes find the required fields, the aliases, and what the type writes.
//!
//! No existing crate serves. schemars needs its own derive on each stored type, which `Persist` cannot
//! require of released programs. serde-reflection does not see defaults, and confuses two uses of a generic
//! type.

mod behavior;
mod coverage;
mod examples;
mod input;
mod members;
mod mutations;
mod place;
mod probe;
mod scalars;
mod tags;
mod traced_type;
mod tracer;
mod trials;
mod type_names;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::scalars::integer_range;
pub use self::traced_type::{TracedType, note_decoding};
use self::{place::Place, tracer::Tracer};
use crate::{
    Description, Item, Role, SchemaError, Versions,
    description::SampledType,
    lock::{Lock, LockedPart, part_name},
};

/// With a higher maximum, versions are taken for dates, and only those of the lock file are traced.
const COUNTED_VERSIONS_MAX: u32 = 100;

/// The types of the running program.
#[derive(Default)]
pub(crate) struct Traced {
    pub(crate) lock: Lock,
    /// For each definition with samples.
    pub(crate) sampled: BTreeMap<String, SampledType>,
    /// What the test cannot see, each with its remedy.
    pub(crate) blind_spots: BTreeSet<String>,
}

pub(crate) fn trace(description: &Description, old: &Lock) -> Result<Traced, SchemaError> {
    let mut tracer = Tracer::new(&description.samples)?;
    for item in &description.items {
        tracer.traced.lock.items.entry((item.kind, item.name.clone())).or_default();
        for part in &item.parts {
            add_part(&mut tracer, item, part.role, part.label.clone(), part.traced);
        }
        if let Some(Versions { role, traced, current, .. }) = item.versions {
            // A default with the time or a random id cannot be locked.
            let is_locked = !tracer.is_unchecked(traced.name) && (traced.default)() == (traced.default)();
            let part = add_part(&mut tracer, item, role, current.to_string(), traced);
            part.is_current = true;
            part.default = (traced.default)().filter(|_| is_locked);
        }
    }
    // These types come last, because they are traced without their `Serialize`.
    tracer.define_pending();
    for item in &description.items {
        let Some(versions) = item.versions else { continue };
        for version in other_versions(item, versions, old) {
            if let Some(traced) = TracedType::converted_by(versions.convert, version) {
                add_part(&mut tracer, item, versions.role, version.to_string(), traced);
            }
        }
    }
    tracer.finish()
}

fn add_part<'a>(
    tracer: &'a mut Tracer,
    item: &Item,
    role: Role,
    mut label: String,
    traced: TracedType,
) -> &'a mut LockedPart {
    let name = (item.kind, item.name.clone());
    let shape = tracer.shape(Place::new(traced, part_name(&name, role, &label)));
    let parts = tracer.traced.lock.items.entry(name).or_default();
    // A program may use one name with two types. Both are locked.
    while parts.get(&(role, label.clone())).is_some_and(|part| part.shape.to_string() != shape.to_string()) {
        label.push('#');
    }
    parts.entry((role, label)).or_insert(LockedPart { shape, is_current: false, default: None })
}

fn other_versions(item: &Item, Versions { role, current, max, .. }: Versions, old: &Lock) -> BTreeSet<u32> {
    let parts = old.items.get(&(item.kind, item.name.clone())).into_iter().flat_map(BTreeMap::keys);
    let locked = parts.filter(|(locked, _)| *locked == role).filter_map(|(_, label)| label.parse().ok());
    let first = if max <= COUNTED_VERSIONS_MAX { 1 } else { max };
    locked.chain(first..=max).filter(|version| *version <= max && *version != current).collect()
}
