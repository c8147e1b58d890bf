//! Upgrades from the released program, and rollbacks to it.

use std::{collections::BTreeMap, env};

use throng::{Node, store::Table};
use throng_test_support::Postgres;

use crate::program::{CURRENT, Folder, Shop};

fn released() -> String {
    env::var("RELEASED_CARTS").expect("`cargo xtask soak --only released` sets it")
}

/// Starts a program, adds a product to Alice's cart, kills the program, and returns the total.
async fn add(folder: &Folder, program: &str, arguments: &[&str], product: &str) -> String {
    let mut shop = Shop::start(&mut folder.command(program, arguments)).await;
    shop.press(&format!("{product}/add")).await;
    let [total, ..] = shop.cart().await;
    shop.kill().await;
    total
}

#[tokio::test]
#[ignore = "needs the released program"]
async fn released_table_files_are_taken_over_and_stay_usable() {
    let folder = Folder::new();
    let mut running = Shop::start(&mut folder.command(&released(), &[])).await;
    assert!(folder.refusal(&[]).await.contains("is locked by another program"));
    running.press("Tea/add").await;
    running.kill().await;
    assert_eq!(add(&folder, CURRENT, &[], "Bread").await, "€6.30");
    // A rollback finds the cart as it was at the upgrade.
    assert_eq!(add(&folder, &released(), &[], "Tea").await, "€7.00");
}

/// The current shop writes no table, so the test does. A new version of the table's format fails it.
#[tokio::test]
#[ignore = "needs the released program"]
async fn released_programs_open_current_table_files() {
    let (folder, node) = (Folder::new(), Node::new("current"));
    let table = Table::builder("carts").disk(folder.file()).open(&node).await.unwrap();
    table.put("Alice".to_owned(), BTreeMap::from([("Tea".to_owned(), 1_i64)])).await.unwrap();
    table.close().await.unwrap();
    assert_eq!(add(&folder, &released(), &[], "Bread").await, "€6.30");
}

#[tokio::test]
#[ignore = "needs PostgreSQL and the released program"]
async fn released_rows_are_taken_over_and_stay_usable() {
    let (folder, server) = (Folder::new(), Postgres::start().await);
    let arguments = ["--database-url", &server.url()];
    add(&folder, &released(), &arguments, "Tea").await;
    assert_eq!(add(&folder, CURRENT, &arguments, "Bread").await, "€6.30");
    // A rollback finds the cart as it was at the upgrade.
    assert_eq!(add(&folder, &released(), &arguments, "Tea").await, "€7.00");
}
