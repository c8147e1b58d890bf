//! The queries that `query!` has declared anywhere in the program (U116).

use std::{fmt, sync::Arc};

use serde::Serialize;

use crate::{
    datum::Datum,
    definition::Definition,
    query::{Checker, RowType},
};

/// What is known of a query before it runs.
#[derive(Debug)]
pub struct DeclaredQuery {
    /// Its text.
    pub sql: &'static str,
    /// Their names, which are empty if they go by position.
    pub parameters: &'static [&'static str],
    /// The type of its rows.
    pub row_type: RowType,
    /// Its file and its line.
    pub place: (&'static str, u32),
}

/// An entry in the program's list of queries.
#[derive(Debug)]
pub struct Declaration(pub &'static DeclaredQuery);

inventory::collect!(Declaration);

/// The value of one parameter.
pub struct Argument(Result<Datum, String>);

impl DeclaredQuery {
    pub(crate) fn parameters(&self, arguments: impl IntoIterator<Item = Argument>) -> Result<Datum, String> {
        let values = Result::<Vec<_>, _>::from_iter(arguments.into_iter().map(|argument| argument.0))?;
        if self.parameters.iter().all(|name| name.is_empty()) {
            return Ok(Datum::Tuple(values));
        }
        Ok(Datum::Map(self.parameters.iter().map(|name| (*name).to_owned()).zip(values).collect()))
    }
}

impl Argument {
    /// Takes a value of any type.
    pub fn of<T: Serialize + ?Sized>(value: &T) -> Argument {
        Argument(Datum::of(value))
    }
}

impl fmt::Debug for Argument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Argument").finish_non_exhaustive()
    }
}

/// A line for each query that fits none of the mirrors, with its mistake in the first.
pub(crate) fn mistakes(mirrors: &[Arc<Definition>]) -> Result<Vec<String>, String> {
    let checkers = Result::<Vec<_>, _>::from_iter(mirrors.iter().map(|mirror| Checker::new(mirror)))?;
    let mut queries =
        Vec::from_iter(inventory::iter::<Declaration>.into_iter().map(|declaration| declaration.0));
    queries.sort_by_key(|query| query.place);
    let mut mistakes = Vec::new();
    for query in queries {
        let parameters = query.parameters(query.parameters.iter().map(|_| Argument(Ok(Datum::Null))))?;
        let outcomes =
            checkers.iter().map(|checker| checker.check(query.sql, parameters.clone(), &query.row_type));
        if let Some(Err(cause)) = outcomes.reduce(|first, other| other.or(first)) {
            mistakes.push(format!("{}:{}: {cause}", query.place.0, query.place.1));
        }
    }
    Ok(mistakes)
}
