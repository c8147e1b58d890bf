//! The measured application: counters on a store, and their callers.

use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use futures_util::future::try_join_all;
use rand::{SeedableRng, rngs::SmallRng, seq::IndexedRandom};
use throng::{
    cluster::Cluster,
    prelude::*,
    store::{
        Store,
        backend::{Space, Transaction},
        shards::{HOME, RebalanceOptions},
    },
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use crate::{
    Failure,
    counter::{Counter, DurableCounterClient},
};

const DELIVERY_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_DELAY: Duration = Duration::from_millis(100);
const KEYS_PER_COMMIT: usize = 2_000;

#[derive(Debug)]
pub(crate) struct Application {
    store: Store,
    counters: Durable<Counter, u64>,
    supervisor: ProcessId,
    delivered: watch::Sender<usize>,
    /// What the counters have to add up to.
    acknowledged: AtomicUsize,
}

impl Application {
    /// Starts the counters, which are sharded if the store is.
    pub(crate) async fn start(store: Store, cluster: Option<&Cluster>) -> Result<Application, Failure> {
        let delivered = watch::Sender::new(0);
        let args = delivered.clone();
        let mut counters = Durable::with_args(Counter::NAME, &store, move |_: u64| args.clone());
        if store.sharding().is_ok() {
            counters = counters.sharded();
        }
        if let Some(cluster) = cluster {
            counters = counters.distributed(cluster);
        }
        let tree = Supervisor::rest_for_one("bench").child(&store).child(&counters);
        let supervisor = store.node().start(tree).await?.into();
        Ok(Application { store, counters, supervisor, delivered, acknowledged: AtomicUsize::new(0) })
    }

    /// Spreads the slots over all shards, at the default rate.
    pub(crate) async fn rebalance(&self) -> Result<(), Failure> {
        Ok(self.store.sharding()?.rebalance(&RebalanceOptions::default()).await?)
    }

    /// The keys of one shard, in ascending order.
    pub(crate) fn keys_of(&self, shard: usize) -> Result<impl Iterator<Item = u64> + use<>, Failure> {
        let sharding = self.store.sharding()?;
        let name = shard_name(shard);
        let is_there = move |key: &u64| *sharding.shard_of(Counter::NAME, &key.to_string()) == *name;
        if !(0..10_000).any(|key| is_there(&key)) {
            return Err(format!("the shard {} has no slots", shard_name(shard)).into());
        }
        Ok((0..).filter(is_there))
    }

    /// Keys of the shards in turn. So few random keys would load the shards unevenly.
    pub(crate) fn even_keys(&self, shards: usize, count: usize) -> Result<Vec<u64>, Failure> {
        let mut keys = Result::<Vec<_>, _>::from_iter((0..shards).map(|shard| self.keys_of(shard)))?;
        Ok((0..count).filter_map(|index| keys[index % shards].next()).collect())
    }

    /// Gives new keys of one shard a state. It copies a record, because calls would take minutes.
    pub(crate) async fn fill(&self, keys: &[u64]) -> Result<(), Failure> {
        let space = Space::new("throng.processes");
        let record_key = |key: u64| format!("{}\0{key}", Counter::NAME);
        self.call(keys[0], None).await?;
        let record = self.store.get(&space, record_key(keys[0]).as_bytes()).await?;
        let record = record.ok_or("the record of a counter is not where the benchmark expects it")?;
        for batch in keys[1..].chunks(KEYS_PER_COMMIT) {
            let mut transaction = Transaction::new();
            for key in batch {
                transaction = transaction.put(&space, record_key(*key), record.value.clone());
            }
            self.store.commit(transaction).await?;
            self.acknowledged.fetch_add(batch.len(), Ordering::Relaxed);
        }
        Ok(())
    }

    /// Repeats a call that is refused, because the callers overload a slow link on purpose.
    pub(crate) async fn call(&self, key: u64, receiver: Option<u64>) -> Result<(), Failure> {
        while let Err(error) = self.counters.via(key).add(receiver).await {
            if !matches!(error, CallError::Overloaded { .. }) {
                return Err(error.into());
            }
            sleep(RETRY_DELAY).await;
        }
        self.acknowledged.fetch_add(1 + usize::from(receiver.is_some()), Ordering::Relaxed);
        Ok(())
    }

    /// Runs a caller for each key, and returns the calls a second until the slowest caller has ended.
    ///
    /// If there are receivers, each call posts to one of them, and the time includes the last delivery.
    pub(crate) async fn run(&self, keys: &[u64], calls: usize, receivers: &[u64]) -> Result<f64, Failure> {
        self.delivered.send_replace(0);
        let began = Instant::now();
        let caller = async |key: u64| {
            let mut random = SmallRng::seed_from_u64(key);
            for _ in 0..calls {
                self.call(key, receivers.choose(&mut random).copied()).await?;
            }
            Ok::<(), Failure>(())
        };
        try_join_all(keys.iter().map(|key| caller(*key))).await?;
        let total = keys.len() * calls;
        if !receivers.is_empty() {
            let mut delivered = self.delivered.subscribe();
            let all_delivered = timeout(DELIVERY_TIMEOUT, delivered.wait_for(|count| *count >= total));
            all_delivered.await.map_err(|_| "timed out waiting for the posted messages")??;
        }
        Ok(total as f64 / began.elapsed().as_secs_f64())
    }

    pub(crate) fn acknowledged(&self) -> usize {
        self.acknowledged.load(Ordering::Relaxed)
    }

    /// Stops, and fails unless the store has each acknowledged change once.
    pub(crate) async fn finish(self) -> Result<(), Failure> {
        self.verify(self.acknowledged()).await?;
        self.stop().await
    }

    /// Fails unless the stored counters have this sum.
    pub(crate) async fn verify(&self, expected: usize) -> Result<(), Failure> {
        let mut states = self.counters.states();
        let mut sum = 0;
        while let Some((_, (count, _))) = states.next().await.transpose()? {
            sum += count;
        }
        if sum != expected {
            return Err(format!("the counters add up to {sum} instead of {expected}").into());
        }
        Ok(())
    }

    pub(crate) async fn stop(self) -> Result<(), Failure> {
        Ok(self.store.node().stop(self.supervisor, Exit::Shutdown, None).await?)
    }
}

/// Makes one store of several. The first is the home.
pub(crate) async fn sharded(stores: &[Store]) -> Result<Store, Failure> {
    let mut builder = Store::sharded(stores[0].clone());
    for (shard, store) in stores.iter().enumerate().skip(1) {
        builder = builder.shard(shard_name(shard), store.clone());
    }
    Ok(builder.open().await?)
}

pub(crate) fn shard_name(shard: usize) -> String {
    if shard == 0 { HOME.to_owned() } else { format!("s{shard}") }
}
