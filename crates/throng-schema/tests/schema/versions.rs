//! The versions of states and events, and their conversions.

use std::collections::BTreeMap;

use throng_schema::{Description, ItemKind, Role, compare};

use crate::support::*;

type List = Vec<String>;
type Counts = BTreeMap<String, u32>;

fn events(mut program: Description) -> Description {
    program.items[0].kind = ItemKind::Aggregate;
    program.items[0].versions.as_mut().unwrap().role = Role::Event;
    program
}

#[test]
fn u52_a_state_or_an_event_changes_in_two_safe_steps() {
    let states: fn(Description) -> Description = |program| program;
    for (of, maximum, conversion) in
        [(states, "`VERSION_MAX`", "`migrate` has to"), (events, "`EVENT_SCHEMA_MAX`", "`upcast` has to")]
    {
        let first = lock(&of(state::<List>()));
        let last = of(versioned::<Counts>(2, 2, reads::<List>));
        record(&first, &of(state::<Counts>()), Unsafe(maximum));
        record(&first, &last, Unsafe(maximum));
        let prepared = record(&first, &of(versioned::<List>(1, 2, reads::<Counts>)), Safe("reads version 2"));
        record(&prepared, &last, Safe("now writes version 2"));
        record(&prepared, &of(versioned::<Counts>(2, 2, reads::<Counts>)), Unsafe(conversion));
        record(&prepared, &of(versioned::<u8>(2, 2, reads::<List>)), Unsafe("old nodes cannot read"));
    }
}

#[test]
fn u52_a_conversion_has_to_read_all_values_of_its_version() {
    let locked = lock(&versioned::<List>(2, 2, reads::<Option<u16>>));
    let check = |convert, verdict| record(&locked, &versioned::<List>(2, 2, convert), verdict);
    check(reads::<Option<u32>>, Safe("from u16 to u32"));
    check(reads::<Option<u8>>, Unsafe("from u16 to u8"));
    check(|_| true, Unsafe("to ignored"));
    check(|_| false, Unsafe("version 1 is no longer read"));
    check(|_| panic!("unknown version"), Unsafe("version 1 is no longer read"));
    check(|version| reads::<Option<u16>>(version) || reads::<bool>(version), Unchanged);
}

#[test]
fn u52_raising_the_version_reports_no_change_of_the_kept_types() {
    types! {
        enum Stage { #[serde(alias = "New")] Open }
        #[derive(Default)] struct Old { stage: Option<Stage> }
        #[derive(Default)] struct New { note: Option<u8> }
    }
    let locked = lock(&versioned::<Old>(1, 2, reads::<New>));
    let changes = compare(&versioned::<New>(2, 2, reads::<Old>), Some(&locked)).unwrap();
    let note = "  note:   Older states are decoded as they are, unless `migrate` converts them.";
    assert_eq!(changes.to_string(), format!("safe: durable \"orders\" now writes version 2\n{note}\n\n"));
}

#[test]
fn u52_versions_may_be_dates() {
    let old = versioned::<List>(20_260_101, 20_270_101, reads::<Counts>);
    let new = versioned::<Counts>(20_270_101, 20_270_101, reads::<List>);
    assert_change(&old, &new, Safe("now writes version 20270101"));
}
