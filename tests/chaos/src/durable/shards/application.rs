//! The accounts and tills of a node, and its answers to requests.

use std::{collections::BTreeMap, fmt, path::PathBuf, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    jobs::Worker,
    mirror::Mirror,
    prelude::*,
    store::{
        Store,
        backend::Space,
        shards::{RebalanceOptions, RebalanceProgress},
    },
};
use throng_cluster::Cluster;

use super::{
    account::{DurableAccountClient, Statement},
    families::{Families, FamilyCall},
    inventory::{AnyError, Data},
    mirror,
    till::{self, Sale, SaleId, TILLS, till_id},
};
use crate::durable::{
    CallFailure, CallId, Digest, JournalCall, JournalEvent, JournalKey, JournalReply, JournalRequest,
    JournalSettings,
    application::{Report, StartReporter, classify, status},
};

/// What the test asks of a node with shards, besides the calls of journals. The reply is JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ShardCall {
    /// Gives an account a stored state.
    Open(JournalKey),
    /// Returns the keys that a scan of all states finds.
    Scan,
    /// Dispatches a sale with an idempotency key, and returns the version of its event.
    Sell(SaleId),
    /// Starts a rebalance.
    Rebalance(RebalanceOptions),
    /// Cancels the rebalance.
    Cancel,
    /// Returns the [`Progress`] of the rebalance.
    Progress,
    /// Returns for each `Durable` how many slots each shard has, if it has any.
    Slots,
    /// Returns the `Inventory` of the store.
    Inventory,
    /// Restores a backup, through this file if any. Returns its `Inventory`, or why that is unreadable.
    Backup(Option<PathBuf>),
    /// Returns each entry of each account, by a fresh query of the node's mirror.
    Mirror,
    /// The same from a mirror that is built anew.
    NewMirror,
    /// Returns the accounts whose balance differs from their movements, by a fresh query.
    Unbalanced,
    /// A call to the records, if the settings have them.
    Family(FamilyCall),
}

/// How far a rebalance has got.
#[derive(Debug, Serialize, Deserialize)]
pub struct Progress {
    /// What it is doing.
    pub phase: Phase,
    /// The share of its slots that have moved.
    pub percent: usize,
    /// The node that runs the mover.
    pub coordinator: Option<String>,
    /// Why it does not advance.
    pub problem: Option<String>,
}

/// What a rebalance is doing.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Phase {
    /// There is no rebalance.
    Idle,
    /// No move has begun to copy, or the last move has ended.
    BetweenMoves,
    /// A move has copied entries, and copies more or hands slots over.
    Moving,
    /// A move removes the entries that it has left behind.
    Cleaning,
}

/// What runs on each node. Cloning gives another handle.
#[derive(Clone)]
pub struct ShardNode {
    cluster: Cluster,
    data: Data,
    mirror: Mirror,
    families: Option<Families>,
    report: Report,
}

impl ShardNode {
    /// Creates the application of one run of a node. `report` gets its events.
    pub fn new(
        settings: &JournalSettings,
        store: &Store,
        cluster: &Cluster,
        report: impl Fn(JournalEvent) + Send + Sync + 'static,
    ) -> ShardNode {
        let mut data = Data::new(store, settings.shards.as_ref().map_or(0, |shards| shards.salt));
        data.accounts = data.accounts.passivate_after(settings.passivate_after).distributed(cluster);
        data.tills = data.tills.distributed(cluster);
        let prefix = settings.shards.as_ref().map_or("", |shards| &shards.folder_prefix);
        let mirror = mirror::build(&data, &format!("{prefix}mirror"));
        let has_families = settings.shards.as_ref().is_some_and(|shards| shards.has_families);
        let families = has_families.then(|| Families::new(store, cluster));
        ShardNode { cluster: cluster.clone(), data, mirror, families, report: Arc::new(report) }
    }

    /// Adds the store, the processes, the projectors and the worker to a supervisor.
    pub fn add_to(&self, supervisor: ChildSpec<Supervisor>) -> ChildSpec<Supervisor> {
        let mut supervisor = self.add_processes(supervisor.child(&self.data.store));
        if let Some(Families { parents, children }) = &self.families {
            supervisor = supervisor.child(parents).child(children);
        }
        supervisor.child(self.worker()).child(StartReporter::child(self.report.clone()))
    }

    pub(crate) fn add_processes(&self, supervisor: ChildSpec<Supervisor>) -> ChildSpec<Supervisor> {
        let Data { accounts, tills, sales, salt, .. } = &self.data;
        supervisor
            .child(sales)
            .child(accounts)
            .child(tills)
            .child(&self.mirror)
            .child(&till::projection(tills, sales).distributed(&self.cluster))
            .child(&till::notifier(tills, accounts.clone(), *salt).distributed(&self.cluster))
    }

    pub(crate) fn worker(&self) -> Worker {
        Worker::new(&self.data.store).job::<Statement>(())
    }

    /// Answers a request in a process of the node, so that the answer pauses and ends with the node.
    pub fn handle(&self, request: JournalRequest) {
        let node = self.clone();
        self.data.store.node().spawn(async move |_| {
            (node.report)(match request {
                JournalRequest::Call(id, key, call, timeout)
                | JournalRequest::Account(id, key, call, timeout) => {
                    JournalEvent::Answered(id, node.call(id, key, call, timeout).await)
                }
                JournalRequest::Shard(id, call) => {
                    JournalEvent::JsonAnswered(id, Box::pin(node.answer(call)).await.map_err(in_doubt))
                }
                JournalRequest::Status => JournalEvent::Status(status(&node.data.store, Some(&node.cluster))),
                _ => unreachable!("it has only accounts"),
            });
        });
    }

    async fn call(
        &self,
        id: CallId,
        key: JournalKey,
        call: JournalCall,
        timeout: Duration,
    ) -> Result<JournalReply, CallFailure> {
        let account = self.data.accounts.via((self.data.salt, key));
        let unchanged = |entries: Vec<_>| JournalReply::Unchanged(Digest::of(&entries));
        let result = match call {
            JournalCall::Append(append) => account.write(append).timeout(timeout).await,
            JournalCall::AppendOnce(append) => {
                account.write(append).idempotency_key(append.write.to_string()).timeout(timeout).await
            }
            JournalCall::Read if id.is_multiple_of(2) => {
                return self.data.stored_entries(key).await.map(unchanged).map_err(in_doubt);
            }
            JournalCall::Read => account.entries().timeout(timeout).await.map(unchanged),
            JournalCall::ReadAll => account.entries().timeout(timeout).await.map(JournalReply::Entries),
        };
        result.map_err(classify)
    }

    async fn answer(&self, call: ShardCall) -> Result<Value, AnyError> {
        let data = &self.data;
        let sharding = data.store.sharding()?;
        Ok(match call {
            ShardCall::Open(key) => data.accounts.via((data.salt, key)).open().await.map(Value::from)?,
            ShardCall::Scan => data.states().await?.into_iter().map(|(key, _)| key).collect(),
            ShardCall::Sell(sale) => {
                let dispatch = data.tills.dispatch(&till_id(data.salt, sale % TILLS), Sale(sale));
                json!(dispatch.idempotency_key(sale.to_string()).await??)
            }
            ShardCall::Rebalance(options) => match sharding.start(&options).await {
                // The retirement has finished before its cancellation arrived.
                Err(error) if error.to_string().contains("has no shard") => Value::Null,
                result => result.map(Value::from)?,
            },
            ShardCall::Cancel => sharding.cancel().await.map(|_| Value::Null)?,
            ShardCall::Progress => json!(self.progress().await?),
            ShardCall::Slots => self.slots().await?,
            ShardCall::Mirror => json!(mirror::entries(&self.mirror).await?),
            ShardCall::Unbalanced => json!(mirror::unbalanced(&self.mirror).await?),
            ShardCall::Family(call) => {
                self.families.as_ref().ok_or("it has no records")?.answer(call).await?
            }
            ShardCall::NewMirror => json!(mirror::entries_of_new_build(data).await?),
            ShardCall::Inventory => json!(data.inventory().await?),
            ShardCall::Backup(file) => {
                let restored = data.restore_backup(file).await?;
                json!(restored.inventory().await.map_err(|error| error.to_string()))
            }
        })
    }

    async fn progress(&self) -> Result<Progress, AnyError> {
        let claim = self.data.store.get(&Space::new("throng.moves"), b"coordinator").await?;
        let coordinator = claim.map(|claim| String::from_utf8(claim.value)).transpose()?;
        let progress = self.data.store.sharding()?.progress().await?;
        let phase = Phase::of(progress.as_ref());
        let RebalanceProgress { slots_moved, slots_total, problem, .. } = progress.unwrap_or_default();
        Ok(Progress { phase, percent: 100 * slots_moved / slots_total.max(1), coordinator, problem })
    }

    async fn slots(&self) -> Result<Value, AnyError> {
        let mut counts = BTreeMap::<String, BTreeMap<String, usize>>::new();
        for shard in self.data.store.sharding()?.status().await? {
            if let Some(problem) = shard.problem {
                return Err(problem.into());
            }
            for (durable, slots) in shard.slots.into_iter().filter(|(_, slots)| !slots.is_empty()) {
                counts.entry(durable).or_default().insert(shard.name.clone(), slots.len());
            }
        }
        Ok(json!(counts))
    }
}

impl fmt::Debug for ShardNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShardNode").field("node", &self.data.store.node().name()).finish_non_exhaustive()
    }
}

impl Phase {
    fn of(progress: Option<&RebalanceProgress>) -> Phase {
        match progress {
            None => Phase::Idle,
            Some(progress) if progress.is_cleaning => Phase::Cleaning,
            Some(progress) if progress.entries_copied > 0 => Phase::Moving,
            Some(_) => Phase::BetweenMoves,
        }
    }
}

fn in_doubt(error: AnyError) -> CallFailure {
    CallFailure { is_in_doubt: true, text: error.to_string() }
}
