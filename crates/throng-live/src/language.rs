//! The language of a request or a view, and the translation of texts (LV21).
//!
//! It is a value of the running task, because serde and `Display` pass no context to the code that needs it.

use std::sync::Arc;

use axum::http::{HeaderMap, header};
use parking_lot::Mutex;

type Translator = dyn Fn(&str, &str) -> Option<String> + Send + Sync;

tokio::task_local! {
    static CURRENT: Locale;
}

/// The languages of an application. The first is the default.
pub(crate) struct Languages {
    pub(crate) tags: Vec<&'static str>,
    pub(crate) translator: Box<Translator>,
}

/// The language of one request or view. Clones share it. It is empty in an application without languages.
#[derive(Clone, Default)]
pub(crate) struct Locale(Option<Arc<Choice>>);

struct Choice {
    languages: Arc<Languages>,
    tag: Mutex<&'static str>,
}

/// The language of the running request or view: one of its [`languages`](crate::LiveBuilder::languages).
///
/// It is `"en"` without those, and in a job or another spawned task.
pub fn language() -> &'static str {
    Locale::current().0.map_or("en", |choice| *choice.tag.lock())
}

/// Sets the language of the running request or view, as from a user's settings. Call it in a layer, an
/// extractor or a callback. Returns false, and changes nothing, if the application lacks that language.
pub fn set_language(tag: &str) -> bool {
    let Some(choice) = Locale::current().0 else { return false };
    let Some(tag) = choice.languages.find(tag) else { return false };
    *choice.tag.lock() = tag;
    true
}

/// A text in the current [`language`], or the text itself if it has no translation.
///
/// ```
/// assert_eq!(throng_live::translate("Hello, {name}!").replace("{name}", "Ada"), "Hello, Ada!");
/// ```
pub fn translate(text: &str) -> String {
    let translation = Locale::current().0.and_then(|choice| (choice.languages.translator)(language(), text));
    // Catalogs have an empty text for a message that is not yet translated.
    translation.filter(|translation| !translation.is_empty()).unwrap_or_else(|| text.to_owned())
}

impl Locale {
    pub(crate) fn of_request(languages: Option<&Arc<Languages>>, headers: &HeaderMap) -> Locale {
        let Some(languages) = languages else { return Locale(None) };
        let accepted = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
        let tag = Mutex::new(languages.negotiate(accepted.unwrap_or_default()));
        Locale(Some(Arc::new(Choice { languages: languages.clone(), tag })))
    }

    pub(crate) fn current() -> Locale {
        CURRENT.try_with(Locale::clone).unwrap_or_default()
    }

    pub(crate) fn tag(&self) -> &'static str {
        self.enter(language)
    }

    pub(crate) fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        CURRENT.sync_scope(self.clone(), work)
    }

    pub(crate) fn scope<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(self.clone(), work)
    }
}

impl Languages {
    /// The best language for a value of `Accept-Language` (RFC 9110 §12.5.4).
    fn negotiate(&self, accepted: &str) -> &'static str {
        let mut best = self.tags[0];
        let mut best_weight = 0.0;
        for range in accepted.split(',') {
            let (tag, weight) = range.split_once(';').unwrap_or((range, "1"));
            let weight = weight.trim().trim_start_matches("q=").parse().unwrap_or(0.0);
            if weight > best_weight
                && let Some(tag) = self.find(tag.trim())
            {
                best = tag;
                best_weight = weight;
            }
        }
        best
    }

    /// The shortest of the tags that have the most leading subtags in common with `wanted`.
    fn find(&self, wanted: &str) -> Option<&'static str> {
        let common = |tag: &str| {
            let pairs = tag.split(['-', '_']).zip(wanted.split(['-', '_']));
            pairs.take_while(|(own, wanted)| own.eq_ignore_ascii_case(wanted)).count()
        };
        let related = self.tags.iter().copied().filter(|tag| common(tag) > 0);
        related.min_by_key(|tag| (std::cmp::Reverse(common(tag)), tag.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv21_the_browser_gets_its_closest_language() {
        let languages =
            Languages { tags: vec!["en", "de-CH", "de", "pt-BR"], translator: Box::new(|_, _| None) };
        for (accepted, expected) in [
            ("", "en"),
            ("fr, de-AT;q=0.8, en;q=0.7", "de"),
            ("en;q=0.1,DE-ch", "de-CH"),
            ("pt", "pt-BR"),
            ("de; q=0, *", "en"),
        ] {
            assert_eq!(languages.negotiate(accepted), expected, "{accepted}");
        }
    }
}
