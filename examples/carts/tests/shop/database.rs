//! Carts in PostgreSQL.

use throng_test_support::{Postgres, until};

use crate::program::Folder;

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn two_programs_show_the_same_carts_from_a_database() {
    let folder = Folder::new();
    let primary = Postgres::start().await;
    let standby = primary.standby().await;
    let arguments = ["--database-url", &primary.url(), "--replica-url", &standby.url()];
    let (first, second) = tokio::join!(folder.start(&arguments), folder.start(&arguments[..2]));
    first.press("Tea/add").await;
    assert_eq!(first.cart().await[0], "€3.50");
    assert_eq!(
        second.cart().await[..2],
        ["€3.50".to_owned(), format!("Read from the primary {}", primary.address())]
    );

    second.press("Tea/add").await;
    let expected = ["€7.00".to_owned(), format!("Read from the replica {}", standby.address())];
    until("the first program reads from the replica", async || first.cart().await[..2] == expected).await;

    second.press("crash").await;
    assert_eq!(second.cart().await[0], "€7.00");
    let page = second.page().await;
    assert!(page.contains("<form method=\"post\">"), "without idempotency keys, the page must not retry");
    assert!(!folder.store().exists());
}
