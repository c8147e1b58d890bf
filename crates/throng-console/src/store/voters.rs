//! Answers the requests about a store's voters (U30).

use std::{collections::BTreeSet, pin::pin, time::Duration};

use throng_durable::{__private::ShardAccess, Store, StoreError, StoreId, Voter, inspect, shards::HOME};
use tokio::{
    sync::mpsc,
    time::{sleep, timeout},
};

use super::{VoterChangeInfo, VoterInfo};
use crate::protocol::Reply;

/// Shorter than the period of [`Reply::Progress`], which therefore does not appear during a change.
const PROGRESS_PERIOD: Duration = Duration::from_millis(500);
/// How long the answer waits until this node has heard of the change.
const NEWS_TIMEOUT: Duration = Duration::from_secs(3);
const NEWS_POLL_INTERVAL: Duration = Duration::from_millis(20);

const NOT_REPLICATED: &str = "this store is not replicated, so it has no voters; `throng::store::replicated::open` opens a replicated store";

type Names = BTreeSet<String>;

pub(super) fn known_id(store: &Store) -> Option<String> {
    Some(store.id()).filter(|id| *id != StoreId(0)).map(|id| id.to_string())
}

/// Sets the voters to what `choose` makes of the present voters.
pub(super) async fn change(
    store: &Store,
    choose: impl FnOnce(&Names) -> Result<Vec<String>, String>,
    progress: &mpsc::Sender<Reply>,
) -> Result<VoterChangeInfo, String> {
    // The outage of another shard does not prevent a change at the home.
    let home = store.sharding().ok().and_then(|sharding| sharding.shard(HOME));
    let store = home.as_ref().unwrap_or(store);
    store.replication().ok_or(NOT_REPLICATED)?;
    // Until it has found the leader, a node takes the names in its settings for the voters.
    probe(store).await.map_err(|error| error.to_string())?;
    let before = voter_names(store);
    let wanted = choose(&before)?;
    let after = Names::from_iter(wanted.iter().map(|name| name.trim().to_owned()));
    let mut changing = pin!(store.set_voters(wanted));
    loop {
        match timeout(PROGRESS_PERIOD, &mut changing).await {
            Ok(changed) => break changed.map_err(explain)?,
            Err(_) => drop(progress.send(Reply::NewVoters(new_voters(store, &(&after - &before)))).await),
        }
    }
    // The next command must not begin with the old voters.
    let _ = timeout(NEWS_TIMEOUT, wait_for_voters(store, &after)).await;
    Ok(VoterChangeInfo { removed: Vec::from_iter(&before - &after), voters: Vec::from_iter(after) })
}

/// The voters with `new` in the place of `old`. Pure.
pub(super) fn replaced(voters: &Names, old: &str, new: &str) -> Result<Vec<String>, String> {
    let all = Vec::from_iter(voters.iter().map(String::as_str));
    if !voters.contains(old) {
        return Err(format!("{old:?} is not a voter; the voters are {}", all.join(", ")));
    }
    if voters.contains(new) {
        return Err(format!(
            "{new:?} is a voter already; to replace only its disk, start it with an empty folder, and it copies the data"
        ));
    }
    Ok(all.into_iter().map(|name| if name == old { new } else { name }.to_owned()).collect())
}

/// A read waits for an election, and fails in a longer outage.
pub(super) async fn probe(store: &Store) -> Result<(), StoreError> {
    match inspect::names(store).await {
        // A node that only votes for a shard may not read it.
        Err(StoreError::Invalid(why)) if why.contains(ShardAccess::REFUSAL) => {
            store.outage().map_or(Ok(()), Err)
        }
        read => read.map(drop),
    }
}

async fn wait_for_voters(store: &Store, names: &Names) {
    while voter_names(store) != *names {
        sleep(NEWS_POLL_INTERVAL).await;
    }
}

fn voter_names(store: &Store) -> Names {
    voters(store).filter(|voter| voter.is_voter).map(|voter| voter.name).collect()
}

fn new_voters(store: &Store, names: &Names) -> Vec<VoterInfo> {
    voters(store).filter(|voter| names.contains(&voter.name)).map(voter_info).collect()
}

fn voters(store: &Store) -> impl Iterator<Item = Voter> {
    store.replication().unwrap_or_default().voters.into_iter()
}

pub(super) fn voter_info(Voter { name, is_voter, role, lag, bytes, .. }: Voter) -> VoterInfo {
    VoterInfo { name, is_voter, role: role.as_str().to_owned(), lag, bytes }
}

/// A store that misses a new voter goes on serving, so it is not called unavailable.
fn explain(error: StoreError) -> String {
    match error {
        StoreError::Unavailable(why) => format!("cannot change the voters: {why}"),
        error => error.to_string(),
    }
}
