//! The settings, functions and collations that each connection to a mirror has.

mod sum;

use std::sync::Arc;

use rusqlite::{
    Connection, Error,
    config::DbConfig,
    functions::{Context, FunctionFlags},
    types::ValueRef,
};

use crate::{
    cell::Cell,
    column::{TIME_COLLATION, Variants},
    decimal,
    search::{self, LastWord},
    time,
};

/// Each expression of a search passes through this function.
pub(crate) const FOLD_FUNCTION: &str = "throng_search";

/// What the columns of a schema need of a connection.
#[derive(Default)]
pub(crate) struct Extensions {
    pub(crate) enums: Vec<Arc<Variants>>,
    /// The greatest scale of a `DECIMAL`.
    pub(crate) scale_max: Option<u32>,
}

/// Prepares any connection. By default, SQLite takes a misspelled name in double quotes for a text.
pub(crate) fn configure(connection: &Connection, extensions: &Extensions) -> rusqlite::Result<()> {
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DML, false)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DDL, false)?;
    // Otherwise each new parameter would compile its statement again.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    connection.set_prepared_statement_cache_capacity(256);
    connection.create_collation(TIME_COLLATION, time::compare)?;
    for variants in &extensions.enums {
        let order = variants.clone();
        connection.create_collation(&*variants.collation, move |one, other| order.compare(one, other))?;
    }
    if let Some(scale_max) = extensions.scale_max {
        sum::replace_sums(connection, scale_max)?;
        replace_round(connection)?;
    }
    add_search_functions(connection)
}

/// The flags of a function whose result depends only on its arguments, or is constant during a query.
pub(crate) fn deterministic() -> FunctionFlags {
    FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_DETERMINISTIC
}

/// The message of an error, without the SQL.
pub(crate) fn describe(error: &Error) -> String {
    match error {
        Error::SqlInputError { msg, .. } => msg.clone(),
        error => error.to_string(),
    }
}

/// As SQLite's own, it takes at most 30 digits, and a text that is no number for zero.
fn replace_round(connection: &Connection) -> rusqlite::Result<()> {
    let number = |value: ValueRef<'_>| match Cell::from(value) {
        Cell::Null => None,
        cell => Some(cell.into_text().trim().parse::<f64>().unwrap_or(0.0)),
    };
    for arguments in [1, 2] {
        let flags = deterministic() | FunctionFlags::SQLITE_INNOCUOUS;
        connection.create_scalar_function("round", arguments, flags, move |context| {
            let scale = if arguments == 2 { number(context.get_raw(1)) } else { Some(0.0) };
            let rounded = number(context.get_raw(0)).zip(scale);
            Ok(rounded.map(|(float, scale)| decimal::round(float, (scale as i64).clamp(0, 30))))
        })?;
    }
    Ok(())
}

fn add_search_functions(connection: &Connection) -> rusqlite::Result<()> {
    let text = |context: &Context<'_>, index| Cell::from(context.get_raw(index)).into_text();
    for (name, last_word) in search::FUNCTIONS.into_iter().zip([LastWord::Whole, LastWord::Prefix]) {
        connection.create_scalar_function(name, 1, deterministic(), move |context| {
            Ok(search::expression(&text(context, 0), last_word))
        })?;
        connection.create_scalar_function(name, 2, deterministic(), move |context| {
            let words = search::expression(&text(context, 0), last_word);
            // A column's name before this applies only to the words.
            Ok(format!("{words} AND {}", search::scope_expression(&text(context, 1))))
        })?;
    }
    connection.create_scalar_function(FOLD_FUNCTION, 1, deterministic(), move |context| {
        search::fold_expression(&text(context, 0)).map_err(|cause| Error::UserFunctionError(cause.into()))
    })?;
    connection.create_scalar_function("sort_key", 1, deterministic(), move |context| {
        let is_null = context.get_raw(0) == ValueRef::Null;
        Ok((!is_null).then(|| search::sort_key(&text(context, 0))))
    })
}
