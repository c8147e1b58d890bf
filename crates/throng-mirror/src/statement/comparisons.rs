//! Finds what a query compares each of its parameters and constants with (U114).

use std::ops::Range;

use super::operands::{ARITHMETIC, CONCATENATION, Names, Operand, first_token};
use crate::{
    column::ColumnKind,
    lexer::{Kind, Token, Tokens},
};

const EQUALITIES: [&str; 5] = ["=", "==", "<>", "!=", "IS"];
const ORDERS: [&str; 4] = ["<", "<=", ">", ">="];

pub(super) struct Comparison {
    pub(super) value: Compared,
    /// Where the value stands.
    pub(super) range: Range<usize>,
    pub(super) other: Operand,
    pub(super) is_ordered: bool,
}

pub(super) enum Compared {
    Parameter,
    /// The parameter of `IN (SELECT value FROM json_each(?))`.
    List,
    Text(String),
    Number,
    SqlTime,
}

/// They are in the order of the text.
pub(super) fn find(tokens: &Tokens<'_>, names: &Names<'_>) -> Vec<Comparison> {
    tokens.iter().filter_map(|token| comparison_at(token, names)).collect()
}

fn comparison_at(first: Token<'_>, names: &Names<'_>) -> Option<Comparison> {
    let is_call = first.kind() == Kind::Word && first.next().is("(");
    let last = if is_call { first.next().partner() } else { first };
    let list = first.before(&["IN", "(", "SELECT", "value", "FROM", "json_each", "("]);
    let value = match first.kind() {
        Kind::Parameter if list.is_some() => Compared::List,
        Kind::Parameter => Compared::Parameter,
        Kind::Text if list.is_none() => Compared::Text(first.name()?.into()),
        Kind::Number => Compared::Number,
        _ if is_call || first.is("CURRENT_TIMESTAMP") => match names.starting_at(first) {
            Operand::SqlTime => Compared::SqlTime,
            Operand::Computed(ColumnKind::Real) => Compared::Number,
            _ => return None,
        },
        _ => return None,
    };
    let (other, is_ordered) = match list {
        Some(left) => (names.ending_at(without_not(left)), false),
        None => other_side(first, last, names)?,
    };
    Some(Comparison { value, range: first.through(last), other, is_ordered })
}

/// What the value is compared with, and whether by order.
fn other_side(first: Token<'_>, last: Token<'_>, names: &Names<'_>) -> Option<(Operand, bool)> {
    let (before, after) = (first.previous(), last.next());
    if [before, after].iter().any(|token| token.is_any(&ARITHMETIC) || token.is_any(&CONCATENATION)) {
        return None;
    }
    let left_of = |operator: Token<'_>| names.ending_at(without_not(operator.previous()));
    let between = if before.is("AND") { first_token(before.previous()).previous() } else { before };
    if between.is("BETWEEN") {
        return Some((left_of(between), true));
    }
    if without_not(before).is_any(&EQUALITIES) || before.is_any(&ORDERS) {
        return Some((left_of(without_not(before)), before.is_any(&ORDERS)));
    }
    let operator = if after.is("NOT") { after.next() } else { after };
    // The members of a list may be of different kinds.
    let is_in_query = operator.is("IN") && operator.after(&["(", "SELECT"]).is_some();
    if operator.is_any(&EQUALITIES) || operator.is_any(&ORDERS) || operator.is("BETWEEN") || is_in_query {
        let right = operator.after(&["NOT"]).unwrap_or(operator.next());
        return Some((names.starting_at(right), operator.is_any(&ORDERS) || operator.is("BETWEEN")));
    }
    if before.is("WHEN") && after.is("THEN") {
        return Some((names.starting_at(subject_of_case(before)?), false));
    }
    if first.kind() == Kind::Parameter
        && let Some(choice) = names.numeric_choice(first)
    {
        return Some((choice, false));
    }
    let is_member = before.is_any(&["(", ","]) && after.is_any(&[")", ","]);
    let operator = first.parent().previous();
    (is_member && operator.is("IN")).then(|| (left_of(operator), false))
}

/// The first token of the `x` in `CASE x WHEN`.
fn subject_of_case(when: Token<'_>) -> Option<Token<'_>> {
    let mut open = Vec::new();
    for token in when.siblings().take_while(|token| token.range() != when.range()) {
        if token.is("CASE") {
            open.push(token.next());
        } else if token.is("END") {
            open.pop();
        }
    }
    open.pop().filter(|subject| !subject.is("WHEN"))
}

fn without_not(token: Token<'_>) -> Token<'_> {
    if token.is("NOT") { token.previous() } else { token }
}
