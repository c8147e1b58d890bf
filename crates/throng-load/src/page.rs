//! The page of a live view: what a client reads in it, and sends because of it (pure).

use serde_json::{Value, json};

use crate::response::Response;

/// What a client needs to join the view of a page.
#[derive(Clone, Debug)]
pub(crate) struct Page {
    /// As a JSON string.
    pub(crate) topic: String,
    token: String,
    /// The id of each element that is clicked, with the payload of its push.
    clicks: Vec<(String, String)>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PageError {
    #[error("the page has the HTTP status {0}; check `page` and `login`")]
    Status(u16),
    #[error("the page has no live view; check `page`")]
    NoView,
    #[error("the page has no element #{0} whose click sends an event; check `click`")]
    NoClick(String),
}

impl Page {
    pub(crate) fn read<'a>(
        response: &Response,
        clicked_ids: impl IntoIterator<Item = &'a str>,
    ) -> Result<Page, PageError> {
        if response.status != 200 {
            return Err(PageError::Status(response.status));
        }
        let html = &response.body;
        let container = |tag| attribute(tag, "id").zip(attribute(tag, "data-phx-session"));
        let (id, token) = tags(html).find_map(container).ok_or(PageError::NoView)?;
        let mut clicks = Vec::new();
        for id in clicked_ids {
            let event = click_event(html, id).ok_or_else(|| PageError::NoClick(id.to_owned()))?;
            let payload = json!({ "type": "click", "event": event, "value": { "value": "" } });
            clicks.push((id.to_owned(), payload.to_string()));
        }
        Ok(Page { topic: Value::from(format!("lv:{id}")).to_string(), token, clicks })
    }

    pub(crate) fn socket_param(&self) -> (&'static str, String) {
        ("_csrf_token", self.token.clone())
    }

    pub(crate) fn join_payload(&self, url: &str) -> String {
        let params = json!({ "_csrf_token": self.token, "_mounts": 0, "_mount_attempts": 0 });
        json!({ "url": url, "params": params, "session": self.token, "static": null }).to_string()
    }

    pub(crate) fn click_payload(&self, id: &str) -> &str {
        let click = self.clicks.iter().find(|(clicked, _)| clicked == id);
        &click.expect("the page was read with all clicked ids").1
    }
}

/// A binding is the name of an event, or a list of JS commands.
fn click_event(html: &str, id: &str) -> Option<Value> {
    let tag = tags(html).find(|tag| attribute(tag, "id").as_deref() == Some(id))?;
    let binding = attribute(tag, "phx-click")?;
    let Ok(commands) = serde_json::from_str::<Vec<(String, Value)>>(&binding) else {
        return Some(binding.into());
    };
    let (_, arguments) = commands.iter().find(|(command, _)| command == "push")?;
    arguments.get("event").cloned()
}

/// This is enough for the output of `html!`, which quotes all attributes and escapes angle brackets in them.
fn tags(html: &str) -> impl Iterator<Item = &str> {
    html.split('<').filter_map(|rest| Some(rest.split_once('>')?.0))
}

fn attribute(tag: &str, name: &str) -> Option<String> {
    const ENTITIES: [(&str, &str); 5] =
        [("&quot;", "\""), ("&#39;", "'"), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")];
    let (_, rest) = tag.split_once(&format!(" {name}="))?;
    let quote = rest.chars().next().filter(|first| ['"', '\''].contains(first))?;
    let (value, _) = rest[1..].split_once(quote)?;
    Some(ENTITIES.iter().fold(value.to_owned(), |value, (entity, text)| value.replace(entity, text)))
}
