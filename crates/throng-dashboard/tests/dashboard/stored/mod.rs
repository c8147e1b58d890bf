//! The pages of stored data, and their actions.

mod browser;
mod shop;

use serde_json::{Value, json};
use throng::store::{Store, inspect};
use throng_dashboard::{Dashboard, DashboardBuilder};
use throng_runtime::Node;
use throng_test_support::{Log, eventually, until};
use throng_web::telemetry::Filter;

use crate::{get, open, push_action, start_dashboard, status};

const ALICE: &str = "/stored/state?name=orders&key=%22alice%22";
const NOTES: &str = "/stored/collection?name=orders&key=%22alice%22&collection=notes";

async fn start_shop(change: fn(DashboardBuilder) -> DashboardBuilder) -> (Node, Dashboard, Store) {
    let (node, dashboard) = start_dashboard(change).await;
    let store = Store::in_memory(&node);
    shop::start(&node, &store).await;
    (node, dashboard, store)
}

async fn act(dashboard: &Dashboard, store: &Store, change: Value) -> String {
    let live = format!("ws://{}/live", dashboard.local_addr().unwrap());
    let action = json!({ "store": store.id().to_string(), "change": change });
    push_action(&live, "", &open(dashboard, "/token").await, "stored", &action.to_string()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_stored_data_is_shown_as_text_without_secrets_and_only_with_the_key() {
    let (_node, dashboard, _store) = start_shop(|builder| builder).await;
    for (path, parts) in [
        ("/stored", &["orders", "2 failing messages", "settings"][..]),
        ("/stored/durable?name=orders", &["city", "&lt;b&gt;zoë", "[FILTERED]"]),
        ("/stored/failing?name=orders", &["the bank has refused", "card_token"]),
        (ALICE, &["Lisbon", "door_password", "expiry", "120 items", "card_token"]),
        (NOTES, &["stop 120.", "edit_token", "Next page"]),
        ("/stored/waiting?name=orders&key=%22bob%22", &["expiry"]),
        ("/stored/table?name=settings", &["Welcome", "mail_api_key"]),
        ("/stored/table?name=reset_tokens", &["are hidden"]),
    ] {
        let page = open(&dashboard, path).await;
        for part in parts {
            assert!(page.contains(part), "{part:?} is not in {path}: {page}");
        }
        for part in [shop::SECRET, "<b>", "data-event"] {
            assert!(!page.contains(part), "{part:?} is in {path}: {page}");
        }
        let refused = get(dashboard.local_addr().unwrap(), path, &[("host", "localhost")]).await;
        assert_eq!(status(&refused), "403", "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_a_filter_can_hide_all_stored_values() {
    let (_node, dashboard, _store) = start_shop(|builder| builder.filter_stored(Filter::keeping([]))).await;
    for (path, value) in [(ALICE, "Lisbon"), (NOTES, "courier"), ("/stored/table?name=settings", "Welcome")] {
        let page = open(&dashboard, path).await;
        assert!(page.contains("[FILTERED]") && !page.contains(value), "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_keys_of_any_type_are_found_by_their_beginning_in_pages() {
    let (_node, dashboard, _store) = start_shop(|builder| builder).await;
    for (query, keys, has_more) in [
        ("orders&find=+ali", 2, false),
        ("orders&find=ali&after=%22alice%22", 1, false),
        ("orders&find=%22bob%22", 1, false),
        ("orders&find=100", 1, false),
        ("orders&find=lice", 0, false),
        ("invoices&find=1", 100, true),
        ("invoices&find=1&after=1099", 20, false),
        ("invoices&find=10", 100, false),
    ] {
        let page = open(&dashboard, &format!("/stored/keys?name={query}")).await;
        assert_eq!((page.matches("<li ").count(), page.contains("Next page")), (keys, has_more), "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_a_wrong_address_of_stored_data_is_explained() {
    let (node, dashboard) = start_dashboard(|builder| builder).await;
    assert!(!open(&dashboard, "/tree").await.contains("Stored data"));
    assert!(open(&dashboard, "/stored").await.contains("This node has no store."));
    shop::start(&node, &Store::in_memory(&node)).await;
    for (path, words) in [
        (&*format!("{ALICE}&store=7"), "does not have that store"),
        (&format!("{NOTES}&after=7"), "invalid cursor"),
        ("/stored/state?name=orders&key=%00", "no state and no timers"),
        ("/stored/table?name=unknown", "no shared table of that name"),
        ("/stored/durable?name=unknown", "No key has a state"),
        ("/stored/state?name=orders", "404 Not Found"),
        ("/stored/message", "404 Not Found"),
    ] {
        let page = open(&dashboard, path).await;
        assert!(page.contains(words), "{path}: {page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_the_link_of_a_failing_message_finds_its_store_and_key_or_else_searches() {
    let (node, dashboard) = start_dashboard(|builder| builder).await;
    let [_first, store] = [Store::in_memory(&node), Store::in_memory(&node)];
    shop::start(&node, &store).await;
    let id = shop::failing(&store).await[0].id;
    let link = format!("/stored/message?name=invoices&id={id}&find=1007");
    for target in ["state?name=invoices&key=1007", "keys?name=invoices&find=1007"] {
        let answer = open(&dashboard, &link).await;
        assert!(answer.contains(&format!("/stored/{target}&store={}", store.id())), "{answer}");
        inspect::drop_message(&store, id).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn o21_stored_data_is_changed_only_where_that_is_allowed_and_each_change_is_logged() {
    let log = Log::global();
    let (node, read_only, store) = start_shop(|builder| builder).await;
    let dashboard = Dashboard::builder(&node).allow_actions().build().unwrap();
    node.start(dashboard.listen(crate::LOOPBACK).unwrap()).await.unwrap();
    let id = shop::failing(&store).await[0].id.to_string();
    for (change, line) in [
        (json!({"retry": {"id": id}}), &*format!("an operator made a durable message due now id={id}")),
        (json!({"drop": {"id": id}}), &format!("an operator dropped a durable message id={id}")),
        (json!({"drop": {"id": id}}), "already been delivered or dropped"),
        (json!({"retry": {"id": "7"}}), "invalid message id"),
        (json!({"reindex": {"name": "invoices"}}), r#"began a repair of indexes name="invoices""#),
        (json!({"erase": {"name": "invoices", "key": "1001"}}), r#"a key name="invoices" key="1001""#),
    ] {
        assert!(act(&read_only, &store, change.clone()).await.contains("this dashboard only looks"));
        assert!(!log.text().contains(line), "{line}");
        assert!(act(&dashboard, &store, change).await.contains(r#""status":"ok""#));
        eventually(line, || log.text().contains(line)).await;
    }
    until("it is erased", async || inspect::process(&store, "invoices", "1001").await == Ok(None)).await;
    assert_eq!(shop::failing(&store).await.len(), 2);
}
