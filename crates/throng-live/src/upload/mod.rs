//! Uploads: files that a view receives over its socket (LV15).
//!
//! ```text
//! change event ─► Chosen ─ allow_upload ─► Allowed ─ join of lvu:* ─► Receiving ─ last byte ─► Complete
//!                    └────────────────────────┴──────── error ────────────┴─► Failed
//! ```
//!
//! Each file has a channel of its own, so a slow disk does not delay the view. The view and these channels
//! share the list of entries. An entry owns its temporary file, so whatever drops an entry removes the file.

mod entries;
mod entry;
mod file;
mod options;
mod protocol;
mod space;

use std::sync::Arc;

use futures_util::{Stream, stream};
use parking_lot::Mutex;
use tokio::sync::watch;

use self::entries::Entries;
pub(crate) use self::{
    entries::Stage,
    options::Writer,
    protocol::{CHUNK_BYTES, Transfers, Uploads},
    space::UploadSpace,
};
pub use self::{
    entry::{UploadEntry, UploadError},
    file::UploadedFile,
    options::UploadOptions,
};
use crate::Html;

/// A file input of a view with its files, from [`View::allow_upload`](crate::View::allow_upload).
///
/// The browser sends each file as soon as the user chooses it. Files that were not [taken](Upload::take) are
/// removed when the view ends.
///
/// ```
/// # use std::{io, path::Path};
/// # use throng_live::Upload;
/// async fn save(photos: &Upload) -> io::Result<()> {
///     for file in photos.take() {
///         file.copy_to(Path::new("photos").join(&file.id)).await?;
///     }
///     Ok(())
/// }
/// ```
#[derive(Debug)]
pub struct Upload(Arc<Shared>);

#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) name: String,
    pub(crate) options: UploadOptions,
    pub(crate) entries: Mutex<Entries>,
    /// Wakes the view when a transfer ends. After a failure the client pushes no more progress.
    pub(crate) transfer_ended: watch::Sender<()>,
}

impl Upload {
    /// The `<input type="file">`, whose id and name are the upload's name. Its form needs `on:change`.
    pub fn input(&self) -> Html {
        let Shared { name, options, entries, .. } = &*self.0;
        let entries = entries.lock();
        let accept = (!options.accept.is_empty()).then(|| options.accept.join(","));
        let active = entries.client_refs(|stage| !matches!(stage, Stage::Failed));
        let allowed = entries.client_refs(|stage| !matches!(stage, Stage::Chosen | Stage::Failed));
        let complete = entries.client_refs(|stage| matches!(stage, Stage::Complete));
        let failed = entries.client_refs(|stage| matches!(stage, Stage::Failed));
        let listed = entries.listed_refs();
        crate::html! {
            <input type="file" id={name} name={name} accept={accept} multiple={options.files_max > 1}
                data-phx-hook="Phoenix.LiveFileUpload" data-phx-auto-upload data-phx-upload-ref={name}
                data-phx-active-refs={active} data-phx-preflighted-refs={allowed}
                data-phx-done-refs={complete} data-phx-error-refs={failed} data-listed-refs={listed}
                data-wanted-refs={entries.wanted_refs(options)} />
        }
    }

    /// The chosen files with their progress and errors, in the order of choice.
    pub fn entries(&self) -> Vec<UploadEntry> {
        self.0.entries.lock().list()
    }

    /// Removes the entry with this [`id`](UploadEntry::id) and its file. An unknown id is ignored.
    pub fn cancel(&self, id: &str) {
        self.0.entries.lock().remove(id);
    }

    /// Removes the complete files from the entries, and returns them. Other entries stay.
    pub fn take(&self) -> Vec<UploadedFile> {
        self.0.entries.lock().take_complete()
    }

    /// Yields when transfers have completed or failed. [Watch](crate::View::watch) it to take files without
    /// a submit.
    pub fn changes(&self) -> impl Stream<Item = ()> + Send + use<> {
        stream::unfold(self.0.transfer_ended.subscribe(), |mut ended| async move {
            ended.changed().await.ok()?;
            Some(((), ended))
        })
    }
}

impl Shared {
    /// Gives an entry an error, unless it is complete, has failed or is gone.
    pub(crate) fn fail(&self, id: &str, error: UploadError) {
        if let Some(entry) = self.entries.lock().unfinished(id) {
            entry.fail(error);
            self.transfer_ended.send_replace(());
        }
    }
}
