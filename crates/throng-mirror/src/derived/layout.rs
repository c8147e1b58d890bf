//! The SQL and the rows of a derived table. Pure.

use std::{mem, slice};

use super::description::{Table, TableDescription, Values};
use crate::{datum::Datum, rows::Rows};

/// Where the values of a table come from.
pub(crate) struct Owner {
    /// The name of the table, unless its type has another.
    pub(crate) name: String,
    /// The keys of the record and of the item: the usual name of each, and the SQL types of its parts.
    pub(crate) keys: Vec<(String, Vec<String>)>,
    /// Whether the items belong to records that have a tenant.
    pub(crate) needs_tenant: bool,
}

pub(crate) struct Layout {
    name: String,
    /// The parts of the keys come first, unless a field has their name.
    columns: Vec<LaidColumn>,
    /// These and the following are positions in `columns`.
    key: Vec<usize>,
    tenant: Option<usize>,
    indexes: Vec<Vec<usize>>,
    lists: Vec<(usize, String)>,
    /// The number of parts of each key.
    key_lengths: Vec<usize>,
    /// The references of a table that has neither a tenant nor `shared`, each with its target.
    open_references: Vec<(&'static str, &'static str)>,
}

struct LaidColumn {
    name: String,
    sql_type: String,
    /// Its position among the parts of the keys, which the fields follow.
    source: usize,
}

impl Layout {
    pub(crate) fn of<T: Table>(owner: &Owner) -> Result<Layout, String> {
        let description = TableDescription::of::<T>();
        let name = description.name.unwrap_or(&owner.name).to_owned();
        Layout::new(name.clone(), owner, &description).map_err(|cause| format!("table `{name}`: {cause}"))
    }

    pub(crate) fn has_tenant<T: Table>() -> bool {
        !TableDescription::of::<T>().tenants.is_empty()
    }

    /// What refers to a tenant's record belongs to that tenant, and would be shown to all.
    pub(crate) fn check_references(&self, with_tenants: &[&str]) -> Result<(), String> {
        match self.open_references.iter().find(|(_, target)| with_tenants.contains(target)) {
            Some((field, target)) => Err(format!(
                "table `{}`: `{field}` refers to {target:?}, which have a tenant; add a field with \
                 `#[table(tenant)]`, or let all tenants see these rows with `#[table(shared)]` on the struct",
                self.name
            )),
            None => Ok(()),
        }
    }

    /// The names of its table, and of the tables of its lists.
    pub(crate) fn tables(&self) -> Vec<String> {
        let lists = self.lists.iter().map(|(list, _)| self.list_table(*list));
        lists.chain([self.name.clone()]).collect()
    }

    pub(crate) fn sql(&self) -> String {
        let all = Vec::from_iter(0..self.columns.len());
        let mut sql = format!("CREATE TABLE {} ({});\n", quote(&self.name), self.definitions(&all));
        sql += &self.index_sql(&self.name, "key", &self.names(&self.key));
        for index in &self.indexes {
            let label = Vec::from_iter(index.iter().map(|column| &*self.columns[*column].name)).join("_");
            let sorted = unique(index.iter().chain(&self.key).copied());
            sql += &self.index_sql(&self.name, &label, &self.names(&sorted));
        }
        for (list, element_type) in &self.lists {
            let table = self.list_table(*list);
            let owner = self.definitions(&self.list_owner());
            sql += &format!("CREATE TABLE {} ({owner}, value {element_type});\n", quote(&table));
            let key = self.names(&self.key);
            sql += &self.index_sql(&table, "key", &key);
            sql += &self.index_sql(&table, "value", &[&["value"], &key[..]].concat());
        }
        sql
    }

    /// `keys` has the key of the record, and that of the item.
    pub(crate) fn insert(&self, keys: Values, value: &impl Table, rows: &mut Rows) {
        let mut fields = Values::default();
        value.values(&mut fields);
        self.insert_values(keys, fields, rows);
    }

    pub(super) fn new(name: String, owner: &Owner, description: &TableDescription) -> Result<Layout, String> {
        let key_columns = key_columns(owner, description)?;
        let is_field = |name: &str| description.columns.iter().any(|(field, _)| *field == name);
        let mut columns = Vec::new();
        for (source, (name, sql_type)) in key_columns.iter().cloned().enumerate() {
            if !is_field(&name) {
                columns.push(LaidColumn { name, sql_type, source });
            } else if description.key.is_none() {
                return Err(format!(
                    "`{name}` is a field and the column of a key; name those columns with `#[table(key = […])]`"
                ));
            }
        }
        for (index, (name, sql_type)) in description.columns.iter().cloned().enumerate() {
            columns.push(LaidColumn { name: name.to_owned(), sql_type, source: key_columns.len() + index });
        }
        if let Some(LaidColumn { name, .. }) = columns.iter().find(|column| column.sql_type.is_empty()) {
            return Err(format!("the type of `{name}` is unknown; give it `#[table(column = \"TYPE\")]`"));
        }
        let position = |name: &str| {
            let found = columns.iter().position(|column| column.name == name);
            found.ok_or_else(|| format!("`#[table]` names `{name}`, but there is no such column"))
        };
        let tenant = match description.tenants[..] {
            [tenant] => Some(position(tenant)?),
            [] if owner.needs_tenant && !description.is_shared => {
                return Err("its records have a tenant, so its items need one too; give them a field with \
                            `#[table(tenant)]`, or name a column of the key with `#[table(tenant = …)]`"
                    .to_owned());
            }
            [] => None,
            _ => return Err("only one column can be the tenant".to_owned()),
        };
        let key = key_columns.iter().map(|(name, _)| position(name)).collect::<Result<Vec<_>, _>>()?;
        let mut indexes = Vec::new();
        for names in &description.indexes {
            let mut index = names.iter().map(|name| position(name)).collect::<Result<Vec<_>, _>>()?;
            if let Some(column) =
                index.iter().map(|at| &columns[*at]).find(|column| column.sql_type == "JSON")
            {
                let name = &column.name;
                return Err(format!(
                    "`{name}` is JSON; only a field that is written as `Vec<…>` has an index"
                ));
            }
            index.retain(|column| Some(*column) != tenant);
            if !index.is_empty() && !indexes.contains(&index) {
                indexes.push(index);
            }
        }
        let lists = description.lists.iter().map(|(name, element)| Ok((position(name)?, element.clone())));
        let lists = lists.collect::<Result<_, String>>()?;
        let key_lengths = owner.keys.iter().map(|(_, parts)| parts.len()).collect();
        let is_open = tenant.is_none() && !description.is_shared;
        let open_references = if is_open { description.references.clone() } else { Vec::new() };
        Ok(Layout { name, columns, key, tenant, indexes, lists, key_lengths, open_references })
    }

    fn insert_values(&self, keys: Values, fields: Values, rows: &mut Rows) {
        let row = match self.row(keys, fields) {
            Ok(row) => row,
            Err(cause) => return rows.insert_datum(&self.name, Err(cause)),
        };
        for (list, _) in &self.lists {
            let Datum::List(elements) = &row[*list] else { continue };
            let owner = Vec::from_iter(self.list_owner().into_iter().map(|column| row[column].clone()));
            // An element that a list has twice would make a join return its record twice.
            let mut elements =
                Vec::from_iter(elements.iter().map(|element| (format!("{element:?}"), element)));
            elements.sort_by(|one, other| one.0.cmp(&other.0));
            elements.dedup_by(|one, other| one.0 == other.0);
            let table = self.list_table(*list);
            for (_, element) in elements {
                rows.insert_datum(&table, Ok(Datum::Tuple([&owner[..], slice::from_ref(element)].concat())));
            }
        }
        rows.insert_datum(&self.name, Ok(Datum::Tuple(row)));
    }

    fn row(&self, keys: Values, fields: Values) -> Result<Vec<Datum>, String> {
        let mut sources = Vec::new();
        for (key, length) in keys.0.into_iter().zip(&self.key_lengths) {
            match key? {
                Datum::Tuple(parts) if *length > 1 => sources.extend(parts),
                whole => sources.push(whole),
            }
        }
        for field in fields.0 {
            sources.push(field?);
        }
        let mut take = |column: &LaidColumn| mem::replace(&mut sources[column.source], Datum::Null);
        Ok(self.columns.iter().map(&mut take).collect())
    }

    fn list_table(&self, list: usize) -> String {
        format!("{}_{}", self.name, self.columns[list].name)
    }

    /// The columns that a list's table repeats.
    fn list_owner(&self) -> Vec<usize> {
        unique(self.key.iter().copied().chain(self.tenant))
    }

    fn names(&self, columns: &[usize]) -> Vec<&str> {
        columns.iter().map(|column| &*self.columns[*column].name).collect()
    }

    fn definitions(&self, columns: &[usize]) -> String {
        let define = |position: &usize| {
            let LaidColumn { name, sql_type, .. } = &self.columns[*position];
            let mark = if self.tenant == Some(*position) { " TENANT" } else { "" };
            format!("{} {sql_type}{mark}", quote(name))
        };
        Vec::from_iter(columns.iter().map(define)).join(", ")
    }

    /// Each query of a tenant compares its column, so that comes first.
    fn index_sql(&self, table: &str, label: &str, columns: &[&str]) -> String {
        let tenant = self.tenant.map(|tenant| &*self.columns[tenant].name);
        let columns = unique(tenant.into_iter().chain(columns.iter().copied()));
        let columns = Vec::from_iter(columns.into_iter().map(quote)).join(", ");
        format!("CREATE INDEX {} ON {} ({columns});\n", quote(&format!("{table} by {label}")), quote(table))
    }
}

fn key_columns(owner: &Owner, description: &TableDescription) -> Result<Vec<(String, String)>, String> {
    let types = Vec::from_iter(owner.keys.iter().flat_map(|(_, parts)| parts).cloned());
    let names = match description.key {
        Some(names) => Vec::from_iter(names.iter().map(|name| (*name).to_owned())),
        None => Vec::from_iter(owner.keys.iter().map(|(name, _)| name.clone())),
    };
    if names.len() != types.len() {
        return Err(format!("its key has {} parts; name each with `#[table(key = […])]`", types.len()));
    }
    Ok(names.into_iter().zip(types).collect())
}

fn unique<T: PartialEq>(values: impl Iterator<Item = T>) -> Vec<T> {
    let mut unique = Vec::new();
    for value in values {
        if !unique.contains(&value) {
            unique.push(value);
        }
    }
    unique
}

fn quote(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
