//! Flash messages, and the tokens that carry them to the next page.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use throng_web::Tokens;

use crate::{Html, language::translate, token};

/// The cookie that the client sets for a redirect.
pub(crate) const COOKIE: &str = "__phoenix_flash__";
pub(crate) const MAX_AGE: Duration = Duration::from_secs(60);
const SALT: &str = "throng live flash 1";
/// Two messages have to fit into a cookie.
const TEXT_BYTES_MAX: usize = 600;

/// A message above the page, which stays until the user closes it or navigates.
///
/// It replaces an earlier message of its kind. Text beyond 600 bytes is shortened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flash {
    kind: Kind,
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    Info,
    Error,
}

impl Flash {
    /// A message with the classes `flash flash-info`.
    pub fn info(text: impl Into<String>) -> Flash {
        Flash::new(Kind::Info, text.into())
    }

    /// A message with the classes `flash flash-error`.
    pub fn error(text: impl Into<String>) -> Flash {
        Flash::new(Kind::Error, text.into())
    }

    fn new(kind: Kind, mut text: String) -> Flash {
        if text.len() > TEXT_BYTES_MAX {
            text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
            text.push('…');
        }
        Flash { kind, text }
    }

    fn render(&self, is_live: bool) -> Html {
        let (key, class, role) = match self.kind {
            Kind::Info => ("info", "flash flash-info", "status"),
            Kind::Error => ("error", "flash flash-error", "alert"),
        };
        crate::html! {
            <p class={class} role={role}>
                <span>{&self.text}</span>
                <button if={is_live} type="button" phx-click="lv:clear-flash" phx-value-key={key}
                    aria-label={translate("Close")}>"×"</button>
            </p>
        }
    }
}

/// At most one message of each kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Flashes(Vec<Flash>);

impl Flashes {
    /// The messages of a token. An invalid or expired token has none.
    pub(crate) fn from_token(tokens: &Tokens, text: Option<&str>) -> Flashes {
        text.and_then(|text| token::open(tokens, SALT, text, MAX_AGE).ok()).unwrap_or_default()
    }

    pub(crate) fn insert(&mut self, flash: Flash) {
        self.remove(flash.kind);
        self.0.push(flash);
    }

    /// Moves the messages of `other` here.
    pub(crate) fn append(&mut self, other: &mut Flashes) {
        for flash in std::mem::take(&mut other.0) {
            self.insert(flash);
        }
    }

    pub(crate) fn remove(&mut self, kind: Kind) {
        self.0.retain(|flash| flash.kind != kind);
    }

    /// Removes this message, but no other of its kind.
    pub(crate) fn withdraw(&mut self, flash: &Flash) {
        self.0.retain(|shown| shown != flash);
    }

    pub(crate) fn has_error(&self) -> bool {
        self.0.iter().any(|flash| flash.kind == Kind::Error)
    }

    /// A token with the messages, if there are any.
    pub(crate) fn to_token(&self, tokens: &Tokens) -> Option<String> {
        (!self.0.is_empty()).then(|| token::seal(tokens, SALT, self))
    }

    /// The messages, and then the content. Only a live page can close them.
    pub(crate) fn render_above(&self, content: Html, is_live: bool) -> Html {
        let first = self.0.first().map(|flash| flash.render(is_live));
        let second = self.0.get(1).map(|flash| flash.render(is_live));
        crate::html! { <div id="flash" aria-live="polite">{first}{second}</div>{content} }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv12_the_longest_messages_fit_into_a_cookie() {
        let tokens = Tokens::new("a secret key base for this test").unwrap();
        let mut flashes = Flashes::default();
        flashes.insert(Flash::info("\"".repeat(10_000)));
        flashes.insert(Flash::error("\"é".repeat(10_000)));
        let token = flashes.to_token(&tokens).unwrap();
        assert!(token.len() < 4_000, "{} bytes", token.len());
        assert_eq!(Flashes::from_token(&tokens, Some(&token)), flashes);
    }
}
