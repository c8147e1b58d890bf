//! The test of the recorded OpenAPI document (X6).

use std::{env, fs, io::ErrorKind, path::Path};

const ADVICE: &str = "If the clients can follow, record it with `THRONG_SCHEMA=update cargo test`, commit the \
                      file, and generate their types again.";

pub(crate) fn check(document: &str, path: &Path) -> Result<(), String> {
    let recorded = match fs::read_to_string(path) {
        Ok(text) => text.replace("\r\n", "\n"),
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        Err(error) => return Err(error.to_string()),
    };
    // A formatter may have changed the layout.
    let parse = |text| serde_json::from_str::<serde_json::Value>(text).ok();
    if parse(&recorded) == parse(document) {
        return Ok(());
    }
    if env::var_os("THRONG_SCHEMA").is_some_and(|mode| !mode.is_empty()) {
        return fs::write(path, document).map_err(|error| error.to_string());
    }
    if recorded.is_empty() {
        return Err(
            "the API is not recorded yet. Run `THRONG_SCHEMA=update cargo test`, and commit the file.".into(),
        );
    }
    let line = document.lines().zip(recorded.lines()).take_while(|(new, old)| new == old).count();
    let [new, old] =
        [document, &recorded].map(|text| text.lines().nth(line).unwrap_or_default().trim().to_owned());
    Err(format!("the API has changed, first in line {}:\n\n- {old}\n+ {new}\n\n{ADVICE}", line + 1))
}
