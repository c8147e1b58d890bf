//! `New` and `Patch` (X5).

use throng::{
    api::{New, post},
    web::HttpError,
};
use throng_test::{TestApp, json};
use throng_test_support::Log;

use super::shop::{self, Product, add_product, log_in};

#[tokio::test(start_paused = true)]
async fn x5_a_client_sets_only_the_writable_fields_and_each_refusal_names_its_field() {
    let app = TestApp::start(shop::app()).await;
    let browser = log_in(&app, "ada").await;
    add_product(&browser, "Coffee").await;
    let (_, url) = add_product(&browser, "Tea").await;
    let before = browser.get(&url).await.body;
    for (field, value, status) in [
        ("seller", json!("bob"), 422),
        ("reviews", json!(5), 422),
        ("nmae", json!("Mate"), 422),
        ("name", json!(""), 422),
        ("name", json!(null), 422),
        ("name", json!("Coffee"), 409),
        ("price", json!("0.333"), 422),
        ("stock", json!(-1), 422),
    ] {
        let mut body = json!({ "name": "Mate" });
        body[field] = value;
        for response in
            [browser.post("/products", body.clone()).await, browser.patch(&url, body.clone()).await]
        {
            assert!(response.assert_status(status)["errors"][field].is_string(), "{body}");
        }
    }
    assert_eq!(
        browser.post("/products", json!({})).await.body["errors"],
        json!({ "name": "This field is required." })
    );
    assert_eq!(browser.get(&url).await.body, before);
    assert_eq!(browser.get("/products").await.body, json!(["Coffee", "Tea"]));
}

#[tokio::test(start_paused = true)]
async fn x5_a_patch_leaves_missing_fields_and_clears_by_null() {
    let app = TestApp::start(shop::app()).await;
    let browser = log_in(&app, "ada").await;
    let (id, url) = add_product(&browser, "Tea").await;
    let mut expected = browser.get(&url).await.body;
    for (field, value) in
        [("stock", json!(i64::MAX.to_string())), ("tags", json!(["hot"])), ("price", json!(null))]
    {
        expected[field] = value.clone();
        assert_eq!(browser.patch(&url, json!({ field: value })).await.assert_status(200), expected);
    }
    browser.patch(&url, json!({ "size": { "width": 3, "label": "S" } })).await.assert_status(200);
    let product = browser.patch(&url, json!({ "size": { "label": null } })).await.assert_status(200);
    assert_eq!(product["size"], json!({ "width": 3, "label": null }));

    let large = json!({ "name": "Mate", "size": { "label": "x".repeat(1_100_000) } });
    browser.post("/products", large.clone()).await.assert_status(422);
    browser.patch(&url, large).await.assert_status(422);
    app.products.delete(id).await.unwrap();
    browser.patch(&url, json!({})).await.assert_status(404);
}

#[tokio::test(start_paused = true)]
async fn x5_only_a_field_that_another_edit_has_changed_is_a_conflict() {
    let app = TestApp::start(shop::app()).await;
    let browser = log_in(&app, "ada").await;
    let (_, url) = add_product(&browser, "Tea").await;
    browser.patch(&url, json!({ "stock": 7, "tags": ["a", "b"] })).await.assert_status(200);

    let edit = json!({ "price": "2", "_expected": { "price": "1.50", "tags": ["b", "a"] } });
    browser.patch(&url, edit.clone()).await.assert_status(200);
    browser.patch(&url, edit).await.assert_status(200);

    let late = json!({ "name": "Chai", "price": "3", "_expected": { "name": "Tea", "price": "1.5" } });
    let problem = browser.patch(&url, late).await.assert_status(409);
    assert_eq!(problem["code"], "edit_conflict");
    assert_eq!(problem["errors"], json!({ "price": "Someone else has changed this field." }));
    assert_eq!(browser.get(&url).await.body["name"], "Tea");

    // It would tell a client whether it has guessed a field that it cannot set.
    let guess = browser.patch(&url, json!({ "_expected": { "seller": "ada" } })).await.assert_status(422);
    assert!(guess["errors"]["_expected[seller]"].is_string(), "{guess}");
}

#[tokio::test(start_paused = true)]
async fn x5_a_field_that_the_handler_forgets_or_misspells_is_its_own_failure() {
    let forgets = async |new: New<Product>| new.build().map(drop);
    let misspells = async |new: New<Product>| -> Result<(), HttpError> {
        new.with("seller", "ada").with("reveiws", 1).build().map(drop)
    };
    let app =
        TestApp::start(shop::app().api("/seller", post(forgets)).api("/reveiws", post(misspells))).await;
    for field in ["seller", "reveiws"] {
        let (log, _guard) = Log::capture();
        app.browser().post(&format!("/{field}"), json!({ "name": "Tea" })).await.assert_status(500);
        assert!(log.text().contains(&format!("because of `{field}`")), "{}", log.text());
    }
}
