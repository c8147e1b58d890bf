//! Text search: folds stored texts and typed texts in the same way (U88).
//!
//! A tokenizer of our own would need unsafe code. So FTS5 gets folded text, which its tokenizer only splits
//! at spaces. Changing the folding needs a new version of the file.

use std::collections::BTreeSet;

use rusqlite::{
    Connection,
    functions::{Context, FunctionFlags},
    types::ValueRef,
};
use throng_durable::__private::hexadecimal;
use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

use crate::value::{from_sql, to_text};

/// The column of an FTS5 table whose value a search can require exactly.
pub(crate) const SCOPE: &str = "scope";
pub(crate) const FUNCTIONS: [&str; 2] = ["search_words", "search_prefix"];
/// A search ignores the text after this number of letters, which bounds its cost.
const TYPED_LETTERS_MAX: usize = 300;
/// FTS5 takes letters for private use as parts of words. No folded text has this one.
const SCOPE_MARK: char = '\u{e000}';
/// FTS5 would split words at vowel signs, so these move into a plane for private use.
const MARK_OFFSET: u32 = 0xf_0000;

#[derive(Clone, Copy, PartialEq)]
enum LastWord {
    Whole,
    Prefix,
}

pub(crate) fn add_functions(connection: &Connection) -> rusqlite::Result<()> {
    let flags = || FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_DETERMINISTIC;
    let text = |context: &Context<'_>, index| to_text(from_sql(context.get_raw(index)));
    for (name, last_word) in FUNCTIONS.into_iter().zip([LastWord::Whole, LastWord::Prefix]) {
        connection.create_scalar_function(name, 1, flags(), move |context| {
            Ok(expression(&text(context, 0), last_word))
        })?;
        connection.create_scalar_function(name, 2, flags(), move |context| {
            let words = expression(&text(context, 0), last_word);
            // A column's name before this applies only to the words.
            Ok(format!("{words} AND {SCOPE}:\"{}\"", scope_token(&text(context, 1))))
        })?;
    }
    connection.create_scalar_function("sort_key", 1, flags(), move |context| {
        let is_null = context.get_raw(0) == ValueRef::Null;
        Ok((!is_null).then(|| fold(&text(context, 0))))
    })
}

/// The words of a text, in lower case and without accents, with spaces between them.
pub(crate) fn fold(text: &str) -> String {
    words(text).join(" ")
}

pub(crate) fn scope_token(scope: &str) -> String {
    format!("{SCOPE_MARK}{}", hexadecimal(scope.as_bytes()))
}

/// An expression of FTS5 that requires all words. Without a word, it matches nothing.
fn expression(typed: &str, last_word: LastWord) -> String {
    let mut words = words(&String::from_iter(typed.trim_start().chars().take(TYPED_LETTERS_MAX)));
    let Some(last) = words.pop() else { return format!("\"{SCOPE_MARK}none\"") };
    let is_cut = typed.trim().chars().nth(TYPED_LETTERS_MAX).is_some();
    let star = if is_cut || last_word == LastWord::Prefix { "*" } else { "" };
    let mut phrases = BTreeSet::from_iter(words.iter().map(|word| format!("\"{word}\"")));
    phrases.insert(format!("\"{last}\"{star}"));
    format!("({})", Vec::from_iter(phrases).join(" AND "))
}

/// In scripts without spaces, a word has spaces between its letters. As a phrase, it then matches within
/// longer words.
fn words(text: &str) -> Vec<String> {
    if text.is_ascii() {
        let words = text.split(|letter: char| !letter.is_ascii_alphanumeric());
        return words.filter(|word| !word.is_empty()).map(str::to_ascii_lowercase).collect();
    }
    let mut words: Vec<String> = Vec::new();
    // Whether the previous letter is unspaced. It is missing between words.
    let mut previous = None;
    // The decomposition would make "™" a part of its word.
    let letters = text.chars().map(|letter| if matches!(letter, '™' | '℠' | '№') { ' ' } else { letter });
    for letter in letters.nfkd().flat_map(char::to_lowercase).filter(|letter| !is_ignored(*letter)).nfc() {
        let current = (letter.is_alphanumeric() || is_combining_mark(letter)).then(|| is_unspaced(letter));
        if current.is_some() && current != previous {
            words.push(String::new());
        }
        if let (Some(is_unspaced), Some(word)) = (current, words.last_mut()) {
            if is_unspaced && !word.is_empty() {
                word.push(' ');
            }
            push_folded(word, letter);
        }
        previous = current;
    }
    words
}

/// Folds the letters that have no decomposition.
fn push_folded(word: &mut String, letter: char) {
    match letter {
        'ß' => word.push_str("ss"),
        'æ' => word.push_str("ae"),
        'œ' => word.push_str("oe"),
        'þ' => word.push_str("th"),
        'đ' | 'ð' => word.push('d'),
        'ħ' => word.push('h'),
        'ı' => word.push('i'),
        'ł' => word.push('l'),
        'ø' => word.push('o'),
        'ς' => word.push('σ'),
        _ if is_combining_mark(letter) => word.extend(char::from_u32(MARK_OFFSET + u32::from(letter))),
        _ => word.push(letter),
    }
}

/// Accents, the optional vowels of Hebrew and Arabic, and invisible characters within words.
fn is_ignored(letter: char) -> bool {
    match u32::from(letter) {
        0xad | 0x640 | 0x200c | 0x200d | 0x2060 | 0x20e3 | 0xfe00..=0xfe0f | 0xe_0100..=0xe_01ef => true,
        0x300..=0x6ff => is_combining_mark(letter),
        _ => false,
    }
}

/// Thai, Lao, Burmese, Khmer, Japanese, Chinese, and Korean, whose particles join their words.
fn is_unspaced(letter: char) -> bool {
    matches!(u32::from(letter), 0xe00..=0xeff | 0x1000..=0x11ff | 0x1780..=0x17ff | 0x3000..=0x9fff)
        || matches!(u32::from(letter), 0xac00..=0xd7ff | 0xf900..=0xfaff | 0x2_0000..=0x3_ffff)
}
