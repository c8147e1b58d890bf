//! Export and import.

use std::{
    collections::{BTreeMap, VecDeque},
    env, fs,
    future::{pending, ready},
};

use throng_durable::{
    __private::write_backup, BackendFuture, Change, Revision, Snapshot, SnapshotPage, Space, Store,
    StoreError, StoreId, Transaction, limits::PAGE_BYTES,
};
use tokio::sync::oneshot;

use super::{Storage, carts, change, current_microsecond, new_store, put, remove, restart, stock, value};
use crate::soon;

type Contents = BTreeMap<(Space, Vec<u8>), Change>;

/// A snapshot with given pages.
struct Pages {
    pages: VecDeque<Result<SnapshotPage, StoreError>>,
    /// With it, the snapshot reports that its pages were read, and never ends.
    stalled: Option<oneshot::Sender<()>>,
}

impl Snapshot for Pages {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        let page = self.pages.pop_front().transpose();
        match self.stalled.take_if(|_| page == Ok(None)).map(|stalled| stalled.send(())) {
            Some(_) => Box::pin(pending()),
            None => Box::pin(ready(page)),
        }
    }
}

fn one_entry(space: Space, revision: u64) -> Box<Pages> {
    let page = SnapshotPage { space, changes: vec![change("imported", Some("1"), revision)] };
    Box::new(Pages { pages: [Ok(page)].into(), stalled: None })
}

/// Reads an export, and calls `before_page` before each read.
async fn export(store: &Store, mut before_page: impl AsyncFnMut()) -> Contents {
    let mut snapshot = store.export().await.unwrap();
    let mut contents = Contents::new();
    before_page().await;
    while let Some(SnapshotPage { space, changes }) = snapshot.next_page().await.unwrap() {
        for change in changes {
            assert!(contents.insert((space.clone(), change.key.clone()), change).is_none());
        }
        before_page().await;
    }
    contents
}

async fn contents(store: &Store) -> Contents {
    export(store, async || ()).await
}

/// Writes several pages into spaces with and without a feed, and returns what an export has to contain.
async fn fill(store: &Store) -> Contents {
    let mut contents = Contents::new();
    for (space, bytes) in [
        (carts(), PAGE_BYTES / 2),
        (stock(), PAGE_BYTES / 2),
        (Space::new("stock"), 0),
        (Space::with_feed("a"), 0),
    ] {
        for key in ["c", "", "b", "d"] {
            let value = vec![7; bytes];
            let (key, revision) = (Vec::from(key), put(store, &space, key, &*value).await);
            contents.insert((space.clone(), key.clone()), Change { key, value: Some(value), revision });
        }
        let removal = change("b", None, remove(store, &space, "b").await.0);
        contents.insert((space, "b".into()), removal);
    }
    contents.retain(|(space, _), change| space.has_feed() || change.value.is_some());
    contents
}

/// Commits between its pages succeed, and are not in it.
pub async fn u1_an_export_is_one_moment_while_commits_go_on<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    let expected = fill(&store).await;
    let write = async || {
        let change =
            |all: Transaction, space| all.put(&space, "d", "").remove(&space, "c").put(&space, "z", "");
        let transaction =
            [carts(), stock(), Space::new("later")].into_iter().fold(Transaction::new(), change);
        soon("a commit ends during the export", store.commit(transaction)).await.unwrap();
    };
    assert!(export(&store, write).await == expected);
}

/// The feeds go on from their positions, and the store keeps its own id.
pub async fn u1_an_import_keeps_revisions_and_positions<S: Storage>() {
    let ((_origin_storage, origin), (storage, store)) = (new_store::<S>().await, new_store::<S>().await);
    let (expected, id) = (fill(&origin).await, store.id());
    store.import(origin.export().await.unwrap()).await.unwrap();
    let store = restart(&storage, store).await;
    assert!(contents(&store).await == expected && store.id() == id);

    let feed = &Space::with_feed("a");
    let write = Transaction::new().require_position(feed, Revision(5)).require(feed, "c", Some(Revision(1)));
    assert_eq!(
        store.commit(write.put(feed, "b", "").remove(feed, "c")).await,
        Ok(vec![Revision(6), Revision(7)])
    );
    let changes =
        [change("", Some(""), 2), change("d", Some(""), 4), change("b", Some(""), 6), change("c", None, 7)];
    assert_eq!(store.changes(feed, Revision(0), 9).await.unwrap(), changes);
}

/// No page is visible before the end, and the store can be used afterwards.
pub async fn u1_a_failed_or_cancelled_import_changes_nothing<S: Storage>() {
    let (storage, store) = new_store::<S>().await;
    let (mut failing, error) = (one_entry(stock(), 7), StoreError::damaged("the backup ends early"));
    failing.pages.push_back(Err(error.clone()));
    assert_eq!(store.import(failing).await, Err(error));
    assert_eq!(contents(&store).await, Contents::new());

    let (mut stalling, (stalled, has_stalled)) = (one_entry(stock(), 7), oneshot::channel());
    stalling.stalled = Some(stalled);
    tokio::select! {
        result = store.import(stalling) => panic!("the import has ended: {result:?}"),
        () = async {
            has_stalled.await.unwrap();
            assert_eq!(value(&store, &stock(), "imported").await, None);
        } => {}
    }
    store.import(one_entry(carts(), 7)).await.unwrap();
    let store = restart(&storage, store).await;
    assert_eq!(Vec::from_iter(contents(&store).await.into_keys()), [(carts(), "imported".into())]);
    assert_eq!(put(&store, &stock(), "tea", "").await, Revision(1));
}

/// A removal in a feed counts as data. A store whose other entries were all removed is empty.
pub async fn u1_an_import_refuses_a_store_with_data<S: Storage>() {
    let (_storage, store) = new_store::<S>().await;
    for transaction in [
        Transaction::new().put(&carts(), "alice", ""),
        Transaction::new().remove(&carts(), "alice").remove(&stock(), "tea"),
    ] {
        store.commit(transaction).await.unwrap();
        let (before, result) = (contents(&store).await, store.import(one_entry(carts(), 7)).await);
        assert!(
            matches!(&result, Err(StoreError::Invalid(text)) if text.contains("not empty")),
            "{result:?}"
        );
        assert_eq!(contents(&store).await, before);
    }
    let (_storage, emptied) = new_store::<S>().await;
    put(&emptied, &carts(), "alice", "").await;
    remove(&emptied, &carts(), "alice").await;
    emptied.import(one_entry(carts(), 7)).await.unwrap();
}

/// It is raised to the current time and above all imported revisions, which may be from a faster clock.
/// etcd #16028: a restore lowered the revisions.
pub async fn u7_an_import_raises_the_counter<S: Storage>() {
    for imported in [7, current_microsecond().0 * 2] {
        let (storage, mut store) = new_store::<S>().await;
        let mut last = current_microsecond().max(Revision(imported));
        store.import(one_entry(carts(), imported)).await.unwrap();
        for _ in 0..2 {
            assert!(put(&store, &Space::new("other"), "a", "").await > last);
            last = remove(&store, &carts(), "imported").await;
            store = restart(&storage, store).await;
        }
    }
}

/// A sharded store exports such pages. They also go through the file of a backup.
pub async fn z9_an_import_takes_interleaved_pages_with_repeated_revisions<S: Storage>() {
    let changes = [
        (carts(), change("b", Some("1"), 7)),
        (stock(), change("c", None, 9)),
        (carts(), change("a", Some("2"), 7)),
        (Space::with_feed("other"), change("a", Some("3"), 4)),
        (stock(), change("a", Some("4"), 4)),
        (carts(), change("c", Some("5"), 3)),
    ];
    let pages = changes.clone().map(|(space, change)| Ok(SnapshotPage { space, changes: vec![change] }));
    let snapshot: Box<dyn Snapshot> = Box::new(Pages { pages: pages.into(), stalled: None });
    let file = env::temp_dir().join(format!("throng-{}.backup", StoreId::random()));
    write_backup(ready(Ok(snapshot)), &file, |_| ()).await.unwrap();
    let (_storage, store) = new_store::<S>().await;
    let restored = store.restore(&file).await;
    fs::remove_file(file).unwrap();
    restored.unwrap();

    let expected = changes.map(|(space, change)| ((space, change.key.clone()), change));
    assert_eq!(contents(&store).await, Contents::from(expected));
    let feed = store.read_feeds(vec![(stock(), Revision(0))], 9).await.unwrap().remove(0);
    assert_eq!((feed.head, feed.purged), (Revision(9), Revision(9)));
    assert_eq!(feed.changes, [change("a", Some("4"), 4), change("c", None, 9)]);
    assert_eq!(put(&store, &stock(), "tea", "").await, Revision(10));
}
