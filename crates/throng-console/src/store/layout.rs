//! Answers the requests that grow and shrink a store (Z13 to Z15). Each change is logged.

use std::time::Duration;

use throng_durable::{
    __private::{Layout, LayoutGoal, LayoutPlan, LayoutProgress},
    Store, StoreError,
};
use tokio::{sync::mpsc, time::sleep};

use super::{
    LayoutReply, LayoutRequest, LayoutTarget,
    answer::WorkResult,
    shards::{self, rebalance_info},
    voters::voter_info,
};
use crate::protocol::Reply;

const PROGRESS_PERIOD: Duration = Duration::from_millis(250);

pub(super) async fn answer(
    store: &Store,
    request: LayoutRequest,
    replies: &mpsc::Sender<Reply>,
) -> WorkResult<Reply> {
    let layout = Layout::of(store)?;
    let reply = match request {
        LayoutRequest::Plan(target) => {
            let LayoutPlan { steps, notes, is_running } = layout.plan(&goal(&target)).await?;
            LayoutReply::Plan { steps, notes, is_running }
        }
        LayoutRequest::Change { target, steps, bytes_per_second_max } => {
            let id = layout.start(&goal(&target), &steps, bytes_per_second_max).await?;
            tracing::info!(?steps, "an operator requested a change of the layout");
            watch(store, &layout, id, replies).await?;
            LayoutReply::Changed { target, steps: steps.len() }
        }
        LayoutRequest::Cancel => {
            let was_moving = store.sharding()?.progress().await?.is_some();
            let was_running = layout.cancel().await? || was_moving;
            if was_running {
                tracing::info!("an operator cancelled the change of the layout");
                shards::cancel(store, replies).await?;
            }
            LayoutReply::Cancelled { was_running }
        }
        LayoutRequest::SetAutoReplace { seconds } => {
            layout.set_replace_after(seconds.map(Duration::from_secs)).await?;
            tracing::info!(?seconds, "an operator set the time after which a dead voter is replaced");
            auto_replacement(&layout).await?
        }
        LayoutRequest::AutoReplace => auto_replacement(&layout).await?,
    };
    Ok(Reply::Layout(Box::new(reply)))
}

/// Sends the progress until the change has ended. An outage is shown as a problem, because it only delays it.
async fn watch(
    store: &Store,
    layout: &Layout,
    id: u64,
    replies: &mpsc::Sender<Reply>,
) -> Result<(), StoreError> {
    let sharding = store.sharding()?;
    let mut finished = 0;
    loop {
        let progress = match layout.progress(id).await {
            Ok(None) => return Ok(()),
            Ok(Some(progress)) => progress,
            Err(error @ StoreError::Invalid(_)) => return Err(error),
            Err(error) => {
                LayoutProgress { finished, new_voters: Vec::new(), problem: Some(error.to_string()) }
            }
        };
        finished = progress.finished;
        let rebalance = sharding.progress().await.ok().flatten().map(rebalance_info);
        let problem = rebalance.as_ref().and_then(|info| info.problem.clone()).or(progress.problem);
        let new_voters = progress.new_voters.into_iter().map(voter_info).collect();
        let reply = LayoutReply::Progress { finished, new_voters, rebalance, problem };
        // The receiver owns this work, so it is there.
        let _ = replies.send(Reply::Layout(Box::new(reply))).await;
        sleep(PROGRESS_PERIOD).await;
    }
}

async fn auto_replacement(layout: &Layout) -> Result<LayoutReply, StoreError> {
    let (time, spares) = layout.auto_replacement().await?;
    Ok(LayoutReply::AutoReplace { seconds: time.map(|time| time.as_secs()), spares: Vec::from_iter(spares) })
}

fn goal(target: &LayoutTarget) -> LayoutGoal {
    match target {
        LayoutTarget::Grow { spares } => LayoutGoal::Grow { spares: *spares },
        LayoutTarget::Decommission { nodes } => LayoutGoal::Decommission(nodes.iter().cloned().collect()),
    }
}
