//! Tests of the delivery service: in memory with a paused clock, and on three real programs.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod books;
mod nodes;
mod operations;
mod orders;
mod released;
mod site;
mod traffic;

use throng_test::TestApp;

const STAFF: &str = "ada@example.com";
const CUSTOMER: &str = "bob@example.com";
const PASSWORD: &str = "correct-horse-battery";

/// Old and new nodes run together during a deploy. A failure says how to make a change safely.
#[tokio::test]
async fn stored_and_sent_types_match_the_lock_file() {
    TestApp::start(delivery::app::app()).await.assert_schema("schema.lock");
}
