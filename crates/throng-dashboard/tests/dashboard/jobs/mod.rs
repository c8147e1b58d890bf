//! The pages of jobs, and their actions.

mod agency;
mod browser;

use serde_json::{Value, json};
use throng::store::Store;
use throng_dashboard::{Dashboard, DashboardBuilder};
use throng_jobs::JobState;
use throng_runtime::Node;
use throng_test_support::{Log, eventually};
use throng_web::telemetry::Filter;

use self::agency::{ODD_IDS, SECRET};
use crate::{get, open, push_action, start_dashboard, status};

async fn start_agency(change: fn(DashboardBuilder) -> DashboardBuilder) -> (Node, Dashboard, Store) {
    let (node, dashboard) = start_dashboard(change).await;
    let store = Store::in_memory(&node);
    agency::start(&node, &store).await;
    (node, dashboard, store)
}

async fn act(dashboard: &Dashboard, store: &Store, mut action: Value) -> String {
    let live = format!("ws://{}/live", dashboard.local_addr().unwrap());
    action["store"] = store.id().to_string().into();
    push_action(&live, "", &open(dashboard, "/token").await, "jobs", &action.to_string()).await
}

/// The addresses of a page's links to jobs that contain `part`.
fn links(page: &str, part: &str) -> Vec<String> {
    let addresses = page.split("href=\"").filter_map(|rest| rest.split(['"', '#']).next());
    let addresses = addresses.map(|address| address.trim_start_matches(['.', '/']));
    let wanted = addresses.filter(|address| address.starts_with("jobs") && address.contains(part));
    wanted.map(|address| format!("/{}", address.replace("&amp;", "&"))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn h30_jobs_are_shown_as_text_without_secrets_and_only_with_the_key() {
    let (_node, dashboard, _store) = start_agency(|builder| builder).await;
    let cy = open(&dashboard, "/jobs/job?type=trip&id=cy").await;
    assert!(links(&cy, "type=mail").is_empty(), "a compensation that has not started has no page");
    for (path, parts) in [
        ("/jobs", &["20 at once", "100 in 1 s", "halted compensations", "blocked jobs"][..]),
        ("/jobs", &["&lt;b&gt;leap day", "30 2 29 2 *", "Europe/Berlin", "-02-29 01:30:00 UTC"]),
        ("/jobs/list", &["&lt;b&gt;zoë", "&lt;b&gt;spring", "has refused"]),
        ("/jobs/job?type=trip&id=ada", &["awaited", "in 2 d 23 h", "2 failed attempts", "card_token"]),
        ("/jobs/job?type=trip&id=bob", &["booked for Lisbon", "seat 12A", "door password"]),
        ("/jobs/job?type=trip&id=cy", &["over the budget", "It waits for its compensation"]),
        ("/jobs/job?type=trip&id=di", &["cannot be decoded: expected a boolean", "send the signal again"]),
        (&links(&cy, "type=refund")[0], &["holds up its workflow", "has refused", "id=cy"]),
        (&links(&cy, "password")[0], &["[FILTERED]", "id=cy"]),
    ] {
        let page = open(&dashboard, path).await;
        for part in parts {
            assert!(page.contains(part), "{part:?} is not in {path}: {page}");
        }
        for part in [SECRET, "<b>", "data-event"] {
            assert!(!page.contains(part), "{part:?} is in {path}: {page}");
        }
        let refused = get(dashboard.local_addr().unwrap(), path, &[("host", "localhost")]).await;
        assert_eq!(status(&refused), "403", "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn h30_a_filter_can_hide_all_values_of_jobs() {
    let (_node, dashboard, _store) = start_agency(|builder| builder.filter_stored(Filter::keeping([]))).await;
    for id in ["bob", "di"] {
        let page = open(&dashboard, &format!("/jobs/job?type=trip&id={id}")).await;
        for value in ["Lisbon", "seat 12A", "please", SECRET] {
            assert!(page.contains("[FILTERED]") && !page.contains(value), "{value}: {page}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn h30_a_count_leads_to_a_list_in_pages_and_each_id_to_its_job() {
    let (_node, dashboard, _store) = start_agency(|builder| builder).await;
    let queues = open(&dashboard, "/jobs").await;
    let first = open(&dashboard, &links(&queues, "queue=mail&amp;state=scheduled")[0]).await;
    let second = open(&dashboard, &links(&first, "after=")[0]).await;
    assert_eq!([&first, &second].map(|page| links(page, "/job?").len()), [50, 10]);
    assert!(second.contains("First page") && !second.contains("Next page"), "{second}");
    for (link, id) in links(&first, "/job?").iter().zip(ODD_IDS) {
        let arguments = maud::html! { (json!(id)) }.into_string();
        let page = open(&dashboard, link).await;
        assert!(page.contains(&format!("{arguments}</pre>")) && !page.contains("<b>"), "{id}: {page}");
    }
    for (query, jobs) in [
        ("list?queue=default", 5),
        ("list?state=blocked", 1),
        ("list?type=trip&version=1", 4),
        ("list?type=trip&version=2", 0),
        ("job?type=trip&id=", 4),
    ] {
        assert_eq!(links(&open(&dashboard, &format!("/jobs/{query}")).await, "/job?").len(), jobs, "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn h30_a_timeline_of_4000_steps_has_small_pages_and_finds_its_errors() {
    let (_node, dashboard, store) = start_agency(|builder| builder).await;
    agency::import(&store, 4_000).await;
    for (query, bars, words) in [
        ("", 50, "1 to 50 of 4,000"),
        ("&skip=18446744073709551615", 50, "3,951 to 4,000 of 4,000"),
        ("&steps=notable", 2, "no such city"),
    ] {
        let page = open(&dashboard, &format!("/jobs/job?type=import&id=hotels{query}")).await;
        assert_eq!(page.matches("<svg").count(), bars, "{query}");
        assert!(page.contains(words) && page.len() < 30_000, "{query}: {page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn h30_the_store_with_queues_is_chosen_and_a_wrong_address_is_explained() {
    let (node, dashboard) = start_dashboard(|builder| builder).await;
    assert!(!open(&dashboard, "/tree").await.contains(">Jobs<"));
    let [empty, store] = [Store::in_memory(&node), Store::in_memory(&node)];
    agency::start(&node, &store).await;
    for (path, words) in [
        ("/jobs", "Queue trips"),
        (&format!("/jobs?store={}", empty.id()), "no jobs and no workers"),
        ("/jobs?store=7", "does not have that store"),
        ("/jobs/list?after=7", "Invalid cursor"),
        ("/jobs/list?state=%3Cb%3E", "Unknown job state"),
        ("/jobs/list?version=-1", "Invalid version"),
        ("/jobs/list?queue=%00", "No job matches."),
        ("/jobs/job?type=trip&id=%3Cb%3E", "was not found"),
        ("/jobs/job?type=trip&id=%00", "zero byte"),
        ("/jobs/elsewhere", "404 Not Found"),
    ] {
        let page = open(&dashboard, path).await;
        assert!(page.contains(words) && !page.contains("<b>"), "{path}: {page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn h30_jobs_are_changed_only_where_that_is_allowed_and_each_change_is_logged() {
    let log = Log::global();
    let (node, read_only, store) = start_agency(|builder| builder).await;
    let dashboard = Dashboard::builder(&node).allow_actions().build().unwrap();
    node.start(dashboard.listen(crate::LOOPBACK).unwrap()).await.unwrap();
    let mail = |id| json!({"queue": "mail", "name": "mail", "id": id});
    let trip = |id| json!({"queue": "trips", "name": "trip", "id": id});
    let signal = |value| json!({"change": "signal", "job": trip("ada"), "signal": "pin", "value": value});
    let change = async |action: Value, line: &str| {
        assert!(act(&read_only, &store, action.clone()).await.contains("this dashboard only looks"));
        assert!(!log.text().contains(line), "{line}");
        assert!(act(&dashboard, &store, action).await.contains(r#""status":"ok""#));
        eventually(line, || log.text().contains(line)).await;
    };

    change(json!({"change": "pause", "queue": "mail"}), r#"paused a job queue queue="mail""#).await;
    assert!(agency::queue(&store, "mail").await.unwrap().is_paused);
    for (action, line) in [
        (json!({"change": "retry", "job": mail("7")}), r#"retried a job queue="mail" name="mail" id="7""#),
        (json!({"change": "cancel", "job": mail("8")}), r#"cancelled a job queue="mail" name="mail" id="8""#),
        (json!({"change": "resume", "queue": "mail"}), r#"resumed a job queue queue="mail""#),
        (json!({"change": "pause", "queue": "post"}), "unknown queue"),
        (json!({"change": "retry", "job": trip("bob")}), "cannot be retried: it has succeeded"),
        (json!({"change": "cancel", "job": trip("bob")}), "the job has already ended"),
        (signal("\"swordfish"), "the value is not JSON (EOF"),
        (signal("\"swordfish\""), r#"set a signal of a job queue="trips" name="trip" id="ada" signal="pin""#),
        (signal("7"), "the signal is already set"),
    ] {
        change(action, line).await;
    }
    assert!(!log.text().contains("swordfish"));
    agency::until_count(&store, "mail", JobState::Succeeded, 1).await;
    agency::until_count(&store, "mail", JobState::Cancelled, 1).await;
}
