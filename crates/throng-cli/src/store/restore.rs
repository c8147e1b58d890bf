//! `throng store restore`: makes a new store of a backup.
//!
//! The store is filled in a subfolder, and moved up when it is complete. So the folder never has an empty
//! store that a program would take for its data, even if the command is killed. The subfolder is inside,
//! because the folder may be a mount point.

use std::{
    error::Error,
    fs::{self, DirBuilder, File},
    io::{self, ErrorKind, PipeReader},
    os::{fd::AsRawFd, unix::fs::DirBuilderExt},
    path::{Path, PathBuf},
    thread,
};

use serde_json::json;
use throng_durable::{BackupSize, Store};
use throng_runtime::Node;
use throng_store::internals::{RESTORED_MARKER, VOTER_LOG_NAME};
use tokio::sync::watch;

use super::{backup::STANDARD_STREAM, interrupts::Interrupts, output::Output, text};
use crate::sanitize;

const STAGING: &str = "restore.partial";
/// A new file system has it.
const LOST_AND_FOUND: &str = "lost+found";
const HAS_VOTER: &str = "the folder contains the files of a voter of a replicated store; stop all nodes, \
    move the folders of all voters away, and restore into the folder of exactly one voter";

const MARKER_TEXT: &str = "No program has used this restored store yet. Until one does, Throng creates no \
    empty store in the folders above, beside or within this folder.\n";

/// The subfolder. Dropping it removes it, and a new folder that has remained empty.
struct Staging {
    path: PathBuf,
    folder: PathBuf,
    is_folder_new: bool,
}

pub(super) async fn run(file: &Path, folder: &Path, output: &mut Output) -> Result<(), Box<dyn Error>> {
    let failed = |error: io::Error| sanitize::error(format_args!("cannot restore into {folder:?}: {error}"));
    let interrupts = Interrupts::catch()?;
    let staging = Staging::create(folder).map_err(failed)?;
    let store = throng_store::open(&Node::new("throng"), &staging.path).await.map_err(sanitize::error)?;
    let BackupSize { entries, bytes, .. } = fill(store, file, interrupts, output).await?;
    staging.publish().map_err(failed)?;
    let json =
        json!({ "restored": { "folder": folder.to_string_lossy(), "entries": entries, "bytes": bytes } });
    let size = text::size(entries, bytes);
    let whole_path = std::path::absolute(folder)?;
    let report = format!(
        "restored {size} into {folder:?}\nThe program, or one voter of a replicated store, has to open exactly \
         the folder {whole_path:?}.\n"
    );
    Ok(output.result(&json.to_string(), || report)?)
}

/// Restores the file into the store, and closes the store.
pub(super) async fn fill(
    store: Store,
    file: &Path,
    interrupts: Interrupts,
    output: &mut Output,
) -> Result<BackupSize, Box<dyn Error>> {
    let pipe = (file == Path::new(STANDARD_STREAM)).then(pipe_of_standard_input).transpose()?;
    let pipe_path = pipe.as_ref().map(|pipe| PathBuf::from(format!("/dev/fd/{}", pipe.as_raw_fd())));
    let explain = |error| match &pipe_path {
        Some(path) => sanitize::error(error).replace(&format!("{path:?}"), &format!("{file:?}")),
        None => sanitize::error(error),
    };
    let (report, progress) = watch::channel(BackupSize::default());
    let restoring = store.restore_with_progress(pipe_path.as_deref().unwrap_or(file), move |size| {
        report.send_replace(size);
    });
    let restoring = output.during(restoring, || {
        let size = *progress.borrow();
        text::progress(size.entries, size.bytes)
    });
    let restored = interrupts.run(async { Ok(restoring.await.map_err(explain)?) }).await;
    let closed = store.close().await.map_err(sanitize::error);
    restored.and_then(|size| Ok(closed.map(|()| size)?))
}

/// A restore opens a path, and Linux cannot open `/dev/stdin` if it is a socket or belongs to another user,
/// as under `sudo -u`. An input that fails looks like a truncated backup.
fn pipe_of_standard_input() -> io::Result<PipeReader> {
    let (reader, mut writer) = io::pipe()?;
    thread::Builder::new().spawn(move || io::copy(&mut io::stdin(), &mut writer))?;
    Ok(reader)
}

impl Staging {
    fn create(folder: &Path) -> io::Result<Staging> {
        let folder = std::path::absolute(folder)?;
        let mut private = DirBuilder::new();
        let is_folder_new = !folder.try_exists()?;
        private.mode(0o700).recursive(true).create(&folder)?;
        expect_only(&folder, &[LOST_AND_FOUND])?;
        // Of two restores at once, only one creates it.
        let path = folder.join(STAGING);
        private.recursive(false).create(&path)?;
        Ok(Staging { path, folder, is_folder_new })
    }

    fn publish(self) -> io::Result<()> {
        // A program may have been started meanwhile.
        expect_only(&self.folder, &[LOST_AND_FOUND, STAGING])?;
        fs::write(self.folder.join(RESTORED_MARKER), MARKER_TEXT)?;
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            move_to_new_name(&entry.path(), &self.folder.join(entry.file_name()))?;
        }
        File::open(&self.folder)?.sync_all()?;
        // The folders above may be new too. Those that cannot be opened are not.
        self.folder.ancestors().skip(1).flat_map(File::open).for_each(|above| drop(above.sync_all()));
        Ok(())
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.path);
        if self.is_folder_new {
            let _ = fs::remove_dir(&self.folder);
        }
    }
}

/// Unlike a rename, a link never replaces a file. Only a file system without links needs the rename.
fn move_to_new_name(from: &Path, to: &Path) -> io::Result<()> {
    match fs::hard_link(from, to) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => fs::rename(from, to),
        linked => linked,
    }
}

fn expect_only(folder: &Path, allowed: &[&str]) -> io::Result<()> {
    if folder.join(VOTER_LOG_NAME).exists() {
        return Err(io::Error::other(HAS_VOTER));
    }
    for entry in fs::read_dir(folder)? {
        let why = match entry?.file_name() {
            name if allowed.iter().any(|allowed| name == *allowed) => continue,
            name if name == STAGING => {
                format!("another restore is running or was killed; if none is running, remove {name:?}")
            }
            name => format!("the folder is not empty (found {name:?}); move it away, or choose another"),
        };
        return Err(io::Error::other(why));
    }
    Ok(())
}
