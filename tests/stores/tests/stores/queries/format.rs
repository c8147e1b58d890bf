//! Version 1 of the stored entries, lists, statuses and items, and of cursors.
//!
//! `version-1.backup` is a backup of [`fill`], and `version-1.cursor` follows the first row of its board.
//! Every later release has to read both, so they are never written again.

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::{unique::duplicate, *};

on_each_back_end!(u40_a_backup_and_a_cursor_of_version_1_work_with_their_entries_unchanged);

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stores/queries").join(name)
}

async fn fill(shop: &Shop) {
    shop.set(1, Saved { note: "ring".into(), email: Some("ann".into()), ..Saved::offered(-300) }).await;
    shop.set(2, Saved { stage: Stage::Delivered, ..Saved::with_tags(["cold", "é\0"]) }).await;
    shop.run(1, vec![Step::Insert(-1, "tea".into()), Step::Insert(300, "milk".into())]).await;
    shop.run(3, vec![Step::Insert(0, "only items".into()), Step::Label("gift".into())]).await;
}

async fn restored(site: &Site) -> Shop {
    site.stores[0].restore(fixture("version-1.backup")).await.unwrap();
    Shop::open(site, 1).await
}

async fn u40_a_backup_and_a_cursor_of_version_1_work_with_their_entries_unchanged(kind: Kind) {
    let site = Site::new(kind).await;
    let shop = restored(&site).await;
    let cursor = Cursor::from(fs::read_to_string(fixture("version-1.cursor")).unwrap().trim());
    let row = Row { key: 1, value: (Stage::Offered, -300), summary: "ring".to_owned() };
    assert_eq!(rows(shop.board().after(cursor)).await, [row]);
    assert_eq!(keys(shop.orders.query(&TAGS).eq("é\0")).await, [2]);
    shop.assert_matches_states().await;
    assert_eq!(shop.read(1, Step::Get(300)).await.unwrap().items, [(300, "milk".to_owned())]);
    assert_eq!(join_all((1..=3).map(|key| shop.item_numbers(key))).await, [vec![-1, 300], vec![], vec![0]]);
    // The states have version 2, which the statuses do not record, so a repair compares the entries once.
    assert_eq!([ENTRIES, LISTS].map(|space| shop.link.operations(Operation::Write, space)), [0; 2]);

    assert_eq!(shop.refusal(2, vec![Step::SetEmail("ann".into())]).await, duplicate());
    join_all((1..=3).map(|key| shop.run(key, vec![Step::Delete]))).await;
    assert_eq!(shop.stored(ENTRIES).await, []);
    until("the items are removed", async || shop.stored(ITEMS).await.is_empty()).await;
}

#[tokio::test]
async fn u35_entries_and_cursors_are_written_in_version_1() {
    let current = Shop::in_memory().await;
    fill(&current).await;
    let cursor = current.board().limit(1).page().await.unwrap().next.unwrap();
    assert_eq!(cursor.as_str(), fs::read_to_string(fixture("version-1.cursor")).unwrap().trim());
    let entries = async |shop: Shop| {
        Vec::from_iter(shop.stored(ENTRIES).await.into_iter().map(|entry| (entry.key, entry.value)))
    };
    assert_eq!(entries(current).await, entries(restored(&Site::new(Kind::Memory).await).await).await);
}
