//! A place within a type, and the three probes of it: ask, check and round trip.

use std::{
    cell::OnceCell,
    panic::{AssertUnwindSafe, catch_unwind},
    rc::Rc,
};

use super::{
    TracedType,
    input::{Input, Observation, Question, Refusal},
    probe::Probe,
    traced_type::Encoding,
};
use crate::value::Value;

#[derive(Clone)]
pub(super) struct Place {
    root: TracedType,
    steps: Vec<Rc<Step>>,
    /// For people.
    pub(super) name: String,
    /// The innermost Rust type here that a program can name.
    pub(super) owner: &'static str,
}

/// The way into a part of a value, with the other parts that make the value complete.
pub(super) enum Step {
    /// Into a `Some` or a newtype.
    Inner,
    Item {
        before: Vec<Value>,
        after: Vec<Value>,
    },
    Key {
        value: Value,
    },
    Value {
        key: Value,
    },
    Field {
        name: String,
        others: Vec<(Value, Value)>,
    },
    Variant(String),
}

impl Place {
    pub(super) fn new(root: TracedType, name: String) -> Place {
        Place { root, steps: Vec::new(), name, owner: root.name }
    }

    pub(super) fn enter(&self, step: Step) -> Place {
        let mut place = self.clone();
        if let Step::Field { name, .. } | Step::Variant(name) = &step {
            let is_first =
                !self.steps.iter().any(|step| matches!(**step, Step::Field { .. } | Step::Variant(_)));
            place.name += if is_first { ", at " } else { "." };
            place.name += name;
        }
        place.steps.push(Rc::new(step));
        place
    }

    pub(super) fn field(&self, name: &str) -> Place {
        self.enter(Step::Field { name: name.to_owned(), others: Vec::new() })
    }

    pub(super) fn variant(&self, name: &str) -> Place {
        self.enter(Step::Variant(name.to_owned()))
    }

    pub(super) fn item_after(&self, before: &[Value]) -> Place {
        self.enter(Step::Item { before: before.to_vec(), after: Vec::new() })
    }

    pub(super) fn key(&self) -> Place {
        self.enter(Step::Key { value: Value::Null })
    }

    /// The variant whose data this is.
    pub(super) fn variant_name(&self) -> Option<&str> {
        if let Step::Variant(name) = &**self.steps.last()? { Some(name) } else { None }
    }

    /// What the type asks for here. `None` means that it does not get here.
    pub(super) fn ask(&self) -> Option<Question> {
        if let Observation::Asked(question) = self.run(Input::Ask, Encoding::Plain).0? {
            Some(question)
        } else {
            None
        }
    }

    /// Whether the type asks for something else in a message than in a stored value, as `IpAddr` does.
    pub(super) fn has_compact_form(&self) -> bool {
        let Some(Observation::Asked(compact)) = self.run(Input::AskCompact, Encoding::Plain).0 else {
            return false;
        };
        self.ask().is_some_and(|readable| readable.request != compact.request)
    }

    /// Whether the type takes a value here.
    pub(super) fn check(&self, value: &Value) -> Result<(), Refusal> {
        match self.run(Input::Check(Box::new(value.into())), Encoding::Plain).0 {
            Some(Observation::Checked(result)) => result,
            _ => Err(Refusal::Other),
        }
    }

    /// What the type writes here after it has read a value, or why it cannot be encoded. `None` means that
    /// this is unknown.
    pub(super) fn round_trip(&self, value: &Value) -> Option<Result<Value, String>> {
        self.written(value, Encoding::Plain)
    }

    /// As [`round_trip`](Self::round_trip), with the same result in each run.
    pub(super) fn canonical_round_trip(&self, value: &Value) -> Option<Value> {
        self.written(value, Encoding::Canonical)?.ok()
    }

    fn written(&self, value: &Value, encoding: Encoding) -> Option<Result<Value, String>> {
        let find = |root: Value| self.steps.iter().try_fold(&root, |value, step| step.find(value)).cloned();
        self.run(value.into(), encoding).1?.map(find).transpose()
    }

    fn run(&self, part: Input, encoding: Encoding) -> (Option<Observation>, Option<Result<Value, String>>) {
        let ends_early = matches!(part, Input::Ask | Input::AskCompact | Input::Check(_));
        let input = self.steps.iter().rev().fold(part, |input, step| step.wrap(input, ends_early));
        let observation = OnceCell::new();
        let written =
            catch_unwind(AssertUnwindSafe(|| (self.root.run)(Probe::new(&input, &observation), encoding)));
        (observation.into_inner(), written.ok().flatten())
    }
}

impl Step {
    /// A probe that ends at the part never reads the other fields, which may be large.
    fn wrap(&self, part: Input, ends_early: bool) -> Input {
        let text = |name: &str| Input::Scalar(name.into());
        match self {
            Step::Inner => Input::Inner(Box::new(part)),
            Step::Item { before, after } => {
                let before = before.iter().map(Input::from);
                Input::List(before.chain([part]).chain(after.iter().map(Input::from)).collect())
            }
            Step::Key { value } => Input::Map(vec![(part, value.into())]),
            Step::Value { key } => Input::Map(vec![(key.into(), part)]),
            Step::Field { name, .. } if ends_early => Input::Map(vec![(text(name), part)]),
            Step::Field { name, others } => {
                let others = others.iter().map(|(name, value)| (name.into(), value.into()));
                Input::Map([(text(name), part)].into_iter().chain(others).collect())
            }
            Step::Variant(name) => Input::Map(vec![(text(name), part)]),
        }
    }

    fn find<'a>(&self, value: &'a Value) -> Option<&'a Value> {
        match self {
            Step::Inner => Some(value),
            Step::Item { before, .. } => value.items().get(before.len()),
            Step::Key { .. } => value.entries().first().map(|(key, _)| key),
            Step::Value { .. } => value.entries().first().map(|(_, value)| value),
            Step::Field { name, .. } | Step::Variant(name) => value.field(name),
        }
    }
}
