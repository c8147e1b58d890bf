//! Compiles a query against a schema without data (U116).

use std::sync::Arc;

use super::{
    RowType,
    reader::{ReadError, Reader},
    request::Access,
};
use crate::{
    connection::describe,
    datum::Datum,
    definition::Definition,
    statement::{Binding, Statement, Warning},
};

pub(crate) struct Checker<'a> {
    definition: &'a Definition,
    reader: Reader,
}

impl Checker<'_> {
    pub(crate) fn new(definition: &Definition) -> Result<Checker<'_>, String> {
        let scratch = definition.schema.scratch().map_err(|error| describe(&error))?;
        let reader = Reader::new(&definition.schema, scratch, &Access::All, &definition.store.node().clock());
        Ok(Checker { definition, reader: reader.map_err(cause_of)? })
    }

    /// The parameters have their names or their number, and no values.
    pub(crate) fn check(&self, sql: &str, parameters: Datum, row_type: &RowType) -> Result<(), String> {
        let schema = &*self.definition.schema;
        let binding = Binding { schema, forms: &[], is_for_tenant: false, page: None };
        let bound = Statement::new(&Arc::from(sql), schema)?.bind(parameters, &binding)?;
        if bound.warnings.iter().any(|warning| matches!(warning, Warning::GuessedNames)) {
            return Err("the parameters have names; pass each as `name = value`".to_owned());
        }
        row_type.check(&self.reader.describe(&bound.sql).map_err(cause_of)?)
    }
}

fn cause_of(error: ReadError) -> String {
    match error {
        ReadError::Invalid(cause) | ReadError::Failed(cause) => cause,
        ReadError::TimedOut | ReadError::Damaged => {
            unreachable!("a scratch database has no limit, and no file")
        }
    }
}
