//! Gives a statement its values, and makes the SQL that SQLite runs.

use super::{
    Statement,
    comparisons::{Compared, Comparison},
    operands::Operand,
    parameters::Use,
};
use crate::{
    cell::{Cell, Forms},
    column::{ColumnKind, Misfit, TIME_COLLATION},
    datum::{Class, Datum},
    lexer::Edits,
    schema::Schema,
    time::{Spelling, Time},
};

/// What a statement is run with.
pub(crate) struct Binding<'a> {
    pub(crate) schema: &'a Schema,
    /// The forms of the stored values, for each table and column.
    pub(crate) forms: &'a [Vec<Forms>],
    pub(crate) is_for_tenant: bool,
    pub(crate) page: Option<Page>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Page {
    pub(crate) index: u64,
    pub(crate) size: u64,
}

pub(crate) struct Bound {
    pub(crate) sql: String,
    /// For a page, it counts the rows of all pages.
    pub(crate) count: Option<String>,
    /// By the numbers of the parameters. The SQL may use fewer.
    pub(crate) cells: Vec<Cell>,
    pub(crate) warnings: Vec<Warning>,
}

pub(crate) enum Warning {
    /// Values without names are given to named parameters.
    GuessedNames,
    /// This column is compared with a time of another spelling.
    TimesAsTexts(String),
}

struct Binder<'a> {
    binding: &'a Binding<'a>,
    edits: Edits,
    warnings: Vec<Warning>,
}

impl Statement {
    pub(crate) fn bind(&self, values: Datum, binding: &Binding<'_>) -> Result<Bound, String> {
        if let (Some(name), true) = (&self.bypass, binding.is_for_tenant) {
            return Err(format!("{name} has the rows of all tenants; remove it, or use `all_tenants()`"));
        }
        let mut binder = Binder { binding, edits: Edits::default(), warnings: Vec::new() };
        if self.parameters.would_guess_names(&values) {
            binder.warnings.push(Warning::GuessedNames);
        }
        let values = self.parameters.spread(values)?;
        let cells = self.bind_parameters(&values, &mut binder)?;
        for comparison in &self.comparisons {
            binder
                .check_constant(comparison)
                .map_err(|cause| format!("`{}` {cause}", &self.sql[comparison.range.clone()]))?;
        }
        for switch in
            self.parameters.switches.iter().filter(|switch| switch.is_false(&values[switch.parameter]))
        {
            binder.edits.replace(switch.range.clone(), " ");
        }
        for (end, collation) in &self.collations {
            binder.edits.insert(*end, format!(" COLLATE {collation} "));
        }
        self.searches.edit(&mut binder.edits, binding.is_for_tenant);
        let Binder { mut edits, warnings, .. } = binder;
        let mut bound = Bound { sql: edits.apply(&self.sql, self.end), count: None, cells, warnings };
        if let Some(page) = binding.page {
            self.limit(&mut bound, page, &mut edits)?;
        }
        Ok(bound)
    }

    /// A parameter that is compared with different kinds gets a further number for each form.
    fn bind_parameters(&self, values: &[Datum], binder: &mut Binder<'_>) -> Result<Vec<Cell>, String> {
        let needs_numbers = !self.parameters.are_anonymous || !self.parameters.switches.is_empty();
        let mut cells = vec![None; values.len()];
        for place in &self.parameters.uses {
            let found = self.comparisons.binary_search_by_key(&place.range.start, |one| one.range.start);
            let comparison = found.ok().map(|index| &self.comparisons[index]);
            let cell = binder.parameter(&values[place.parameter], place, comparison);
            let cell = Some(cell.map_err(|cause| format!("parameter {} {cause}", place.parameter + 1))?);
            let mut index = place.parameter;
            if cells[index].is_some() && cells[index] != cell {
                let further = cells[values.len()..].iter().position(|known| *known == cell);
                index = further.map_or(cells.len(), |further| values.len() + further);
                cells.resize(cells.len().max(index + 1), None);
            }
            cells[index] = cell;
            if needs_numbers {
                binder.edits.replace(place.range.clone(), format!("?{}", index + 1));
            }
        }
        Ok(cells.into_iter().map(|cell| cell.unwrap_or(Cell::Null)).collect())
    }

    fn limit(&self, bound: &mut Bound, Page { index, size }: Page, edits: &mut Edits) -> Result<(), String> {
        let order = self.order.as_ref().ok_or("pages need an ORDER BY, which ends with a unique column")?;
        if self.has_limit {
            return Err("`page` adds the LIMIT itself; remove that of the query".to_owned());
        }
        bound.count = Some(format!("SELECT count(*) FROM ({}\n)", edits.apply(&self.sql, order.start)));
        bound.sql += &format!(" LIMIT ?{} OFFSET ?{}", bound.cells.len() + 1, bound.cells.len() + 2);
        for number in [size, index.saturating_mul(size)] {
            bound.cells.push(Cell::Integer(number.try_into().unwrap_or(i64::MAX)));
        }
        Ok(())
    }
}

impl Binder<'_> {
    fn parameter(
        &mut self,
        value: &Datum,
        place: &Use,
        comparison: Option<&Comparison>,
    ) -> Result<Cell, Misfit> {
        match (value, comparison) {
            (Datum::List(items) | Datum::Tuple(items), Some(list))
                if matches!(list.value, Compared::List) =>
            {
                let cells = items.iter().map(|item| self.convert(item, list).map(Cell::into_json));
                Ok(Cell::Text(serde_json::Value::Array(cells.collect::<Result<_, _>>()?).to_string()))
            }
            (Datum::List(_) | Datum::Tuple(_), _) if place.is_set => {
                Err(Misfit::Type("is a list; write `IN (SELECT value FROM json_each(?))`".to_owned()))
            }
            (_, Some(comparison)) if matches!(comparison.value, Compared::Parameter) => {
                self.add_collation(value, comparison);
                self.convert(value, comparison)
            }
            _ => ColumnKind::Any.compare(value.clone()),
        }
    }

    fn check_constant(&mut self, comparison: &Comparison) -> Result<(), Misfit> {
        match &comparison.value {
            Compared::Text(text) => {
                let value = match serde_json::from_str::<serde_json::Value>(text) {
                    Ok(json) if self.kind(&comparison.other) == ColumnKind::Json => {
                        Datum::of(&json).map_err(Misfit::Value)?
                    }
                    _ => Datum::Text(text.clone()),
                };
                self.add_collation(&value, comparison);
                match self.convert(&value, comparison)? {
                    Cell::Text(same) if same == *text => {}
                    Cell::Text(other) => {
                        self.replace(comparison, &format!("'{}'", other.replace('\'', "''")))
                    }
                    Cell::Null => {}
                    number => self.replace(comparison, &number.into_text()),
                }
            }
            Compared::Number if self.kind(&comparison.other).is_time() => {
                return Err(Misfit::Type("is a number, but is compared with a time".to_owned()));
            }
            Compared::Number => refuse_if_formatted(comparison)?,
            Compared::SqlTime if self.kind(&comparison.other).is_numeric() => {
                return Err(Misfit::Type("is a time, but is compared with a number".to_owned()));
            }
            Compared::SqlTime => {
                self.add_collation(&Datum::Null, comparison);
                self.check_spelling(Spelling::SQL, comparison);
            }
            Compared::Parameter | Compared::List => {}
        }
        Ok(())
    }

    fn replace(&mut self, comparison: &Comparison, constant: &str) {
        self.edits.replace(comparison.range.clone(), format!(" {constant} "));
    }

    fn convert(&mut self, value: &Datum, comparison: &Comparison) -> Result<Cell, Misfit> {
        let cell = self.kind(&comparison.other).compare(value.clone())?;
        if matches!(cell, Cell::Integer(_) | Cell::Real(_)) {
            refuse_if_formatted(comparison)?;
        }
        if let Some(spelling) = cell.as_text().and_then(Time::parse).and_then(|time| time.spelling) {
            self.check_spelling(spelling, comparison);
        }
        Ok(cell)
    }

    /// A column without a type is compared as what it has.
    fn kind(&self, operand: &Operand) -> ColumnKind {
        match operand {
            Operand::Column(table, column) => match &self.binding.schema.tables[*table].columns[*column].kind
            {
                ColumnKind::Any if self.forms(*table, *column).has_only_numbers() => ColumnKind::Real,
                ColumnKind::Any if self.forms(*table, *column).has_only_texts() => ColumnKind::Text,
                kind => kind.clone(),
            },
            Operand::Computed(kind) => kind.clone(),
            _ => ColumnKind::Any,
        }
    }

    /// Only a column brings its own collation. A text is a time only beside `datetime()`.
    fn add_collation(&mut self, value: &Datum, comparison: &Comparison) {
        let collation = match &comparison.other {
            Operand::Computed(kind) => kind.collation(),
            Operand::SqlTime | Operand::SqlDate
                if value.to_time().is_some_and(|time| time.spelling.is_some()) =>
            {
                Some(TIME_COLLATION)
            }
            Operand::Expression | Operand::Formatted
                if matches!(value.class(), Some(Class::Instant | Class::Local)) =>
            {
                Some(TIME_COLLATION)
            }
            _ => None,
        };
        if let Some(collation) = collation {
            self.edits.insert(comparison.range.end, format!(" COLLATE {collation} "));
        }
    }

    fn check_spelling(&mut self, spelling: Spelling, comparison: &Comparison) {
        let Operand::Column(table, column) = comparison.other else { return };
        let definition = &self.binding.schema.tables[table];
        if matches!(definition.columns[column].kind, ColumnKind::Text | ColumnKind::Any)
            && self.forms(table, column).has_times_unlike(spelling, comparison.is_ordered)
        {
            let name = format!("{}.{}", definition.name, definition.columns[column].name);
            self.warnings.push(Warning::TimesAsTexts(name));
        }
    }

    fn forms(&self, table: usize, column: usize) -> Forms {
        self.binding.forms.get(table).and_then(|forms| forms.get(column)).copied().unwrap_or_default()
    }
}

/// SQLite takes each number for less than each text.
fn refuse_if_formatted(comparison: &Comparison) -> Result<(), Misfit> {
    if matches!(comparison.other, Operand::SqlTime | Operand::SqlDate | Operand::Formatted) {
        return Err(Misfit::Type(
            "is a number, but is compared with a text; write `CAST(… AS INTEGER)`".to_owned(),
        ));
    }
    Ok(())
}
