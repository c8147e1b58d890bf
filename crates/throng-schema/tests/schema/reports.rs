//! Accepting single changes, and what the test says that it cannot see.

use throng_schema::{Description, Samples, SchemaError, compare};

use crate::support::*;

fn blind_spots(program: &Description) -> String {
    compare(program, None).unwrap().blind_spots().join("\n")
}

#[test]
fn u52_one_change_is_accepted_alone() {
    let locked = lock(&value::<(u8, bool)>());
    let new = value::<(u16, String)>();
    let mut changes = compare(&new, Some(&locked)).unwrap();
    let report = changes.to_string();
    let ids =
        Vec::from_iter(report.lines().filter_map(|line| Some(line.strip_prefix("  id:")?.trim().to_owned())));
    assert_eq!(changes.accept(&["x".into()], &locked), Err(SchemaError::UnknownChange("x".into())));

    let partial = changes.accept(&ids[..1], &locked).unwrap();
    record(&partial, &new, Unsafe("accepted: item 0"));
    record(&partial, &value::<(u16, bool)>(), Safe("accepted: item 0"));
    record(&partial, &value::<(u32, bool)>(), Unsafe("from u8 to u32"));
    assert_eq!(compare(&new, Some(&partial)).unwrap().accept(&ids[1..], &partial).unwrap(), lock(&new));
}

#[test]
fn u53_variants_and_fields_that_no_sample_shows_are_named() {
    types! {
        enum Currency { Euro, Yen }
        #[serde(tag = "kind")]
        enum Payment { #[serde(alias = "Visa")] Card { currency: Currency, tags: Vec<u8> }, Cash }
    }
    let card = |tags| Payment::Card { currency: Currency::Euro, tags };
    let text = blind_spots(&sampled([card(vec![])]));
    assert!(text.contains("variant `Cash`") && text.contains("contents of `tags`"), "{text}");
    assert_eq!(blind_spots(&sampled([card(vec![]), card(vec![1]), Payment::Cash])), "");
}

#[test]
fn u53_conversions_and_items_of_one_type_are_named_until_they_have_a_sample() {
    types! {
        enum Event { Moved(u8, u8), Waited { #[serde(deserialize_with = "u8::deserialize")] time: u8 } }
    }
    let mut program = value::<Event>();
    let text = blind_spots(&program);
    assert!(text.contains("at Moved; add a sample of Event") && text.contains("at Waited.time"), "{text}");
    program.samples.push(Samples::of([Event::Moved(1, 2), Event::Waited { time: 3 }]));
    assert_eq!(blind_spots(&program), "");
}

#[test]
fn u52_a_file_of_another_release_passes_and_asks_for_an_update() {
    let locked = lock(&value::<u8>());
    for text in [without_behavior(&locked), locked.replace("behavior 1", "behavior 2\n#: anything")] {
        let changes = compare(&value::<u8>(), Some(&text)).unwrap();
        assert!(changes.is_unchanged() && changes.blind_spots()[0].contains("THRONG_SCHEMA=update"));
    }
}
