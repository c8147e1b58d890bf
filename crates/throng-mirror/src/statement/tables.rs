//! The tables that a query names. SQLite's authorizer would miss those of `JOIN … USING`.

use std::iter::successors;

use crate::{
    lexer::{Kind, Token, Tokens},
    schema::Schema,
};

/// The tables of Throng and of SQLite that have values of all tenants, or tell of them.
const INTERNAL: [&str; 8] = [
    "dbstat",
    "sqlite_dbpage",
    "sqlite_stat1",
    "sqlite_stat4",
    "throng_gaps",
    "throng_layout",
    "throng_progress",
    "throng_values",
];
const CLAUSES: [&str; 8] = ["FROM", "GROUP", "HAVING", "LIMIT", "ORDER", "SELECT", "VALUES", "WHERE"];

pub(super) fn named_in(tokens: &Tokens<'_>, schema: &Schema) -> Vec<usize> {
    tokens.iter().filter_map(|token| table_at(token, schema)).collect()
}

/// The table that this token names, if it stands where SQL has tables.
pub(super) fn table_at(token: Token<'_>, schema: &Schema) -> Option<usize> {
    let table = schema.index_of(&token.name()?)?;
    stands_for_table(token).then_some(table)
}

/// The definitions of the views that it reads, also through other views.
pub(super) fn views_of<'a>(tokens: &Tokens<'_>, schema: &'a Schema) -> Result<Vec<Tokens<'a>>, String> {
    let reads = |tokens: &Tokens<'_>, view: &str| {
        tokens.iter().any(|token| token.is_named(view) && stands_for_table(token))
    };
    let mut unread = Vec::from_iter(schema.views());
    let mut views = Vec::new();
    while let Some(index) =
        unread.iter().position(|view| views.iter().chain([tokens]).any(|tokens| reads(tokens, &view.name)))
    {
        views.push(Tokens::new(&unread.remove(index).sql)?);
    }
    Ok(views)
}

/// Temporary views hide the tables from a tenant's query. Only these names lead around them (U113).
pub(super) fn bypass(tokens: &Tokens<'_>, schema: &Schema) -> Option<String> {
    let internal = || INTERNAL.into_iter().chain(schema.shadow_tables.iter().map(String::as_str));
    let is_bypass = |token: &Token<'_>| {
        (token.is_named("main") && token.next().is(".")) || internal().any(|table| token.is_named(table))
    };
    tokens.iter().find(is_bypass).map(|token| token.text().to_owned())
}

/// It may also be true of a value, as after `IS DISTINCT FROM`.
fn stands_for_table(mut token: Token<'_>) -> bool {
    loop {
        let previous = token.previous();
        token = match previous.text() {
            "(" => previous,
            "." if previous.previous().is_named("main") || previous.previous().is_named("temp") => {
                previous.previous()
            }
            "," => {
                let mut earlier = successors(Some(previous), |token| Some(token.partner().previous()));
                let is_start = |token: &Token<'_>| token.is("(") || token.kind() == Kind::End;
                match earlier.find(|token| is_start(token) || token.is_any(&CLAUSES)) {
                    Some(open) if open.is("(") => open,
                    clause => return clause.is_some_and(|clause| clause.is("FROM")),
                }
            }
            _ => return previous.is_any(&["FROM", "JOIN", "IN"]),
        };
    }
}
