//! The searches of a query: none may escape the folding (U88), or its tenant (U113).

use std::{collections::BTreeSet, ops::Range};

use super::tables::{named_in, table_at};
use crate::{
    connection::FOLD_FUNCTION,
    lexer::{Edits, Kind, Token, Tokens, quoted},
    schema::{Schema, Table},
    search::FUNCTIONS,
};

/// A name after a table is its alias, unless it is one of these.
const AFTER_TABLE: [&str; 19] = [
    "CROSS",
    "EXCEPT",
    "FULL",
    "GROUP",
    "HAVING",
    "INNER",
    "INTERSECT",
    "JOIN",
    "LEFT",
    "LIMIT",
    "NATURAL",
    "ON",
    "ORDER",
    "OUTER",
    "RIGHT",
    "UNION",
    "USING",
    "WHERE",
    "WINDOW",
];

pub(super) struct Searches {
    all: Vec<Search>,
    /// Whether each read of a table with a `scope` is a search that passes a scope to `search_words`.
    pub(super) name_their_scopes: bool,
}

struct Search {
    expression: Range<usize>,
    /// For `words(…)`, where the table has a `scope`.
    call: Option<Call>,
    names_scope: bool,
}

struct Call {
    table: String,
    /// From the table's name to its `(`.
    head: Range<usize>,
    end: usize,
    has_alias: bool,
}

impl Searches {
    pub(super) fn of(tokens: &Tokens<'_>, views: &[Tokens<'_>], schema: &Schema) -> Result<Searches, String> {
        let all = searches_in(tokens, schema)?;
        if all.len() > tokens.iter().filter(|token| token.is_any(&FUNCTIONS)).count() {
            return Err(
                "pass the text of a search through `search_words(?)` or `search_prefix(?)`".to_owned()
            );
        }
        let mut scopes = all.iter().filter(|search| search.names_scope).count();
        let mut reads = named_in(tokens, schema);
        for view in views {
            scopes += searches_in(view, schema).iter().flatten().filter(|search| search.names_scope).count();
            reads.extend(named_in(view, schema));
        }
        let reads = Vec::from_iter(reads.into_iter().map(|table| &schema.tables[table]));
        // The stem of "running" does not begin with "runn".
        if reads.iter().any(|table| table.has_stems) && tokens.iter().any(|token| token.is("search_prefix")) {
            return Err(
                "`search_prefix` would miss words in a table with `porter`; use `search_words`".to_owned()
            );
        }
        Ok(Searches {
            all,
            name_their_scopes: scopes >= reads.iter().filter(|table| table.tenant.is_some()).count(),
        })
    }

    /// For a tenant, a view hides the table. A view takes no argument, so the call becomes a subquery.
    pub(super) fn edit(&self, edits: &mut Edits, is_for_tenant: bool) {
        for Search { expression, call, .. } in &self.all {
            if let (Some(Call { table, head, end, has_alias }), true) = (call, is_for_tenant) {
                edits.replace(head.clone(), format!("(SELECT * FROM temp.{table} WHERE {table} MATCH"));
                edits.insert(*end, if *has_alias { " ".to_owned() } else { format!(" AS {table} ") });
            }
            edits.insert(expression.start, format!(" {FOLD_FUNCTION}("));
            edits.insert(expression.end, ")");
        }
    }
}

fn searches_in(tokens: &Tokens<'_>, schema: &Schema) -> Result<Vec<Search>, String> {
    let mut searches = Vec::new();
    for index in BTreeSet::from_iter(named_in(tokens, schema)) {
        let table = &schema.tables[index];
        if table.has_words() {
            // The name then stands for more than the table and its hidden column.
            let is_ambiguous = schema.tables.iter().any(|other| other.column_index(&table.name).is_some())
                || tokens.iter().any(|token| token.is_named(&table.name) && token.previous().is("AS"));
            for token in tokens.iter().filter(|token| token.is_named(&table.name)) {
                searches.extend(search_at(token, table, table_at(token, schema).is_some(), is_ambiguous)?);
            }
        }
    }
    Ok(searches)
}

/// FTS5 gets an expression only as the argument of its table, or through the hidden column of that name.
fn search_at(
    token: Token<'_>,
    table: &Table,
    is_table: bool,
    is_ambiguous: bool,
) -> Result<Option<Search>, String> {
    let next = token.next();
    if is_table && next.is("(") {
        let end = next.children().find(|token| token.is(",")).unwrap_or(next.partner());
        let after = next.partner().next();
        let call = table.tenant.map(|_| Call {
            table: quoted(&table.name),
            head: token.through(next),
            end: next.partner().range().end,
            has_alias: after.name().is_some() && !after.is_any(&AFTER_TABLE),
        });
        return Ok(Some(Search::new(next.next(), end.previous(), call)));
    }
    let is_ranked = token.parent().previous().is_any(&["bm25", "highlight", "snippet"]);
    if is_table || is_ranked || token.kind() == Kind::Text || next.is(".") {
        return Ok(None);
    }
    if next.is("MATCH") || (next.is_any(&["=", "=="]) && !is_ambiguous) {
        return Ok(Some(Search::new(next.next(), last_of_concatenation(next.next()), None)));
    }
    if is_ambiguous || token.previous().is(")") {
        return Ok(None);
    }
    Err(format!("write a search as `FROM {}(search_words(?))`", table.name))
}

impl Search {
    fn new(first: Token<'_>, last: Token<'_>, call: Option<Call>) -> Search {
        let is_column = |text: &str| text.trim_end().ends_with(':') && !text.contains(" OR ");
        let function = match first.after(&["||"]) {
            Some(function) if first.name().is_some_and(|text| is_column(&text)) => function,
            _ => first,
        };
        let arguments = function.next();
        let is_whole =
            function.is_any(&FUNCTIONS) && arguments.is("(") && arguments.partner().range() == last.range();
        let names_scope = is_whole && arguments.children().any(|token| token.is(","));
        Search { expression: first.through(last), call, names_scope }
    }
}

fn last_of_concatenation(mut token: Token<'_>) -> Token<'_> {
    loop {
        if token.is("CASE") {
            while !token.is("END") && token.kind() != Kind::End {
                token = if token.is("(") { token.partner().next() } else { token.next() };
            }
        }
        if token.is_identifier() && token.next().is("(") {
            token = token.next();
        }
        if token.is("(") {
            token = token.partner();
        }
        if !token.next().is_any(&["||", "."]) {
            return token;
        }
        token = token.next().next();
    }
}
