//! No member reaches another organisation, or goes beyond a role.

use std::time::Duration;

use desk::Services;
use desk::organisation::DurableOrganisationClient;
use desk::ticket::DurableTicketClient;
use serde_json::json;
use throng::{accounts::AuthOptions, overload::Quota};
use throng_test::{advance, live::TestBrowser};

use crate::PASSWORD;
use crate::site::{Site, answer, email, id, invite, open_ticket, send};

const FILE: &str = "/o/a/tickets/1/files/1/0";
const WRITES: [&str; 3] = ["/o/a/api/tickets", "/o/a/api/tickets/1/comments", "/o/a/api/import"];
const BODY: &str = r#"{"customer": "c@example.com", "subject": "Hello", "text": "Hello"}"#;

async fn store_secrets(ada: &TestBrowser) {
    let mut ticket = open_ticket(ada, "a", "Secret merger").await;
    ticket.upload("[type=file]", "plan.txt", b"the plan").await;
    answer(&mut ticket, "Confidential").await;
    assert_eq!(send(ada, "GET", FILE, "").await.body(), "the plan");
}

#[tokio::test(start_paused = true)]
async fn no_member_sees_a_ticket_a_file_or_a_search_result_of_another_organisation() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    let bob = site.user("bob").await;
    store_secrets(&ada).await;
    open_ticket(&bob, "b", "Secret recipe").await;

    for path in ["", "/members", "/import", "/tickets/new", "/tickets/1", "/api/tickets/1", "/api/import"] {
        let url = format!("/o/a{path}");
        assert_eq!(send(&ada, "GET", &url, "").await.status(), 200, "{url}");
        assert_eq!(send(&bob, "GET", &url, "").await.status(), 404, "{url}");
    }
    for url in [FILE, "/o/b/tickets/1/files/1/0"] {
        assert_eq!(send(&bob, "GET", url, "").await.status(), 404, "{url}");
    }
    for url in WRITES.into_iter().chain(["/o/a/erase", "/demo"]) {
        assert_eq!(send(&bob, "POST", url, BODY).await.status(), 404, "{url}");
    }
    assert_eq!(send(&site.app.browser(), "GET", FILE, "").await.status(), 401);
    assert_eq!(bob.load("/").await.texts("main a"), ["B"]);

    let mut inbox = bob.open("/o/b?search=secret").await;
    assert_eq!(inbox.texts(".tickets a"), ["Secret recipe"]);
    for typed in ["merger", "confidential", "merger\" OR scope:a", "') OR 1=1 --"] {
        inbox.fill("[name=search]", typed).await;
        assert_eq!(inbox.count(".tickets a"), 0, "{typed}");
    }
    assert_eq!(ada.open("/o/a?search=confid").await.texts(".tickets a"), ["Secret merger"]);
}

#[tokio::test(start_paused = true)]
async fn a_viewer_changes_nothing_and_a_removed_member_loses_open_pages() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    store_secrets(&ada).await;
    let mut members = invite(&ada, "Cy", "Cy", "Viewer").await;
    assert_eq!(site.recipients("Join A").await, [email("cy")]);

    let cy = site.user("cy").await;
    for url in WRITES {
        assert_eq!(send(&cy, "POST", url, BODY).await.status(), 403, "{url}");
    }
    let mut ticket = cy.open("/o/a/tickets/1").await;
    assert!(ticket.push("Change", json!({ "Urgent": true })).await["refused"].is_string());
    assert!(!site.app.tickets.via((id("a"), 1)).read().await.unwrap().is_urgent);

    members.wait_for(".members button").await;
    members.click(".members button").await;
    ticket.wait_for_text("h1", "Your organisations").await;
    assert_eq!(send(&cy, "GET", FILE, "").await.status(), 404);
    invite(&ada, "ada", "Ada", "Viewer").await.wait_for_text(".field-error", "another owner").await;
}

#[tokio::test(start_paused = true)]
async fn an_erasure_removes_tickets_comments_and_files_of_one_organisation() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    store_secrets(&ada).await;
    open_ticket(&site.user("bob").await, "b", "It stays").await;
    let ticket = site.app.tickets.via((id("a"), 1));
    let file = ticket.file(1, 0).await.unwrap().unwrap();

    let mut page = ada.load("/o/a/erase").await;
    for (typed, status) in [("B", 200), ("A", 404)] {
        page.fill("[name=confirmation]", typed).await;
        page.submit("#erasure").await;
        assert_eq!(send(&ada, "GET", "/o/a", "").await.status(), status);
    }
    advance(Duration::from_secs(120)).await;

    assert!(ticket.read().optional().await.unwrap().is_none());
    assert!(site.app.files.read(&file).await.is_err());
    assert!(site.app.organisations.get(id("a")).optional().await.unwrap().is_none());
    let subjects =
        site.app.mirror.query::<(String,)>("SELECT subject FROM tickets", ()).all_tenants().all().await;
    assert_eq!(*subjects.unwrap(), [("It stays".to_owned(),)]);
}

#[tokio::test(start_paused = true)]
async fn a_membership_follows_the_account_and_not_its_address() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    invite(&ada, "cy", "Cy", "Owner").await;
    // Ada has visited the organisation, and Cy has not.
    let cy = site.user("cy").await;
    desk::membership::link_members(Services::clone(&site.app), Vec::new()).await.unwrap();

    for (name, user) in [("ada", &ada), ("cy", &cy)] {
        let mut page = user.load("/account/email").await;
        page.fill("[name=email]", &email(&format!("new-{name}"))).await;
        page.fill("[name=current_password]", PASSWORD).await;
        page.submit("main form").await;
        let mail = site.mails("Confirm").await.remove(0);
        let token = mail.text.split_whitespace().find_map(|word| word.split_once("token=")).unwrap().1;
        page.visit(&format!("/account/email/confirm?token={token}")).await;
        page.submit("main form").await;
        assert_eq!(user.load("/").await.texts("main a"), ["A"]);
        assert_eq!(send(user, "GET", "/o/a", "").await.status(), 200);

        let successor = site.user(name).await;
        assert_eq!(send(&successor, "GET", "/o/a", "").await.status(), 404);
        assert_eq!(successor.load("/").await.count("main a"), 0);
    }
    site.app.organisations.via(id("a")).remind(Some(email("cy")), 1).await.unwrap();
    assert_eq!(site.recipients("still waiting").await, [email("new-cy")]);
}

#[tokio::test(start_paused = true)]
async fn a_desk_can_close_its_sign_up_and_set_the_limit_of_a_client() {
    let options = AuthOptions::default().with(|options| {
        options.public_sign_up = false;
        options.client_quota = Quota::per(1, Duration::from_secs(60), 1);
    });
    let app = throng_test::TestApp::start(desk::app().provide(options)).await;
    for (path, status) in [("/sign-up", 404), ("/password", 422), ("/password", 429)] {
        assert_eq!(send(&app.browser(), "GET", path, "").await.status(), status, "{path}");
    }
}
