//! Format version 1. Programs commit such files, so neither the fixtures nor their types may change.

use std::{collections::BTreeMap, ffi::CString, net::IpAddr, num::NonZeroI32, time::SystemTime};

use serde_json::{Value, json, value::RawValue};
use throng_schema::{Description, ItemKind, Part, Role, Samples, TracedType, Versions};

use crate::support::*;

types! {
    #[derive(Default)]
    struct Order {
        #[serde(alias = "number")] id: u64,
        #[serde(default, skip_serializing_if = "Vec::is_empty")] stages: Vec<Stage>,
        #[serde(rename = "größe \"x\"")] size: Option<f32>,
        #[serde(skip_deserializing)] total: u8,
        payments: BTreeMap<String, Payment>,
    }
    enum Stage {
        #[serde(alias = "New")] Open,
        Paid { at: SystemTime },
        Split(Box<Stage>, #[serde(default)] u8),
        #[serde(skip_serializing)] Legacy(Id),
        #[serde(other)] Unknown,
    }
    struct Id(u32);
    struct Marker;
    enum Currency { Euro, Yen }
    #[serde(tag = "kind")] enum Payment { Card { currency: Currency, details: Value }, Cash }
    #[serde(untagged)] enum Extras { Number(u8) }
    #[serde(deny_unknown_fields)]
    struct Scalars {
        integers: (u8, u16, u32, u64, u128, i8, i16, i32, i64, i128),
        others: (bool, char, f64, (), Marker, CString, Value, Box<RawValue>),
        validated: (IpAddr, NonZeroI32),
    }
}

fn every_construct() -> Description {
    types! { struct Id(String); }
    let mut all = versioned::<Order>(2, 3, |version| version == 1 || reads::<Vec<Order>>(version));
    all.items[0].parts = vec![
        Part::of::<Id>(Role::Key, ""),
        Part::of::<Scalars>(Role::Arguments, "shop.pay"),
        Part::of::<Result<u8, String>>(Role::Reply, "shop.pay"),
    ];
    all.items.extend(program(ItemKind::Aggregate, "account", [Part::of::<i64>(Role::Snapshot, "1")]).items);
    let traced = TracedType::of::<Currency>();
    all.items[1].versions =
        Some(Versions { role: Role::Event, traced, current: 1, max: 1, convert: |_| false });
    all.items.extend(program(ItemKind::Projector, "totals", []).items);
    all.items
        .extend(program(ItemKind::Other, "price broadcast", [Part::of::<Extras>(Role::Value, "")]).items);
    all.items.extend(value::<u32>().items);
    let details = json!([null, true, -1, 0.5, 1e21, "a\nb"]);
    all.samples = vec![
        Samples::of([Payment::Cash, Payment::Card { currency: Currency::Euro, details }]),
        Samples::of([(c"ab".to_owned(), BTreeMap::from([(1, f64::NAN), (2, f64::NEG_INFINITY)]))]),
        Samples::unchecked::<Extras>(),
    ];
    all
}

#[test]
fn u52_a_file_of_format_1_is_read_and_written_unchanged() {
    let fixture = include_str!("version-1.lock").replace("\r\n", "\n");
    assert_eq!(without_behavior(&record(&fixture, &every_construct(), Unchanged)), fixture);
}

#[test]
fn u52_a_file_with_behavior_1_is_read_and_written_unchanged() {
    let fixture = include_str!("behavior-1.lock").replace("\r\n", "\n");
    assert_eq!(record(&fixture, &every_construct(), Unchanged), fixture);
}
