//! `throng store recover`: saves the data of a surviving voter, or of a store without its log (U31).

use std::{
    error::Error,
    path::{self, Path},
};

use serde_json::json;
use throng_durable::BackupSize;
use throng_raft::{OpenRaftError, RecoverError, Recovered};
use throng_runtime::Node;
use throng_store::{
    __private::{VOTER_TAIL_NAME, shell_word},
    OpenStoreError,
};
use tokio::sync::watch;

use super::{interrupts::Interrupts, output::Output, staging::OLD_FILES_PREFIX, text};
use crate::sanitize;

const WARNING: &str = "acknowledged commits may be missing: those that only the lost voters had. \
    The backup may also have commits that were never acknowledged.";

pub(super) async fn run(folder: &Path, file: &Path, output: &mut Output) -> Result<(), Box<dyn Error>> {
    let node = Node::new("throng");
    let (report, progress) = watch::channel(BackupSize::default());
    let recovering = throng_raft::recover(&node, folder, file, move |size| {
        report.send_replace(size);
    });
    let recovering = output.during(recovering, || {
        let size = *progress.borrow();
        text::progress(size.entries, size.bytes)
    });
    let recovered = Interrupts::catch()?.run(async { Ok(recovering.await.map_err(explain)?) }).await?;
    let Recovered { store, term, index, size, .. } = &recovered;
    let json = json!({ "recovered": {
        "file": file.to_string_lossy(), "entries": size.entries, "bytes": size.bytes,
        "id": store.to_string(), "term": term, "index": index, "warning": warning(&recovered),
        "is_shard": recovered.is_shard,
    } });
    Ok(output.result(&json.to_string(), || report_text(&recovered, file, folder))?)
}

fn report_text(recovered: &Recovered, file: &Path, folder: &Path) -> String {
    let Recovered { store, term, index, size, is_voter, is_shard, .. } = recovered;
    let size = text::size(size.entries, size.bytes);
    let warning = match warning(recovered) {
        Some(warning) => format!("Warning: {}", text::line(&warning)),
        None => "Nothing is missing: the store is whole.".to_owned(),
    };
    let folder = path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    let old = shell_word(&folder.join(format!("{OLD_FILES_PREFIX}XXXXXX")));
    let tail = folder.join(VOTER_TAIL_NAME);
    let tail = if tail.exists() { format!(" {}", shell_word(&tail)) } else { String::new() };
    let folder = shell_word(&folder);
    let move_away = format!("mv {folder}/*.redb{tail} \"$(mktemp -d {old})\"");
    let restore = format!("throng store restore {} --folder {folder}", shell_word(file));
    if !is_voter {
        return format!(
            "wrote {size} to {file:?}
store {store}

{warning}

To go on with this data:
  1. Move the store's files away:
       {move_away}
  2. Restore the file:
       {restore}
  3. Start the program.
"
        );
    }
    let (kind, id) = match is_shard {
        true => ("file", "This store is a shard, so it keeps its id."),
        false => ("backup", "The store gets a new id, so remove `expect_id` if the settings have it."),
    };
    format!(
        "wrote {size} to {file:?}
store {store}, term {term}, index {index}

{warning}

If several voters have survived, recover each. Use the {kind} with the greatest term, and of those the \
greatest index.
{id} To go on with it:
  1. Stop all nodes, also those that are not voters.
  2. On each voter that still has files of this store, move them away. Here that is:
       {move_away}
  3. On this voter only, restore the {kind}:
       {restore}
  4. Start this node, and then all others. A lost machine returns with its name and an empty disk.
  5. If the store had several voters, give them back when the nodes are ready:
       throng store grow
"
    )
}

fn warning(recovered: &Recovered) -> Option<String> {
    let warning = match (&recovered.log_error, recovered.is_voter) {
        (None, true) => WARNING.to_owned(),
        (Some(error), true) => format!(
            "{WARNING} This voter's last commits are missing too, because its log cannot be read: {error}"
        ),
        (None, false) => return None,
        (Some(error), false) => format!(
            "the acknowledged commits after the store's last checkpoint are missing, usually those of its last \
             second and under load of up to ten, because its log cannot be read: {error}"
        ),
    };
    Some(warning)
}

fn explain(error: RecoverError) -> String {
    match error {
        RecoverError::Open(OpenRaftError::File(OpenStoreError::Locked { path })) => format!(
            "{path:?} is locked by a running program; stop it first, or, if the store is still available, \
             use `throng store backup` instead"
        ),
        // The advice of this error is to run this command.
        RecoverError::Open(OpenRaftError::Damaged { path, detail }) => sanitize::error(format_args!(
            "{path:?} is corrupt ({detail}); recover another voter, or restore a backup"
        )),
        error => sanitize::error(error),
    }
}
