//! Checks a row type against the columns of a query, without a row (U116). Pure.

use std::fmt;

use serde::de::DeserializeOwned;

use super::probe::{self, Probe, Sample, Stop};
use crate::{column::ColumnKind, query::reader::ResultColumn};

const ANY: Sample<'_> = Sample::Of(&ColumnKind::Any);

type Run = fn(Probe<'_>) -> Option<Stop>;

/// The type of a query's rows.
pub struct RowType {
    run: Run,
    run_single: fn(Sample<'_>) -> Option<Stop>,
}

impl RowType {
    /// Describes `T`.
    pub const fn of<T: DeserializeOwned>() -> RowType {
        RowType { run: probe::run::<T>, run_single: probe::run_single::<T> }
    }

    /// Checks the names or the number of the columns, and the types of those that are no expressions.
    pub(crate) fn check(&self, columns: &[ResultColumn]) -> Result<(), String> {
        RowType::check_names(self.run, columns)?;
        let shape = (self.run)(Probe::Shape);
        let samples = Vec::from_iter(columns.iter().map(|column| Sample::Of(&column.kind)));
        for (index, column) in columns.iter().enumerate() {
            let stop = match shape {
                Some(Stop::Struct(..)) => (self.run)(Probe::Fields(&[(&column.name, samples[index])])),
                Some(Stop::Tuple(_)) => (self.run)(Probe::Elements(&samples[..=index])),
                Some(Stop::Single | Stop::AnyShape) if columns.len() == 1 => (self.run_single)(samples[0]),
                _ => None,
            };
            if let Some(Stop::Misfit(rust_type)) = stop {
                return Err(format!(
                    "the column `{}` is {}, which does not fit `{rust_type}`",
                    column.name, column.kind
                ));
            }
        }
        Ok(())
    }

    /// serde alone would give `None` to an optional field whose column is misspelled.
    pub(super) fn check_names(run: Run, columns: &[ResultColumn]) -> Result<(), String> {
        let names = Vec::from_iter(columns.iter().map(|column| column.name.as_str()));
        let count = match run(Probe::Shape) {
            Some(Stop::Tuple(length)) => length,
            Some(Stop::Single) => 1,
            Some(Stop::Struct(name, fields)) => {
                check_unique(&names)?;
                let Some(field) = missing_field(run, fields, &names) else { return Ok(()) };
                return Err(format!(
                    "the field `{field}` of `{name}` is not among the columns {names:?}; name its column with AS, \
                     or give it `#[serde(default)]`"
                ));
            }
            _ => return check_unique(&names),
        };
        if count != names.len() {
            return Err(format!("the type of a row has {count} values, but the columns are {names:?}"));
        }
        Ok(())
    }
}

impl fmt::Debug for RowType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RowType").finish_non_exhaustive()
    }
}

fn check_unique(names: &[&str]) -> Result<(), String> {
    match (0..names.len()).find(|index| names[..*index].contains(&names[*index])) {
        Some(index) => Err(format!("two columns are named `{}`; rename one with AS", names[index])),
        None => Ok(()),
    }
}

/// The first field that has neither a column nor a default. serde lists a field's aliases beside its name.
fn missing_field(run: Run, fields: &[&'static str], columns: &[&str]) -> Option<&'static str> {
    if fields.iter().all(|field| columns.contains(field)) {
        return None;
    }
    let are_one = |one: &&str, other: &&str| {
        run(Probe::Fields(&[(one, ANY), (other, ANY)])) == Some(Stop::DuplicateField)
    };
    let mut groups = fields.chunk_by(are_one).enumerate();
    // A column of nearly the same name is meant for the field, even if that has a default.
    let letters = |name: &str| name.replace(['_', '-'], "").to_lowercase();
    let is_misspelt = |name: &str| {
        columns.iter().any(|column| !fields.contains(column) && letters(column) == letters(name))
    };
    let (_, names) = groups.find(|(position, names)| {
        !names.iter().any(|name| columns.contains(name))
            && (is_misspelt(names[0]) || needs_column(run, *position, names[0]))
    })?;
    Some(names[0])
}

/// From a sequence, serde takes a default for a missing field, but no `None`.
fn needs_column(run: Run, position: usize, name: &str) -> bool {
    match run(Probe::Elements(&vec![ANY; position])) {
        None => false,
        Some(Stop::Missing(missing)) => missing == position,
        // An earlier field takes no made-up value. serde reports a missing field itself, unless it is
        // optional.
        Some(_) => run(Probe::Fields(&[(name, Sample::Required)])) == Some(Stop::Optional),
    }
}
