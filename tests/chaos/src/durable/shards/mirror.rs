//! The mirror of the accounts, with their entries, balances and movements.

use throng::{mirror::Mirror, prelude::*};

use super::{
    account::MOVEMENTS,
    inventory::{AnyError, Data},
};
use crate::durable::{Entry, JournalKey};

pub(super) fn build(data: &Data, folder: &str) -> Mirror {
    let schema = "CREATE TABLE entries (account INTEGER, place INTEGER, entry TEXT);
        CREATE TABLE balances (account INTEGER, balance INTEGER);
        CREATE TABLE movements (account INTEGER, amount INTEGER)";
    let builder = Mirror::builder("accounts", schema)
        .states(&data.accounts, |(_, key), account, rows| {
            rows.insert("balances", (key, account.balance));
            for (place, entry) in account.entries.iter().enumerate() {
                rows.insert("entries", (key, place, entry));
            }
        })
        .items(&data.accounts, &MOVEMENTS, |(_, key), _, amount, rows| {
            rows.insert("movements", (key, amount))
        });
    builder.build(folder).expect("its schema is valid")
}

pub(super) async fn unbalanced(mirror: &Mirror) -> Result<Vec<JournalKey>, AnyError> {
    let sql = "SELECT account FROM (SELECT * FROM balances UNION ALL SELECT account, -amount FROM movements)
        GROUP BY account HAVING sum(balance) <> 0";
    Ok(mirror.query(sql, ()).all().await?.rows)
}

pub(super) async fn entries(mirror: &Mirror) -> Result<Vec<(JournalKey, Entry)>, AnyError> {
    Ok(mirror.query("SELECT account, entry FROM entries ORDER BY account, place", ()).all().await?.rows)
}

/// Builds a mirror of a restored backup. Both are in memory.
pub(super) async fn entries_of_new_build(data: &Data) -> Result<Vec<(JournalKey, Entry)>, AnyError> {
    let mirror = build(&data.restore_backup(None).await?, "unused");
    let node = data.store.node();
    let server = node.start(&mirror).await?;
    let entries = entries(&mirror).await;
    node.stop(server, Exit::Shutdown, None).await?;
    entries
}
