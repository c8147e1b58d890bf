use std::{collections::BTreeMap, fmt::Debug};

use proptest::prelude::*;
use serde::Deserialize;

use super::*;
use crate::{Form, Validate};

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct Note {
    text: String,
}

impl Validate for Note {}

fn push<E: DeserializeOwned>(name: &str, value: &str) -> Result<E, EventError> {
    assert!(!name.starts_with('['), "the client would take {name} for commands");
    decode(name, serde_json::from_str(value).unwrap())
}

fn assert_exact<E: Clone + Debug + PartialEq + Serialize + DeserializeOwned>(event: E) {
    assert_eq!(push(&binding::<E, ()>(event.clone()), r#"{"value":""}"#), Ok(event));
}

macro_rules! representation {
    ($test:ident, $($attribute:tt)*) => {
        #[test]
        fn $test() {
            #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
            #[serde($($attribute)*)]
            enum Event {
                Close,
                Accept { order: u64 },
                Edit { id: u64, form: Form<Note> },
                Save(Form<Note>),
            }

            assert_exact(Event::Close);
            assert_exact(Event::Accept { order: u64::MAX });
            let form = Form::parse("text=a");
            let save = binding::<Event, _>(Event::Save);
            assert_eq!(push(&save, r#""text=a""#), Ok(Event::Save(form.clone())));
            let edit = binding::<Event, _>(|form| Event::Edit { id: u64::MAX, form });
            assert_eq!(push(&edit, r#""text=a""#), Ok(Event::Edit { id: u64::MAX, form }));
        }
    };
}

representation!(lv9_externally_tagged_events_stay_exact, rename_all = "kebab-case");
representation!(lv9_internally_tagged_events_stay_exact, tag = "type");
representation!(lv9_adjacently_tagged_events_stay_exact, tag = "type", content = "content");
representation!(lv9_untagged_events_stay_exact, untagged);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Event {
    Close,
    Moved { x: u64 },
    Key(Input),
    Save(Form<Note>),
}

#[test]
fn lv9_text_that_resembles_a_placeholder_or_commands_stays_text() {
    for text in [r#"{"$value":null}"#, r#","$value"#, r#"[["hide",{}]]"#, "=1", "", "null", "a\nb"] {
        assert_exact(text.to_owned());
        assert_exact(BTreeMap::from([(text.to_owned(), ())]));
    }
}

#[test]
fn lv9_a_key_event_brings_its_key_and_value() {
    let name = binding::<Event, _>(Event::Key);
    let event = |key: &str, value: &str| Event::Key(Input { key: key.into(), value: value.into() });
    assert_eq!(push(&name, r#"{"key":"Enter","value":"a"}"#), Ok(event("Enter", "a")));
    assert_eq!(push(&name, r#"{"value":3}"#), Ok(event("", "3")));
    assert_eq!(push("Key", "{}"), Ok(event("", "")));
    assert_exact(event("a", "b"));
    assert_eq!(format!("{:?}", event("a", "b")), "Key(Input { .. })");
}

#[test]
fn lv9_a_push_that_does_not_decode_is_refused() {
    for (name, value) in [("Open", "{}"), ("Moved", r#"{"x":-1}"#), ("Save", "7"), ("Save", "{}")] {
        assert_eq!(push::<Event>(name, value), Err(EventError::Unknown), "{name} {value}");
    }
    let deep = format!(r#"{{"Key":{}"#, r#"{"$value":"#.repeat(100_000));
    for name in ["", "=", "{", r#"Close""#, &deep] {
        assert_eq!(push::<Event>(name, "{}"), Err(EventError::Malformed));
    }
}

#[test]
fn lv16_a_hook_names_a_variant_and_sends_its_content() {
    assert_eq!(binding::<Event, _>(Event::Close), "Close");
    assert_eq!(push("Close", "{}"), Ok(Event::Close));
    assert_eq!(push("Moved", r#"{"x":3}"#), Ok(Event::Moved { x: 3 }));
    assert_eq!(push("Save", r#""text=a""#), Ok(Event::Save(Form::parse("text=a"))));
}

proptest! {
    #[test]
    fn lv9_values_stay_exact(text in any::<String>(), whole in any::<u128>(), float in -1e300..1e300) {
        assert_exact(text.clone());
        assert_exact::<(String, u128, f64)>((text, whole, float));
    }
}
