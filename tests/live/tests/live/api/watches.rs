//! Watches of routes (X7, X8).

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use throng::{
    api::{Json, Watcher, get},
    live::SocketId,
    prelude::*,
    queries::Watch,
    web::{
        HttpError, SocketFrame,
        axum::http::{Request, StatusCode},
    },
};
use throng_test::{TestApp, TestSocket, advance, json};
use throng_test_support::Log;
use tokio::time::{Instant, timeout};

use super::shop::{self, DurableProductClient, add_product, log_in};

const SOCKET: &str = "/api/socket/websocket?vsn=2.0.0";

#[tokio::test(start_paused = true)]
async fn x7_a_client_follows_a_record_an_index_and_a_query_on_another_node() {
    let (_cluster, [a, b, _]) = TestApp::cluster(shop::app).await;
    let (writer, reader) = (log_in(&a, "ada").await, log_in(&b, "ada").await);
    let (_, url) = add_product(&writer, "Tea").await;
    let mut record = reader.watch(&url).await;
    let mut index = reader.watch("/names/Green%20tea").await;
    let mut query = reader.watch("/products").await;
    assert_eq!(record.next().await.unwrap()["name"], "Tea");
    assert_eq!((index.next().await, query.next().await), (Ok(json!(false)), Ok(json!(["Tea"]))));

    writer.patch(&url, json!({ "name": "Green tea" })).await.assert_status(200);
    assert_eq!(record.next().await.unwrap()["name"], "Green tea");
    assert_eq!((index.next().await, query.next().await), (Ok(json!(true)), Ok(json!(["Green tea"]))));

    add_product(&log_in(&a, "bob").await, "Coffee").await;
    assert!(timeout(Duration::from_secs(3), query.next()).await.is_err());
    writer.delete(&url).await.assert_status(204);
    assert_eq!(record.next().await.unwrap_err()["code"], "not_found");
    assert_eq!(query.next().await, Ok(json!([])));
}

#[tokio::test(start_paused = true)]
async fn x7_the_items_after_a_cursor_arrive_once_and_in_order() {
    let app = TestApp::start(shop::app()).await;
    let (id, url) = add_product(&log_in(&app, "ada").await, "Tea").await;
    let product = app.products.via(id);
    let expected = Vec::from_iter((0..25).map(|number| number.to_string()));
    let writing = async {
        for (number, text) in expected.iter().enumerate() {
            product.review(text.clone()).await.unwrap();
            tokio::time::sleep(Duration::from_millis(number as u64 % 4 * 70)).await;
        }
    };
    let reading = async {
        let (mut items, mut after) = (Vec::new(), json!(0));
        while items.len() < expected.len() {
            let mut watch = app.browser().watch(&format!("{url}/reviews?after={after}")).await;
            let mut page = watch.next().await.unwrap();
            if page["next"].is_null() {
                page = watch.next().await.unwrap();
            }
            items.extend(page["items"].as_array().unwrap().clone());
            after = page["next"].take();
        }
        items
    };
    assert_eq!(tokio::join!(writing, reading).1, expected);
}

#[tokio::test(start_paused = true)]
async fn x7_what_cannot_be_watched_says_why() {
    let large = async |_: Watcher<()>| Json("x".repeat(5 << 20));
    let app =
        TestApp::start(shop::app().api("/plain", get(async || Json(1))).api("/large", get(large))).await;
    for (url, code) in [
        ("/plain", "not_watchable"),
        ("/large", "too_large"),
        ("/missing", "not_found"),
        ("/products/no%20id/reviews", "bad_request"),
    ] {
        assert_eq!(app.browser().watch(url).await.next().await.unwrap_err()["code"], code);
    }
    let (log, _guard) = Log::capture_of("warn");
    let socket = TestSocket::connect(app.endpoint(), "/api/socket", json!({})).await.unwrap();
    for params in [json!({}), json!({ "url": "https://other.example/" }), json!({ "url": "/a b" })] {
        assert!(socket.join("watch:1", params).await.is_err());
    }
    socket.join("watch:1", json!({ "url": "/names/Tea" })).await.unwrap().leave().await;
    advance(Duration::from_secs(10)).await;
    assert_eq!(log.text(), "");
}

#[tokio::test(start_paused = true)]
async fn x7_a_failing_handler_makes_the_result_stale_until_it_recovers() {
    let fails = Arc::new(AtomicBool::new(true));
    let flag = fails.clone();
    let handler = async move |_: Watcher<()>| match flag.load(SeqCst) {
        true => Err(HttpError::new(StatusCode::SERVICE_UNAVAILABLE, "Later.")),
        false => Ok(Json(1)),
    };
    let app = TestApp::start(shop::app().api("/flaky", get(handler))).await;
    let mut watch = app.browser().watch("/flaky").await;
    assert_eq!(watch.next().await.unwrap_err()["code"], "unavailable");
    fails.store(false, SeqCst);
    assert_eq!(watch.next().await, Ok(json!(1)));
}

#[tokio::test(start_paused = true)]
async fn x7_a_client_that_does_not_read_gets_the_newest_result_and_costs_no_runs() {
    let (sender, receiver) = tokio::sync::watch::channel(0);
    let runs = Arc::new(AtomicUsize::new(0));
    let counted = runs.clone();
    let handler = async move |watcher: Watcher<()>| {
        counted.fetch_add(1, SeqCst);
        let mut receiver = receiver.clone();
        receiver.mark_changed();
        let numbers = futures_util::stream::unfold(receiver, async |mut receiver| {
            receiver.changed().await.ok()?;
            let number = *receiver.borrow_and_update();
            Some((Ok::<u32, _>(number), receiver))
        });
        Ok::<_, HttpError>(Json((
            watcher.follow(Watch::of_stream(Box::pin(numbers))).await?,
            "x".repeat(200_000),
        )))
    };
    let app = TestApp::start(shop::app().api("/numbers", get(handler))).await;
    let mut slow = app.browser().watch("/numbers").await;
    let mut quick = app.browser().watch("/numbers").await;
    assert_eq!(quick.next().await.unwrap()[0], 0);
    for number in 1..=50 {
        sender.send_replace(number);
        assert_eq!(quick.next().await.unwrap()[0], number);
    }
    assert!(runs.load(SeqCst) < 60, "{runs:?}");
    let mut results = 1;
    while slow.next().await.unwrap()[0] != 50 {
        results += 1;
    }
    assert!(results < 10, "{results}");
}

#[tokio::test(start_paused = true)]
async fn x8_a_watch_has_the_access_of_its_route() {
    let app = TestApp::start(shop::app()).await;
    let (_, url) = add_product(&log_in(&app, "ada").await, "Tea").await;
    assert_eq!(app.browser().watch(&url).await.next().await.unwrap_err()["status"], 401);
    assert_eq!(log_in(&app, "bob").await.watch(&url).await.next().await.unwrap_err()["status"], 404);

    let request = Request::get(SOCKET).header("x-phoenix-authtoken", "ada");
    let socket = TestSocket::connect_with(app.endpoint(), request.body(()).unwrap()).await.unwrap();
    let mut channel = socket.join("watch:1", json!({ "url": "/products" })).await.unwrap();
    channel.expect_push("result", json!({ "value": ["Tea"] })).await;
}

#[tokio::test(start_paused = true)]
async fn x8_a_watch_ends_with_its_access_at_a_logout_at_a_change_or_after_a_minute() {
    let app = TestApp::start(shop::app()).await;
    let (id, url) = add_product(&log_in(&app, "ada").await, "Tea").await;
    for (cause, seconds) in [("logout", 0), ("change", 0), ("time", 60)] {
        let mut watch = log_in(&app, "ada").await.deadline(Duration::from_secs(90)).watch(&url).await;
        watch.next().await.unwrap();
        let began = Instant::now();
        app.sellers.delete("ada".into()).await.unwrap();
        match cause {
            "logout" => SocketId::new("ada").disconnect(&app.part::<PubSub>()).unwrap(),
            "change" => app.products.via(id).review("Secret".into()).await.unwrap(),
            _ => {}
        }
        assert_eq!(watch.next().await.unwrap_err()["status"], 401, "{cause}");
        assert_eq!(began.elapsed().as_secs(), seconds, "{cause}");
    }
}

#[tokio::test(start_paused = true)]
async fn x7_many_large_results_do_not_overflow_their_connection() {
    let large = async |_: Watcher<()>| Json("x".repeat(300_000));
    let app = TestApp::start(shop::app().api("/large", get(large))).await;
    let (log, _guard) = Log::capture_of("warn");
    let request = Request::get(SOCKET).body(()).unwrap();
    let mut socket = app.endpoint().connect(request).await.unwrap();
    for number in 0..20 {
        let join = json!(["1", "1", format!("watch:{number}"), "phx_join", { "url": "/large" }]);
        socket.send(join.to_string()).await.unwrap();
    }
    advance(Duration::from_secs(5)).await;
    let mut results = 0;
    while results < 20 {
        let Some(SocketFrame::Text(text)) = socket.next().await else { panic!("closed after {results}") };
        results += usize::from(text.len() > 300_000);
    }
    assert!(log.text().contains("has followed nothing"), "{}", log.text());
}
