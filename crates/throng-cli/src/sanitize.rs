//! Sanitizes replies before they are written to the terminal (pure).
//!
//! Their text is untrusted: clients may choose the names of processes, and the node may be another user's
//! program.

use std::fmt::Display;

use serde_json::Value;
use throng_console::{FoundNode, Reply};
use throng_observer::{is_hidden, printable, printable_lines};

/// A reply without terminal escape codes and invisible characters. Only states and folded profiles keep their
/// line breaks.
pub(crate) fn reply(reply: &Reply) -> Result<Reply, serde_json::Error> {
    let mut clean = serde_json::from_value(texts(serde_json::to_value(reply)?))?;
    match (&mut clean, reply) {
        (Reply::State(clean), Reply::State(all)) => clean.state = printable_lines(&all.state),
        (Reply::Profile(clean), Reply::Profile(all)) => clean.folded = printable_lines(&all.folded),
        (Reply::Functions(clean), Reply::Functions(all)) => clean.folded = printable_lines(&all.folded),
        _ => {}
    }
    Ok(clean)
}

/// The message of an error, which may quote untrusted text.
pub(crate) fn error(error: impl Display) -> String {
    printable(&error.to_string()).into_owned()
}

/// A node's name, which comes from the path of its socket.
pub(crate) fn name(node: &FoundNode) -> String {
    printable(&node.name).into_owned()
}

/// A line of JSON with control and invisible characters escaped, so that its values stay the same.
pub(crate) fn json(line: &str) -> String {
    let mut escaped = String::with_capacity(line.len() + 1);
    for letter in line.chars() {
        if is_hidden(letter) {
            let units = &mut [0; 2];
            letter.encode_utf16(units).iter().for_each(|unit| escaped += &format!("\\u{unit:04x}"));
        } else {
            escaped.push(letter);
        }
    }
    escaped + "\n"
}

fn texts(value: Value) -> Value {
    match value {
        Value::String(text) => printable(&text).into(),
        Value::Array(values) => values.into_iter().map(texts).collect(),
        Value::Object(fields) => fields.into_iter().map(|(name, value)| (name, texts(value))).collect(),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use throng_console::ClientError;

    use super::*;

    #[test]
    fn only_states_and_profiles_keep_line_breaks() {
        let clean = |json: &str| reply(&serde_json::from_str(json).unwrap()).unwrap();
        let state =
            r#"{"state":{"server":"A\nB","state":"\u001b]0;mine\u0007 one\ntwo","is_suspended":false}}"#;
        let Reply::State(state) = clean(state) else { panic!("no state") };
        assert_eq!((state.server.as_deref(), &*state.state), (Some("A·B"), "·]0;mine· one\ntwo"));
        let refused = ClientError::Refused("no \u{1b}[2J\nat all".into());
        assert_eq!(error(refused), "no ·[2J·at all");
    }

    #[test]
    fn escaped_json_has_the_same_value() {
        let text = "a\u{9b}\u{202e}\n\u{e0041}ü\"";
        let line = json(&serde_json::to_string(text).unwrap());
        assert_eq!(line, "\"a\\u009b\\u202e\\n\\udb40\\udc41ü\\\"\"\n");
        assert_eq!(serde_json::from_str::<String>(&line).unwrap(), text);
    }
}
