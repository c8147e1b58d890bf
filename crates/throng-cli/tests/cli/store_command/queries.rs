//! `query`, `reindex`, `table`, and `show` with collections.

use serde_json::json;
use throng::{durable::Store, prelude::*};
use throng_durable::{SharedTable, inspect};
use throng_test_support::{HANG, Log};

use crate::store_command::{
    cart::*,
    order::{Order, *},
    support::Place,
};

/// The first word of each row, on all pages.
async fn keys(place: &Place, words: &str) -> Vec<String> {
    let mut keys = Vec::new();
    let mut page = place.answer(words).await;
    loop {
        let rows = page.lines().skip(1).take_while(|line| !line.is_empty());
        keys.extend(rows.map(|row| row.split(' ').next().unwrap().to_owned()));
        let Some((_, after)) = page.split_once("add: ") else { return keys };
        page = place.answer(&format!("{words} {}", after.trim())).await;
    }
}

#[tokio::test]
async fn u37_an_index_is_filtered_paged_and_counted() {
    let place = Place::new("query");
    let shop = Shop::start(&place).await;
    for (customer, item, amount) in
        [("ann", "tea", 3), ("bob", "tea", 10), ("cy", "toast", 1), ("di", "42", 1)]
    {
        shop.order(customer, item, amount).await;
    }
    for (filter, expected) in [
        ("--limit 3", "di ann bob cy"),
        ("--eq tea --rev --limit 1", "bob ann"),
        ("--eq tea --eq 10", "bob"),
        ("--eq [\"tea\",3]", "ann"),
        ("--eq tea --from 3 --before 10", "ann"),
        ("--starts-with to", "cy"),
        ("--eq \"42\"", "di"),
        ("--eq jam", ""),
    ] {
        assert_eq!(keys(&place, &format!("query orders by_item {filter}")).await.join(" "), expected);
    }
    for (words, reason) in [
        ("query order", "it has orders"),
        ("query orders item", "by_coupon"),
        ("query orders by_item --eq 42", "does not match"),
        ("query orders by_item --from null", "does not match"),
        ("query orders by_item --limit 1001", "1 to 1000"),
        ("query orders by_item --after nonsense", "invalid cursor"),
    ] {
        place.expect_refusal(words, reason).await;
    }
    let row = json!({"key": "\"cy\"", "value": ["toast", 1], "summary": 1});
    assert_eq!(place.json("query orders by_item --eq toast").await["page"]["rows"], json!([row]));
    assert_eq!(place.answer("query orders by_item --eq tea --count").await, "2\n");
    assert_eq!(place.answer("migrate orders").await, "migrated 0 state(s); no older state is left\n");
    shop.order("\u{1b}[2J", "z\u{9b}", 1).await;

    shop.close().await;
    assert_eq!(place.answer("query orders --folder data").await.matches(" ready ").count(), 2);
    let expected = "KEY          VALUE          SUMMARY\n\"\\u001b[2J\"  [\"z\\u009b\",1]  1\n";
    assert_eq!(place.answer("query orders by_item --from z --folder data").await, expected);
    for words in ["reindex orders", "migrate orders", "send orders ann ship", "table"] {
        place.expect_refusal(&format!("{words} --folder data"), "leave out `--folder`").await;
    }
}

#[tokio::test]
async fn u40_a_repair_names_skipped_keys_and_duplicates_and_prunes_only_on_request() {
    let (log, _guard) = Log::capture();
    let place = Place::new("reindex");
    let node = place.node().await;
    let store = Store::in_memory(&node);
    let carts = Durable::<Cart>::new("orders", &store);
    let earlier = node.start(&carts).await.unwrap();
    for (customer, item) in [("ann", "coupon"), ("bob", "coupon"), ("cy", "junk")] {
        carts.via(customer.into()).add(item.into()).timeout(HANG).await.unwrap();
    }
    node.stop(earlier, Exit::Shutdown, Some(HANG)).await.unwrap();
    place.expect_refusal("reindex orders", "is not running on this node").await;

    let later = node.start(&Durable::<Order>::new("orders", &store)).await.unwrap();
    wait_for_repair(&store).await;
    let output = place.output("reindex orders").await;
    let told = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(1), "{told}");
    for part in ["by_coupon is building", "\"ann\"", "\"bob\"", "\n  cy: ", "no ·[31mjunk"] {
        assert!(told.contains(part), "{told}");
    }
    place.expect_refusal("query orders by_coupon", "is building").await;
    assert_eq!(place.answer("query orders by_coupon --allow-stale --count").await, "1\n");
    place.answer("erase orders bob").await;
    place.answer("erase orders cy").await;
    assert_eq!(place.answer("reindex orders").await.matches(" ready ").count(), 2);

    node.stop(later, Exit::Shutdown, Some(HANG)).await.unwrap();
    node.start(&Durable::<Cart>::new("orders", &store)).await.unwrap();
    assert_eq!(place.answer("reindex orders").await.matches(" undeclared ").count(), 2);
    let expected = "removed the index by_coupon\nremoved the index by_item\nno indexes\n";
    assert_eq!(place.answer("reindex orders --prune").await, expected);
    assert_eq!(log.lines_with("an operator began a repair").len(), 4);
    assert_eq!(log.lines_with("an operator removed undeclared").len(), 1);
}

#[tokio::test]
async fn u44_a_key_is_shown_with_its_collections() {
    let place = Place::new("items");
    let shop = Shop::start(&place).await;
    let notes = (0..120).map(|number| (number, "hot".to_owned())).collect();
    shop.orders.via("ann".into()).annotate(notes).timeout(HANG).await.unwrap();
    assert!(place.answer("show orders ann").await.ends_with("COLLECTION  ITEMS\nnotes         120\n"));
    let expected = Vec::from_iter((0..120).rev().map(|number| number.to_string()));
    assert_eq!(keys(&place, "show orders ann --collection notes").await, expected);
}

/// The key -1 is stored as the highest byte.
#[tokio::test]
async fn u38_the_pages_of_a_shared_table_have_each_entry_once() {
    let place = Place::new("table");
    let shop = Shop::start(&place).await;
    let stock = SharedTable::<i32, String>::builder("stock").open(&shop.store).await.unwrap();
    assert_eq!(place.answer("table").await, "stock\n");
    assert_eq!(place.answer("table stock").await, "no entries\n");
    place.expect_refusal("table stok", "no entries of a shared table").await;
    for number in -1..110 {
        stock.put(number, "tea".into()).await.unwrap();
    }
    let expected = Vec::from_iter((0..110).chain([-1]).map(|number| number.to_string()));
    assert_eq!(keys(&place, "table stock").await, expected);
    assert_eq!(place.json("table stock").await["page"]["rows"][0], json!({"key": "0", "value": "tea"}));
    shop.close().await;
    assert_eq!(keys(&place, "table stock --folder data").await, expected);
}

#[tokio::test]
async fn u38_a_search_for_keys_stays_within_its_prefix() {
    let place = Place::new("prefix");
    let shop = Shop::start(&place).await;
    for customer in ["ann", "bea", "bob", "cy"] {
        shop.order(customer, "tea", 1).await;
    }
    for (after, expected) in [(None, 2), (Some(""), 2), (Some("\"bea\""), 1), (Some("z"), 0)] {
        let page = inspect::keys_from(&shop.store, "orders", "\"b", after).next_page().await.unwrap();
        assert_eq!(page.unwrap_or_default().len(), expected, "{after:?}");
    }
}
