//! What the text of a query tells without a parser. Pure.

use crate::{schema::Schema, search};

/// The tables that a query may read. SQLite's authorizer would miss those of `JOIN … USING`.
pub(super) fn tables_of(schema: &Schema, sql: &str) -> Vec<usize> {
    let sql = sql.to_ascii_lowercase();
    let is_named = |name: &String| sql.contains(&name.to_ascii_lowercase());
    let has_view = schema.views.iter().any(is_named);
    (0..schema.tables.len()).filter(|table| has_view || is_named(&schema.tables[*table].name)).collect()
}

/// Whether a query gives FTS5 a text that is not folded, and would then miss words or fail on punctuation.
pub(super) fn has_raw_search(schema: &Schema, sql: &str) -> bool {
    let code = sql.split('\'').step_by(2).flat_map(str::lines).filter_map(|line| line.split("--").next());
    let mut searches = 0;
    let mut foldings = 0;
    let mut previous = "";
    let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
    for part in code.flat_map(|line| line.split_inclusive(is_separator)) {
        let word = part.trim_end_matches(is_separator);
        let follows_words =
            |word| schema.index_of(word).is_some_and(|table| schema.tables[table].has_words());
        searches += usize::from(word.eq_ignore_ascii_case("match") && follows_words(previous));
        foldings += usize::from(search::FUNCTIONS.iter().any(|name| word.eq_ignore_ascii_case(name)));
        if !word.is_empty() {
            previous = word;
        }
        searches += usize::from(part.ends_with('(') && follows_words(previous));
        if part.ends_with(['(', ')', ',']) {
            previous = "";
        }
    }
    searches > foldings
}

/// The query in one line, for errors and the dashboard.
pub(crate) fn one_line(sql: &str) -> String {
    Vec::from_iter(sql.split_whitespace()).join(" ")
}

/// The stem of "running" does not begin with "runn".
pub(super) fn has_prefix_of_stems(schema: &Schema, sql: &str) -> bool {
    let names = || sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let has = |name: &str| names().any(|word| word.eq_ignore_ascii_case(name));
    schema.tables.iter().any(|table| table.has_stems && has(&table.name) && has("search_prefix"))
}
