//! The parameters of a query, and its optional filters.

use std::{collections::BTreeMap, ops::Range};

use serde::de::IgnoredAny;

use crate::{
    datum::Datum,
    lexer::{Kind, Token, Tokens},
};

/// SQLite's own limit.
const PARAMETERS_MAX: usize = 32_766;
/// After these, a condition begins that an `OR` cannot reach out of.
const OPENERS: [&str; 5] = ["(", "HAVING", "ON", "OR", "WHERE"];
const CLOSERS: [&str; 7] = ["", ")", ";", "GROUP", "LIMIT", "OR", "ORDER"];

#[derive(Default)]
pub(super) struct Parameters {
    /// In SQLite's order, and without `:`, `@` or `$`.
    pub(super) names: Vec<String>,
    pub(super) uses: Vec<Use>,
    pub(super) switches: Vec<Switch>,
    /// Whether all are `?`, so that their places in the text give their numbers.
    pub(super) are_anonymous: bool,
}

/// One place of a parameter in the text.
pub(super) struct Use {
    pub(super) parameter: usize,
    pub(super) range: Range<usize>,
    /// It is the argument of `json_each`.
    pub(super) is_list: bool,
    /// It is all of `IN (?)`.
    pub(super) is_set: bool,
}

/// The `?1 IS NULL OR` or the `NOT ?1 OR` that turns a filter off. Where it is false it is left out, so that
/// the filter can use an index.
pub(super) struct Switch {
    pub(super) parameter: usize,
    pub(super) range: Range<usize>,
    is_flag: bool,
}

impl Parameters {
    pub(super) fn of(tokens: &Tokens<'_>) -> Result<Parameters, String> {
        let mut all = Parameters { are_anonymous: true, ..Parameters::default() };
        let mut named = BTreeMap::new();
        for token in tokens.iter().filter(|token| token.kind() == Kind::Parameter) {
            let text = token.text();
            let parameter = match text.strip_prefix('?') {
                Some("") => all.names.len(),
                Some(number) => number.parse().unwrap_or(0_usize).wrapping_sub(1),
                None => *named.entry(text).or_insert(all.names.len()),
            };
            if parameter >= PARAMETERS_MAX {
                return Err(format!("parameters have the numbers 1 to {PARAMETERS_MAX}"));
            }
            if parameter >= all.names.len() {
                all.names.resize(parameter, "?".to_owned());
                all.names.push(text.trim_start_matches([':', '@', '$']).to_owned());
            }
            all.are_anonymous &= text == "?";
            let is_list = token.before(&["json_each", "("]).is_some();
            let is_set = token.before(&["IN", "("]).is_some() && token.next().is(")");
            all.uses.push(Use { parameter, range: token.range(), is_list, is_set });
            all.switches.extend(Switch::at(token, parameter));
        }
        Ok(all)
    }

    /// The value of each parameter.
    pub(super) fn spread(&self, values: Datum) -> Result<Vec<Datum>, String> {
        if self.is_only_list(&values) {
            return Ok(vec![values]);
        }
        let is_by_name = matches!(values, Datum::Map(_));
        let values = values.spread(&self.names).map_err(|cause| format!("the parameters: {cause}"))?;
        if is_by_name {
            return Ok(values);
        }
        // SQLite takes the `$2` of PostgreSQL for a name, and would number it by its place in the text.
        let numbered = self.names.iter().map(|name| values.get(number_of(name)?.checked_sub(1)?).cloned());
        Ok(Option::from_iter(numbered).unwrap_or(values))
    }

    /// Whether the order of the values would decide which name gets which.
    pub(super) fn would_guess_names(&self, values: &Datum) -> bool {
        let has_name = |name: &String| !name.starts_with('?') && number_of(name).is_none();
        matches!(values, Datum::List(_) | Datum::Tuple(_))
            && self.names.len() > 1
            && self.names.iter().any(has_name)
    }

    /// Whether a list is the value of the one parameter, and not a list of the parameters.
    fn is_only_list(&self, values: &Datum) -> bool {
        if self.names.len() != 1 || !self.uses.iter().any(|one| one.is_list) {
            return false;
        }
        let (Datum::List(items) | Datum::Tuple(items)) = values else { return false };
        match &items[..] {
            [Datum::Text(json)] => {
                serde_json::from_str::<IgnoredAny>(json).is_err() || !json.starts_with(['[', '{'])
            }
            [Datum::List(_) | Datum::Tuple(_) | Datum::Map(_) | Datum::Null] => false,
            _ => true,
        }
    }
}

impl Switch {
    fn at(token: Token<'_>, parameter: usize) -> Option<Switch> {
        let (first, last, is_flag) = match token.after(&["IS", "NULL"]) {
            Some(after) => (token, after.previous(), false),
            None if token.previous().is("NOT") => (token.previous(), token, true),
            None => return None,
        };
        // In the argument of a call, the `OR` also turns the other value into 0 or 1.
        let open = first.parent();
        let is_condition = open.previous().is_any(&OPENERS) || open.previous().is_any(&["", "AND", "NOT"]);
        if !is_condition && !open.next().is_any(&["SELECT", "WITH"]) {
            return None;
        }
        let range = if first.previous().is_any(&OPENERS) && last.next().is("OR") {
            first.through(last.next())
        } else if first.previous().is("OR") && last.next().is_any(&CLOSERS) {
            first.previous().through(last)
        } else {
            return None;
        };
        Some(Switch { parameter, range, is_flag })
    }

    pub(super) fn is_false(&self, value: &Datum) -> bool {
        if self.is_flag { *value == Datum::Bool(true) } else { !value.is_null() }
    }
}

/// The number of `$2` or `$2::text`.
fn number_of(name: &str) -> Option<usize> {
    name.split(':').next()?.parse().ok()
}
