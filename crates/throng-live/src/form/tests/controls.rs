use axum::{
    extract::{FromRequest, Request},
    http::StatusCode,
};

use super::*;

/// Returns the texts of the elements that match.
fn select(html: &Html, selector: &str) -> Vec<String> {
    let page = scraper::Html::parse_fragment(&html.to_string());
    let selector = scraper::Selector::parse(selector).unwrap();
    page.select(&selector).map(|element| element.text().collect()).collect()
}

async fn post(content_type: &str, body: String) -> Result<Form<Order>, StatusCode> {
    let request = Request::post("/").header("content-type", content_type).body(body.into()).unwrap();
    Form::from_request(request, &()).await.map_err(|(status, _)| status)
}

#[test]
fn lv10_a_control_is_linked_to_its_label_and_error() {
    let html = order("name=A").field("name").attr("aria-describedby", "hint").input("text", "Name");
    assert_eq!(select(&html, "label[for=order-name]"), ["Name"]);
    assert_eq!(select(&html, "#order-name-error"), ["Too short."]);
    let input = "#order-name[value=A][aria-invalid=true][aria-describedby='hint order-name-error']";
    assert_eq!(select(&html, input).len(), 1);
}

#[test]
fn lv10_controls_show_what_was_typed_and_chosen() {
    let form = order("note=%0A</textarea>&gift=false&gift=true&tags=b");
    let sizes = [("Large", "L"), ("Small", "S")];
    assert_eq!(select(&form.field("note").textarea("Note"), "textarea"), ["\n</textarea>"]);
    assert_eq!(select(&form.field("gift").checkbox("Gift"), "[checked] + label"), ["Gift"]);
    assert_eq!(select(&form.field("size").select("Size", sizes), "[selected]"), ["S"]);
    assert_eq!(select(&form.field("size").radios("Size", sizes), "label:has([checked])"), ["S"]);
    let tags = form.field("tags").checkboxes("Tags", [("a", "A"), ("b", "B")]);
    assert_eq!(select(&tags, "label:has([checked])"), ["B"]);
}

#[tokio::test]
async fn lv10_a_plain_post_gives_a_form_whose_password_is_not_rendered() {
    let encoded = "application/x-www-form-urlencoded; charset=UTF-8";
    let form = post(encoded, format!("{VALID}&password=secret")).await.unwrap();
    assert_eq!(form.value().unwrap().password.as_deref(), Some("secret"));
    assert!(!form.field("password").input("password", "Password").to_string().contains("secret"));

    let form = post(encoded, format!("{VALID}&note={}", "a".repeat(texts::BYTES_MAX))).await.unwrap();
    assert_eq!(form.field("note").error(), Some("This text is too long."));
    assert_eq!(post("text/plain", VALID.into()).await, Err(StatusCode::UNSUPPORTED_MEDIA_TYPE));
}
