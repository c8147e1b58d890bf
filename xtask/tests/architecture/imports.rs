//! Finds what a Rust file defines, and what it uses of its own crate.

use std::{collections::BTreeMap, mem};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// A file without its comments, literals and `mod tests`.
pub(crate) struct Source {
    /// From the `src` folder of its crate.
    pub(crate) path: String,
    tokens: Vec<String>,
}

impl Source {
    pub(crate) fn new(path: &str, text: &str) -> Source {
        let code = text.split_once("#[cfg(test)]\nmod tests {").map_or(text, |(code, _)| code);
        let mut tokens = Vec::new();
        flatten(code.parse().unwrap(), &mut tokens);
        Source { path: path.to_owned(), tokens }
    }

    /// The module of the crate's root to which it belongs.
    pub(crate) fn module(&self) -> &str {
        self.path.split(['/', '.']).next().unwrap()
    }

    /// The modules and items of the crate's root through which its paths go, except the helpers of macros.
    pub(crate) fn used_root_names(&self) -> Vec<String> {
        let depth = self.path.trim_end_matches("/mod.rs").split('/').count();
        let mut names = Vec::new();
        for path in self.paths_from(&["crate", "super"]) {
            let supers = path.iter().take_while(|part| **part == "super").count();
            if path[0] == "crate" || supers >= depth {
                names.extend(path.get(supers.max(1)).map(|name| (*name).to_owned()));
            }
        }
        names.retain(|name| name == "__private" || !name.starts_with("__"));
        names
    }

    pub(crate) fn names_after(&self, keywords: &[&str]) -> Vec<&str> {
        self.tokens.windows(2).filter(|pair| keywords.contains(&&*pair[0])).map(|pair| &*pair[1]).collect()
    }

    /// The methods with a `pub`, each after the name of its type.
    pub(crate) fn shared_methods(&self) -> Vec<(&str, &str)> {
        let mut methods = Vec::new();
        let mut owner = None;
        let mut braces = 0;
        let mut is_shared = false;
        for (index, token) in self.tokens.iter().enumerate() {
            let rest = &self.tokens[index + 1..];
            match (token.as_str(), braces) {
                ("{", _) => braces += 1,
                ("}", _) => braces -= 1,
                ("impl", 0) => owner = after_generics(rest),
                ("struct" | "fn", 0) => owner = None,
                ("pub", 1) => is_shared = owner.is_some(),
                ("fn", 1) if mem::take(&mut is_shared) => methods.extend(owner.zip(Some(&*rest[0]))),
                _ => {}
            }
        }
        methods
    }

    pub(crate) fn called_methods(&self) -> impl Iterator<Item = &str> {
        let is_call = |tokens: &&[String]| tokens[0] == "." && (tokens[2] == "(" || tokens[2] == "::");
        self.tokens.windows(3).filter(is_call).map(|tokens| &*tokens[1])
    }

    pub(crate) fn has(&self, tokens: &[&str]) -> bool {
        self.tokens.windows(tokens.len()).any(|window| window == tokens)
    }

    /// The paths that begin with one of these words, with their braces expanded. An alias is a last part.
    fn paths_from(&self, starts: &[&str]) -> Vec<Vec<&str>> {
        let mut paths = Vec::new();
        let mut rest = &self.tokens[..];
        while let Some(start) = rest.iter().position(|token| starts.contains(&token.as_str())) {
            rest = expand(&rest[start..], Vec::new(), &mut paths);
        }
        paths
    }
}

/// The module of each item that a `lib.rs` exports.
pub(crate) fn root_exports(lib: &Source) -> BTreeMap<String, String> {
    let mut exports = BTreeMap::new();
    for mut path in lib.paths_from(&["use"]) {
        path.retain(|part| !["use", "self", "crate"].contains(part));
        if let [module, .., name] = path[..] {
            exports.insert(name.to_owned(), module.to_owned());
        }
    }
    exports
}

/// Adds the paths of the tree at the start of `tokens`, and returns the tokens after it.
fn expand<'a>(tokens: &'a [String], mut prefix: Vec<&'a str>, paths: &mut Vec<Vec<&'a str>>) -> &'a [String] {
    let (first, mut rest) = tokens.split_first().unwrap();
    if first == "{" {
        while rest[0] != "}" {
            rest = if rest[0] == "," { &rest[1..] } else { expand(rest, prefix.clone(), paths) };
        }
        return &rest[1..];
    }
    prefix.push(first);
    match rest {
        _ if first == "use" => expand(rest, prefix, paths),
        [next, more @ ..] if next == "::" || next == "as" => expand(more, prefix, paths),
        _ => {
            paths.push(prefix);
            rest
        }
    }
}

fn after_generics(tokens: &[String]) -> Option<&str> {
    let mut depth = 0;
    for token in tokens {
        match token.as_str() {
            "<" => depth += 1,
            ">" => depth -= 1,
            name if depth == 0 => return Some(name),
            _ => {}
        }
    }
    None
}

fn flatten(stream: TokenStream, tokens: &mut Vec<String>) {
    for tree in stream {
        match (tree, tokens.last_mut()) {
            (TokenTree::Group(group), _) => {
                let [open, close] =
                    if group.delimiter() == Delimiter::Brace { ["{", "}"] } else { ["(", ")"] };
                tokens.push(open.to_owned());
                flatten(group.stream(), tokens);
                tokens.push(close.to_owned());
            }
            (TokenTree::Punct(sign), Some(last)) if sign.as_char() == ':' && last == ":" => last.push(':'),
            (TokenTree::Literal(_), _) => {}
            (other, _) => tokens.push(other.to_string()),
        }
    }
}
