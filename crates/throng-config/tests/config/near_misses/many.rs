//! Settings of thousands of entries.

use std::{collections::BTreeMap, fmt::Write};

use serde::Deserialize;
use throng_config::Sources;

#[derive(Debug, Deserialize)]
struct Settings {
    quotas: BTreeMap<String, u32>,
}

const MANY: usize = 3_000;

fn variables(value: impl Fn(usize) -> String) -> impl Iterator<Item = (String, String)> {
    (0..MANY).map(move |n| (format!("CHAT__QUOTAS__KEY_{n}"), value(n)))
}

#[test]
fn each_of_thousands_of_entries_may_have_a_variable() {
    let mut text = String::from("[quotas]\n");
    (0..MANY).for_each(|n| writeln!(text, "Key-{n} = 1").unwrap());
    let sources = Sources::of("chat").text("a.toml", text).environment(variables(|n| n.to_string()));
    let settings: Settings = sources.load().unwrap();
    assert_eq!(settings.quotas.len(), MANY, "each variable means the key that is there");
    assert_eq!(settings.quotas.get("Key-77"), Some(&77));
}

#[test]
fn the_report_is_truncated_after_a_hundred_mistakes() {
    let count = |sources: Sources| {
        let error = sources.load::<Settings>().unwrap_err();
        let reported = error.to_string();
        assert!(reported.starts_with("more than 100 mistakes in the settings:\n"), "{reported}");
        assert!(reported.ends_with("\n  and more"), "{reported}");
        assert_eq!(reported.lines().count(), 102);
        error.mistakes().len()
    };
    assert_eq!(count(Sources::of("chat").environment(variables(|_| "many".into()))), 100);

    let wrong = (0..MANY).fold(String::from("[quotas]\n"), |text, n| text + &format!("key{n} = 'x'\n"));
    assert_eq!(count(Sources::of("chat").environment([("", ""); 0]).text("a.toml", wrong)), 100);

    let unknown = (0..MANY).map(|n| (format!("CHAT__KEY_{n}"), "1"));
    assert_eq!(count(Sources::of("chat").environment(unknown)), 100);

    let no_toml = (0..MANY).fold(String::new(), |text, n| text + &format!("key{n}: 1\n"));
    assert_eq!(count(Sources::of("chat").environment([("", ""); 0]).text("a.toml", no_toml)), 100);
}

#[test]
fn a_hundred_mistakes_are_all_reported() {
    let wrong = (0..100).map(|n| (format!("CHAT__QUOTAS__KEY_{n}"), "many"));
    let error = Sources::of("chat").environment(wrong).load::<Settings>().unwrap_err();
    assert_eq!(error.mistakes().len(), 100);
    assert!(!error.to_string().contains("more"), "{error}");
}
