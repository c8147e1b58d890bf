//! Finds a small value that a type takes at a place.
//!
//! The tracer needs such values to get past the first items of a tuple, to learn which fields are required,
//! and to see what a type writes.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    input::{Names, Question, Refusal, Request},
    members::UNKNOWN_NAME,
    place::{Place, Step},
    scalars, type_names,
};
use crate::value::Value;

/// Ends the search in a type that has no finite value.
const DEPTH_MAX: usize = 64;

pub(super) struct Examples {
    /// The program's samples, and all values within them.
    samples: Vec<Value>,
    /// The Rust types that have samples, or are unchecked.
    declared: BTreeSet<&'static str>,
    found: BTreeMap<Question, Value>,
    /// The searches that have begun.
    open: Vec<Question>,
    /// The enums that have failed since the search last found an enum. Trying them again on each path would
    /// take exponential time.
    failed: BTreeSet<Question>,
}

/// The fields without which a struct is refused.
pub(super) struct RequiredFields {
    pub(super) entries: Vec<(Value, Value)>,
    /// The first required field without an example. Later fields may be required too.
    pub(super) lacking: Option<&'static str>,
}

impl Examples {
    pub(super) fn new(samples: Vec<Value>, declared: BTreeSet<&'static str>) -> Examples {
        Examples { samples, declared, found: BTreeMap::new(), open: Vec::new(), failed: BTreeSet::new() }
    }

    pub(super) fn at(&mut self, place: &Place) -> Option<Value> {
        let question = place.ask()?;
        let takes = |value: &Value| place.check(value).is_ok();
        if let Some(value) = self.found.get(&question).filter(|value| takes(value)) {
            return Some(value.clone());
        }
        let is_same_enum = |open: &Question| {
            matches!(open.request, Request::Enum(..))
                && (open.request, open.product) == (question.request, question.product)
        };
        if self.open.is_empty() {
            self.failed.clear();
        }
        if self.open.len() == DEPTH_MAX
            || self.failed.contains(&question)
            || self.open.iter().any(is_same_enum)
        {
            return None;
        }
        self.open.push(question);
        let built = self.build(question.request, place);
        self.open.pop();
        let sample = || self.samples.iter().find(|value| takes(value)).cloned();
        let value = built.filter(takes).or_else(sample).or_else(|| Examples::guess(question.request, place));
        let value = value.or_else(|| self.numeric(question, place));
        self.remember(question, value.as_ref());
        value
    }

    /// [`scalars::NUMERIC`], if the type takes it and the program has not declared the type.
    pub(super) fn numeric(&self, question: Question, place: &Place) -> Option<Value> {
        let mut targets = self.open.iter().chain([&question]).map(|question| question.target);
        let owner =
            targets.rfind(|target| type_names::is_public(target)).map_or(place.owner, type_names::unwrapped);
        let is_tried = question.request == Request::Scalar("string") && !self.declared.contains(owner);
        Some(scalars::NUMERIC.into()).filter(|value| is_tried && place.check(value).is_ok())
    }

    /// Adds each field that the struct misses, until it misses none.
    pub(super) fn required_fields(&mut self, place: &Place) -> RequiredFields {
        let mut entries = Vec::new();
        while let Err(Refusal::MissingField(name)) = place.check(&Value::Map(entries.clone())) {
            let is_new = entries.iter().all(|(known, _): &(Value, _)| known.as_str() != Some(name));
            match self.at(&place.field(name)).filter(|_| is_new) {
                Some(value) => entries.push((name.into(), value)),
                None => return RequiredFields { entries, lacking: Some(name) },
            }
        }
        RequiredFields { entries, lacking: None }
    }

    /// The first items of a tuple, up to the first without an example.
    pub(super) fn items(&mut self, place: &Place, length: usize) -> Vec<Value> {
        let mut items = Vec::new();
        while items.len() < length
            && let Some(item) = self.at(&place.item_after(&items))
        {
            items.push(item);
        }
        items
    }

    pub(super) fn variant(&mut self, place: &Place, name: &str) -> Option<Value> {
        Some(Value::Map(vec![(name.into(), self.at(&place.variant(name))?)]))
    }

    /// Whether a collection or a newtype has no example although its parts have, so that it validates them.
    pub(super) fn is_refused_as_a_whole(&mut self, request: Request, place: &Place) -> bool {
        let has_parts = match request {
            Request::Tuple(length) => self.items(place, length).len() == length,
            Request::Newtype(_) => self.at(&place.enter(Step::Inner)).is_some(),
            Request::List => !self.items(place, 1).is_empty(),
            Request::Map => self.at(&place.key()).is_some(),
            _ => false,
        };
        has_parts && self.at(place).is_none()
    }

    fn build(&mut self, request: Request, place: &Place) -> Option<Value> {
        let takes = |value: &Value| place.check(value).is_ok();
        match request {
            Request::Scalar(kind) => scalars::example(kind, place),
            Request::Any | Request::Identifier => guesses().find(takes),
            Request::UnitVariant => Some(Value::Null),
            Request::Option if takes(&Value::Null) => Some(Value::Null),
            Request::Option | Request::Newtype(_) => self.at(&place.enter(Step::Inner)),
            Request::List if takes(&Value::List(Vec::new())) => Some(Value::List(Vec::new())),
            Request::List => Some(Value::List(self.items(place, 1))),
            Request::Tuple(length) => {
                let items = self.items(place, length);
                // A date as a tuple has no day 0.
                let nonzero =
                    |item: &Value| if *item == Value::Integer(0) { Value::Integer(1) } else { item.clone() };
                let ones = items.iter().map(nonzero).collect();
                [items, ones].into_iter().map(Value::List).find(takes)
            }
            Request::Map | Request::Struct(..) => Some(Value::Map(self.required_fields(place).entries)),
            Request::Enum(_, names) => self.any_variant(place, names),
        }
    }

    /// Prefers variants that contain no other type, so that examples stay small.
    fn any_variant(&mut self, place: &Place, names: Names) -> Option<Value> {
        let is_leaf = |name: &&&str| {
            let request = place.variant(name).ask().map(|question| question.request);
            matches!(
                request,
                Some(Request::UnitVariant | Request::Scalar(_) | Request::Option | Request::List)
            )
        };
        let mut names = names.iter().filter(is_leaf).chain(names);
        names.find_map(|name| self.variant(place, name).filter(|value| place.check(value).is_ok()))
    }

    /// Builds a value of a type with serde's `tag` or `flatten`. Such a type buffers its fields, so only its
    /// errors tell whether a field fits.
    fn guess(request: Request, place: &Place) -> Option<Value> {
        if !matches!(request, Request::Any | Request::Map | Request::Struct(_, [_, _])) {
            return None;
        }
        let mut entries = Vec::<(Value, Value)>::new();
        while let Err(refusal) = place.check(&Value::Map(entries.clone())) {
            let Refusal::MissingField(name) = refusal else { return None };
            if entries.iter().any(|(known, _)| known.as_str() == Some(name)) {
                return None;
            }
            let check = |value: &Value| {
                place.check(&Value::Map([&entries[..], &[(name.into(), value.clone())]].concat()))
            };
            let tags =
                if let Err(Refusal::UnknownVariant(tags)) = check(&UNKNOWN_NAME.into()) { tags } else { &[] };
            let values = || tags.iter().map(|tag| Value::from(*tag)).chain(guesses());
            let fitting = || values().find(|value| matches!(check(value), Err(Refusal::MissingField(_))));
            let value = values().find(|value| check(value).is_ok()).or_else(fitting)?;
            entries.push((name.into(), value));
        }
        Some(Value::Map(entries))
    }

    fn remember(&mut self, question: Question, value: Option<&Value>) {
        let is_enum = matches!(question.request, Request::Enum(..));
        match value {
            None if is_enum => self.failed.extend([question]),
            Some(value) if !matches!(question.request, Request::Scalar(_)) => {
                let is_new = self.found.insert(question, value.clone()).is_none();
                if is_new && is_enum {
                    self.failed.clear();
                }
            }
            _ => {}
        }
    }
}

/// Values for a type that does not say what it expects.
fn guesses() -> impl Iterator<Item = Value> {
    let first = [Value::Null, Value::Integer(0), Value::Map(Vec::new())];
    let last = [Value::Bool(false), Value::Integer(1), Value::List(Vec::new())];
    first.into_iter().chain(scalars::candidates("string")).chain(last)
}
