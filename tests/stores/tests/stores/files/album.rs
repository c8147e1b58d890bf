//! A server that has a file in its state, and further files in items.

use std::{collections::BTreeSet, time::Duration};

use serde::{Deserialize, Serialize};
use throng::{
    durable::Store,
    files::{FileOptions, Files, StoredFile},
    prelude::*,
    queries::{AnyCollection, Collection},
};
use throng_test_support::HANG;

pub(super) const DAY: Duration = Duration::from_hours(24);
const PHOTOS: Collection<Album, u32, StoredFile> = Collection::new("photos");

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Album {
    cover: Option<StoredFile>,
}

impl GenServer for Album {
    type Args = u32;

    async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(ctx.load().await?)
    }
}

impl Persist for Album {
    type State = Album;
    const COLLECTIONS: &[&dyn AnyCollection<Self>] = &[&PHOTOS];

    fn state(&self) -> &Album {
        self
    }
}

#[server(durable = "files.album")]
impl Album {
    #[call]
    pub(super) fn set_cover(&mut self, cover: Option<StoredFile>) {
        self.cover = cover;
    }

    #[call]
    pub(super) fn cover(&self) -> Option<StoredFile> {
        self.cover.clone()
    }

    #[call]
    pub(super) fn add_photo(&mut self, photo: StoredFile, ctx: &mut Ctx<Self>) {
        ctx.collection(&PHOTOS).insert(0, photo);
    }

    #[call]
    pub(super) fn discard(&mut self, ctx: &mut Ctx<Self>) {
        ctx.delete();
    }
}

/// The albums and the files of one node.
pub(super) struct Gallery {
    pub(super) store: Store,
    pub(super) files: Files,
    pub(super) albums: Durable<Album>,
    pub(super) tree: ProcessId,
}

impl Gallery {
    pub(super) async fn in_memory() -> Gallery {
        Gallery::start(&Store::in_memory(&Node::new("gallery")), FileOptions::default()).await
    }

    pub(super) async fn start(store: &Store, options: FileOptions) -> Gallery {
        let files = Files::new(store, options).unwrap();
        let albums = Durable::new("albums", store);
        let albums = if store.sharding().is_ok() { albums.sharded() } else { albums };
        let tree = store
            .node()
            .start(Supervisor::rest_for_one("gallery").child(&files).child(&albums))
            .await
            .unwrap();
        Gallery { store: store.clone(), files, albums, tree: tree.id() }
    }

    pub(super) async fn set_cover(&self, album: u32, cover: Option<&StoredFile>) {
        self.albums.via(album).set_cover(cover.cloned()).timeout(HANG).await.unwrap();
    }

    pub(super) async fn put_all<const N: usize>(&self, names: [&str; N]) -> [StoredFile; N] {
        let mut files = Vec::new();
        for name in names {
            files.push(self.files.put(name, name).await.unwrap());
        }
        files.try_into().unwrap()
    }
}

/// Bytes that differ from chunk to chunk.
pub(super) fn content(size: usize) -> Vec<u8> {
    let mut bytes = Vec::from_iter(0..251).repeat(size / 251 + 1);
    bytes.truncate(size);
    bytes
}

pub(super) fn ids<'a>(files: impl IntoIterator<Item = &'a StoredFile>) -> BTreeSet<String> {
    files.into_iter().map(StoredFile::id).collect()
}

/// The files of which the store has a record, a chunk or a link.
pub(super) async fn stored_ids(store: &Store) -> BTreeSet<String> {
    let mut ids = BTreeSet::new();
    let mut snapshot = store.export().await.unwrap();
    while let Some(page) = snapshot.next_page().await.unwrap() {
        if ["throng.files", "throng.file_chunks", "throng.file_owners"].contains(&page.space.name()) {
            ids.extend(
                page.changes.iter().map(|change| throng_durable::__private::hexadecimal(&change.key[..8])),
            );
        }
    }
    ids
}
