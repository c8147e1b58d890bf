//! Asks the voters to compact their files, one after the other (U58).

use std::{sync::Arc, time::Duration};

use throng_durable::StoreError;
use tokio::time::timeout;

use super::{Request, send_once, unexpected};
use crate::{
    decide::Leader,
    format::{Operation, Reply, Standing},
    member::Member,
};

/// How long the next voter waits for the previous one.
const CATCH_UP_TIME: Duration = Duration::from_secs(30);
/// How long a node that has just started waits to hear of all voters.
const DISCOVERY_TIME: Duration = Duration::from_secs(5);
const EARLIER_RELEASE: &str = "it runs an earlier release of Throng";

/// The leader is last, so the lead moves once. A voter that refuses or does not run is reported at the end,
/// so that the other voters still free their space.
pub(crate) async fn compact_all(member: &Arc<Member>) -> Result<(), StoreError> {
    let applied = count_applied(member).await?;
    let all_run = member.view.until(|view| view.absent_members().is_empty().then_some(()));
    let _ = timeout(DISCOVERY_TIME, all_run).await;
    let mut failures = Vec::new();
    let voters = {
        let view = member.view.borrow();
        let leader =
            view.leader().ok_or_else(|| StoreError::unavailable(view.outage().unwrap_or_default()))?;
        for name in view.absent_members() {
            failures.push(failure(&name, "it is not running, and may keep deleted data"));
        }
        let address = |(name, standing, _): (&String, &Standing, _)| Leader {
            name: name.clone(),
            id: standing.id,
            ..leader.clone()
        };
        let mut voters = Vec::from_iter(view.running().map(address));
        voters.sort_by_key(|voter| voter.id == leader.id);
        voters
    };
    for voter in voters {
        let is_spare = member.view.until(|view| (!view.depends_on(&voter.name)).then_some(()));
        if timeout(CATCH_UP_TIME, is_spare).await.is_err() {
            let cause = "the store would have no majority meanwhile; see `throng store status`";
            failures.push(failure(&voter.name, cause));
            break;
        }
        match send_once(member, &voter, Operation::CompactAfter { applied }).await {
            Ok(Reply::Done) => {}
            Ok(Reply::Unavailable(cause)) => failures.push(failure(&voter.name, &cause)),
            Ok(_) => failures.push(failure(&voter.name, EARLIER_RELEASE)),
            Err(error) => {
                // The voter may still be compacting, so no other voter may begin.
                failures.push(failure(&voter.name, &error.to_string()));
                break;
            }
        }
    }
    // Voters do not tell a client of their new sizes.
    member.polls.lock().note_news();
    if failures.is_empty() { Ok(()) } else { Err(StoreError::unavailable(failures.join("; "))) }
}

/// A number of log entries that includes each commit that has been confirmed.
async fn count_applied(member: &Arc<Member>) -> Result<u64, StoreError> {
    match Request::new(member, Operation::CountApplied, true).send().await {
        Ok((_, Reply::AppliedCount(applied))) => Ok(applied),
        Ok(_) => Err(unexpected()),
        Err(StoreError::Invalid(_)) => Err(StoreError::unavailable(failure("the leader", EARLIER_RELEASE))),
        Err(error) => Err(error),
    }
}

fn failure(voter: &str, cause: &str) -> String {
    format!("cannot compact the files of {voter}: {cause}")
}
