//! What happens to an order, and who may see and change it.

use std::{fs, time::Duration};

use delivery::app::app;
use serde_json::json;
use throng::Node;
use throng::web::axum::http::Request;
use throng_test::{TestSocket, advance};

use crate::site::{COLLEAGUE, MOMENT, Site, decide, decide_all, order, paid_order, send, stage};
use crate::{CUSTOMER, STAFF};

const DELIVERY: &[&str] = &["Cooking", "Underway", "Delivered"];

#[tokio::test(start_paused = true)]
async fn a_repeated_request_places_one_order_with_one_charge_and_one_mail() {
    let site = Site::start().await;
    let customer = site.user(CUSTOMER).await;
    let id = paid_order(&customer, "lunch").await;
    assert_eq!(paid_order(&customer, "lunch").await, id);
    assert_eq!(order(&customer, "lunch", "Miso ramen", "1 Mill Lane").await.status(), 422);

    decide_all(&site.user(STAFF).await, &id, DELIVERY).await;
    // By then the store has forgotten the key and the workflow.
    advance(Duration::from_hours(26)).await;
    assert_eq!(order(&customer, "lunch", "Margherita", "1 Mill Lane").await.status(), 422);
    advance(MOMENT).await;
    assert_eq!(site.books(), [format!("{id} charge 950")]);
    assert_eq!(site.mails_to(CUSTOMER), [format!("Delivered: your order {id} / Margherita, for €9.50.")]);
}

#[tokio::test(start_paused = true)]
async fn an_order_that_is_declined_or_left_waiting_is_refunded() {
    for (stages, minutes) in [(&["Declined"][..], 1), (&[], 11), (&DELIVERY[..1], 61), (&DELIVERY[..2], 121)]
    {
        let site = Site::start().await;
        let customer = site.user(CUSTOMER).await;
        let staff = site.user(STAFF).await;
        let id = paid_order(&customer, "lunch").await;
        decide_all(&staff, &id, stages).await;

        advance(Duration::from_mins(minutes)).await;
        for late in DELIVERY {
            assert_eq!(decide(&staff, &id, late).await, 409);
        }
        assert_eq!(stage(&customer, &id).await, "Refunded");
        assert_eq!(site.books(), [format!("{id} charge 950"), format!("{id} refund")]);
        assert_eq!(site.mails_to(CUSTOMER), [format!("Refunded: your order {id} / Margherita, for €9.50.")]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_order_of_another_user_is_refused() {
    let site = Site::start().await;
    let customer = site.user(CUSTOMER).await;
    let other = site.user("eve@example.com").await;
    let id = paid_order(&customer, "lunch").await;

    for path in [format!("/orders/{id}"), format!("/api/orders/{id}")] {
        assert_eq!(send(&customer, "GET", &path).await.status(), 200);
        assert_eq!(send(&other, "GET", &path).await.status(), 404);
        assert_eq!(send(&site.shop.browser(), "GET", &path).await.status(), 401);
    }
    assert!(!send(&other, "GET", "/").await.body().contains(&id));
    assert_eq!(send(&other, "GET", "/staff").await.status(), 403);
    assert_eq!(decide(&other, &id, "Declined").await, 403);
    assert_ne!(paid_order(&other, "lunch").await, id, "each user has keys of their own");

    decide_all(&site.user(STAFF).await, &id, &DELIVERY[..2]).await;
    assert!(site.socket(&other).await.join(&format!("ride:{id}"), json!({})).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn invalid_and_forged_requests_are_refused() {
    let site = Site::start().await;
    let customer = site.user(CUSTOMER).await;
    for (dish, address) in [("Soup", "1 Mill Lane"), ("Margherita", " "), ("Margherita", &"x".repeat(101))] {
        assert_eq!(order(&customer, "lunch", dish, address).await.status(), 422);
    }
    assert_eq!(send(&customer, "POST", "/api/orders").await.status(), 400);
    let forged = Request::post("/erase").header("sec-fetch-site", "cross-site");
    assert_eq!(customer.request(forged.body("").unwrap()).await.status(), 403);

    advance(MOMENT).await;
    assert!(site.books().is_empty());
    assert_eq!(order(&customer, "lunch", "Margherita", &"🏠".repeat(100)).await.status(), 200);
}

#[tokio::test(start_paused = true)]
async fn one_courier_gets_an_order_and_its_customer_sees_the_positions() {
    let site = Site::start().await;
    let customer = site.user(CUSTOMER).await;
    let first = site.user(STAFF).await;
    let second = site.user(COLLEAGUE).await;
    let id = paid_order(&customer, "lunch").await;
    let topic = format!("ride:{id}");
    let mut page = customer.open(&format!("/orders/{id}")).await;

    decide_all(&first, &id, &DELIVERY[..2]).await;
    assert_eq!(decide(&second, &id, "Underway").await, 409);
    assert_eq!(decide(&second, &id, "Delivered").await, 409);
    assert!(site.socket(&second).await.join(&topic, json!({})).await.is_err());

    let socket = site.socket(&first).await;
    let mut ride = socket.join(&topic, json!({})).await.unwrap();
    ride.push("moved", json!({ "x": 80, "y": 55 })).await.assert_ok(json!({}));
    page.wait_for("circle[cx='80'][cy='55']").await;
    page.wait_for_text("h1", "on the way").await;
}

#[tokio::test(start_paused = true)]
async fn the_nightly_report_has_the_deliveries_of_the_day_before() {
    let site = Site::start().await;
    let customer = site.user(CUSTOMER).await;
    let staff = site.user(STAFF).await;
    let now = site.shop.part::<Node>().clock().system_time();
    let evening = throng::jobs::Schedule::cron("0 22 * * *", "Europe/Berlin").unwrap();
    advance(evening.next_after(now).unwrap().duration_since(now).unwrap()).await;

    for (key, stages) in [("first", DELIVERY), ("second", DELIVERY), ("third", &["Declined"])] {
        decide_all(&staff, &paid_order(&customer, key).await, stages).await;
    }
    advance(Duration::from_hours(3)).await;
    decide_all(&staff, &paid_order(&customer, "after midnight").await, DELIVERY).await;
    for sales in ["Delivered: 2. Revenue: €19.00.", "Delivered: 1. Revenue: €9.50."] {
        advance(Duration::from_hours(18)).await;
        let report = site.mails_to(STAFF).pop().unwrap();
        assert!(report.ends_with(sales), "{report}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_erasure_removes_the_account_at_once_and_an_open_order_after_its_refund() {
    let site = Site::start().await;
    let customer = site.user(CUSTOMER).await;
    let staff = site.user(STAFF).await;
    let delivered = paid_order(&customer, "lunch").await;
    decide_all(&staff, &delivered, DELIVERY).await;
    let open = paid_order(&customer, "dinner").await;
    let of_another = paid_order(&staff, "dinner").await;

    assert_eq!(send(&customer, "POST", "/erase").await.status(), 303);
    advance(Duration::from_mins(1)).await;
    assert_eq!(send(&customer, "GET", "/").await.status(), 401);
    assert_eq!(site.shop.accounts.find(CUSTOMER).await.unwrap(), None);
    assert_eq!(send(&staff, "GET", &format!("/api/orders/{delivered}")).await.status(), 404);
    assert_eq!(stage(&staff, &open).await, "Paid");

    advance(Duration::from_mins(11)).await;
    assert!(site.books().contains(&format!("{open} refund")));
    let mut states = site.shop.orders.states();
    assert_eq!(states.next().await.unwrap().unwrap().0, of_another);
    assert!(states.next().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_refund_outlasts_a_long_outage_of_the_provider_and_nobody_cooks_meanwhile() {
    let site = Site::start().await;
    let staff = site.user(STAFF).await;
    let id = paid_order(&staff, "lunch").await;
    // A file in place of its folder makes the provider fail.
    let books = &site.shop.provider.0;
    fs::remove_dir_all(books).unwrap();
    fs::write(books, "").unwrap();

    advance(Duration::from_hours(24)).await;
    assert_eq!(decide(&staff, &id, "Cooking").await, 409);
    fs::remove_file(books).unwrap();
    advance(Duration::from_hours(4)).await;
    assert_eq!(stage(&staff, &id).await, "Refunded");
}

#[tokio::test(start_paused = true)]
async fn a_page_behind_a_proxy_with_tls_may_connect() {
    let app = app().sources(|sources| sources.text("test", "web.url = 'https://delivery.example'"));
    let site = Site::of(app).await;
    let token = send(&site.user(STAFF).await, "GET", "/socket-token").await.into_body();
    let request = Request::get("/socket/websocket?vsn=2.0.0")
        .header("host", "delivery.example")
        .header("origin", "https://delivery.example")
        .header("X-Phoenix-AuthToken", token);
    assert!(TestSocket::connect_with(site.shop.endpoint(), request.body(()).unwrap()).await.is_ok());
}
