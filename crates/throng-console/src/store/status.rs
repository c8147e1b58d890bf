//! Says whether a store serves, and whether it would survive the stop of a node (U61).

use std::collections::BTreeMap;

use throng_durable::{
    __private::{BackupStatus, Timestamp},
    Replication, Store, StoreError,
    shards::{HOME, Sharding},
};

use super::{
    BackupStatusInfo, ReplicationInfo, StoreStatusInfo,
    voters::{known_id, probe, voter_info},
};

/// The status of the home and of all shards that have joined.
pub(super) async fn of_store(store: &Store) -> StoreStatusInfo {
    // This read also tells the node of the shards that have joined since its last read.
    let mut status = of_shard(store).await;
    status.backup = backup(store);
    let Ok(sharding) = store.sharding() else { return status };
    for name in sharding.names().into_iter().filter(|name| &**name != HOME) {
        include(&mut status, &name, of_joined_shard(&sharding, &name).await);
    }
    status
}

pub(super) async fn of_shard(store: &Store) -> StoreStatusInfo {
    describe(store, probe(store).await.err())
}

async fn of_joined_shard(sharding: &Sharding, name: &str) -> StoreStatusInfo {
    let outage = sharding.outages().into_iter().find(|(shard, _)| &**shard == name).map(|(_, error)| error);
    match sharding.shard(name) {
        Some(store) if outage.is_some() => describe(&store, outage),
        Some(store) => of_shard(&store).await,
        None => StoreStatusInfo {
            id: None,
            location: "unknown".to_owned(),
            serves: false,
            warning: outage.map(|error| error.to_string()),
            survives_stop: Some(false),
            replication: None,
            shards: BTreeMap::new(),
            backup: None,
        },
    }
}

fn backup(store: &Store) -> Option<BackupStatusInfo> {
    let status = BackupStatus::of(store)?;
    let now = Timestamp::now(&store.node().clock());
    let age_seconds = status.restorable.map(|time| now.since(time).as_secs());
    Some(BackupStatusInfo { warning: status.warning(now), location: status.location, age_seconds })
}

fn describe(store: &Store, failure: Option<StoreError>) -> StoreStatusInfo {
    let replication = store.replication();
    let risk = replication.as_ref().and_then(|replication| replication.warning.clone());
    let risk = risk.or_else(|| store.shortage().map(|shortage| shortage.to_string()));
    let has_spare =
        replication.as_ref().map_or(store.is_shared(), |replication| replication.spare_voters > 0);
    StoreStatusInfo {
        survives_stop: Some(failure.is_none() && has_spare),
        id: known_id(store),
        location: store.current_location(),
        serves: failure.is_none(),
        warning: failure.map(|error| error.to_string()).or(risk),
        replication: replication.map(|Replication { leader, term, voters, .. }| ReplicationInfo {
            leader,
            term,
            voters: voters.into_iter().map(voter_info).collect(),
        }),
        shards: BTreeMap::new(),
        backup: None,
    }
}

/// A client that knows no shards reads only the fields of the whole store. Pure.
fn include(whole: &mut StoreStatusInfo, name: &str, shard: StoreStatusInfo) {
    whole.serves &= shard.serves;
    whole.survives_stop = whole.survives_stop.min(shard.survives_stop);
    if whole.warning.is_none() {
        whole.warning = shard.warning.as_ref().map(|warning| format!("shard {name}: {warning}"));
    }
    whole.shards.insert(name.to_owned(), shard);
}
