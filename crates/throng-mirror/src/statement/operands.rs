//! The kind of what stands on one side of a comparison, as far as its nearest tokens tell.

use std::iter::successors;

use super::tables::table_at;
use crate::{
    column::ColumnKind,
    lexer::{Kind, Token, Tokens},
    schema::Schema,
};

pub(super) const ARITHMETIC: [&str; 5] = ["+", "-", "*", "/", "%"];
pub(super) const CONCATENATION: [&str; 3] = ["||", "->", "->>"];
/// The functions whose result is one of their arguments.
const CHOOSING: [&str; 5] = ["coalesce", "ifnull", "max", "min", "nullif"];
const NUMERIC: [&str; 9] =
    ["abs", "avg", "count", "julianday", "length", "round", "sum", "total", "unixepoch"];
/// A parenthesis after one of these is no call.
const KEYWORDS: [&str; 13] =
    ["AND", "BY", "CASE", "DISTINCT", "ELSE", "HAVING", "NOT", "ON", "OR", "SELECT", "THEN", "WHEN", "WHERE"];

#[derive(Clone, PartialEq)]
pub(super) enum Operand {
    /// The indexes of a table and of its column.
    Column(usize, usize),
    /// The result of a function or of arithmetic, which has no affinity and no collation.
    Computed(ColumnKind),
    /// A result of `datetime`.
    SqlTime,
    /// A result of `date`.
    SqlDate,
    /// A result of `strftime` or `time`.
    Formatted,
    /// Any other result.
    Expression,
    /// A name that the schema does not explain. It may have an index.
    Unknown,
}

/// The columns and the aliases that a query can name.
pub(super) struct Names<'a> {
    schema: &'a Schema,
    tables: &'a [usize],
    table_aliases: Vec<(String, usize)>,
    aliases: Vec<(String, Operand)>,
}

impl<'a> Names<'a> {
    /// A view comes after the texts that read it.
    pub(super) fn new(texts: &[&Tokens<'_>], schema: &'a Schema, tables: &'a [usize]) -> Names<'a> {
        let mut names = Names { schema, tables, table_aliases: Vec::new(), aliases: Vec::new() };
        for tokens in texts.iter().rev() {
            names.table_aliases.clear();
            for token in tokens.iter() {
                names.add_table(token);
            }
            for token in tokens.iter() {
                names.add_alias(token);
            }
        }
        names
    }

    fn add_table(&mut self, token: Token<'_>) {
        let Some(table) = table_at(token, self.schema) else { return };
        let last = if token.next().is("(") { token.next().partner() } else { token };
        for name in [token, last.after(&["AS"]).unwrap_or(last.next())] {
            self.table_aliases.extend(name.name().map(|name| (name.into_owned(), table)));
        }
    }

    fn add_alias(&mut self, token: Token<'_>) {
        let Some(alias) = token.name() else { return };
        let (previous, open) = (token.previous(), token.parent());
        let follows_value =
            previous.is_any(&[")", "END"]) || matches!(previous.kind(), Kind::Number | Kind::Text);
        let is_in_column_list = open
            .partner()
            .after(&["AS"])
            .is_some_and(|next| next.is_any(&["(", "MATERIALIZED", "NOT", "SELECT", "VALUES", "WITH"]));
        let operand = if previous.is("AS") && !open.previous().is("CAST") {
            self.ending_at(previous.previous())
        } else if follows_value && !token.is("END") && token.next().is_any(&[",", "FROM"]) {
            self.ending_at(previous)
        } else if is_in_column_list {
            Operand::Unknown
        } else {
            return;
        };
        self.aliases.push((alias.into_owned(), operand));
    }

    /// For a call that chooses among variants: where its result needs their collation, and its name.
    pub(super) fn lost_collation(&self, function: Token<'_>) -> Option<(usize, String)> {
        if !function.is_any(&CHOOSING) || !function.next().is("(") {
            return None;
        }
        let Operand::Computed(ColumnKind::Enum(variants)) = self.call(function) else { return None };
        let mut last = function.next().partner();
        while last.next().is_any(&["FILTER", "OVER"]) {
            last = last.next().next().partner();
        }
        Some((last.range().end, variants.collation.clone()))
    }

    /// Whether this token adds or subtracts a time, of which SQLite would take only the year.
    pub(super) fn computes_with_time(&self, operator: Token<'_>) -> bool {
        let is_time = |first| self.kind(&self.primary(first).0).is_some_and(|kind| kind.is_time());
        // A `+` may be the unary one that keeps SQLite from using an index.
        match operator.text() {
            "+" => is_time(first_token(operator.previous())),
            "-" => is_time(first_token(operator.previous())) || is_time(operator.next()),
            _ => false,
        }
    }

    /// For a later argument of `max` or `coalesce`: the first, if that is a number.
    pub(super) fn numeric_choice(&self, argument: Token<'_>) -> Option<Operand> {
        let function = argument.parent().previous();
        let result = function.is_any(&CHOOSING).then(|| self.call(function))?;
        self.kind(&result)?.is_numeric().then_some(result)
    }

    pub(super) fn ending_at(&self, last: Token<'_>) -> Operand {
        let first = first_token(last);
        joined_by(first.previous()).unwrap_or_else(|| self.primary(first).0)
    }

    pub(super) fn starting_at(&self, first: Token<'_>) -> Operand {
        let (operand, last) = self.primary(first);
        joined_by(last.next()).unwrap_or(operand)
    }

    pub(super) fn kind(&self, operand: &Operand) -> Option<ColumnKind> {
        match operand {
            Operand::Column(table, column) => Some(self.schema.tables[*table].columns[*column].kind.clone()),
            Operand::Computed(kind) => Some(kind.clone()),
            _ => None,
        }
    }

    /// A name, a call or a parenthesis, with its last token.
    fn primary<'t>(&self, first: Token<'t>) -> (Operand, Token<'t>) {
        if first.is("(") {
            let inner = first.after(&["SELECT"]).unwrap_or(first.next());
            return (self.result_at(inner), first.partner());
        }
        if first.kind() == Kind::Number {
            return (Operand::Computed(ColumnKind::Real), first);
        }
        if first.is("CURRENT_TIMESTAMP") {
            return (Operand::SqlTime, first);
        }
        if !first.is_identifier() {
            return (Operand::Expression, first);
        }
        if first.next().is("(") {
            return (self.call(first), first.next().partner());
        }
        let mut last = first;
        while let Some(next) = last.after(&["."]) {
            last = next;
        }
        (self.column(last), last)
    }

    fn call(&self, function: Token<'_>) -> Operand {
        let open = function.next();
        let argument = self.result_at(open.after(&["DISTINCT"]).unwrap_or(open.next()));
        let is_exact_sum =
            function.is("sum") && matches!(argument, Operand::Computed(ColumnKind::Decimal { .. }));
        if function.is("datetime") {
            Operand::SqlTime
        } else if function.is("date") {
            Operand::SqlDate
        } else if function.is_any(&["strftime", "time"]) {
            Operand::Formatted
        } else if function.is_any(&CHOOSING) || is_exact_sum {
            argument
        } else if function.is_any(&NUMERIC) {
            Operand::Computed(ColumnKind::Real)
        } else {
            Operand::Expression
        }
    }

    /// The value of the argument, or of the result column, that begins here.
    fn result_at(&self, first: Token<'_>) -> Operand {
        let (operand, last) = self.primary(first);
        if !last.next().is_any(&[")", ",", "AS", "FILTER", "FROM", "OVER"]) {
            return joined_by(last.next()).unwrap_or(Operand::Expression);
        }
        match self.kind(&operand) {
            None if operand == Operand::SqlTime => operand,
            None | Some(ColumnKind::Any | ColumnKind::Text) => Operand::Expression,
            Some(kind) => Operand::Computed(kind),
        }
    }

    /// A name that can stand for columns of different kinds is unknown.
    fn column(&self, token: Token<'_>) -> Operand {
        let name = token.name().unwrap_or_default();
        let qualifier = token.before(&["."]);
        let owners =
            self.table_aliases.iter().filter(|(alias, _)| qualifier.is_some_and(|own| own.is_named(alias)));
        let mut tables = Vec::from_iter(owners.map(|(_, table)| *table));
        let mut candidates = Vec::new();
        if tables.is_empty() {
            if token.is_any(&["atom", "key", "value"]) && is_beside_json_each(token) {
                return Operand::Expression;
            }
            tables.extend(self.tables);
            let aliases = self.aliases.iter().filter(|(alias, _)| alias.eq_ignore_ascii_case(&name));
            candidates.extend(aliases.map(|(_, operand)| operand.clone()));
        }
        for index in tables {
            let table = &self.schema.tables[index];
            candidates.extend(table.column_index(&name).map(|column| Operand::Column(index, column)));
            candidates.extend(table.has_generated(&name).then_some(Operand::Unknown));
        }
        match candidates.pop() {
            Some(last) if candidates.iter().all(|other| self.kind(other) == self.kind(&last)) => last,
            _ => Operand::Unknown,
        }
    }
}

/// The first token of the name, the call or the parenthesis that ends here.
pub(super) fn first_token(last: Token<'_>) -> Token<'_> {
    let mut first = last.partner();
    while first.is("(") && first.previous().is_any(&["FILTER", "OVER"]) {
        first = first.previous().previous().partner();
    }
    let before = first.previous();
    if first.is("(") && before.is_identifier() && !before.is_any(&KEYWORDS) {
        return before;
    }
    while let Some(qualifier) = first.before(&["."]) {
        first = qualifier;
    }
    first
}

/// Whether its own query, or one around it, reads from `json_each`.
fn is_beside_json_each(token: Token<'_>) -> bool {
    let mut levels = successors(Some(token), |token| Some(token.parent()).filter(|open| open.is("(")));
    levels.any(|token| token.siblings().any(|other| other.is_any(&["json_each", "json_tree"])))
}

/// What an operand becomes if this operator joins it with another.
fn joined_by(operator: Token<'_>) -> Option<Operand> {
    if operator.is_any(&ARITHMETIC) {
        return Some(Operand::Computed(ColumnKind::Real));
    }
    operator.is_any(&CONCATENATION).then_some(Operand::Expression)
}
