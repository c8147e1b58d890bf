//! What the text of a query tells without a parser, and the SQL that runs in its place. Pure.
//!
//! SQLite does not say which tables a query reads or what it compares a parameter with, and it would not use
//! an index for an optional filter.

mod bind;
mod comparisons;
mod operands;
mod parameters;
mod searches;
mod tables;

use std::{collections::BTreeSet, ops::Range, sync::Arc};

pub(crate) use self::bind::{Binding, Bound, Page, Warning};
use self::{comparisons::Comparison, operands::Names, parameters::Parameters, searches::Searches};
use crate::{
    lexer::{Kind, Tokens},
    schema::Schema,
};

/// Without a change of its tables, a query with one of these can still get another result.
const VOLATILE: [&str; 12] = [
    "current_date",
    "current_time",
    "current_timestamp",
    "date",
    "datetime",
    "julianday",
    "random",
    "randomblob",
    "strftime",
    "time",
    "timediff",
    "unixepoch",
];

pub(crate) struct Statement {
    sql: Arc<str>,
    /// The tables that it may read, also through views.
    pub(crate) tables: Vec<usize>,
    pub(crate) is_volatile: bool,
    /// A name through which it would read around the limit to a tenant.
    bypass: Option<String>,
    parameters: Parameters,
    comparisons: Vec<Comparison>,
    /// The places of the calls whose results need a collation, with its name.
    collations: Vec<(usize, String)>,
    searches: Searches,
    /// The end of its last token, apart from semicolons.
    end: usize,
    /// Its outermost `ORDER BY`, to the end.
    order: Option<Range<usize>>,
    has_limit: bool,
}

impl Statement {
    pub(crate) fn new(sql: &Arc<str>, schema: &Schema) -> Result<Statement, String> {
        let tokens = Tokens::new(sql)?;
        let end = tokens.iter().rfind(|token| !token.is(";")).map_or(0, |token| token.range().end);
        let outermost =
            |word| tokens.iter().find(|token| token.is(word) && token.parent().kind() == Kind::End);
        let views = tables::views_of(&tokens, schema)?;
        let all = || [&tokens].into_iter().chain(&views);
        let tables = BTreeSet::from_iter(all().flat_map(|tokens| tables::named_in(tokens, schema)));
        let tables = Vec::from_iter(tables);
        let names = Names::new(&Vec::from_iter(all()), schema, &tables);
        if tokens.iter().any(|token| names.computes_with_time(token)) {
            return Err(
                "a time is a text; write `julianday(a) - julianday(b)`, or `date(a, '+30 days')`".to_owned()
            );
        }
        Ok(Statement {
            sql: sql.clone(),
            is_volatile: all().flat_map(Tokens::iter).any(|token| token.is_any(&VOLATILE)),
            bypass: all().find_map(|tokens| tables::bypass(tokens, schema)),
            parameters: Parameters::of(&tokens)?,
            comparisons: comparisons::find(&tokens, &names),
            collations: tokens.iter().filter_map(|token| names.lost_collation(token)).collect(),
            searches: Searches::of(&tokens, &views, schema)?,
            end,
            order: outermost("ORDER").map(|order| order.range().start..end),
            has_limit: outermost("LIMIT").is_some(),
            tables,
        })
    }

    /// The first table that has rows of several tenants, unless the query's searches name their scope.
    pub(crate) fn table_that_needs_a_tenant<'a>(&self, schema: &'a Schema) -> Option<&'a str> {
        let is_scoped = schema.tenant_kind.is_none() && self.searches.name_their_scopes;
        let table =
            self.tables.iter().map(|table| &schema.tables[*table]).find(|table| table.tenant.is_some())?;
        (!is_scoped).then_some(&table.name)
    }
}
