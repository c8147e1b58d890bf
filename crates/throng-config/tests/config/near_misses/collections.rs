//! Lists and sections in variables: numbered elements, and JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, de::DeserializeOwned};
use throng_config::{ConfigError, Sources};

#[derive(Debug, Default, Deserialize, PartialEq)]
#[serde(default)]
struct Settings {
    hosts: Vec<String>,
    ports: Vec<u16>,
    pair: Option<(String, u16)>,
    peers: Vec<Peer>,
    m: BTreeMap<String, String>,
    codes: BTreeMap<u16, String>,
    peer: Option<Peer>,
    store: Option<Store>,
}

#[derive(Debug, Deserialize, PartialEq)]
struct Peer {
    host: String,
    port: Option<u16>,
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(rename_all = "snake_case")]
enum Store {
    File { path: String },
}

#[derive(Debug, Deserialize)]
struct Flattened {
    #[serde(flatten)]
    settings: Settings,
}

fn load<T: DeserializeOwned>(file: &str, variables: &[(&str, &str)]) -> Result<T, ConfigError> {
    Sources::of("shop").text("a.toml", file).environment(variables.iter().copied()).load()
}

/// Checks that a file with these variables means the same as another file alone, also for flattened settings.
#[track_caller]
fn is_read_as(file: &str, variables: &[(&str, &str)], meant: &str) {
    let meant: Settings = load(meant, &[]).unwrap();
    assert_eq!(load::<Settings>(file, variables).unwrap(), meant);
    assert_eq!(load::<Flattened>(file, variables).unwrap().settings, meant);
}

#[test]
fn l5_numbered_variables_are_the_elements_of_a_list() {
    is_read_as("", &[("SHOP__HOSTS__0", "a")], "hosts = ['a']");
    is_read_as("", &[("SHOP__HOSTS__0", "a,b"), ("SHOP__HOSTS__1", "007")], "hosts = ['a,b', '007']");
    is_read_as("", &[("SHOP__HOSTS__0", "a"), ("SHOP__HOSTS__1", "")], "hosts = ['a']");
    is_read_as("", &[("SHOP__PAIR__0", "a"), ("SHOP__PAIR__1", "80")], "pair = ['a', 80]");
    let peers = [("SHOP__PEERS__0__HOST", "a"), ("SHOP__PEERS__1__HOST", "b"), ("SHOP__PEERS__1__PORT", "1")];
    is_read_as("", &peers, "peers = [{ host = 'a' }, { host = 'b', port = 1 }]");

    let twelve = (0..12).map(|index| (format!("SHOP__PORTS__{index}"), index.to_string()));
    let settings: Settings = Sources::of("shop").environment(twelve).load().unwrap();
    assert_eq!(settings.ports, (0..12).collect::<Vec<_>>());
    let settings: Settings = load("", &[("SHOP__CODES__0", "fine")]).unwrap();
    assert_eq!(settings.codes[&0], "fine", "a map keeps its numbers as keys");
}

#[test]
fn l5_a_numbered_variable_overrides_or_adds_one_element() {
    let file = "hosts = ['x', 'y']";
    is_read_as(file, &[("SHOP__HOSTS__0", "a")], "hosts = ['a', 'y']");
    is_read_as(file, &[("SHOP__HOSTS__2", "a")], "hosts = ['x', 'y', 'a']");
    is_read_as(file, &[("SHOP__HOSTS__0", "")], file);
    is_read_as(file, &[("SHOP__HOSTS", "a,b,c"), ("SHOP__HOSTS__1", "d")], "hosts = ['a', 'd', 'c']");
    let peers = "peers = [{ host = 'x' }]";
    is_read_as(peers, &[("SHOP__PEERS__0__PORT", "1")], "peers = [{ host = 'x', port = 1 }]");
}

#[test]
fn l5_json_is_read_as_lists_and_sections() {
    is_read_as("", &[("SHOP__M", r#"{"a":"b"}"#)], "m = { a = 'b' }");
    is_read_as("", &[("SHOP__M", "{\n \"a\": \"\\/\\ud83d\\ude00\"\n}")], "m = { a = '/😀' }");
    is_read_as("", &[("SHOP__M", r#"{"a":"b"}"#), ("SHOP__M__C", "d")], "m = { a = 'b', c = 'd' }");
    is_read_as("", &[("SHOP__PEER", r#"{"host":"a","port":null}"#)], "peer = { host = 'a' }");
    is_read_as("", &[("SHOP__PEERS", r#"[{"host":"a","port":1}]"#)], "peers = [{ host = 'a', port = 1 }]");
    let store: Settings = load("", &[("SHOP__STORE", r#"{"file":{"path":"a"}}"#)]).unwrap();
    assert_eq!(store.store, Some(Store::File { path: "a".into() }));
}

#[test]
fn l5_an_invalid_list_or_section_is_reported_with_a_hint() {
    for (name, value, words) in [
        ("SHOP__HOSTS__1", "a", "SHOP__HOSTS__1: `hosts`: element 0 is missing; number the elements from 0"),
        ("SHOP__HOSTS__FIRST", "a", "expected a list, found a section; write a,b or number the variables"),
        ("SHOP__HOSTS__00", "a", "write a,b or number the variables"),
        ("SHOP__PORTS__0", "a", "SHOP__PORTS__0: `ports[0]`: expected a number from 0 to 65535, found text"),
        ("SHOP__M", "a=b,c=d", r#"expected a section, found text; write {"key": "value"}"#),
        ("SHOP__M", "{a:b}", r#"expected a section, found text; write {"key": "value"}"#),
    ] {
        let reported = load::<Settings>("", &[(name, value)]).unwrap_err().to_string();
        assert!(reported.contains(words) && !reported.contains('\n'), "{name}={value}: {reported}");
    }
}
