//! An error has its cause in its message or as its source. With both, a report would name the cause twice.

use crate::repository::{Text, assert_none, texts};

/// Whether a variant formats its source. `text` follows an `#[error(`.
fn repeats_cause(text: &str) -> bool {
    let Some((message, rest)) = text.split_once(")]\n") else { return false };
    let variant = rest.split("\n}").next().unwrap_or_default();
    let field = match variant.split_once("#[from]").or_else(|| variant.split_once("#[source]")) {
        Some((before, _)) if before.ends_with('(') => "0",
        Some((_, after)) => after.split(':').next().unwrap_or_default().trim(),
        None if variant.contains(" source: ") => "source",
        None => return false,
    };
    message.contains(&format!("{{{field}")) || message.contains(&format!("(.{field})"))
}

#[test]
fn no_error_has_its_source_in_its_message() {
    let mut complaints = Vec::new();
    for Text { path, text } in texts(&[".rs"]) {
        if path.starts_with("crates/") && path.contains("/src/") {
            let variants = text.split("#[error(").skip(1).filter(|variant| repeats_cause(variant));
            complaints.extend(variants.map(|variant| format!("{path}: {}", variant.lines().next().unwrap())));
        }
    }
    assert_none("remove the cause from the message, or do not mark it as the source", complaints);
}

#[test]
fn a_source_is_found_by_its_attribute_or_its_name() {
    assert!(repeats_cause("\"no reply: {0}\")]\n Io(#[from] io::Error),"));
    assert!(repeats_cause("\"{path}: {error}\")]\n Read { path: String, #[source] error: io::Error },"));
    assert!(repeats_cause("\"{source}\")]\n Io { source: io::Error },"));
    assert!(!repeats_cause("\"no reply\")]\n Io(#[from] io::Error),"));
}
