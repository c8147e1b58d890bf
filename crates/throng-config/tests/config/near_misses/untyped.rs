//! Types for which serde requests values without a type: flattened, tagged and untagged ones.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use serde::{Deserialize, de::DeserializeOwned};
use throng_config::Sources;

#[derive(Debug, Deserialize, PartialEq)]
struct Common {
    host: IpAddr,
    port: u16,
    pin: Option<String>,
    tls: Option<bool>,
    share: Option<f64>,
    patience: Option<Duration>,
    peers: Option<Vec<u16>>,
    #[serde(rename = "max-count")]
    max_count: Option<u32>,
}

#[derive(Debug, Deserialize, PartialEq)]
struct Flat {
    #[serde(flatten)]
    common: Common,
    name: String,
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(tag = "kind", rename_all = "lowercase")]
enum Store {
    Memory { size: u32 },
    File { path: String, size: u32, every: Duration },
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(untagged)]
enum Limit {
    Number(u32),
    Switch(bool),
    Pause(Duration),
    Text(String),
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(untagged)]
enum Place {
    Disk { path: String, size: u32 },
    Memory { size: u32 },
}

#[derive(Debug, Deserialize, PartialEq)]
struct Settings {
    store: Store,
}

#[derive(Debug, Deserialize, PartialEq)]
struct Limits {
    limit: Limit,
}

#[derive(Debug, Deserialize, PartialEq)]
struct Places {
    place: Place,
}

fn load<T: DeserializeOwned>(text: &str, variables: &[(&str, &str)]) -> Result<T, String> {
    let sources = Sources::of("chat").text("a.toml", text).environment(variables.iter().copied());
    sources.load().map_err(|error| error.to_string())
}

#[test]
fn flattened_settings_may_come_from_the_environment_alone() {
    let variables = [
        ("CHAT__HOST", "::1"),
        ("CHAT__PORT", "80"),
        ("CHAT__PIN", "0012"),
        ("CHAT__TLS", "yes"),
        ("CHAT__SHARE", "1"),
        ("CHAT__PATIENCE", "300ms"),
        ("CHAT__PEERS", "80,81"),
        ("CHAT__NAME", "80"),
    ];
    let flat: Flat = load("", &variables).unwrap();
    let common = flat.common;
    assert_eq!((common.port, common.pin.as_deref(), common.tls), (80, Some("0012"), Some(true)));
    assert_eq!((common.share, common.patience), (Some(1.0), Some(Duration::from_millis(300))));
    assert_eq!((common.peers, flat.name.as_str()), (Some(vec![80, 81]), "80"));

    // A text of digits that is equal to a number.
    let flat: Flat = load("host = '::'\nname = 'a'", &[("CHAT__PORT", "80"), ("CHAT__PIN", "80")]).unwrap();
    assert_eq!((flat.common.port, flat.common.pin.as_deref()), (80, Some("80")));
}

#[test]
fn flattened_settings_of_a_file_may_have_other_values_from_the_environment() {
    let text = "host = '::'\nport = 1\nname = 'a'\ntls = true\npatience = '5s'\nmax-count = 3";
    let variables =
        [("CHAT__PORT", "2"), ("CHAT__TLS", "0"), ("CHAT__PATIENCE", ""), ("CHAT__MAX_COUNT", "4")];
    let Flat { common, .. } = load(text, &variables).unwrap();
    assert_eq!((common.port, common.tls, common.max_count), (2, Some(false), Some(4)));
    assert_eq!(common.patience, Some(Duration::from_secs(5)));
}

#[test]
fn a_mistake_in_flattened_settings_is_reported_with_its_key_and_its_place() {
    let text = "name = 'a'\nhost = 'nowhere'\nport = 70000\ntls = 'hunter2'\npatience = 5";
    let reported = load::<Flat>(text, &[("CHAT__SHARE", "half"), ("CHAT__PEERS", "1,x")]).unwrap_err();
    assert_eq!(
        reported.lines().skip(1).map(str::trim).collect::<Vec<_>>(),
        [
            "a.toml:2: `host`: invalid IP address syntax",
            "a.toml:3: `port`: expected a number from 0 to 65535, found a number out of range",
            "a.toml:4: `tls`: expected true or false, found text",
            "a.toml:5: `patience`: expected a duration with a unit, such as 300ms, 5s or 1h30m, found a \
             whole number",
            "CHAT__PEERS: `peers[1]`: expected a number from 0 to 65535, found text",
            "CHAT__SHARE: `share`: expected a number, found text",
        ]
    );
    let reported = load::<Flat>("name = 'a'", &[("CHAT__PORT", ""), ("CHAT__HOST", "nowhere")]).unwrap_err();
    assert_eq!(
        reported.lines().skip(1).map(str::trim).collect::<Vec<_>>(),
        ["CHAT__HOST: `host`: invalid IP address syntax", "CHAT__PORT: `port` is empty"]
    );
    let reported = load::<Flat>("name = 'a'\nhost = '::'", &[]).unwrap_err();
    assert_eq!(reported, "`port` is missing; set it in a file or with the variable CHAT__PORT");
}

#[test]
fn a_tagged_section_is_read_like_any_other() {
    let file = |path: &str, size| Store::File { path: path.into(), size, every: Duration::from_secs(5) };
    let text = "[store]\nkind = 'file'\npath = 'a'\nsize = 1\nevery = '5s'";
    assert_eq!(load::<Settings>(text, &[]).unwrap().store, file("a", 1));
    let variables = [
        ("CHAT__STORE__KIND", "file"),
        ("CHAT__STORE__PATH", "12"),
        ("CHAT__STORE__SIZE", "12"),
        ("CHAT__STORE__EVERY", "5s"),
    ];
    assert_eq!(load::<Settings>("", &variables).unwrap().store, file("12", 12));
    assert_eq!(load::<Settings>(text, &[("CHAT__STORE__SIZE", "7")]).unwrap().store, file("a", 7));
    let settings = load::<Settings>("", &[("CHAT__STORE", "{ kind = 'memory', size = 3 }")]).unwrap();
    assert_eq!(settings.store, Store::Memory { size: 3 });
}

#[test]
fn a_mistake_in_a_tagged_section_is_reported_with_its_key_and_its_place() {
    let text = "[store]\nkind = 'file'\npath = 'a'\nsize = 'x'\nevery = 'soon'";
    assert_eq!(
        load::<Settings>(text, &[]).unwrap_err(),
        "2 mistakes in the settings:\n  \
         a.toml:4: `store.size`: expected a non-negative whole number, found text\n  \
         a.toml:5: `store.every`: expected a duration with a unit, such as 300ms, 5s or 1h30m, found text"
    );
    let reported = load::<Settings>("store = { kind = 'memory' }", &[]).unwrap_err();
    assert_eq!(reported, "`store.size` is missing; set it in a file or with the variable CHAT__STORE__SIZE");
    let reported =
        load::<Settings>("store = { kind = 'memory' }", &[("CHAT__STORE__SIZE", "many")]).unwrap_err();
    assert_eq!(reported, "CHAT__STORE__SIZE: `store.size`: expected a non-negative whole number, found text");
}

#[test]
fn an_untagged_type_takes_the_same_variant_as_from_a_file() {
    for (written, expected) in [
        ("5", Limit::Number(5)),
        ("true", Limit::Switch(true)),
        ("5s", Limit::Pause(Duration::from_secs(5))),
        ("none", Limit::Text("none".into())),
        ("0012", Limit::Number(12)),
    ] {
        assert_eq!(load::<Limits>("", &[("CHAT__LIMIT", written)]).unwrap().limit, expected, "{written}");
    }
    assert_eq!(load::<Limits>("limit = '5s'", &[]).unwrap().limit, Limit::Pause(Duration::from_secs(5)));
    assert_eq!(load::<Limits>("limit = '5'", &[]).unwrap().limit, Limit::Text("5".into()));

    let variables = [("CHAT__PLACE__PATH", "a"), ("CHAT__PLACE__SIZE", "5")];
    assert_eq!(load::<Places>("", &variables).unwrap().place, Place::Disk { path: "a".into(), size: 5 });
    let reported = load::<Places>("place = { path = 'a', size = 'x' }", &[]).unwrap_err();
    assert!(reported.starts_with("a.toml:1: `place"), "{reported}");
}

#[test]
fn flattened_maps_and_nested_sections_are_read_and_checked() {
    #[derive(Debug, Deserialize)]
    struct Open {
        #[serde(flatten)]
        quotas: BTreeMap<String, u32>,
    }
    let quotas = load::<Open>("a = 1", &[("CHAT__B", "2"), ("CHAT__C", "3")]).unwrap().quotas;
    assert_eq!(quotas.into_values().sum::<u32>(), 6);
    let reported = load::<Open>("a = 1", &[("CHAT__B", "two")]).unwrap_err();
    assert_eq!(reported, "CHAT__B: `b`: expected a non-negative whole number, found text");

    #[derive(Debug, Deserialize)]
    #[allow(dead_code, reason = "it is only read into")]
    struct Outer {
        #[serde(flatten)]
        inner: Inner,
    }
    #[derive(Debug, Deserialize)]
    #[allow(dead_code, reason = "it is only read into")]
    struct Inner {
        database: Database,
    }
    #[derive(Debug, Deserialize)]
    #[allow(dead_code, reason = "it is only read into")]
    struct Database {
        url: String,
        size: u16,
    }
    let reported = load::<Outer>("[database]\nsize = 5", &[]).unwrap_err();
    assert_eq!(
        reported,
        "`database.url` is missing; set it in a file or with the variable CHAT__DATABASE__URL"
    );
    let reported = load::<Outer>("[database]\nurl = 'a'", &[("CHAT__DATABASE__SIZE", "x")]).unwrap_err();
    assert_eq!(
        reported,
        "CHAT__DATABASE__SIZE: `database.size`: expected a number from 0 to 65535, found text"
    );
}

#[test]
fn equal_values_from_the_environment_may_be_of_different_types() {
    #[derive(Debug, Deserialize, PartialEq)]
    struct Flat {
        #[serde(flatten)]
        inner: Inner,
        #[serde(flatten)]
        rest: BTreeMap<String, String>,
    }
    #[derive(Debug, Deserialize, PartialEq)]
    struct Inner {
        a: bool,
        b: u64,
        c: String,
        d: bool,
        e: f64,
    }
    let variables = ["A", "B", "C", "D", "E", "F"].map(|key| (format!("CHAT__{key}"), "1"));
    let flat: Flat = Sources::of("chat").environment(variables).load().unwrap();
    let inner = Inner { a: true, b: 1, c: "1".into(), d: true, e: 1.0 };
    assert_eq!(flat, Flat { inner, rest: [("f".into(), "1".into())].into() });
}

#[test]
fn an_untagged_type_takes_as_text_what_only_looks_like_a_number() {
    #[derive(Debug, Deserialize, PartialEq)]
    #[serde(untagged)]
    enum Value {
        Number(u64),
        Text(String),
    }
    #[derive(Debug, Deserialize)]
    struct Settings {
        value: Value,
    }
    for text in ["1e5", "1.5", "-1"] {
        let settings: Settings = Sources::of("chat").environment([("CHAT__VALUE", text)]).load().unwrap();
        assert_eq!(settings.value, Value::Text(text.into()));
    }
}
