//! Plans an undo, and carries it out after its confirmation (U79).

use throng_backup::__private::{KeyReport, UndoPlan, UndoRequest};
use throng_durable::Store;
use tokio::sync::{mpsc, watch};

use super::{ProgressInfo, answer::WorkResult, keys, names};
use crate::protocol::Reply;

const NO_PLAN: &str = "the plan has expired, or another undo has replaced it; nothing was changed, so run the \
    command again";

pub(super) async fn plan(
    store: &Store,
    mut request: UndoRequest,
    replies: &mpsc::Sender<Reply>,
    progress: &watch::Sender<ProgressInfo>,
) -> WorkResult<Reply> {
    names::expect_running(store, &request.name)?;
    let keys = request.keys.iter().map(|typed| keys::by_type(store, &request.name, typed));
    request.keys = keys.collect::<Result<_, _>>()?;
    let plan =
        UndoPlan::new(store, request, |entries| progress.send_modify(|info| info.entries += entries)).await?;
    let (sender, pages) = mpsc::channel(1);
    let (summary, ()) = tokio::join!(plan.clone().report(sender), forward(pages, replies));
    let summary = summary?;
    plan.keep(store);
    Ok(Reply::UndoPlanned(summary))
}

pub(super) async fn finish(
    store: &Store,
    plan: u64,
    is_confirmed: bool,
    replies: &mpsc::Sender<Reply>,
) -> WorkResult<Reply> {
    let plan = UndoPlan::take(store, plan);
    if !is_confirmed {
        return Ok(Reply::UndoKeys(Vec::new()));
    }
    let plan = plan.ok_or(NO_PLAN)?;
    let (sender, pages) = mpsc::channel(1);
    let (summary, ()) = tokio::join!(plan.apply(sender), forward(pages, replies));
    let interrupted =
        |error| format!("the undo was interrupted; run the command again for the other keys: {error}");
    Ok(Reply::Undone(summary.map_err(interrupted)?))
}

async fn forward(mut pages: mpsc::Receiver<Vec<KeyReport>>, replies: &mpsc::Sender<Reply>) {
    while let Some(page) = pages.recv().await {
        if !page.is_empty() {
            // The receiver owns this work, so it is there.
            let _ = replies.send(Reply::UndoKeys(page)).await;
        }
    }
}
