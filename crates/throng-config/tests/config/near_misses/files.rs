//! Files in the encodings of editors, and with the syntax of other formats.

use std::{path::Path, time::Duration};

use serde::Deserialize;
use throng_config::{ConfigError, Sources};

#[derive(Debug, Deserialize, PartialEq)]
struct Settings {
    name: String,
    port: u16,
    tls: bool,
    patience: Duration,
    rooms: Rooms,
}

#[derive(Debug, Deserialize, PartialEq)]
struct Rooms {
    max: usize,
}

const FILE: &str =
    "# settings\nname = \"Käse\"\nport = 4000\ntls = true\npatience = '5s'\n\n[rooms]\nmax = 1_000\n";

fn load(path: &Path) -> Result<Settings, ConfigError> {
    Sources::of("chat").environment([("", ""); 0]).file(path).load()
}

#[test]
fn a_file_is_read_however_an_editor_saved_it() {
    let folder = std::env::temp_dir().join(format!("throng-config-saved-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let path = folder.join("chat.toml");
    let utf16 = |unit: fn(u16) -> [u8; 2]| FILE.encode_utf16().flat_map(unit).collect::<Vec<_>>();
    let marked = |mark: &[u8], text: Vec<u8>| [mark, &text].concat();
    for (how, bytes) in [
        ("as it is", FILE.into()),
        ("byte order mark", marked("\u{feff}".as_bytes(), FILE.into())),
        ("Windows line ends", FILE.replace('\n', "\r\n").into()),
        ("old line ends", FILE.replace('\n', "\r").into()),
        ("tabs", FILE.replace(" = ", "\t=\t").into()),
        ("UTF-16, little end first", marked(b"\xFF\xFE", utf16(u16::to_le_bytes))),
        ("UTF-16, big end first", marked(b"\xFE\xFF", utf16(u16::to_be_bytes))),
        ("UTF-16 without a mark", utf16(u16::to_le_bytes)),
    ] {
        std::fs::write(&path, bytes).unwrap();
        let settings = load(&path).unwrap_or_else(|error| panic!("{how}: {error}"));
        assert!(settings.name == "Käse" && settings.port == 4000 && settings.rooms.max == 1_000, "{how}");
    }
    std::fs::write(&path, b"name = 'a'\nport = 1 # f\xFCr\n").unwrap();
    let reported = load(&path).unwrap_err().to_string();
    let expected = format!("{}:2: invalid UTF-8; save the file as UTF-8", path.display());
    assert_eq!(reported, expected);
    std::fs::remove_dir_all(&folder).unwrap();
}

/// The error for the file in which one line is replaced by another.
fn error_text(line: &str, other: &str) -> String {
    let text = FILE.replace(line, other);
    assert_ne!(text, FILE);
    Sources::of("chat")
        .environment([("", ""); 0])
        .text("a.toml", text)
        .load::<Settings>()
        .unwrap_err()
        .to_string()
}

#[test]
fn a_line_in_another_format_is_reported_with_its_key_and_what_to_write() {
    let cases = [
        ("port = 4000", "port: 4000", "a.toml:3: `port`: expected `=`, found `:`; write `port = …`"),
        ("port = 4000", "port = 4000,", "a.toml:3: `port`: remove the trailing `,` or `;` after the value"),
        ("port = 4000", "port = 4000;", "a.toml:3: `port`: remove the trailing `,` or `;` after the value"),
        ("port = 4000", "port = 4000\nport = 1", "a.toml:4: `port`: duplicate key"),
        (
            "\"Käse\"",
            "“Käse”",
            "a.toml:2: `name`: curly quotes are not valid TOML; use straight quotes: \"…\"",
        ),
        ("\"Käse\"", "Käse", "a.toml:2: `name`: text must be quoted: \"…\""),
        ("\"Käse\"", r#""C:\users""#, r#"a.toml:2: `name`: `\` starts an escape in "…"; use '…' or `\\`"#),
        ("true", "yes", "a.toml:4: `tls`: write true or false"),
        ("true", "True", "a.toml:4: `tls`: write true or false, in lower case and with nothing after it"),
        ("'5s'", "5s", "a.toml:5: `patience`: text must be quoted: \"…\""),
        ("max = 1_000", "max: 1000", "a.toml:8: `rooms.max`: expected `=`, found `:`; write `max = …`"),
    ];
    for (line, other, expected) in cases {
        assert_eq!(error_text(line, other), expected);
    }
    assert!(
        error_text("1_000", "1,000")
            .starts_with("a.toml:8: `rooms.max`: invalid number: write 1000 or 1_000")
    );
}

#[test]
fn a_value_of_another_type_is_reported_with_what_to_write() {
    let expected =
        "a.toml:3: `port`: expected a number from 0 to 65535, found a quoted value; remove the quotes";
    assert_eq!(error_text("4000", "'4000'"), expected);
    let expected = "a.toml:4: `tls`: expected true or false, found a quoted value; remove the quotes";
    assert_eq!(error_text("true", "'true'"), expected);
    let reported = error_text("port =", "Port =");
    assert!(reported.contains("a.toml:3: unknown key `Port`; did you mean `port`?"), "{reported}");
}
