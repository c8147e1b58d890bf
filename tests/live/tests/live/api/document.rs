//! The OpenAPI document (X6).

use std::{fs, panic::AssertUnwindSafe};

use serde::{Deserialize, Serialize};
use throng::{
    api::{
        Json, Validate, get, put,
        schemars::{self, JsonSchema},
    },
    app::App,
    web::{IdempotencyKey, axum::extract::Path},
};
use throng_test::{TestApp, Value, json};

use super::shop;

async fn document_of<S: throng::app::Part>(app: App<S>) -> Value {
    serde_json::from_str(&TestApp::start(app).await.openapi()).unwrap()
}

fn body_of<'a>(document: &'a Value, message: &Value) -> &'a Value {
    let reference = message["content"]["application/json"]["schema"]["$ref"].as_str().unwrap();
    document.pointer(&reference[1..]).unwrap_or_else(|| panic!("{reference} leads nowhere"))
}

#[tokio::test(start_paused = true)]
async fn x6_an_operation_has_its_login_its_parameters_its_body_and_its_errors() {
    let document = document_of(shop::app()).await;
    let create = &document["paths"]["/products"]["post"];
    assert_eq!(
        (&create["operationId"], &create["security"]),
        (&json!("shop_create"), &json!([{ "cookie": [] }]))
    );
    assert_eq!(create["parameters"][0]["name"], "Idempotency-Key");
    assert_eq!(create["parameters"][0]["required"], false);
    assert_eq!(Vec::from_iter(create["responses"].as_object().unwrap().keys()), ["201", "401", "4XX", "5XX"]);

    let new = body_of(&document, &create["requestBody"]);
    assert_eq!(
        Vec::from_iter(new["properties"].as_object().unwrap().keys()),
        ["name", "price", "size", "stock", "tags"]
    );
    assert_eq!((&new["required"], &new["additionalProperties"]), (&json!(["name"]), &json!(false)));
    assert_eq!(new["properties"]["stock"]["type"], json!(["integer", "string"]));
    assert_eq!(new["properties"]["stock"]["default"], Value::Null);

    let created = body_of(&document, &create["responses"]["201"]);
    assert_eq!(
        created["required"],
        json!(["id", "seller", "name", "price", "stock", "tags", "reviews", "size"])
    );
    assert_eq!(created["properties"]["price"]["type"], json!(["string", "null"]));
    assert_eq!(created["properties"]["reviews"]["type"], "integer");

    let reviews = &document["paths"]["/products/{id}/reviews"]["get"];
    assert_eq!(reviews["security"], Value::Null);
    assert!(reviews["parameters"][0]["schema"]["pattern"].is_string());
    let after = &reviews["parameters"][1];
    assert_eq!(
        json!([after["in"], after["required"], after["schema"]["type"]]),
        json!(["query", false, ["integer"]])
    );
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Node {
    #[serde(default)]
    children: Vec<Node>,
    #[serde(skip_serializing)]
    #[allow(dead_code)]
    password: String,
    colour: Colour,
}

impl Validate for Node {}

#[derive(Serialize, Deserialize, JsonSchema)]
enum Colour {
    Red,
}

mod other {
    use super::{JsonSchema, Serialize, schemars};

    #[derive(Serialize, JsonSchema)]
    pub(super) struct Node(pub(super) bool);

    #[derive(Serialize, JsonSchema)]
    pub(super) struct Problem(pub(super) u8);
}

#[tokio::test(start_paused = true)]
async fn x6_types_of_one_name_and_the_two_directions_of_one_type_stay_apart() {
    async fn echo(_: Path<(u8, String)>, _: IdempotencyKey, node: Json<Node>) -> Json<Node> {
        node
    }
    let app = App::<()>::new("trees")
        .api("/a/{row}/{*rest}", put(echo).post(echo))
        .api("/b", get(async || Json(other::Node(true))).post(async || Json(other::Problem(1))));
    let document = document_of(app).await;
    let put = &document["paths"]["/a/{row}/{rest}"]["put"];
    let types = Vec::from_iter(put["parameters"].as_array().unwrap().iter().map(|it| &it["schema"]["type"]));
    assert_eq!(types, ["integer", "string", "string"]);
    assert_eq!(put["parameters"][2]["required"], true);

    let (input, output) =
        (body_of(&document, &put["requestBody"]), body_of(&document, &put["responses"]["200"]));
    assert_eq!(input["required"], json!(["password", "colour"]));
    assert_eq!(output["required"], json!(["children", "colour"]));
    assert_eq!(input["properties"]["children"]["items"]["$ref"], "#/components/schemas/NodeInput");
    assert_eq!(input["properties"]["colour"], output["properties"]["colour"]);
    let other = &document["paths"]["/b"];
    assert_eq!(body_of(&document, &other["get"]["responses"]["200"])["type"], "boolean");
    assert_eq!(body_of(&document, &other["post"]["responses"]["200"])["type"], "integer");
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Reading {
    #[serde(default = "unknown")]
    degrees: f64,
}

impl Validate for Reading {}

fn unknown() -> f64 {
    f64::NAN
}

async fn store(_: Json<Reading>) {}

#[tokio::test(start_paused = true)]
async fn x6_the_document_has_only_api_routes_distinct_operation_ids_and_no_nan() {
    let plain = throng::web::axum::routing::get(async || "internal");
    let app = App::<()>::new("weather").api("/readings", put(store).post(store)).route("/internal", plain);
    let document = document_of(app).await;
    assert_eq!(Vec::from_iter(document["paths"].as_object().unwrap().keys()), ["/readings"]);
    let operations = &document["paths"]["/readings"];
    let ids = ["put", "post"].map(|method| operations[method]["operationId"].as_str());
    assert_eq!(ids.iter().flatten().count(), 1, "{ids:?}");
    let degrees = &body_of(&document, &operations["put"]["requestBody"])["properties"]["degrees"];
    assert_eq!((&degrees["type"], &degrees["default"]), (&json!("number"), &Value::Null));
}

#[tokio::test(start_paused = true)]
async fn x6_a_test_fails_if_the_recorded_document_is_missing_or_differs() {
    let app = TestApp::start(shop::app()).await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("openapi.json");
    let failure = || {
        let panic = std::panic::catch_unwind(AssertUnwindSafe(|| app.assert_openapi(&path))).err()?;
        Some(*panic.downcast::<String>().unwrap())
    };
    assert!(failure().unwrap().contains("THRONG_SCHEMA=update"));
    fs::write(&path, app.openapi().replace('\n', "\r\n")).unwrap();
    assert_eq!(failure(), None);
    fs::write(&path, app.openapi().replace("\"stock\"", "\"count\"")).unwrap();
    assert!(failure().unwrap().contains("- \"count\""));
}

#[tokio::test(start_paused = true)]
async fn x6_the_struct_of_a_tagged_variant_admits_its_tag() {
    #[derive(Serialize, Deserialize, JsonSchema)]
    #[serde(tag = "type")]
    enum Payment {
        Card(Card),
    }

    #[derive(Serialize, Deserialize, JsonSchema)]
    struct Card {
        number: String,
    }

    impl Validate for Payment {}

    let document = document_of(App::<()>::new("shop").api("/", put(async |_: Json<Payment>| ()))).await;
    let card = &document["components"]["schemas"]["Card"];
    assert_eq!((&card["required"], &card["additionalProperties"]), (&json!(["number"]), &Value::Null));
}
