//! The error of a type may quote a part of the value that it refuses.

use serde::{Deserialize, Deserializer, de::Error};
use throng_config::Sources;

/// Fails with the message of the test.
#[derive(Debug)]
struct Leaky;

fn leaky_message(text: &str) -> String {
    let (user, rest) = text.split_once("://").unwrap_or(("", text)).1.split_once(':').unwrap_or(("", text));
    let password = rest.split('@').next().unwrap_or_default();
    let decoded = password.replace("%21", "!");
    let first: String = text.chars().take(6).collect();
    format!(
        "{first} is no beginning, {password:?} is no password, `{user}` no user; {} is no word, \
         '{}' no character, decoded it is {user}:{decoded}@db",
        password.to_uppercase(),
        password.chars().next().unwrap_or_default(),
    )
}

impl<'de> Deserialize<'de> for Leaky {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Err(D::Error::custom(leaky_message(&String::deserialize(deserializer)?)))
    }
}

#[derive(Debug, Deserialize)]
#[allow(dead_code, reason = "it is only read into")]
struct Settings {
    url: Leaky,
}

#[test]
fn no_part_of_a_secret_is_reported() {
    for (url, secrets) in [
        ("postgres://ada:hunter2%21@db/chat", &["postg", "ada", "hunter", "HUNTER", "'h'", "2!"][..]),
        ("redis://ada:pw@db", &["ada", "pw", "PW", "'p'"]),
        ("hunter2-correct-horse", &["hunter", "HUNTER", "correct", "horse"]),
    ] {
        let in_file = Sources::of("chat").environment([("", ""); 0]).text("a.toml", format!("url = '{url}'"));
        for sources in [in_file, Sources::of("chat").environment([("CHAT__URL", url)])] {
            let reported = sources.load::<Settings>().unwrap_err().to_string();
            for secret in secrets {
                assert!(!reported.contains(secret), "{secret} in {reported}");
            }
            assert!(reported.contains("is no password"), "the type's own words stay: {reported}");
        }
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Typed {
    port: u16,
    ports: Vec<u16>,
    weights: std::collections::BTreeMap<String, u16>,
    limits: std::collections::BTreeMap<u16, u16>,
    checked: Checked,
}

/// Refuses a list, and quotes it.
#[derive(Debug, Default)]
struct Checked;

impl<'de> Deserialize<'de> for Checked {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Err(D::Error::custom(format!("{:?} is refused", Vec::<String>::deserialize(deserializer)?)))
    }
}

#[test]
fn the_password_of_a_url_is_not_reported_wherever_the_url_stands() {
    for url in ["postgres://ann:hunter2@db/shop", "redis://:hun#t/er2@db", "postgres://db?password=hunter2"] {
        let with = |name: &str, value: &str| Sources::of("shop").environment([(name, value)]);
        let in_file = |text: String| with("", "").text("a.toml", text);
        let cases = [
            with("DATABASE_URL", url).variable("DATABASE_URL", "port"),
            with("SHOP__PORTS", url),
            with("SHOP__WEIGHTS", &format!(r#"{{ "{url}" = "heavy" }}"#)),
            with("SHOP__LIMITS", &format!(r#"{{ "{url}" = 1 }}"#)),
            in_file(format!("'{url}' = 1")),
            in_file(format!("port = {url}")),
            in_file(url.to_owned()),
            with("SHOP__CHECKED__1", "a").text("a.toml", "checked = ['hunter2']"),
            with("", "").file(url),
            with("DATABASE_URL", url)
                .hook(|set| Err(format!("{} is no database", set.variable("DATABASE_URL").unwrap()))),
            with("API_KEY", "hunter2")
                .hook(|set| Err(format!("{} is short", set.variable("API_KEY").unwrap()))),
            with("API_KEY", "hunter2").hook(|set| Err(format!("{set:?}"))),
        ];
        for sources in cases {
            let error = sources.load::<Typed>().unwrap_err();
            let reported = format!("{error} {:?}", error.mistakes());
            assert!(!reported.contains("hun") && !reported.contains("er2"), "{reported}");
        }
    }
}
