//! Variables as shells, env files and templates set them.

use std::{collections::BTreeMap, net::IpAddr, path::PathBuf, time::Duration};

use serde::Deserialize;
use throng_config::{ConfigError, Secret, Sources};

#[derive(Debug, Deserialize, PartialEq)]
struct Settings {
    host: IpAddr,
    port: u16,
    #[serde(default)]
    tls: bool,
    #[serde(default = "five_seconds")]
    patience: Duration,
    secret: Option<Secret>,
    state: Option<PathBuf>,
    #[serde(default)]
    peers: Vec<String>,
    #[serde(default)]
    ports: Vec<u16>,
    #[serde(default)]
    share: f64,
    #[serde(default)]
    quotas: BTreeMap<String, u32>,
    rooms: Rooms,
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(default)]
struct Rooms {
    max: u64,
    name: String,
}

impl Default for Rooms {
    fn default() -> Self {
        Self { max: 10, name: "hall".into() }
    }
}

fn five_seconds() -> Duration {
    Duration::from_secs(5)
}

const FILE: &str = "host = '127.0.0.1'\nport = 4000\n[rooms]\n";

fn load(variables: &[(&str, &str)]) -> Result<Settings, ConfigError> {
    let sources =
        Sources::of("chat").text("a.toml", FILE).variable("PORT", "port").variable("STATE", "state");
    sources.environment(variables.iter().copied()).load()
}

fn error_text(variables: &[(&str, &str)]) -> String {
    load(variables).unwrap_err().to_string()
}

#[test]
fn an_empty_variable_counts_as_not_set() {
    let plain = load(&[]).unwrap();
    for name in [
        "PORT",
        "STATE",
        "CHAT__HOST",
        "CHAT__PORT",
        "CHAT__TLS",
        "CHAT__PATIENCE",
        "CHAT__SECRET",
        "CHAT__STATE",
        "CHAT__PEERS",
        "CHAT__PORTS",
        "CHAT__SHARE",
        "CHAT__QUOTAS",
        "CHAT__QUOTAS__A",
        "CHAT__ROOMS",
        "CHAT__ROOMS__MAX",
        "CHAT__ROOMS__NAME",
        "THRONG_ENV",
    ] {
        for empty in ["", " ", "\r\n", "\"\"", "''"] {
            assert_eq!(load(&[(name, empty)]).unwrap(), plain, "{name}={empty:?}");
        }
    }
    let all = ["CHAT__HOST", "CHAT__PORT", "CHAT__SECRET", "CHAT__ROOMS__MAX"].map(|name| (name, ""));
    assert_eq!(load(&all).unwrap(), plain);
}

#[test]
fn an_empty_variable_hides_neither_another_variable_nor_what_the_program_set() {
    assert_eq!(load(&[("PORT", "80"), ("CHAT__PORT", "")]).unwrap().port, 80);
    let hooked = Sources::of("chat").text("a.toml", FILE).environment([("CORES", ""), ("CHAT__PORT", "")]);
    let settings: Settings = hooked
        .hook(|overrides| {
            assert_eq!(overrides.variable("CORES"), None);
            overrides.set("port", "81");
            Ok(())
        })
        .load()
        .unwrap();
    assert_eq!(settings.port, 81);
}

#[test]
fn an_empty_variable_is_reported_where_a_value_is_needed() {
    #[derive(Debug, Deserialize)]
    #[allow(dead_code, reason = "it is only read into")]
    struct Required {
        port: u16,
        name: String,
        path: PathBuf,
        tls: bool,
        patience: Duration,
        host: IpAddr,
        list: Vec<u8>,
    }
    let names =
        ["HOST", "LIST", "NAME", "PATH", "PATIENCE", "PORT", "TLS"].map(|name| format!("CHAT__{name}"));
    let sources = || Sources::of("chat").environment(names.clone().map(|name| (name, "")));
    let error = sources().load::<Required>().unwrap_err();
    let expected: Vec<_> = ["host", "name", "path", "patience", "port", "tls"]
        .map(|key| format!("CHAT__{}: `{key}` is empty", key.to_uppercase()))
        .into();
    let reported: Vec<_> = error.mistakes().iter().map(ToString::to_string).collect();
    assert_eq!(reported, expected, "a list without elements is one");
}

#[test]
fn quotes_and_whitespace_around_a_value_are_removed() {
    let values = [
        ("CHAT__HOST", "::1"),
        ("CHAT__PORT", "80"),
        ("CHAT__TLS", "true"),
        ("CHAT__PATIENCE", "300ms"),
        ("CHAT__SECRET", "s3cr3t \\ 'x"),
        ("CHAT__STATE", "/var/lib/a b"),
        ("CHAT__PEERS", "a, b"),
        ("CHAT__PORTS", "1,2"),
        ("CHAT__SHARE", "0.5"),
        ("CHAT__QUOTAS", "{ a = 1 }"),
        ("CHAT__ROOMS__MAX", "7"),
        ("CHAT__ROOMS__NAME", "a hall"),
    ];
    let clean = load(&values).unwrap();
    assert_eq!(clean.secret, Some(Secret::new("s3cr3t \\ 'x")));
    let ways: [fn(&str) -> String; 8] = [
        |value| format!("\"{value}\""),
        |value| format!("{value}\r"),
        |value| format!("{value}\n"),
        |value| format!("\"{value}\"\r\n"),
        |value| format!(" {value}\t"),
        |value| format!("“{value}”"),
        |value| format!("\u{feff}{value}\u{a0}"),
        |value| if value.contains('\'') { value.to_owned() } else { format!("'{value}'") },
    ];
    for way in ways {
        let written = values.map(|(name, value)| (name, way(value)));
        let settings = load(&written.each_ref().map(|(name, value)| (*name, &**value)));
        assert_eq!(settings.as_ref(), Ok(&clean), "{written:?}");
    }
}

#[test]
fn lists_may_be_written_with_quotes_brackets_and_blanks() {
    for written in [
        "a,b",
        " a , b ,",
        "\"a\",\"b\"",
        "'a', 'b'",
        "[a, b]",
        "[\"a\",\"b\"]",
        "\"[\"a\", \"b\"]\"",
        r#""[\"a\",\"b\"]""#,
    ] {
        assert_eq!(load(&[("CHAT__PEERS", written)]).unwrap().peers, ["a", "b"], "{written}");
    }
    for written in ["1,2", "[1, 2]", "\"1\",\"2\"", "1, 2,", "'1','2'\r"] {
        assert_eq!(load(&[("CHAT__PORTS", written)]).unwrap().ports, [1, 2], "{written}");
    }
    let addresses = "[::1]:4000,[::2]:4000";
    assert_eq!(load(&[("CHAT__PEERS", addresses)]).unwrap().peers, ["[::1]:4000", "[::2]:4000"]);
}

#[test]
fn booleans_and_numbers_accept_common_spellings() {
    for (written, expected) in [("True", true), ("yes", true), ("on", true), ("1", true), ("TRUE", true)]
        .into_iter()
        .chain([("False", false), ("no", false), ("OFF", false), ("0", false), ("n", false)])
    {
        assert_eq!(load(&[("CHAT__TLS", written)]).unwrap().tls, expected, "{written}");
    }
    assert_eq!(load(&[("CHAT__ROOMS__MAX", "1_000")]).unwrap().rooms.max, 1_000);
    let expected = "CHAT__PORT: `port`: expected a number from 0 to 65535, found ";
    for (written, found) in [
        ("80MB", "a number with a unit"),
        ("80.5", "a number with a fraction"),
        ("1,000", "a number with other characters in it; write 1000 or 1_000"),
        ("\"80", "text with a quotation mark"),
        ("99999999999999999999", "a number out of range"),
        ("999999999999999999999999999999999999999", "a number out of range"),
        ("eighty", "text"),
    ] {
        assert_eq!(error_text(&[("CHAT__PORT", written)]), format!("{expected}{found}"));
    }
    assert_eq!(error_text(&[("CHAT__TLS", "maybe")]), "CHAT__TLS: `tls`: expected true or false, found text");
}

#[test]
fn a_variable_in_another_case_is_read_and_one_in_capitals_overrides_it() {
    assert_eq!(load(&[("chat__port", "80")]).unwrap().port, 80);
    assert_eq!(load(&[("Chat__Rooms__Max", "8")]).unwrap().rooms.max, 8);
    assert_eq!(load(&[("chat__port", "80"), ("CHAT__PORT", "81")]).unwrap().port, 81);
    assert_eq!(load(&[("\u{feff}CHAT__PORT", "82")]).unwrap().port, 82);
}

#[test]
fn a_section_in_one_variable_keeps_its_keys_when_another_sets_one_more() {
    let settings = load(&[("CHAT__QUOTAS", "{ a = 1, b = 2 }"), ("CHAT__QUOTAS__C", "3")]).unwrap();
    assert_eq!(
        settings.quotas.into_iter().collect::<Vec<_>>(),
        [("a".into(), 1), ("b".into(), 2), ("c".into(), 3)]
    );
}

#[test]
fn the_mode_is_read_like_every_variable() {
    for mode in ["prod\r", "\"prod\"", " prod ", "PROD"] {
        let sources = Sources::of("chat").text("a.toml", FILE).environment([("THRONG_ENV", mode)]);
        let hooked =
            sources.hook(|overrides| (overrides.mode() == "prod").then_some(()).ok_or("another".into()));
        assert!(hooked.load::<Settings>().is_ok(), "{mode:?}");
    }
}
