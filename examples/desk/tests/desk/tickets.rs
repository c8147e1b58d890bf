//! The inbox, answers, escalations and the weekly report.

use std::time::Duration;

use throng_test::advance;

use crate::site::{Site, answer, email, invite, open_ticket, send};

#[tokio::test(start_paused = true)]
async fn the_inbox_follows_changes_and_sorts_filters_and_ranks() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    invite(&ada, "one", "Zoe", "Agent").await;
    invite(&ada, "two", "Émile", "Agent").await;
    let mut inbox = ada.open("/o/a").await;
    let [short, long, other] = ["Refund", "A long question that mentions a refund in passing", "Other"];
    open_ticket(&ada, "a", short).await.fill("[name=assignee]", &email("two")).await;
    open_ticket(&ada, "a", long).await.fill("[name=assignee]", &email("one")).await;
    open_ticket(&ada, "a", other).await.click("#Closed").await;
    inbox.wait_for_text(".tabs", "Closed 1").await;
    inbox.wait_until("all are listed", |page| page.texts(".tickets a") == [other, long, short]).await;

    assert!(!inbox.has("[name=order][disabled]"));
    inbox.fill("[name=order]", "Assignee").await;
    assert_eq!(inbox.texts(".tickets a"), [short, long, other]);
    invite(&ada, "one", "Abe", "Agent").await;
    inbox
        .wait_until("the new name sorts first", |page| page.texts(".tickets a") == [long, short, other])
        .await;

    inbox.fill("[name=search]", "REFUND").await;
    assert_eq!(inbox.texts(".tickets a"), [short, long]);
    inbox.fill("[name=search]", "").await;
    inbox.click(".tabs [href*=Open]").await;
    inbox.fill("[name=assignee]", "nobody").await;
    assert_eq!(inbox.count(".tickets a"), 0);
    inbox.click(".tabs [href*=Closed]").await;
    inbox.reload().await;
    assert_eq!(inbox.texts(".tickets a"), [other]);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_request_opens_one_ticket_and_an_invalid_request_names_its_field() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    let refused = send(&ada, "POST", "/o/a/api/tickets", r#"{"customer": "c", "subject": "Hi"}"#).await;
    assert_eq!(refused.status(), 422);
    assert!(refused.body().contains(r#""errors":{"customer":"Enter an email"#), "{refused:?}");
    for _ in 0..2 {
        let body = r#"{"customer": "c@example.com", "subject": "Hi"}"#;
        assert_eq!(send(&ada, "POST", "/o/a/api/tickets", body).await.body(), "1");
    }
}

#[tokio::test(start_paused = true)]
async fn only_an_unanswered_ticket_escalates_and_the_owners_get_a_weekly_report() {
    let site = Site::start().await;
    let ada = site.user("ada").await;
    invite(&ada, "cy", "Cy", "Agent").await;
    answer(&mut open_ticket(&ada, "a", "Answered").await, "Here you are").await;
    let mut waiting = open_ticket(&ada, "a", "Waiting").await;
    waiting.fill("[name=assignee]", &email("cy")).await;
    waiting.click("[type=checkbox]").await;
    answer(&mut waiting, "Only a note").await;
    drop(waiting);
    assert_eq!(site.recipients("Re: ").await, [email("customer")]);

    advance(Duration::from_hours(4)).await;
    assert_eq!(site.recipients("still waiting").await, [email("cy")]);
    assert_eq!(ada.open("/o/a?urgent=true").await.texts(".tickets a"), ["Waiting"]);
    advance(Duration::from_hours(24)).await;
    assert_eq!(site.recipients("still waiting").await, [email("ada")]);

    throng::jobs::inspect::run_schedule(&site.app.part(), "weekly report").await.unwrap();
    assert_eq!(site.mails("Last week at A").await[0].text, "New tickets: 2\nAnswered: 1\nStill open: 2");
}
