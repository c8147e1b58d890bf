//! The verdicts for names, methods and snapshots.

use throng_schema::{Description, ItemKind, Part, Role};

use crate::support::*;

types! {
    struct Base { id: u8 }
    struct Larger { id: u8, note: Option<String> }
}

fn methods<Arguments: Serde, Reply: Serde>(names: &[&str]) -> Description {
    let parts =
        |name: &&str| [Part::of::<Arguments>(Role::Arguments, name), Part::of::<Reply>(Role::Reply, name)];
    program(ItemKind::Durable, "orders", Vec::from_iter(names.iter().flat_map(parts)))
}

#[test]
fn u52_a_name_may_be_added_but_not_changed() {
    for (kind, risk) in [
        (ItemKind::Durable, "its data stays under the old name"),
        (ItemKind::Aggregate, "its data stays under the old name"),
        (ItemKind::Table, "its data stays under the old name"),
        (ItemKind::Projector, "handles all events again"),
        (ItemKind::Other, "old nodes may still send it"),
    ] {
        let old = program(kind, "old", []);
        let mut new = program(kind, "new", []);
        assert_change(&old, &new, Unsafe(risk));
        new.items.extend(program(kind, "old", []).items);
        assert_change(&old, &new, Safe("\"new\" was added"));
    }
}

#[test]
fn u52_a_method_may_only_gain_an_optional_argument() {
    for (new, verdict) in [
        (methods::<Larger, u8>(&["pay"]), Safe("arguments of `pay`")),
        (methods::<Base, u8>(&["pay", "ship"]), Safe("call it from the next deploy on")),
        (methods::<Base, u8>(&[]), Unsafe("the method `pay` was removed")),
        (methods::<bool, u8>(&["pay"]), Unsafe("Deploy a new method")),
        (methods::<Base, bool>(&["pay"]), Unsafe("Deploy a new method")),
    ] {
        assert_change(&methods::<Base, u8>(&["pay"]), &new, verdict);
    }
}

#[test]
fn u52_another_type_of_a_table_or_a_broadcast_needs_a_new_name() {
    for kind in [ItemKind::Table, ItemKind::Other] {
        let old = program(kind, "price", [Part::of::<u8>(Role::Value, "")]);
        let new = program(kind, "price", [Part::of::<String>(Role::Value, "")]);
        assert_change(&old, &new, Unsafe("under a new name, and write both"));
    }
}

#[test]
fn u52_a_changed_aggregate_needs_a_new_snapshot_schema() {
    fn snapshot<T: Serde>(schema: &str) -> Description {
        program(ItemKind::Aggregate, "account", [Part::of::<T>(Role::Snapshot, schema)])
    }
    assert_change(&snapshot::<Base>("1"), &snapshot::<Larger>("1"), Unsafe("Raise `SNAPSHOT_SCHEMA`"));
    assert_change(&snapshot::<Base>("1"), &snapshot::<Larger>("2"), Safe("ignores its earlier snapshots"));
}

#[test]
fn u52_two_types_with_one_name_are_both_locked() {
    fn twice<T: Serde>() -> Description {
        let mut program = value::<u8>();
        program.items.extend(value::<T>().items);
        program
    }
    verdicts! { twice: bool => String: Unsafe("from bool to string"); }
    assert_eq!(lock(&twice::<u8>()), lock(&value::<u8>()));
}
