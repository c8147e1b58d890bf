//! The back end that keeps a store in one redb file (U1 to U7).
//!
//! ```text
//!   commit, import ───► one blocking task ────► write transaction ─► one sync ─► visible
//!   get, scan, check ─► four blocking tasks ──► read transaction
//! ```
//!
//! redb publishes a commit to read transactions after its sync, and holds no lock of theirs while it
//! syncs. So reads see only synced data, and wait for no sync (U3).
//!
//! `format.rs` describes the file. `tests/store/durable` tests durable processes on this back end: kills and
//! power losses with a ledger, a million passivated keys, and a store file of version 1.

#[doc(hidden)]
mod checked_storage;
mod commit_slots;
#[doc(hidden)]
mod disk_space;
mod error;
#[doc(hidden)]
mod file;
#[doc(hidden)]
mod folder;
#[doc(hidden)]
mod format;
#[doc(hidden)]
mod header;
mod locked_file;
mod options;
#[doc(hidden)]
mod read;
mod redb_backend;
#[doc(hidden)]
mod restored;
#[doc(hidden)]
mod rewrite;
mod scrubber;
mod service;
pub mod simulation;
mod single_sync;
#[doc(hidden)]
mod write;
mod write_cache;

use std::path::Path;

use throng_durable::Store;
use throng_runtime::Node;

pub use self::{error::OpenStoreError, options::StoreOptions};
use self::{redb_backend::RedbBackend, service::FileOptions};

/// The files and tables of a store, for throng-raft. They may change in any release.
pub mod __private {
    pub use super::{
        disk_space::DiskSpace,
        file::{Connection, StoreFile},
        folder::Folder,
        format::{Bytes, DATA_TABLES, FILE_NAME, HEADER, VOTER_LOG_NAME},
        header::{read_id, require_shards, requires_shards, write_header},
        read::{Export, ReadTables, Tables},
        restored::RESTORED_MARKER,
        rewrite::rewrite,
        write::{DataChecksum, apply_batch, import_page},
    };
}

/// Opens the store in a folder. It creates the folder and the store if they are missing.
///
/// The data is in the file `store.redb`, and may be larger than memory. Opening reads the whole file to
/// verify its checksums, and each later read is verified too. The file stays locked until the store is
/// [closed](Store::close), or its last handle is dropped. On a node of a `SimulatedCluster`, the file is on
/// that node's simulated disk.
///
/// ```
/// # use throng_durable::{Space, Transaction};
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = throng_runtime::Node::new("example");
/// # let folder = std::env::temp_dir().join(format!("throng-open-{}", std::process::id()));
/// let store = throng_store::open(&node, &folder).await?;
/// store.commit(Transaction::new().put(&Space::new("seats"), "14c", "alice")).await?;
/// store.close().await?;
/// # Ok(std::fs::remove_dir_all(folder)?) }
/// ```
///
/// # Errors
///
/// [`OpenStoreError`]: the file is locked, damaged or no store, or the disk fails. Such a file is never
/// replaced.
///
/// # Cancel safety
///
/// If the future is dropped, the store may still be created. Its file stays locked until it has been
/// verified.
pub async fn open(node: &Node, folder: impl AsRef<Path>) -> Result<Store, OpenStoreError> {
    open_with(node, folder, StoreOptions::default()).await
}

/// As [`open`], with options.
///
/// # Errors
///
/// Those of [`open`].
///
/// # Cancel safety
///
/// As for [`open`].
pub async fn open_with(
    node: &Node,
    folder: impl AsRef<Path>,
    options: StoreOptions,
) -> Result<Store, OpenStoreError> {
    RedbBackend::open(node, FileOptions::new(node, folder.as_ref(), options)?).await
}

/// As [`open`], but creates nothing. It is for tools, where a mistyped folder must not become an empty store.
///
/// # Errors
///
/// Those of [`open`], and [`NotFound`](OpenStoreError::NotFound).
///
/// # Cancel safety
///
/// If the future is dropped, the file stays locked until it has been verified.
pub async fn open_existing(node: &Node, folder: impl AsRef<Path>) -> Result<Store, OpenStoreError> {
    let options = FileOptions::new(node, folder.as_ref(), StoreOptions::default())?;
    RedbBackend::open(node, FileOptions { may_create: false, ..options }).await
}
