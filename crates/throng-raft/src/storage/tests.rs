//! The log and the replica, on a simulated disk.

use std::{path::Path, sync::Arc, time::Duration};

use futures_util::{TryStreamExt, stream};
use openraft::{
    EntryPayload, RaftLogReader, StorageError,
    storage::{RaftLogStorageExt, RaftStateMachine},
    testing::log::{StoreBuilder, Suite},
};
use throng_durable::{Change, Revision, SimulatedDisk, Snapshot, SnapshotPage, Space, StoreId, Transaction};
use throng_runtime::Node;
use throng_store::__private::Folder;
use tokio::time::sleep;

use super::{Files, Log, StateMachine, backlog, check_action, log::size};
use crate::{
    RaftOptions,
    format::{self, Action, BatchRecord, Bytes, Founding, PageRecord, Proposal},
    runtime::Scope,
    types::{Entry, LogId, Types, Vote},
};

struct NewFolders(Scope);

fn entry(index: u64, action: Action) -> Entry {
    Entry {
        log_id: LogId::new(Vote::new(1, 1).leader_id, index),
        payload: EntryPayload::Normal(Proposal { session: 1, number: index, action, knows_shards: false }),
    }
}

impl StoreBuilder<Types, Log, StateMachine> for NewFolders {
    async fn build(&self) -> Result<((), Log, StateMachine), StorageError<Types>> {
        let node = Node::new("voter");
        let options = RaftOptions::default();
        SimulatedDisk::new(0).attach(&node);
        let folder = Folder::of_node(&node, Path::new("data")).unwrap();
        let files = Files::open_or_create(&folder, "voter", 1, &options).unwrap();
        let writer = files.log.clone();
        self.0.spawn(async move { panic!("{}", writer.write_changes().await) });
        let founding = Founding { store: StoreId(1), members: Default::default(), seed: None };
        files.log.change_identity(|identity| identity.founding = Some(founding)).await.unwrap();
        Ok((
            (),
            files.log.clone(),
            StateMachine { replica: files.open_replica(&options).unwrap().unwrap(), log: files.log },
        ))
    }
}

#[tokio::test(start_paused = true)]
async fn u32_the_log_and_the_replica_pass_the_storage_suite_of_openraft() {
    let scope = Scope::new(&Node::new("suite"), 0, &RaftOptions::default());
    scope.enter(Suite::test_all(NewFolders(scope.clone()))).await.unwrap();
    scope.end();
}

#[tokio::test(start_paused = true)]
async fn u32_a_command_that_this_release_cannot_apply_is_never_skipped() {
    let scope = Scope::new(&Node::new("test"), 0, &RaftOptions::default());
    let ((), _, StateMachine { replica, .. }) = NewFolders(scope.clone()).build().await.unwrap();
    replica.apply(vec![entry(1, Action::Open { now: 1 })]).await.unwrap();
    let unknown = Action::Commit(Arc::new(Bytes(format::encode(&"a later kind of batch"))));
    assert!(check_action(&unknown).is_err() && replica.apply(vec![entry(2, unknown)]).await.is_err());
    assert_eq!(replica.progress().count(), 2);

    let changes = vec![Change { key: Vec::new(), value: None, revision: Revision(u64::MAX) }];
    let page = format::encode(&PageRecord::from(SnapshotPage { space: Space::new("s"), changes }));
    assert!(check_action(&Action::ImportPage(Arc::new(Bytes(page)))).is_err());
    scope.end();
}

#[tokio::test(start_paused = true)]
async fn u32_a_backlog_is_applied_whole_although_openraft_holds_only_its_start() {
    let scope = Scope::new(&Node::new("test"), 0, &RaftOptions::default());
    let ((), mut log, mut machine) = NewFolders(scope.clone()).build().await.unwrap();
    let commit = |key: u8| {
        let batch = vec![Transaction::new().put(&Space::new("s"), [key], vec![key; 300_000])];
        entry(key.into(), Action::Commit(Arc::new(Bytes(format::encode(&BatchRecord::from(batch))))))
    };
    log.blocking_append([entry(0, Action::Open { now: 1 })]).await.unwrap();
    log.blocking_append(Vec::from_iter((1..=40).map(commit))).await.unwrap();

    let held: Vec<_> = log.entries_stream(..).await.try_collect().await.unwrap();
    assert!(held.iter().map(size).sum::<usize>() <= backlog::DATA_BYTES_MAX);
    machine.apply(stream::iter(held.into_iter().map(|entry| Ok((entry, None))))).await.unwrap();
    let mut export = machine.replica.export().await.unwrap();
    let mut values = Vec::new();
    while let Some(page) = export.next_page().await.unwrap() {
        values.extend(page.changes.into_iter().filter_map(|change| change.value));
    }
    assert!(values.into_iter().eq((1..=40).map(|key| vec![key; 300_000])));
    scope.end();
}

#[tokio::test(start_paused = true)]
async fn u33_a_long_sync_of_the_data_counts_as_a_stall_later_than_one_of_the_log() {
    let (node, disk) = (Node::new("voter"), SimulatedDisk::new(0));
    let options = RaftOptions::default();
    disk.attach(&node);
    let folder = Folder::of_node(&node, Path::new("data")).unwrap();
    let files = Files::open_or_create(&folder, "voter", 1, &options).unwrap();
    let log = files.log.clone();
    tokio::spawn(async move { log.write_changes().await });
    let founding = Founding { store: StoreId(1), members: Default::default(), seed: None };
    files.log.change_identity(|identity| identity.founding = Some(founding)).await.unwrap();
    let replica = files.open_replica(&options).unwrap().unwrap();

    disk.set_sync_time(Duration::from_secs(60));
    let busy_after = async |seconds| {
        sleep(Duration::from_secs(seconds)).await;
        files.busy_for().as_secs()
    };
    tokio::spawn(async move { replica.checkpoint().await });
    assert_eq!([busy_after(7).await, busy_after(4).await, busy_after(60).await], [0, 3, 0]);
    let log = files.log.clone();
    tokio::spawn(async move { log.flush().await });
    assert_eq!(busy_after(3).await, 3);
}
