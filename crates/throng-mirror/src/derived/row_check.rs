//! Tells a record's process the tenant of a value, and whether it fits its table. Pure (U122).

use throng_durable::records::__private::{Row, Tenant};

use super::description::{Table, TableDescription, Values};
use crate::{
    cell::Cell,
    column::{ColumnKind, Misfit},
    datum::Datum,
    schema::kind_of_written,
};

/// The columns of one derived table, by which its values are checked before they are saved.
#[derive(Debug)]
pub struct RowCheck {
    description: TableDescription,
    kinds: Vec<Kinds>,
}

/// A type that the mirror does not know stops its start, so such a column needs no check.
#[derive(Debug)]
struct Kinds {
    column: Option<ColumnKind>,
    /// That of the elements of an indexed list.
    element: Option<ColumnKind>,
}

impl RowCheck {
    /// Reads the columns of a type.
    pub fn of<T: Table>() -> RowCheck {
        RowCheck::new(TableDescription::of::<T>())
    }

    /// Checks a value of that type.
    pub fn row(&'static self, value: &impl Table) -> Row {
        let mut values = Values::default();
        value.values(&mut values);
        self.row_of_values(values)
    }

    fn new(description: TableDescription) -> RowCheck {
        let kinds_of = |(name, sql_type): &(&str, String)| {
            let list = description.lists.iter().find(|(list, _)| list == name);
            Kinds {
                column: kind_of_written(sql_type),
                element: list.and_then(|(_, element)| kind_of_written(element)),
            }
        };
        RowCheck { kinds: description.columns.iter().map(kinds_of).collect(), description }
    }

    fn row_of_values(&'static self, values: Values) -> Row {
        let TableDescription { columns, tenants, shared_references, .. } = &self.description;
        let mut row = Row { shared_references, ..Row::default() };
        for (((name, _), kinds), value) in columns.iter().zip(&self.kinds).zip(values.0) {
            let (Some(kind), Ok(datum)) = (&kinds.column, value) else { continue };
            if tenants.contains(name) {
                row.tenant =
                    Some(Tenant::Field(kind.store(datum.clone()).map(Cell::into_text).unwrap_or_default()));
            }
            let has_misfit_element = match (&kinds.element, &datum) {
                (Some(kind), Datum::List(elements)) => {
                    elements.iter().any(|element| is_misfit(kind, element))
                }
                _ => false,
            };
            if has_misfit_element || is_misfit(kind, &datum) {
                row.misfits.push((name, format!("{datum:?}")));
            }
        }
        row.tenant = row.tenant.or_else(|| self.tenant_in_key().map(Tenant::KeyPart));
        row
    }

    /// Without names for the key's columns, the first is that of the record, and `key` that of an item.
    fn tenant_in_key(&self) -> Option<usize> {
        let tenant = self.description.tenants.first()?;
        match self.description.key {
            Some(names) => names.iter().position(|name| name == tenant),
            None => Some(usize::from(*tenant == "key")),
        }
    }
}

/// A wrong type is no fault of one value, and the mirror reports it.
fn is_misfit(kind: &ColumnKind, datum: &Datum) -> bool {
    let is_plain_text = matches!((kind, datum), (ColumnKind::Text, Datum::Text(_)));
    !is_plain_text && matches!(kind.store(datum.clone()), Err(Misfit::Value(_)))
}
