//! The back end that keeps a store in a folder (U1 to U7).
//!
//! ```text
//!   commit ─► one blocking task ─► log, with one sync ─► buffer ─► checkpoint ─► redb's tree
//!   get, scan, check ─► four blocking tasks ─► a snapshot of the buffer and the tree
//! ```
//!
//! A store without a log commits to the tree, also with one sync. Either way a commit is published after its
//! sync, so reads see only synced data, and wait for no sync (U3).
//!
//! `format.rs` describes the file. `tests/store/durable` tests durable processes on this back end: kills and
//! power losses with a ledger, a million passivated keys, and a store file of version 1.

#[doc(hidden)]
mod buffer;
mod checks;
#[doc(hidden)]
mod disk;
mod error;
#[doc(hidden)]
mod files;
#[doc(hidden)]
mod format;
#[doc(hidden)]
mod log;
mod options;
mod service;
pub mod simulation;
#[doc(hidden)]
mod tree;

use std::path::Path;

use throng_durable::Store;
use throng_runtime::Node;

use self::service::{FileOptions, RedbBackend};
pub use self::{error::OpenStoreError, options::StoreOptions};

/// The files and tables of a store, for throng-raft. They may change in any release.
pub mod __private {
    pub use super::{
        disk::space::DiskSpace,
        error::{shell_word, ways_to_a_store},
        files::{
            checksum_file::{checksums_name, connect_checked, keep_checksums},
            folder::Folder,
            header::{read_id, require_shards, requires_shards, write_header},
            notes::LastStore,
            restored::{RESTORED_MARKER, failed_restore_marker},
            rewrite::rewrite,
            store_file::{Connection, StoreFile},
            tail_file::TailFile,
        },
        format::{
            Bytes, FILE_NAME, IMPORTED_FILE_NAME, LOG_NAME, REPLICA_NAME, TableId, VOTER_LOG_NAME,
            VOTER_TAIL_NAME,
        },
        log::{merge_files, read_log},
        tree::{
            increment::{Increment, WrittenKeys},
            read::Export,
            tables::{Order, ReadTables, Row, Slice, Tables},
            write::{DataChecksum, apply_batch, import_page},
        },
    };
}

/// Opens the store in a folder. It creates the folder and the store if they are missing.
///
/// The data is in the file `store.redb`, and may be larger than memory. Each read is verified by checksums.
/// Until the store is [closed](Store::close), its last commits may be in `store-log.redb`. The files stay
/// locked until then, or until the last handle is dropped. On a node of a `SimulatedCluster`, they are on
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
    let mut options = FileOptions::new(node, folder.as_ref(), StoreOptions::default())?;
    options.may_create = false;
    RedbBackend::open(node, options).await
}
