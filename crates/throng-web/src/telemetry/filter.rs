//! Filter: hides secret parameters from observers (§15).

use serde_json::{Value, json};

/// Hides the secrets in the joins of one socket.
pub(crate) type Redact = fn(&mut Value);

/// Replaces a hidden value.
const FILTERED: &str = "[FILTERED]";

/// Names that contain one of these are hidden by default.
const SECRET_NAMES: [&str; 10] = [
    "password",
    "passwd",
    "passphrase",
    "token",
    "secret",
    "api_key",
    "private_key",
    "credential",
    "authorization",
    "jwt",
];

/// Hides secret parameters from observers.
///
/// By default it hides parameters whose name contains `password`, `passwd`, `passphrase`, `token`, `secret`,
/// `api_key`, `private_key`, `credential`, `authorization` or `jwt`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    mode: Mode,
    /// Names that are hidden in both modes.
    always: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Mode {
    /// Parts of names, as they were passed and [normalized].
    Hide(Vec<(String, String)>),
    Keep(Vec<String>),
}

impl Filter {
    /// Hides parameters whose name contains one of these parts, at any depth. Case and word separators are
    /// ignored: `api_key` also hides `apiKey` and `X-Api-Key`.
    ///
    /// ```
    /// # use throng_web::telemetry::Filter;
    /// let filter = Filter::hiding(["secret"]);
    /// assert_ne!(filter, Filter::default());
    /// ```
    pub fn hiding<'a>(parts: impl IntoIterator<Item = &'a str>) -> Filter {
        Filter::of(Mode::Hide(parts.into_iter().map(|part| (part.to_owned(), normalized(part))).collect()))
    }

    /// Shows only parameters with exactly these names.
    pub fn keeping<'a>(names: impl IntoIterator<Item = &'a str>) -> Filter {
        Filter::of(Mode::Keep(names.into_iter().map(str::to_owned).collect()))
    }

    fn of(mode: Mode) -> Filter {
        Filter { mode, always: Vec::new() }
    }

    /// Also hides parameters with exactly these names, in both modes.
    pub(crate) fn hiding_always(self, names: Vec<String>) -> Filter {
        Filter { always: names, ..self }
    }

    /// Replaces the hidden values.
    pub fn apply(&self, value: Value) -> Value {
        match (value, &self.mode) {
            (Value::Object(fields), _) => {
                fields.into_iter().map(|(name, value)| (name.clone(), self.field(&name, value))).collect()
            }
            (Value::Array(items), _) => items.into_iter().map(|item| self.apply(item)).collect(),
            (value, Mode::Hide(_)) => value,
            (_, Mode::Keep(_)) => FILTERED.into(),
        }
    }

    fn field(&self, name: &str, value: Value) -> Value {
        if self.always.iter().any(|hidden| hidden == name) {
            return FILTERED.into();
        }
        match &self.mode {
            Mode::Hide(parts) if hides(parts, name) => FILTERED.into(),
            Mode::Keep(names) if names.iter().any(|kept| kept == name) => value,
            _ => self.apply(value),
        }
    }
}

impl Default for Filter {
    fn default() -> Filter {
        Filter::hiding(SECRET_NAMES)
    }
}

fn hides(parts: &[(String, String)], name: &str) -> bool {
    let name_normalized = normalized(name);
    parts.iter().any(|(part, normalized)| {
        name.contains(part.as_str())
            || (!normalized.is_empty() && name_normalized.contains(normalized.as_str()))
    })
}

/// A name in lower case, without separators.
fn normalized(name: &str) -> String {
    name.chars().filter(|c| !matches!(c, '_' | '-' | '.' | ' ')).collect::<String>().to_lowercase()
}

/// Whether the name of a `Durable`, a collection, a table or a job is that of a secret. Its keys may then
/// be the secrets.
pub fn hides_all(filter: &Filter, name: &str) -> bool {
    let hides = |filter: &Filter, value: Value| filter.apply(json!({ name: value }))[name] != value;
    // A filter that keeps only some names hides all other values, but no keys.
    hides(filter, json!([])) || hides(filter, json!(0)) && hides(&Filter::default(), json!(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn c15_passwords_and_tokens_are_hidden_at_any_depth() {
        let seen = json!({"user": "ada", "old_password": "x", "a": [{"user_token": {"b": 1}, "c": 2}]});
        let shown = json!({"user": "ada", "old_password": FILTERED, "a": [{"user_token": FILTERED, "c": 2}]});
        assert_eq!(Filter::default().apply(seen), shown);
    }

    #[test]
    fn c15_names_are_hidden_however_their_words_are_written() {
        let is_hidden = |filter: &Filter, name: &str| filter.apply(json!({ name: "x" }))[name] == FILTERED;
        for name in
            ["Password", "userToken", "apiKey", "API-KEY", "x.api.key", "Client Secret", "PASSWD", "myJWT"]
        {
            assert!(is_hidden(&Filter::default(), name), "{name}");
        }
        for name in ["user", "key", "api", "author", "pass", ""] {
            assert!(!is_hidden(&Filter::default(), name), "{name}");
        }
        let own = Filter::hiding(["Größe", "__"]);
        assert!(is_hidden(&own, "GRÖßE") && is_hidden(&own, "a__b") && !is_hidden(&own, "a_b"));
    }

    #[test]
    fn c15_some_names_are_hidden_in_every_mode() {
        for filter in [Filter::default(), Filter::keeping(["ticket"])] {
            let filter = filter.hiding_always(vec!["ticket".to_owned()]);
            assert_eq!(filter.apply(json!({"ticket": "x"})), json!({"ticket": FILTERED}));
        }
    }

    #[test]
    fn c15_a_keep_list_hides_all_the_rest() {
        let seen = json!({"user": "ada", "other": 1, "a": {"user": {"b": 1}, "c": [2, 3]}});
        let shown = json!({
            "user": "ada", "other": FILTERED, "a": {"user": {"b": 1}, "c": [FILTERED, FILTERED]}
        });
        assert_eq!(Filter::keeping(["user"]).apply(seen), shown);
    }
}
