//! Answers a request from a store that the command opens itself.

use std::{error::Error, path::Path};

use throng_console::{Reply, StoreAnswer, StoreRequest};
use throng_durable::Store;
use throng_raft::OpenRaftError;
use throng_runtime::Node;
use throng_store::OpenStoreError;

use super::{backup::BackupReceiver, command::StoreCommand, interrupts::Interrupts, output::Output};
use crate::sanitize;

pub(super) async fn answer(
    folder: &Path,
    command: &StoreCommand,
    output: &mut Output,
) -> Result<(), Box<dyn Error>> {
    let request = command.request()?;
    with_store(folder, output, async |store, output| match command {
        // The partial file has to be removed.
        StoreCommand::Backup { file } => {
            Interrupts::catch()?.run(back_up(store, request, file, output)).await
        }
        _ => take_replies(store, request, |reply| output.reply(&reply)).await,
    })
    .await
}

/// Opens the store for `work`, and closes it even after an error.
pub(crate) async fn with_store(
    folder: &Path,
    output: &mut Output,
    work: impl AsyncFnOnce(&Store, &mut Output) -> Result<(), Box<dyn Error>>,
) -> Result<(), Box<dyn Error>> {
    let node = Node::new("throng");
    let store = output.during(open(&node, folder), || "checking the store".to_owned()).await?;
    let answered = work(&store, output).await;
    let closed = store.close().await;
    answered.and(closed.map_err(|error| sanitize::error(error).into()))
}

async fn open(node: &Node, folder: &Path) -> Result<Store, String> {
    let refusal = match throng_store::open_existing(node, folder).await {
        Err(refusal @ OpenStoreError::Replicated { .. }) => refusal,
        opened => return opened.map_err(explain),
    };
    match throng_raft::open_alone(node, folder).await {
        Ok(store) => store.ok_or_else(|| explain(refusal)),
        Err(error) => Err(match error.downcast_ref() {
            Some(OpenRaftError::File(OpenStoreError::Locked { .. })) => explain(refusal),
            _ => sanitize::error(error),
        }),
    }
}

async fn back_up(
    store: &Store,
    request: StoreRequest,
    file: &Path,
    output: &mut Output,
) -> Result<(), Box<dyn Error>> {
    let mut receiver = BackupReceiver::new(file)?;
    take_replies(store, request, |reply| receiver.take(reply, output)).await
}

pub(crate) async fn take_replies(
    store: &Store,
    request: StoreRequest,
    mut take: impl FnMut(Reply) -> Result<(), Box<dyn Error>>,
) -> Result<(), Box<dyn Error>> {
    let mut answer = StoreAnswer::new(store.clone(), request);
    loop {
        match answer.next_reply().await {
            Reply::Done => return Ok(()),
            Reply::Refused(why) => return Err(sanitize::error(why).into()),
            reply => take(reply)?,
        }
    }
}

fn explain(error: OpenStoreError) -> String {
    match error {
        OpenStoreError::Locked { path } => {
            format!(
                "the store {path:?} is locked by a running program; leave out `--folder` to ask that program"
            )
        }
        OpenStoreError::Replicated { path } => format!(
            "{path:?} is the folder of a voter of a replicated store; leave out `--folder` to ask any running node. \
             `--folder` needs a store's only voter, stopped: `throng store decommission` removes the others. If a \
             majority of the voters is lost for good, see `throng store recover --help`"
        ),
        error => sanitize::error(error),
    }
}
