//! Splits SQL into the tokens that SQLite finds in it. Pure.
//!
//! The limit to one tenant relies on that: no name may hide in what only this lexer takes for a comment or a
//! text.

use std::{borrow::Cow, iter::successors, ops::Range};

/// SQLite's own limit for expressions. It bounds the recursion of those who read the tokens.
const DEPTH_MAX: usize = 1_000;
const LONG_SYMBOLS: [&str; 10] = ["->>", "->", "||", "<=", ">=", "<>", "!=", "==", "<<", ">>"];

/// The tokens of a text, without its spaces and comments.
pub(crate) struct Tokens<'a> {
    sql: &'a str,
    /// The first and the last are of the kind `End`.
    all: Vec<Lexeme>,
}

/// One token, from which its neighbours can be reached.
#[derive(Clone, Copy)]
pub(crate) struct Token<'a> {
    tokens: &'a Tokens<'a>,
    index: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Kind {
    /// A keyword, or a name without quotes.
    Word,
    QuotedName,
    Text,
    Number,
    Parameter,
    Symbol,
    /// What lies before the first token, and after the last.
    End,
}

struct Lexeme {
    kind: Kind,
    range: Range<usize>,
    /// The index of the parenthesis within which it stands.
    parent: usize,
    /// For a parenthesis, the index of its counterpart.
    partner: usize,
}

/// Replacements for parts of a text. One that lies within another is left out.
#[derive(Clone, Default)]
pub(crate) struct Edits(Vec<(Range<usize>, String)>);

impl<'a> Tokens<'a> {
    pub(crate) fn new(sql: &'a str) -> Result<Tokens<'a>, String> {
        if sql.contains('\0') {
            return Err("the SQL has a zero byte".to_owned());
        }
        let end = |at| Lexeme { kind: Kind::End, range: at..at, parent: 0, partner: 0 };
        let mut all = vec![end(0)];
        let mut open = Vec::new();
        let mut start = 0;
        while start < sql.len() {
            let (kind, length) = first_token(&sql[start..]);
            let range = start..start + length;
            start = range.end;
            let Some(kind) = kind else { continue };
            let index = all.len();
            let mut partner = 0;
            if &sql[range.clone()] == ")" {
                partner = open.pop().ok_or("syntax error: a `)` has no `(`")?;
                all[partner].partner = index;
            }
            let parent = open.last().copied().unwrap_or(0);
            if &sql[range.clone()] == "(" {
                open.push(index);
            }
            if open.len() > DEPTH_MAX {
                return Err(format!("the SQL has more than {DEPTH_MAX} nested parentheses"));
            }
            all.push(Lexeme { kind, range, parent, partner });
        }
        if !open.is_empty() {
            return Err("syntax error: a `(` has no `)`".to_owned());
        }
        all.push(end(sql.len()));
        Ok(Tokens { sql, all })
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = Token<'_>> {
        (1..self.all.len() - 1).map(|index| Token { tokens: self, index })
    }

    /// The first token of each statement.
    pub(crate) fn statements(&self) -> impl Iterator<Item = Token<'_>> {
        self.iter().filter(|token| !token.is(";") && (token.index == 1 || token.previous().is(";")))
    }

    /// The text without its comments, and with one space between any two tokens.
    pub(crate) fn normalized(&self) -> String {
        Vec::from_iter(self.iter().map(Token::text)).join(" ")
    }
}

impl<'a> Token<'a> {
    pub(crate) fn kind(self) -> Kind {
        self.lexeme().kind
    }

    pub(crate) fn range(self) -> Range<usize> {
        self.lexeme().range.clone()
    }

    /// The bytes from this token to the end of a later one.
    pub(crate) fn through(self, last: Token<'_>) -> Range<usize> {
        self.range().start..last.range().end
    }

    pub(crate) fn text(self) -> &'a str {
        &self.tokens.sql[self.range()]
    }

    /// Whether it is this keyword or symbol.
    pub(crate) fn is(self, text: &str) -> bool {
        self.text().eq_ignore_ascii_case(text)
    }

    pub(crate) fn is_any(self, texts: &[&str]) -> bool {
        texts.iter().any(|text| self.is(text))
    }

    /// Its text without quotes, if it can be a name. SQLite takes a text for a name where it needs one.
    pub(crate) fn name(self) -> Option<Cow<'a, str>> {
        let text = self.text();
        match self.kind() {
            Kind::Word => Some(text.into()),
            Kind::QuotedName | Kind::Text => {
                let (quote, inner) = (&text[..1], text.get(1..text.len() - 1)?);
                Some(if quote == "[" { inner.into() } else { inner.replace(&quote.repeat(2), quote).into() })
            }
            _ => None,
        }
    }

    pub(crate) fn is_named(self, name: &str) -> bool {
        self.name().is_some_and(|own| own.eq_ignore_ascii_case(name))
    }

    pub(crate) fn is_identifier(self) -> bool {
        matches!(self.kind(), Kind::Word | Kind::QuotedName)
    }

    pub(crate) fn next(self) -> Token<'a> {
        self.at((self.index + 1).min(self.tokens.all.len() - 1))
    }

    pub(crate) fn previous(self) -> Token<'a> {
        self.at(self.index.saturating_sub(1))
    }

    /// The token before these keywords and symbols, if they directly precede this one.
    pub(crate) fn before(self, texts: &[&str]) -> Option<Token<'a>> {
        texts.iter().rev().try_fold(self.previous(), |token, text| token.is(text).then(|| token.previous()))
    }

    /// The token after these keywords and symbols, if they directly follow this one.
    pub(crate) fn after(self, texts: &[&str]) -> Option<Token<'a>> {
        texts.iter().try_fold(self.next(), |token, text| token.is(text).then(|| token.next()))
    }

    /// The counterpart of a parenthesis, and otherwise the token itself.
    pub(crate) fn partner(self) -> Token<'a> {
        if self.is_any(&["(", ")"]) { self.at(self.lexeme().partner) } else { self }
    }

    /// The `(` within which it stands.
    pub(crate) fn parent(self) -> Token<'a> {
        self.at(self.lexeme().parent)
    }

    /// The tokens directly within this `(`. Of inner parentheses, it has only the `(`.
    pub(crate) fn children(self) -> impl Iterator<Item = Token<'a>> {
        assert!(self.is("("), "only a parenthesis has children");
        self.next().level()
    }

    /// The tokens that stand directly within the same parenthesis, or within none.
    pub(crate) fn siblings(self) -> impl Iterator<Item = Token<'a>> {
        self.parent().next().level()
    }

    fn level(self) -> impl Iterator<Item = Token<'a>> {
        let all = successors(Some(self), |token| Some(token.partner().next()));
        all.take_while(|token| !token.is(")") && token.kind() != Kind::End)
    }

    fn at(self, index: usize) -> Token<'a> {
        Token { tokens: self.tokens, index }
    }

    fn lexeme(self) -> &'a Lexeme {
        &self.tokens.all[self.index]
    }
}

impl Edits {
    pub(crate) fn replace(&mut self, range: Range<usize>, text: impl Into<String>) {
        self.0.push((range, text.into()));
    }

    pub(crate) fn insert(&mut self, at: usize, text: impl Into<String>) {
        self.replace(at..at, text);
    }

    /// The first `end` bytes of the text, with their replacements.
    pub(crate) fn apply(&mut self, text: &str, end: usize) -> String {
        self.0.sort_by_key(|(range, _)| (range.start, !range.is_empty(), usize::MAX - range.end));
        let mut edited = String::with_capacity(end);
        let mut copied = 0;
        for (range, replacement) in &self.0 {
            if range.start >= copied && range.end <= end {
                edited.push_str(&text[copied..range.start]);
                edited.push_str(replacement);
                copied = range.end;
            }
        }
        edited + &text[copied..end]
    }
}

/// A name in SQL's quotes.
pub(crate) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// The SQL in one line, for errors and the dashboard.
pub(crate) fn one_line(sql: &str) -> String {
    Vec::from_iter(sql.split_whitespace()).join(" ")
}

/// The kind and the bytes of the first token. Spaces and comments have no kind.
fn first_token(text: &str) -> (Option<Kind>, usize) {
    let bytes = text.as_bytes();
    let until =
        |end: &str, start: usize| text[start..].find(end).map_or(text.len(), |at| start + at + end.len());
    let (kind, length) = match bytes {
        [b' ' | b'\t'..=b'\r', ..] => return (None, 1),
        [0xef, 0xbb, 0xbf, ..] => return (None, 3),
        [b'-', b'-', ..] => return (None, until("\n", 2)),
        [b'/', b'*', ..] => return (None, until("*/", 2)),
        [b'\'', ..] => (Kind::Text, quoted_length(bytes)),
        [b'"' | b'`', ..] => (Kind::QuotedName, quoted_length(bytes)),
        [b'[', ..] => (Kind::QuotedName, until("]", 1)),
        [b'x' | b'X', b'\'', ..] => (Kind::Symbol, until("'", 2)),
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => (Kind::Number, number_length(bytes)),
        [b'?', rest @ ..] => (Kind::Parameter, 1 + run_length(rest, |byte| byte.is_ascii_digit())),
        [b':' | b'@' | b'$' | b'#', ..] => (Kind::Parameter, parameter_length(bytes)),
        [first, ..] if is_in_name(*first) => (Kind::Word, run_length(bytes, is_in_name)),
        _ => {
            let symbol = LONG_SYMBOLS.iter().find(|symbol| text.starts_with(**symbol));
            (Kind::Symbol, symbol.map_or(1, |symbol| symbol.len()))
        }
    };
    (Some(kind), length)
}

/// Two quotes stand for one.
fn quoted_length(bytes: &[u8]) -> usize {
    let quote = bytes[0];
    let mut length = 0;
    while bytes.get(length) == Some(&quote) {
        length += 2 + run_length(&bytes[length + 1..], |byte| byte != quote);
    }
    length.min(bytes.len())
}

fn number_length(bytes: &[u8]) -> usize {
    let is_in_number = |byte| is_in_name(byte) || byte == b'.';
    let length = run_length(bytes, is_in_number);
    match &bytes[length - 1..] {
        [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => {
            length + 1 + run_length(&bytes[length + 1..], is_in_name)
        }
        _ => length,
    }
}

/// For the sake of Tcl, a name may have `::`, and may end with anything in parentheses.
fn parameter_length(bytes: &[u8]) -> usize {
    let mut length = 1;
    loop {
        length += run_length(&bytes[length..], is_in_name);
        match &bytes[length..] {
            [b':', b':', ..] => length += 2,
            [b'(', rest @ ..] => return bytes.len().min(length + 2 + run_length(rest, |byte| byte != b')')),
            _ => return length,
        }
    }
}

fn run_length(bytes: &[u8], belongs: impl Fn(u8) -> bool) -> usize {
    bytes.iter().take_while(|byte| belongs(**byte)).count()
}

fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$' | 0x80..)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u113_names_are_found_wherever_sqlite_finds_them() {
        for (sql, expected) in [
            ("a--b\n/*c*/d/*e", "a d"),
            ("'it''s --' \"a\"\"b\"[c']`d`", "'it''s --' \"a\"\"b\" [c'] `d`"),
            ("x'00'main.t", "x'00' main . t"),
            ("$a(')main.t", "$a(') main . t"),
            ("\u{feff}main\u{c}.é", "main . é"),
            ("1.5e-3-?12from :a::b", "1.5e-3 - ?12 from :a::b"),
            ("a->>b<=c", "a ->> b <= c"),
            ("'open", "'open"),
        ] {
            assert_eq!(Tokens::new(sql).unwrap().normalized(), expected);
        }
    }
}
