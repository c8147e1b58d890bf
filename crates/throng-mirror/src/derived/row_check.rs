//! Tells a record's process the tenant of a value, and whether it fits its table. Pure (U122).

use throng_durable::records::__private::{Row, Tenant};

use super::description::{Table, TableDescription, Values};
use crate::{
    cell::Cell,
    column::{ColumnKind, Misfit},
    schema::kind_of_written,
};

/// The columns of one derived table, by which its values are checked before they are saved.
#[derive(Debug)]
pub struct RowCheck {
    description: TableDescription,
    /// A type that the mirror does not know stops its start, so such a column needs no check.
    kinds: Vec<Option<ColumnKind>>,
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
        let kinds = description.columns.iter().map(|(_, sql_type)| kind_of_written(sql_type)).collect();
        RowCheck { description, kinds }
    }

    fn row_of_values(&'static self, values: Values) -> Row {
        let TableDescription { columns, tenants, shared_references, .. } = &self.description;
        let mut row = Row { shared_references, ..Row::default() };
        for (((name, _), kind), value) in columns.iter().zip(&self.kinds).zip(values.0) {
            let cell = match (kind, value) {
                (Some(kind), Ok(datum)) => kind.store(datum),
                _ => Ok(Cell::Null),
            };
            // A wrong type is no fault of this value, and the mirror reports it.
            if matches!(cell, Err(Misfit::Value(_))) {
                row.misfit.get_or_insert(name);
            }
            if tenants.contains(name) {
                row.tenant = Some(Tenant::Field(cell.map(Cell::into_text).unwrap_or_default()));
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
