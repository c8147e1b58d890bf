//! Bodies in JSON (X2, X4).

use std::collections::BTreeMap;

use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use throng::{
    Defaults,
    api::{
        FormErrors, Json, Query, Validate, formats, get, post,
        schemars::{self, JsonSchema},
    },
    app::App,
    web::axum::http::Request,
};
use throng_test::{TestApp, Value, json};

use super::shop::send;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct Order {
    note: String,
    lines: Vec<Line>,
    large: Vec<i128>,
    by_number: BTreeMap<u64, u64>,
    pair: Option<(u8, bool)>,
    weight: Option<f32>,
    payment: Option<Payment>,
    #[schemars(with = "Vec<formats::Decimal>")]
    prices: Vec<Decimal>,
    #[schemars(with = "Option<formats::Date>")]
    day: Option<jiff::civil::Date>,
    #[schemars(with = "Option<String>")]
    at: Option<jiff::civil::DateTime>,
    extra: Value,
    delivery: Option<Delivery>,
    parcel: Option<Parcel>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Parcel {
    #[serde(alias = "name")]
    label: Option<String>,
    #[serde(flatten)]
    gift: Option<Gift>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(tag = "by")]
enum Delivery {
    Post {
        #[schemars(with = "Option<formats::Date>")]
        on: Option<jiff::civil::Date>,
    },
    Courier(Courier),
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Courier {
    #[schemars(with = "Option<formats::Decimal>")]
    tip: Option<Decimal>,
    #[serde(default)]
    stops: Vec<Line>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Gift {
    ribbons: u8,
    grams: Option<u32>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Line {
    count: u8,
}

#[derive(Serialize, Deserialize, JsonSchema)]
enum Payment {
    Cash,
    Card { last_digits: u16 },
}

impl Validate for Order {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("note", self.note.len() < 5, "Be brief.");
        errors.check("lines[0][count]", self.lines.first().is_none_or(|line| line.count > 0), "Order one.");
    }
}

async fn start() -> TestApp<()> {
    let echo = async |order: Json<Order>| order;
    TestApp::start(App::new("shop").defaults(Defaults::V0_1_5).api("/", post(echo))).await
}

#[tokio::test(start_paused = true)]
async fn x2_an_invalid_value_gets_422_with_the_name_of_its_field() {
    let browser = start().await.browser();
    for (body, field, message) in [
        ("[]", "", "Expected an object."),
        (r#"{ "note": 5 }"#, "note", "Expected a string."),
        (r#"{ "note": null }"#, "note", "Expected a string."),
        (r#"{ "note": "\ud800" }"#, "note", "no valid Unicode"),
        (r#"{ "notes": "" }"#, "notes", "no such field"),
        (r#"{ "lines": [{ "count": 1 }, {}] }"#, "lines[1][count]", "required"),
        (r#"{ "lines": [{ "count": 256 }] }"#, "lines[0][count]", "from 0 to 255"),
        (r#"{ "lines": [{ "count": "1" }] }"#, "lines[0][count]", "from 0 to 255"),
        (r#"{ "lines": [{ "count": 1.5 }] }"#, "lines[0][count]", "from 0 to 255"),
        (r#"{ "lines": [[1]] }"#, "lines[0]", "Expected an object."),
        (r#"{ "by_number": { "x": 1 } }"#, "by_number[x]", "whole number"),
        (r#"{ "pair": [1, true, 2] }"#, "pair", "too many"),
        (r#"{ "weight": 1e39 }"#, "weight", "too large"),
        (r#"{ "payment": "cash" }"#, "payment", "Cash, Card"),
        (r#"{ "payment": { "Card": { "last_digits": -1 } } }"#, "payment[Card][last_digits]", "from 0"),
        (r#"{ "large": [9007199254740993] }"#, "large[0]", "as a string"),
        (r#"{ "extra": 9007199254740993 }"#, "extra", "as a string"),
        (r#"{ "extra": [0.30000000000000004, 1234567890123456.78] }"#, "extra[1]", "as a string"),
        (r#"{ "prices": ["1,5"] }"#, "prices[0]", "decimal"),
        (r#"{ "prices": [0.12345678901234567890123456789012] }"#, "prices[0]", "too many digits"),
        (r#"{ "day": "2030-01-02T23:00:00-05:00" }"#, "day", "without a time"),
        (r#"{ "day": "2030-02-30" }"#, "day", "day"),
        (r#"{ "at": "2030-01-02T03:04:05+02:00" }"#, "at", "without an offset"),
        (r#"{ "delivery": { "by": "Post", "om": "2030-01-02" } }"#, "delivery[om]", "no such field"),
        (r#"{ "delivery": { "by": "Post", "tip": "1" } }"#, "delivery[tip]", "no such field"),
        (r#"{ "delivery": { "by": "Post", "on": "2030-01-02T23:00" } }"#, "delivery[on]", "without a time"),
        (r#"{ "delivery": { "by": "Courier", "tip": "1_0" } }"#, "delivery[tip]", "decimal"),
        (r#"{ "delivery": { "by": "Courier", "stops": [{ "n": 1 }] } }"#, "delivery[stops][0][n]", "no such"),
        (r#"{ "delivery": { "by": "Ship" } }"#, "delivery[by]", "Post, Courier"),
        (r#"{ "parcel": { "ribons": 1 } }"#, "parcel[ribons]", "no such field"),
        (r#"{ "parcel": { "ribbons": "two" } }"#, "parcel[ribbons]", "integer"),
        (r#"{ "parcel": { "ribbons": 256 } }"#, "parcel[ribbons]", "from 0 to 255"),
        (r#"{ "parcel": { "ribbons": -1 } }"#, "parcel[ribbons]", "from 0 to 255"),
        (r#"{ "parcel": { "ribbons": 1, "grams": -1 } }"#, "parcel[grams]", "from 0 to 4294967295"),
        (r#"{ "parcel": { "ribbons": 1, "grams": 4294967296 } }"#, "parcel[grams]", "from 0 to 4294967295"),
    ] {
        let (status, problem) = send(&browser, "POST /", body).await;
        assert_eq!((status, &problem["code"]), (422, &json!("invalid")), "{body}");
        assert!(
            problem["errors"][field].as_str().is_some_and(|text| text.contains(message)),
            "{body}: {problem}"
        );
    }
    let problem =
        browser.post("/", json!({ "note": "Hello", "lines": [{ "count": 0 }] })).await.assert_status(422);
    assert_eq!(problem["errors"], json!({ "note": "Be brief.", "lines[0][count]": "Order one." }));
}

#[tokio::test(start_paused = true)]
async fn x2_valid_values_pass_under_flatten_and_tag() {
    let browser = start().await.browser();
    let delivery = json!({ "by": "Courier", "tip": "1.50", "stops": [{ "count": 2 }] });
    let order = json!({ "delivery": delivery, "parcel": { "name": "Tea", "ribbons": 3 } });
    let echo = browser.post("/", order).await.assert_status(200);
    assert_eq!(echo["delivery"], delivery);
    assert_eq!(echo["parcel"], json!({ "label": "Tea", "ribbons": 3, "grams": null }));
}

#[tokio::test(start_paused = true)]
async fn x2_a_body_that_is_no_json_within_the_limits_is_refused() {
    let browser = start().await.browser();
    let nested =
        |levels: usize| format!(r#"{{ "extra": {}{} }}"#, "[".repeat(levels - 1), "]".repeat(levels - 1));
    let large = format!(r#"{{ "extra": "{}" }}"#, "x".repeat(2 << 20));
    for (body, status) in [
        ("", 400),
        ("{} {}", 400),
        ("{ note: 1 }", 400),
        (&nested(65), 400),
        (&nested(100_000), 400),
        (&large, 413),
        (&nested(64), 200),
        ("\u{feff} {}\r\n", 200),
    ] {
        assert_eq!(send(&browser, "POST /", body).await.0, status, "{body:.40}");
    }
    for (content_type, status) in [("text/plain", 415), ("Application/JSON; charset=utf-8", 200)] {
        let request = Request::post("/").header("content-type", content_type).body("{}").unwrap();
        assert_eq!(browser.request(request).await.status(), status);
    }
}

#[tokio::test(start_paused = true)]
async fn x4_large_integers_and_decimals_keep_their_digits() {
    let browser = start().await.browser();
    let body = r#"{
        "large": [9007199254740991, "-9007199254740992", "5", 7.0, "170141183460469231731687303715884105727"],
        "by_number": { "18446744073709551615": "18446744073709551614" },
        "prices": ["19.90", 1234567890.1234567891],
        "day": "2030-01-02"
    }"#;
    let (status, order) = send(&browser, "POST /", body).await;
    assert_eq!(status, 200, "{order}");
    assert_eq!(order["large"], json!([(1_i64 << 53) - 1, "-9007199254740992", 5, 7, i128::MAX.to_string()]));
    assert_eq!(order["by_number"], json!({ "18446744073709551615": "18446744073709551614" }));
    assert_eq!(order["prices"], json!(["19.90", "1234567890.1234567891"]));
    assert_eq!(browser.post("/", order.clone()).await.body, order);
}

#[tokio::test(start_paused = true)]
async fn x2_a_query_has_lists_and_is_checked_as_a_body_is() {
    #[derive(Default, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    struct Filter {
        tags: Vec<u8>,
        is_done: Option<bool>,
        weight: Option<f64>,
        text: String,
        #[schemars(with = "Option<formats::Date>")]
        day: Option<jiff::civil::Date>,
    }

    let echo = async |Query(filter): Query<Filter>| Json(filter);
    let app = TestApp::start(App::<()>::new("shop").defaults(Defaults::V0_1_5).api("/", get(echo))).await;
    for (query, field, value) in [
        ("tags=1", "tags", json!([1])),
        ("tags=1&tags[]=2&_=123", "tags", json!([1, 2])),
        ("is_done=true", "is_done", json!(true)),
        ("weight=1.5", "weight", json!(1.5)),
        ("text=%22a%22+b", "text", json!("\"a\" b")),
    ] {
        assert_eq!(
            app.browser().get(&format!("/?{query}")).await.assert_status(200)[field],
            value,
            "{query}"
        );
    }
    for (query, field) in [
        ("isDone=true", "isDone"),
        ("is_done=yes", "is_done"),
        ("is_done=", "is_done"),
        ("tags=1,2", "tags[0]"),
        ("weight=NaN", "weight"),
        ("text=a&text=b", "text"),
        ("day=2030-01-02T23:00:00-08:00", "day"),
    ] {
        let problem = app.browser().get(&format!("/?{query}")).await.assert_status(422);
        assert!(problem["errors"][field].is_string(), "{query}: {problem}");
    }
}
