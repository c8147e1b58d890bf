//! The login of a front end, at `/api/session`.

use throng::{
    Defaults,
    accounts::User,
    api::{Json, Watcher, get},
    app::App,
    web::axum::http::{Request, Response},
};
use throng_test::{TestApp, Value, json, live::TestBrowser};

use crate::{
    mails::AccountMails,
    pages::AccountPages,
    site::{ADA, Accounts, PASSWORD, Profile, Result},
};

const FRONT: &str = "https://front.example";

async fn start() -> Result<TestApp<Accounts>> {
    let app = App::new("shop")
        .defaults(Defaults::V0_1_5)
        .pages(throng::live::client!(), |page| page.body)
        .accounts::<Profile>(AccountPages, AccountMails)
        .api("/api/me", get(async |user: Watcher<User>| Json(user.email.clone())))
        .endpoint(|endpoint, ()| endpoint.origins([FRONT]).allow_cross_origin("/api"));
    let app: TestApp<Accounts> = TestApp::start(app).await;
    app.create(ADA, PASSWORD).await?;
    Ok(app)
}

async fn from_site(browser: &TestBrowser, origin: &str, method: &str) -> Result<Response<String>> {
    let request = Request::builder().method(method).uri("/api/session").header("origin", origin);
    let request = request.header("sec-fetch-site", "cross-site").header("content-type", "application/json");
    Ok(browser.request(request.body(json!({ "email": ADA, "password": PASSWORD }).to_string())?).await)
}

#[tokio::test(start_paused = true)]
async fn ac21_a_login_sets_the_cookie_and_a_logout_ends_its_watches() -> Result {
    let app = start().await?;
    let browser = app.browser();
    assert_eq!(browser.get("/api/session").await.assert_status(401)["code"], "unauthenticated");
    for (email, password) in [(ADA, "wrong"), ("bob@example.com", PASSWORD)] {
        let problem = browser.post("/api/session", json!({ "email": email, "password": password })).await;
        assert_eq!(problem.assert_status(422)["code"], "wrong_login");
    }

    let login =
        browser.post("/api/session", json!({ "email": " Ada@Example.com", "password": PASSWORD })).await;
    assert!(login.headers["set-cookie"].to_str()?.ends_with("HttpOnly; SameSite=Lax"));
    assert_eq!(login.headers["cache-control"], "no-store");
    assert_eq!(login.body["token"], Value::Null);
    assert_eq!(browser.get("/api/session").await.assert_status(200), login.assert_status(201));

    let mut watch = browser.watch("/api/me").await;
    assert_eq!(watch.next().await, Ok(json!(ADA)));
    browser.delete("/api/session").await.assert_status(204);
    assert_eq!(watch.next().await.unwrap_err()["status"], 401);
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn ac21_a_bearer_token_is_a_session_without_a_cookie() -> Result {
    let app = start().await?;
    let browser = app.browser();
    let login =
        browser.post("/api/session", json!({ "email": ADA, "password": PASSWORD, "bearer": true })).await;
    assert!(!login.headers.contains_key("set-cookie"));
    let token = login.body["token"].as_str().ok_or("no token")?;
    for (method, token, status) in [
        ("GET", token, 200),
        ("GET", &token[..token.len() - 2], 401),
        ("DELETE", token, 204),
        ("GET", token, 401),
    ] {
        let request = Request::builder().method(method).uri("/api/session");
        let request = request.header("authorization", format!("Bearer {token}")).body("")?;
        assert_eq!(browser.request(request).await.status(), status);
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn ac21_only_a_trusted_site_logs_in_and_its_cookie_is_partitioned() -> Result {
    let app = start().await?;
    let browser = app.browser();
    assert_eq!(from_site(&browser, "https://other.example", "POST").await?.status(), 403);
    for (method, status) in [("POST", 201), ("DELETE", 204)] {
        let response = from_site(&browser, FRONT, method).await?;
        assert_eq!(response.status(), status);
        assert!(response.headers()["set-cookie"].to_str()?.ends_with("SameSite=None; Secure; Partitioned"));
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn ac21_guesses_have_the_limit_of_the_login_page() -> Result {
    let app = start().await?;
    let mut statuses = Vec::new();
    for _ in 0..12 {
        statuses.push(
            app.browser().post("/api/session", json!({ "email": ADA, "password": "wrong" })).await.status,
        );
    }
    assert_eq!((statuses[0], statuses[11]), (422, 429));
    Ok(())
}
