//! Finds the shape at a place, and collects the definitions of the named types.

use std::{
    any::type_name,
    collections::{BTreeMap, BTreeSet, VecDeque},
};

use super::{
    Traced, coverage,
    examples::Examples,
    input::{Question, Request},
    place::{Place, Step},
    scalars, tags, type_names,
};
use crate::{
    ItemKind, Role, Samples, SchemaError,
    description::{Sample, SampledType},
    lock::{Definition, DefinitionKind, LockedPart, Member, Property, Shape},
    value::Value,
};

/// Ends a recursion that no name reveals.
const DEPTH_MAX: usize = 32;

/// They take texts and numbers, and only their crates change them. So they need no samples.
const DECIMALS: [&str; 2] = ["bigdecimal::BigDecimal", "rust_decimal::decimal::Decimal"];

const STD_STRUCTS: [&str; 5] = ["SystemTime", "Range", "RangeInclusive", "RangeFrom", "RangeTo"];

pub(super) struct Tracer {
    pub(super) traced: Traced,
    pub(super) examples: Examples,
    /// The samples of each Rust type. An unchecked type has none.
    samples: BTreeMap<&'static str, (Vec<Sample>, Option<SampledType>)>,
    names: BTreeMap<Identity, String>,
    /// The definitions to trace. Each is traced at its shallowest place.
    pending: VecDeque<(String, Request, Place)>,
    /// The Rust types of the lists, maps, options and tuples around the current place.
    open: Vec<&'static str>,
    /// A place of each Rust type that needs samples.
    lacking: BTreeMap<&'static str, String>,
}

/// Tells definitions apart, also two uses of a generic type.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Traced { product: &'static str, request: Request, variant: Option<String> },
    Untraced(&'static str),
}

impl Tracer {
    pub(super) fn new(all: &[Samples]) -> Result<Tracer, SchemaError> {
        let mut samples = BTreeMap::<_, (Vec<_>, _)>::new();
        let mut parts = Vec::new();
        for &Samples { type_name, ref values, sampled } in all {
            let values = values.clone().map_err(|cause| SchemaError::InvalidSample { type_name, cause })?;
            for sample in &values {
                sample.value.collect_parts(&mut parts);
            }
            if !values.is_empty() || sampled.is_none() {
                let (known, known_type) = samples.entry(type_names::unwrapped(type_name)).or_default();
                known.extend(values);
                *known_type = sampled.or(*known_type);
            }
        }
        Ok(Tracer {
            traced: Traced::default(),
            examples: Examples::new(parts, samples.keys().copied().collect()),
            samples,
            names: BTreeMap::new(),
            pending: VecDeque::new(),
            open: Vec::new(),
            lacking: BTreeMap::new(),
        })
    }

    pub(super) fn shape(&mut self, mut place: Place) -> Shape {
        let Some(question) = place.ask() else {
            // A type that needs samples hides the later items of its tuple, which itself needs none.
            return if self.lacking.is_empty() {
                self.untraced(&place)
            } else {
                Shape::named(Shape::IGNORED)
            };
        };
        if type_names::is_conversion(question.target) {
            self.note_blind_spot("what serde's `with` makes of the values", &place);
        }
        let mut target = "";
        if type_names::is_public(question.target) {
            target = question.target;
            place.owner = type_names::unwrapped(target);
        }
        if self.open.len() == DEPTH_MAX || !target.is_empty() && self.open.contains(&target) {
            return self.untraced(&place);
        }
        // Without an example, the tracer cannot tell which fields after this place are optional.
        if self.examples.is_refused_as_a_whole(question.request, &place) {
            self.require_samples(&place);
        }
        self.open.push(target);
        let shape = self.requested_shape(question, &place);
        self.open.pop();
        let Some(mut shape) = shape else { return self.untraced(&place) };
        shape.behavior.extend(self.examples.behavior(question.request, &place));
        shape
    }

    pub(super) fn define_pending(&mut self) {
        while let Some((name, request, place)) = self.pending.pop_front() {
            let definition = match request {
                Request::Struct(_, fields) => self.define_struct(&place, fields),
                Request::Enum(_, variants) => self.define_enum(&place, variants),
                Request::Tuple(length) => newtype(self.tuple(&place, length)),
                _ => newtype(self.shape(place.enter(Step::Inner))),
            };
            self.traced.lock.definitions.insert(name, definition);
        }
    }

    pub(super) fn finish(mut self) -> Result<Traced, SchemaError> {
        self.define_pending();
        if !self.lacking.is_empty() {
            let lines = self.lacking.iter().map(|(owner, place)| format!("{owner}, in {place}"));
            return Err(SchemaError::Untraceable(lines.collect()));
        }
        for owner in Vec::from_iter(self.samples.keys().copied()) {
            if !self.is_unchecked(owner) && !self.names.contains_key(&Identity::Untraced(owner)) {
                let shape = self.define_untraced(owner, Vec::new());
                let parts =
                    self.traced.lock.items.entry((ItemKind::Samples, shape.name.clone())).or_default();
                parts.insert(
                    (Role::Value, String::new()),
                    LockedPart { shape, is_current: false, default: None },
                );
            }
        }
        Ok(self.traced)
    }

    pub(super) fn require_samples(&mut self, place: &Place) {
        if !self.samples.contains_key(place.owner) && !DECIMALS.contains(&place.owner) {
            self.lacking.entry(place.owner).or_insert_with(|| place.name.clone());
        }
    }

    pub(super) fn is_unchecked(&self, type_name: &'static str) -> bool {
        self.samples.get(type_names::unwrapped(type_name)).is_some_and(|(values, _)| values.is_empty())
    }

    /// A sample of the enclosing type removes the blind spot, because its encoding would change.
    fn note_blind_spot(&mut self, what: &str, place: &Place) {
        if !self.samples.contains_key(place.owner) {
            let owner = type_names::short(place.owner);
            self.traced.blind_spots.insert(format!("{what}, in {}; add a sample of {owner}", place.name));
        }
    }

    /// Returns `None` if the type cannot be traced.
    fn requested_shape(&mut self, question: Question, place: &Place) -> Option<Shape> {
        let is_json = place.owner == type_name::<serde_json::Value>();
        match question.request {
            Request::Any => is_json.then(|| Shape::named("json")),
            Request::Identifier | Request::UnitVariant => None,
            Request::Scalar(kind) => {
                let numeric =
                    || self.examples.numeric(question, place).map(|_| "string (numeric)".to_owned());
                scalars::describe(kind, place).or_else(numeric).map(Shape::named)
            }
            Request::Option => Some(Shape::of("option", [self.shape(place.enter(Step::Inner))])),
            Request::List => Some(Shape::of("list", [self.shape(place.item_after(&[]))])),
            Request::Map => self.map(place),
            Request::Tuple(length) if is_anonymous(question, place) => Some(self.tuple(place, length)),
            Request::Struct(_, [_, content]) if is_buffered(&place.field(content)) => None,
            Request::Tuple(_) | Request::Newtype(_) | Request::Struct(..) | Request::Enum(..) => {
                Some(self.named(question, place))
            }
        }
    }

    fn map(&mut self, place: &Place) -> Option<Shape> {
        // A struct with a flattened field asks for identifiers.
        place.key().ask().filter(|key| key.request != Request::Identifier)?;
        let key = self.examples.at(&place.key()).unwrap_or(Value::Null);
        let at_value = place.enter(Step::Value { key });
        let value = self.examples.at(&at_value).unwrap_or(Value::Null);
        Some(Shape::of("map", [self.shape(place.enter(Step::Key { value })), self.shape(at_value)]))
    }

    fn tuple(&mut self, place: &Place, length: usize) -> Shape {
        let mut items = self.examples.items(place, length);
        items.resize(length, Value::Null);
        let item =
            |index: usize| Step::Item { before: items[..index].to_vec(), after: items[index + 1..].to_vec() };
        // The last items may have `#[serde(default)]`, and then be skipped in writing.
        let takes = |count: &usize| place.check(&Value::List(items[..*count].to_vec())).is_ok();
        let least = (0..length).rev().take_while(takes).last();
        let name = least.map_or_else(|| "tuple".to_owned(), |least| format!("tuple (at least {least})"));
        let places = Vec::from_iter((0..length).map(|index| place.enter(item(index))));
        let types = Vec::from_iter(places.iter().map(item_type));
        let mut shape = Shape::of(name, Vec::from_iter(places.into_iter().map(|item| self.shape(item))));
        let distinct_types = BTreeSet::from_iter(&types).len();
        // A sample of a plain tuple or an array would not show what its items mean.
        if distinct_types < length && !place.owner.starts_with(['(', '[']) {
            self.note_blind_spot("the order of items of one type", place);
        }
        if distinct_types > 1 {
            shape.behavior.insert(Property::Items, Value::List(types));
        }
        shape
    }

    fn named(&mut self, Question { request, product, .. }: Question, place: &Place) -> Shape {
        let variant = place.variant_name().filter(|_| matches!(request, Request::Struct("", _)));
        let identity = Identity::Traced { product, request, variant: variant.map(str::to_owned) };
        if let Some(name) = self.names.get(&identity) {
            return Shape::named(name);
        }
        let name = match (request, variant) {
            (_, Some(variant)) => format!("{}.{variant}", type_names::short(product)),
            // Their visitors make a `Duration`, or the bounds.
            (Request::Struct(name, _), _) if STD_STRUCTS.contains(&name) => name.to_owned(),
            _ => type_names::short(product),
        };
        let name = self.reserve(identity, name);
        self.pending.push_back((name.clone(), request, place.clone()));
        Shape::named(name)
    }

    fn untraced(&mut self, place: &Place) -> Shape {
        self.require_samples(place);
        match self.names.get(&Identity::Untraced(place.owner)) {
            Some(name) => Shape::named(name),
            None => {
                let samples = self.samples.get(place.owner).into_iter().flat_map(|(values, _)| values);
                self.define_untraced(place.owner, tags::variants(place, samples.map(|sample| &sample.value)))
            }
        }
    }

    fn define_untraced(&mut self, owner: &'static str, members: Vec<Member>) -> Shape {
        let name = self.reserve(Identity::Untraced(owner), type_names::short(owner));
        let mut definition = Definition { members, ..Definition::new(DefinitionKind::Untraced) };
        if let Some(&(ref samples, Some(sampled))) = self.samples.get(owner) {
            definition.samples = sampled.locked_samples(samples);
            self.traced.blind_spots.extend(coverage::gaps(&name, &definition, sampled));
            self.traced.sampled.insert(name.clone(), sampled);
        }
        self.traced.lock.definitions.insert(name.clone(), definition);
        Shape::named(name)
    }

    /// Returns a name that no other definition has.
    fn reserve(&mut self, identity: Identity, mut wanted: String) -> String {
        if Shape::is_built_in(&wanted) {
            wanted.insert(0, '_');
        }
        let mut name = wanted.clone();
        let mut number = 1;
        while self.traced.lock.definitions.contains_key(&name) {
            number += 1;
            name = format!("{wanted}#{number}");
        }
        self.traced.lock.definitions.insert(name.clone(), Definition::new(DefinitionKind::Untraced));
        self.names.insert(identity, name.clone());
        name
    }
}

/// The Rust type of a tuple's item, or `_` if a program cannot name it.
fn item_type(place: &Place) -> Value {
    let target = place.ask().map(|question| question.target).filter(|target| type_names::is_public(target));
    Value::String(type_names::short(target.unwrap_or("_")))
}

fn newtype(shape: Shape) -> Definition {
    let members = vec![Member { shape: Some(shape), ..Member::named("0") }];
    Definition { members, ..Definition::new(DefinitionKind::Newtype) }
}

/// Whether it is a tuple, an array or a tuple variant. A tuple struct has a name, by which it may contain
/// itself.
fn is_anonymous(question: Question, place: &Place) -> bool {
    question.product.starts_with(['(', '[']) || question.target.is_empty() && place.variant_name().is_some()
}

/// An adjacently tagged enum keeps content that comes before its tag.
fn is_buffered(place: &Place) -> bool {
    place.ask().is_some_and(|question| type_names::is_buffer(question.target))
}
