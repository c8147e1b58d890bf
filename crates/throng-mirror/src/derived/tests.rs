//! The SQL of derived tables (U121).

use serde::Deserialize;

use super::{Layout, Owner, TableDescription, enum_type};
use crate::schema::Schema;

/// The table `t`, whose key has these parts, with the text columns `a` and `b`.
fn layout(key_parts: usize, describe: impl FnOnce(&mut TableDescription)) -> Result<Layout, String> {
    let keys = vec![("id".to_owned(), vec!["TEXT".to_owned(); key_parts])];
    let mut description = TableDescription::default();
    description.column("a", "TEXT".into());
    description.column("b", "TEXT".into());
    describe(&mut description);
    Layout::new("t".into(), &Owner { name: "t".into(), keys, needs_tenant: false }, &description)
}

/// The statements, without their quotes. SQLite has accepted them.
fn sql(key_parts: usize, describe: impl FnOnce(&mut TableDescription)) -> Vec<String> {
    let sql = layout(key_parts, describe).unwrap().sql();
    assert!(Schema::check(&sql).is_ok(), "{sql}");
    sql.lines().map(|line| line.replace('"', "")).collect()
}

fn refusal(describe: impl FnOnce(&mut TableDescription)) -> String {
    layout(1, describe).err().unwrap()
}

#[test]
fn the_key_comes_first_and_has_an_index() {
    assert_eq!(
        sql(1, |_| {}),
        ["CREATE TABLE t (id TEXT, a TEXT, b TEXT);", "CREATE INDEX t by key ON t (id);"]
    );
}

#[test]
fn an_index_begins_with_the_tenant_and_ends_with_the_key() {
    let statements = sql(1, |table| {
        table.tenant("a");
        table.index(&["a"]);
        table.index(&["b"]);
        table.index(&["b", "a"]);
    });
    assert_eq!(
        statements[1..],
        ["CREATE INDEX t by key ON t (a, id);", "CREATE INDEX t by b ON t (a, b, id);"]
    );
}

#[test]
fn a_field_that_is_named_as_a_part_of_the_key_is_its_column() {
    let statements = sql(2, |table| table.key(&["a", "number"]));
    assert_eq!(statements[0], "CREATE TABLE t (number TEXT, a TEXT, b TEXT);");
    assert_eq!(statements[1], "CREATE INDEX t by key ON t (a, number);");
}

#[test]
fn the_table_of_a_list_has_the_key_and_the_tenant() {
    let statements = sql(1, |table| {
        table.tenant("a");
        table.list("b", "INTEGER".into());
    });
    assert_eq!(statements[2], "CREATE TABLE t_b (id TEXT, a TEXT TENANT, value INTEGER);");
    assert_eq!(statements[4], "CREATE INDEX t_b by value ON t_b (a, value, id);");
}

#[test]
fn a_name_from_serde_stays_a_name() {
    let statements = sql(1, |table| table.column("x\" TEXT); DROP TABLE t; --", "TEXT".into()));
    assert_eq!(statements.len(), 2);
}

#[test]
fn a_field_does_not_hide_the_key_by_accident() {
    assert!(refusal(|table| table.column("id", "TEXT".into())).contains("a field and the column of a key"));
}

#[test]
fn an_index_on_json_and_a_second_tenant_are_refused() {
    let on_json = refusal(|table| {
        table.column("c", "JSON".into());
        table.index(&["c"]);
    });
    assert!(on_json.contains("`c` is JSON"), "{on_json}");
    assert!(refusal(|table| table.tenants.extend(["a", "b"])).contains("only one column"));
}

#[test]
fn a_reference_to_a_tenants_record_needs_a_tenant_or_a_decision() {
    let check = |decide: fn(&mut TableDescription)| {
        let describe = |table: &mut TableDescription| {
            table.reference("b", "rooms");
            decide(table);
        };
        layout(1, describe).unwrap().check_references(&["rooms"]).is_ok()
    };
    assert_eq!(
        [check(|_| {}), check(|table| table.tenant("a")), check(|table| table.shared())],
        [false, true, true]
    );
}

#[test]
fn an_enum_has_the_names_of_serde_in_their_order() {
    #[derive(Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Stage {
        InTransit,
        #[serde(rename = "it's here")]
        Delivered,
    }
    assert_eq!(enum_type::<Stage>(), "ENUM('in_transit', 'it''s here')");
}
