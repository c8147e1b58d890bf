//! Tests of the help desk: in memory with a paused clock, and on real programs.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod deployed;
mod imports;
mod site;
mod tenants;
mod tickets;

const PASSWORD: &str = "correct-horse-battery";
const CSV_HEADER: &str = "Subject,Customer,Opened,Status,Assignee,Description\n";

/// Old and new programs share the stored data. A failure says how to change a type safely.
#[tokio::test(start_paused = true)]
async fn stored_types_match_the_lock_file() {
    throng_test::TestApp::start(desk::app()).await.assert_schema("schema.lock");
}
