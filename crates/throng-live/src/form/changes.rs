//! What a user has changed in a record, and its merge with what others have changed (LV27).

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    marker::PhantomData,
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::value::RawValue;
use throng_codec::{Canonical, stored};

use super::{
    Form, FormErrors, Validate, WHOLE_FORM,
    names::{child_name, prefixes},
    record::children,
};
use crate::language::translate;

/// The JSON of a value, in which numbers have their exact digits. It is missing for a skipped field.
type Json = Option<String>;

/// The fields that a user has changed in a form, from [`Form::changes`]. Pass it to the owner of the record,
/// such as a durable process, and apply it there.
///
/// ```
/// use throng_live::{Form, Validate};
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Customer {
///     name: String,
///     credit: u32,
/// }
///
/// impl Validate for Customer {}
///
/// let mut customer = Customer { name: "Ada".into(), credit: 100 };
/// let mut form = Form::new(&customer);
/// form.set("name", "Ada Lovelace");
/// customer.credit = 0; // while the form is open
///
/// form.changes().unwrap().apply(&mut customer)?;
/// assert_eq!((customer.name.as_str(), customer.credit), ("Ada Lovelace", 0));
/// # Ok::<(), throng_live::Conflict>(())
/// ```
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Changes<T> {
    fields: Vec<Change>,
    #[serde(skip)]
    record: PhantomData<fn() -> T>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Change {
    /// The keys that lead to the field. A list is one field.
    path: Vec<String>,
    before: Json,
    after: Json,
    /// Whether the user has not seen `before`, because the page has got it by a reconnect.
    is_contested: bool,
}

/// The error of [`Changes::apply`]. [`Form::show_conflict`] shows it to the user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("nothing was saved: the record was changed while its form was open; review it, and save again")]
pub struct Conflict {
    /// The fields that both sides have changed, with their current values. There is none if the changes
    /// are only invalid together.
    fields: Vec<(Vec<String>, Json)>,
}

impl<T: Serialize + DeserializeOwned + Validate> Form<T> {
    /// Returns what the user and [`set`](Form::set) have changed since [`Form::new`], unless the form is
    /// invalid. Without a record, the whole value counts as changed.
    ///
    /// # Panics
    ///
    /// If the value cannot be serialized as JSON.
    pub fn changes(&self) -> Option<Changes<T>> {
        let after = to_json(self.value()?);
        let texts = &self.state().texts;
        let mut fields = Vec::new();
        match &texts.record {
            Some(record) => {
                let edited = &texts.edits.edited;
                let whole = Change::new(Vec::new(), Some(record.json.clone()), Some(after.clone()));
                whole.split(edited, &edited.iter().flat_map(|name| prefixes(name)).collect(), &mut fields);
                for change in &mut fields {
                    let name = name_of(&change.path);
                    let mut contested = texts.edits.contested.iter();
                    change.is_contested = contested.any(|field| prefixes(field).any(|outer| outer == name));
                }
                for (path, current) in &texts.edits.conflicts {
                    fields.retain(|change| !change.path.starts_with(path));
                    fields.push(Change::new(path.clone(), current.clone(), find(&after, path).1));
                }
            }
            None => fields.push(Change::new(Vec::new(), None, Some(after))),
        }
        Some(Changes { fields, record: PhantomData })
    }

    /// Shows an error at each field of a conflict. The user's texts stay, and the next save overwrites what
    /// the conflict has reported.
    pub fn show_conflict(&mut self, conflict: &Conflict) {
        self.edit(|texts| {
            texts.edits.conflicts.extend(conflict.fields.iter().cloned());
            texts.edits.contested.clear();
        });
        if conflict.fields.is_empty() {
            return self.add_error(WHOLE_FORM, translate("This form is out of date. Load the page again."));
        }
        self.add_error(
            WHOLE_FORM,
            translate("Someone else has changed this too. Save again to keep your entries."),
        );
        for (path, _) in &conflict.fields {
            self.add_error(&name_of(path), translate("Someone else has changed this field."));
        }
    }
}

impl<T: Serialize + DeserializeOwned + Validate> Changes<T> {
    /// Sets the changed fields in the current record, and leaves the others.
    ///
    /// The record passes through serde, so a field with `#[serde(skip)]` gets its default.
    ///
    /// # Errors
    ///
    /// Another edit has changed one of these fields since `Form::new`, or the result is invalid. The record
    /// then stays as it is.
    ///
    /// # Panics
    ///
    /// If the record cannot be serialized as JSON.
    pub fn apply(&self, record: &mut T) -> Result<(), Conflict> {
        if self.fields.is_empty() {
            return Ok(());
        }
        let merged = merge(to_json(record), &self.fields, canonical::<T>)?;
        let merged = serde_json::from_str(&merged).ok().filter(|merged| FormErrors::of(merged).is_ok());
        *record = merged.ok_or(Conflict { fields: Vec::new() })?;
        Ok(())
    }
}

impl Change {
    fn new(path: Vec<String>, before: Json, after: Json) -> Change {
        Change { path, before, after, is_contested: false }
    }

    /// Adds the innermost fields that differ. Only edits count: a hash set has another order in each value.
    fn split(self, edited: &BTreeSet<String>, with_edits: &BTreeSet<&str>, changes: &mut Vec<Change>) {
        let name = name_of(&self.path);
        let may_differ = name == WHOLE_FORM
            || with_edits.contains(name.as_str())
            || prefixes(&name).any(|outer| edited.contains(outer));
        if !may_differ || self.before == self.after {
            return;
        }
        let (Some(before), Some(after)) = (members(self.before.as_deref()), members(self.after.as_deref()))
        else {
            return changes.push(self);
        };
        for key in BTreeSet::from_iter(before.keys().chain(after.keys())) {
            let path = [self.path.as_slice(), std::slice::from_ref(key)].concat();
            let [before, after] =
                [&before, &after].map(|side| side.get(key).map(|json| json.get().to_owned()));
            Change::new(path, before, after).split(edited, with_edits, changes);
        }
    }
}

fn merge(
    mut json: String,
    changes: &[Change],
    canonical: fn(&str) -> Option<Vec<u8>>,
) -> Result<String, Conflict> {
    let mut conflicts = Vec::new();
    for Change { path, before, after, is_contested } in changes {
        let (found, current) = find(&json, path);
        let is_whole = path.is_empty() && before.is_none();
        // Only the type knows whether the order of a list counts.
        let is_current = |known: &Json| {
            *known == current
                || (has_same_items(known.as_deref(), current.as_deref())
                    && replace(Some(&json), path, known.as_deref()).and_then(|other| canonical(&other))
                        == canonical(&json))
        };
        let is_expected = (!is_contested && is_current(before)) || is_current(after);
        match replace(Some(&json), path, after.as_deref()) {
            Some(changed) if is_whole || (found.len() == path.len() && is_expected) => json = changed,
            _ => conflicts.push((found.to_vec(), current)),
        }
    }
    if conflicts.is_empty() { Ok(json) } else { Err(Conflict { fields: conflicts }) }
}

/// Follows a path as far as there are structs. Returns that part of it, and the value there.
fn find<'a>(json: &str, path: &'a [String]) -> (&'a [String], Json) {
    let mut value = Some(json);
    for (depth, key) in path.iter().enumerate() {
        let Some(members) = members(value) else { return (&path[..depth], value.map(String::from)) };
        value = members.get(key).map(|member| member.get());
    }
    (path, value.map(String::from))
}

/// Sets or removes the value at a path. It is missing if the path does not lead through structs.
fn replace(json: Option<&str>, path: &[String], value: Option<&str>) -> Json {
    let Some((key, rest)) = path.split_first() else { return value.map(String::from) };
    let mut members: BTreeMap<_, _> =
        members(json)?.into_iter().map(|(key, json)| (key, json.to_owned())).collect();
    let member = match rest {
        [] => value.map(String::from),
        _ => Some(replace(members.get(key).map(|member| member.get()), rest, value)?),
    };
    match member {
        Some(member) => members.insert(key.clone(), RawValue::from_string(member).ok()?),
        None => members.remove(key),
    };
    serde_json::to_string(&members).ok()
}

fn members(json: Option<&str>) -> Option<BTreeMap<String, &RawValue>> {
    serde_json::from_str(json?).ok()
}

/// Compares regardless of the order in maps and lists, which hash maps and hash sets do not keep.
fn has_same_items(first: Option<&str>, second: Option<&str>) -> bool {
    fn sorted(json: &str) -> String {
        let Some(children) = children(json) else { return json.to_owned() };
        let is_list = json.starts_with('[');
        let entry = |(key, child): (String, &str)| {
            if is_list { sorted(child) } else { format!("{key:?}:{}", sorted(child)) }
        };
        let mut entries = Vec::from_iter(children.into_iter().map(entry));
        entries.sort();
        format!("[{}]", entries.join(","))
    }
    first == second || first.map(sorted) == second.map(sorted)
}

/// Bytes that are equal for two records if these differ only in the order of their sets and maps.
fn canonical<T: Serialize + DeserializeOwned>(json: &str) -> Option<Vec<u8>> {
    let record: T = serde_json::from_str(json).ok()?;
    let mut bytes = Vec::new();
    stored::encode_plain(&Canonical::sorted(&record), &mut bytes).ok()?;
    Some(bytes)
}

fn name_of(path: &[String]) -> String {
    path.iter().fold(WHOLE_FORM.to_owned(), |parent, key| child_name(&parent, key))
}

fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("a form's value serializes as JSON")
}

impl<T> Clone for Changes<T> {
    fn clone(&self) -> Self {
        Changes { fields: self.fields.clone(), record: PhantomData }
    }
}

/// Shows the names of the fields, and no values.
impl<T> fmt::Debug for Changes<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_set().entries(self.fields.iter().map(|change| name_of(&change.path))).finish()
    }
}

/// Shows the names of the fields, and no values.
impl fmt::Debug for Conflict {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_set().entries(self.fields.iter().map(|(path, _)| name_of(path))).finish()
    }
}
