//! Text search: folds stored texts and typed texts in the same way (U88). Pure.
//!
//! A tokenizer of our own would need unsafe code. So FTS5 gets folded text, which its tokenizer only splits
//! at spaces.

mod fold;

use std::collections::BTreeSet;

use throng_durable::__private::hexadecimal;

pub(crate) use self::fold::{indexed, sort_key};
use self::fold::{terms, without_umlauts};

/// The column of an FTS5 table that has the tenant.
pub(crate) const SCOPE: &str = "scope";
pub(crate) const FUNCTIONS: [&str; 2] = ["search_words", "search_prefix"];
/// A search ignores the text after this number of letters, which bounds its cost.
const TYPED_LETTERS_MAX: usize = 300;
/// FTS5 takes letters for private use as parts of words. No folded text has this one.
const SCOPE_MARK: char = '\u{e000}';
/// It begins each phrase that is folded already. FTS5 ignores it.
const FOLDED_MARK: char = '~';

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum LastWord {
    Whole,
    Prefix,
}

/// The one word that stands for a tenant.
pub(crate) fn scope_token(scope: &str) -> String {
    format!("{SCOPE_MARK}{}", hexadecimal(scope.as_bytes()))
}

/// An expression of FTS5 that matches the rows of one tenant.
pub(crate) fn scope_expression(scope: &str) -> String {
    format!("{SCOPE}:\"{FOLDED_MARK}{}\"", scope_token(scope))
}

/// An expression of FTS5 that requires all words. What is typed without a space, such as an address, has to
/// stand together. Without a word, it matches nothing.
pub(crate) fn expression(typed: &str, last_word: LastWord) -> String {
    let is_cut = typed.trim().chars().nth(TYPED_LETTERS_MAX).is_some();
    let typed = String::from_iter(typed.trim_start().chars().take(TYPED_LETTERS_MAX));
    let is_separator = |letter: char| letter.is_whitespace() || ",;|，。、；！？".contains(letter);
    let mut parts = Vec::from_iter(typed.split(is_separator).filter(|part| !terms(part).is_empty()));
    let Some(last) = parts.pop() else { return format!("\"{FOLDED_MARK}{SCOPE_MARK}none\"") };
    let mut phrases = BTreeSet::from_iter(parts.into_iter().map(|part| spellings(part, "")));
    phrases.insert(spellings(last, if is_cut || last_word == LastWord::Prefix { "*" } else { "" }));
    format!("({})", Vec::from_iter(phrases).join(" AND "))
}

/// Folds the words that a query has added to an expression of FTS5. Its operators and columns stay.
pub(crate) fn fold_expression(expression: &str) -> Result<String, &'static str> {
    if expression.contains('\0') || expression.starts_with('*') {
        return Err("a search has a syntax error; pass typed texts through `search_words(?)`");
    }
    let is_in_word = |letter: char| letter.is_ascii_alphanumeric() || letter == '_' || !letter.is_ascii();
    let mut folded = String::new();
    let mut rest = expression;
    while let Some(first) = rest.chars().next() {
        let until = |end| rest[1..].find(end).map_or(rest.len(), |at| at + 2);
        let length = match first {
            '"' => until('"'),
            '{' => until('}'),
            _ if is_in_word(first) => rest.find(|letter| !is_in_word(letter)).unwrap_or(rest.len()),
            _ => 1,
        };
        let (token, after) = rest.split_at(length);
        let text = token.trim_matches('"');
        let is_plain = text.bytes().all(|letter| letter.is_ascii_alphabetic())
            || text.bytes().all(|letter| letter.is_ascii_digit());
        let is_column = after.trim_start().starts_with(':');
        if (first == '"' || is_in_word(first)) && !is_plain && !is_column && !text.starts_with(FOLDED_MARK) {
            folded += &phrase(text);
        } else {
            folded += token;
        }
        rest = after;
    }
    Ok(folded)
}

fn spellings(text: &str, star: &str) -> String {
    match without_umlauts(text) {
        Some(other) => format!("({}{star} OR {}{star})", phrase(text), phrase(&other)),
        None => phrase(text) + star,
    }
}

fn phrase(text: &str) -> String {
    format!("\"{FOLDED_MARK}{}\"", terms(text))
}
