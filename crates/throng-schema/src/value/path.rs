//! Finds and replaces the parts of a value.

use super::Value;

/// The keys of maps and the indexes of lists that lead to a part.
pub(crate) type Path = Vec<Value>;

/// serde's longest tuple. The later items of a list have the type of the first.
const ITEMS_MAX: usize = 16;

/// The names of the fields on a path: `card.owner`.
pub(crate) fn dotted(path: &[Value]) -> String {
    Vec::from_iter(path.iter().filter_map(Value::as_str)).join(".")
}

impl Value {
    pub(crate) fn index(index: usize) -> Value {
        Value::Integer(index as i128)
    }

    pub(crate) fn as_index(&self) -> Option<usize> {
        self.as_integer()?.try_into().ok()
    }

    pub(crate) fn at(&self, path: &[Value]) -> Option<&Value> {
        path.iter().try_fold(self, Value::child)
    }

    /// The value and the values within it, each with its path.
    pub(crate) fn parts(&self) -> Vec<(Path, &Value)> {
        let mut parts = vec![(Path::new(), self)];
        let count = self.entries().len().max(ITEMS_MAX);
        for (step, child) in self.children().take(count) {
            for (mut path, part) in child.parts() {
                path.insert(0, step.clone());
                parts.push((path, part));
            }
        }
        parts
    }

    /// A copy with another part at a path.
    pub(crate) fn with(&self, path: &[Value], part: &Value) -> Value {
        let Some((first, rest)) = path.split_first() else { return part.clone() };
        let children = self.children().map(|(step, child)| {
            let child = if step == *first { child.with(rest, part) } else { child.clone() };
            (step, child)
        });
        match self {
            Value::List(_) => Value::List(children.map(|(_, item)| item).collect()),
            _ => Value::Map(children.collect()),
        }
    }

    /// A copy without the entry at a path. `None` means that the part is no entry of a map.
    pub(crate) fn without(&self, path: &[Value]) -> Option<Value> {
        let (key, parent) = path.split_last()?;
        let Value::Map(entries) = self.at(parent)? else { return None };
        let others = entries.iter().filter(|(other, _)| other != key).cloned().collect();
        Some(self.with(parent, &Value::Map(others)))
    }

    /// The paths of the entries that `old` lacks. `None` means that the values differ in another way.
    pub(crate) fn entries_added_to(&self, old: &Value) -> Option<Vec<Path>> {
        let has_old_children = match (old, self) {
            (Value::Map(old), Value::Map(_)) => old.iter().all(|(key, _)| self.child(key).is_some()),
            (Value::List(old), Value::List(new)) => old.len() == new.len(),
            _ => old == self,
        };
        let mut added = has_old_children.then(Vec::new)?;
        for (step, child) in self.children() {
            let paths = match old.child(&step) {
                Some(of_old) => child.entries_added_to(of_old)?,
                None => vec![Path::new()],
            };
            added.extend(paths.into_iter().map(|path| [vec![step.clone()], path].concat()));
        }
        Some(added)
    }

    fn child(&self, step: &Value) -> Option<&Value> {
        match self {
            Value::List(items) => items.get(step.as_index()?),
            _ => self.entries().iter().find(|(key, _)| key == step).map(|(_, value)| value),
        }
    }

    fn children(&self) -> impl Iterator<Item = (Value, &Value)> {
        let items = self.items().iter().enumerate().map(|(index, item)| (Value::index(index), item));
        items.chain(self.entries().iter().map(|(key, value)| (key.clone(), value)))
    }
}
