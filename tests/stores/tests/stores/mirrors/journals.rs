//! The journals of the back ends.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use sqlx::Executor;
use throng::durable::{Space, Store, Transaction};
use throng_durable::__private::Journals;
use throng_test_support::until;

use super::desk::assert_fails;
use crate::site::{Kind, Site, open_database};

on_each_back_end!(u81_a_journal_has_the_keys_of_all_writers_or_a_gap);

async fn begin(store: &Store) -> Journals {
    let mut journals = Journals::new(store, Vec::new(), Default::default());
    assert!(journals.read().await.unwrap().has_gap);
    journals
}

/// Returns `None` for a gap.
async fn read_all(journals: &mut Journals) -> Option<BTreeSet<u8>> {
    let mut keys = BTreeSet::new();
    loop {
        let pages = journals.read().await.unwrap();
        keys.extend(pages.keys.iter().map(|(_, key)| key[0]));
        if !pages.has_more {
            return (!pages.has_gap).then_some(keys);
        }
    }
}

fn put(key: u8) -> Transaction {
    Transaction::new().put(&Space::new("throng.items"), [key], []).put(&Space::new("other"), [255], [])
}

async fn u81_a_journal_has_the_keys_of_all_writers_or_a_gap(kind: Kind) {
    let site = Site::new(kind).await;
    let mut journals = begin(&site.stores[0]).await;
    let original = Store::in_memory(&site.nodes[0]);
    original.commit(put(99)).await.unwrap();
    site.stores[1].import(original.export().await.unwrap()).await.unwrap();
    assert!(read_all(&mut journals).await.is_none_or(|keys| keys.contains(&99)));

    try_join_all((0..30).map(|key| site.stores[usize::from(key) % 3].commit(put(key)))).await.unwrap();
    assert_eq!(read_all(&mut journals).await, Some((0..30).collect()));
    site.stores[2].commit(put(3).remove(&Space::new("throng.items"), [7])).await.unwrap();
    assert_eq!(read_all(&mut journals).await, Some([3, 7].into()));
    assert_eq!(read_all(&mut journals).await, Some([].into()));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn u81_postgres_keeps_a_late_commit_through_pages_and_purges_and_reports_each_gap() {
    let mut site = Site::new(Kind::Postgres).await;
    let store = site.stores[0].clone();
    let server = site.server.as_mut().unwrap();
    let mut journals = begin(&store).await;
    let mut absent = begin(&store).await;
    let mut late = server.connect().await;
    late.execute("BEGIN; INSERT INTO throng_records VALUES ('throng.items', '\\xfe', 1, '')").await.unwrap();
    for _ in 0..2 {
        for key in 0..120 {
            store.commit(put(key)).await.unwrap();
        }
        server.execute("UPDATE throng_journal_state SET marked_at = now() - interval '6 minutes'").await;
        assert_eq!(read_all(&mut journals).await, Some((0..120).collect()));
    }
    late.execute("COMMIT").await.unwrap();
    assert_eq!(read_all(&mut journals).await, Some([0xfe].into()));
    assert_eq!(read_all(&mut absent).await, None);

    server.execute("UPDATE throng_journal_state SET marked_at = now() - interval '2 hours'").await;
    store.commit(put(1)).await.unwrap();
    assert_eq!(late.fetch_all("SELECT FROM throng_journal").await.unwrap().len(), 121);
    let mut expect_gap = async || {
        until("it reads again", async || journals.read().await.map(|pages| assert!(pages.has_gap)).is_ok())
            .await
    };
    expect_gap().await;
    server.execute("DROP FUNCTION throng_write_journal CASCADE").await;
    expect_gap().await;
    server.execute("ALTER TABLE throng_records DISABLE TRIGGER USER, ENABLE TRIGGER USER").await;
    expect_gap().await;
    server.kill();
    server.restart().await;
    expect_gap().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn u81_a_user_without_rights_is_told_of_the_migration_and_still_writes() {
    let site = Site::new(Kind::Postgres).await;
    let server = site.server.as_ref().unwrap();
    let grant = "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO app;
        GRANT ALL ON throng_revisions TO app";
    server.execute("CREATE ROLE app LOGIN PASSWORD 'secret'").await;
    server.execute(grant).await;
    let store =
        open_database(&site.nodes[0], format!("postgres://app:secret@{}/postgres", server.address())).await;
    assert_fails(Journals::new(&store, Vec::new(), Default::default()).read().await, "MIRRORS_SCHEMA");
    server.execute(throng::store::postgres::MIRRORS_SCHEMA).await;
    let mut of_owner = begin(&site.stores[0]).await;
    store.commit(put(1)).await.unwrap();
    assert_eq!(read_all(&mut of_owner).await, Some([1].into()));
    server.execute(grant).await;
    begin(&store).await;
}

/// The only voter otherwise keeps 16 MiB of its log.
#[tokio::test]
async fn u81_a_burst_of_other_data_leaves_no_gap() {
    let site = Site::new(Kind::OneVoter).await;
    let store = &site.stores[0];
    let mut journals = begin(store).await;
    store.commit(put(1)).await.unwrap();
    for key in 0..40 {
        store.commit(Transaction::new().put(&Space::new("other"), [key], vec![key; 900_000])).await.unwrap();
    }
    // The voter takes a checkpoint, and then purges its log, in steps of a second. No event reports that.
    tokio::time::sleep(std::time::Duration::from_secs(4)).await;
    assert_eq!(read_all(&mut journals).await, Some([1].into()));
}
