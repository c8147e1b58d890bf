//! Folds texts into the words that a search compares (U88). Pure.

use std::{borrow::Cow, fmt::Write};

use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

/// FTS5 takes letters for private use as parts of words. This one begins the word for an emoji.
const EMOJI_MARK: char = '\u{e001}';
/// FTS5 would split words at vowel signs, so these move into a plane for private use.
const MARK_OFFSET: u32 = 0xf_0000;

/// The words of a text, in lower case and without accents, with spaces between them.
pub(crate) fn sort_key(text: &str) -> String {
    words(text).join(" ")
}

/// What a text index has for a text: its terms, and then the other spellings of those with umlauts.
pub(crate) fn indexed(text: &str) -> String {
    let mut all = terms(text);
    if !text.is_ascii() {
        for other in text.split_whitespace().filter_map(without_umlauts) {
            all.push(' ');
            all.push_str(&terms(&other));
        }
    }
    all
}

/// As `sort_key`, with a word for each emoji, and with spaces between letters and digits. So `AB1234` and
/// `AB-1234` have the same terms.
pub(super) fn terms(text: &str) -> String {
    let mut terms = String::with_capacity(text.len());
    for part in text.split_inclusive(is_emoji) {
        for word in words(part.trim_end_matches(is_emoji)) {
            let mut was_digit = None;
            for letter in word.chars() {
                if was_digit != Some(letter.is_ascii_digit()) && !terms.is_empty() {
                    terms.push(' ');
                }
                was_digit = Some(letter.is_ascii_digit());
                terms.push(letter);
            }
        }
        if let Some(emoji) = part.chars().next_back().filter(|letter| is_emoji(*letter)) {
            write!(terms, " {EMOJI_MARK}{:x}", u32::from(emoji)).expect("a string takes any text");
        }
    }
    terms
}

/// Müller as Mueller, and Århus as Aarhus.
pub(super) fn without_umlauts(text: &str) -> Option<String> {
    let spell = |letter: char| match letter {
        'ä' => Cow::from("ae"),
        'ö' | 'ø' => "oe".into(),
        'ü' => "ue".into(),
        'å' => "aa".into(),
        _ => letter.to_string().into(),
    };
    let letters = || text.nfc().flat_map(char::to_lowercase);
    letters().any(|letter| "äöøüå".contains(letter)).then(|| letters().map(spell).collect())
}

/// The tones of skin are left out, so that each finds the others.
fn is_emoji(letter: char) -> bool {
    matches!(u32::from(letter), 0x2300..=0x23ff | 0x2600..=0x2775 | 0x2794..=0x27bf | 0x2b00..=0x2bff)
        || matches!(u32::from(letter), 0x1_f1e6..=0x1_f1ff | 0x1_f300..=0x1_f3fa | 0x1_f400..=0x1_faff)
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
