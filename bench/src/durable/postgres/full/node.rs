//! The program of a node. It opens its store as `App` does, and answers each line of JSON with a line.

use std::{
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng_backup::{__private::generate_key, BackupOptions, Backups};
use throng_cluster::{Cluster, ClusterOptions};
use throng_durable::{__private::BackupStatus, Durable, DurableAddress, DurableOptions, Store};
use throng_runtime::{Exit, Node, ProcessId};
use tokio::runtime::Runtime;

use super::{
    files,
    fill::{self, FIRST_KEY},
    load::{Load, REPLY_TIME},
    nodes::NAMES,
    queries::orders::{Built, Change, NAME, Order},
};
use crate::{
    durable::{Failure, cli::Storage},
    program::READY,
};

const FIRST_CALL_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    Fill {
        keys: u64,
    },
    /// Stores states, and then builds their index. The answer is the keys per second.
    Build {
        keys: u64,
    },
    /// Starts the orders, and makes one call.
    Host {
        memory_bytes_max: Option<usize>,
    },
    /// The answer is a [`Tally`](super::Tally).
    Call(Load),
    /// Starts a continuous backup with the default options, and waits for its first base.
    BackUp(PathBuf),
    /// The answer is the age of the backup in seconds.
    BackupAge,
    /// The answer is [`files::Uploads`].
    Upload,
    Close,
}

struct Server {
    node: Node,
    cluster: Option<Cluster>,
    store: Store,
    orders: Option<(Durable<Order<true>>, ProcessId)>,
}

/// Runs a node until standard input ends.
pub(in crate::durable) fn run(name: &str, storage: Storage, folder: &Path) -> Result<(), Failure> {
    println!("{READY}");
    let runtime = Runtime::new()?;
    let mut server = runtime.block_on(Server::start(name, storage, folder))?;
    for line in io::stdin().lines() {
        let answer = runtime.block_on(server.answer(serde_json::from_str(&line?)?));
        println!("{}", json!(answer.map_err(|error| error.to_string())));
    }
    Ok(())
}

impl Server {
    async fn start(name: &str, storage: Storage, folder: &Path) -> Result<Server, Failure> {
        let node = Node::new(name);
        let mut cluster = None;
        let store = if storage == Storage::Folder {
            throng_store::open(&node, folder).await?
        } else {
            let cluster = &*cluster.insert(Cluster::new(&node, ClusterOptions::default())?);
            node.start(cluster).await?;
            let home = throng_raft::open(cluster, folder, &NAMES[..storage.voters()]).await?;
            Store::sharded(home).open().await?
        };
        node.start(&store).await?;
        store.wait_until_available().await;
        Ok(Server { node, cluster, store, orders: None })
    }

    async fn answer(&mut self, request: Request) -> Result<Value, Failure> {
        Ok(match request {
            Request::Fill { keys } => json!(fill::run(&self.store, keys).await?),
            Request::Build { keys } => json!(Built::on(self.store.clone(), keys).await?.keys_per_second),
            Request::Host { memory_bytes_max } => json!(self.host(memory_bytes_max).await?),
            Request::Call(load) => {
                let (orders, _) = self.orders.as_ref().ok_or("the orders are not hosted")?;
                json!(load.run(&self.store, orders).await?)
            }
            Request::Upload => {
                let (orders, _) = self.orders.as_ref().ok_or("the orders are not hosted")?;
                json!(files::upload(&self.store, orders).await?)
            }
            Request::BackUp(folder) => json!(self.back_up(&folder).await?),
            Request::BackupAge => json!(self.backup_age()?),
            Request::Close => json!(self.close().await?),
        })
    }

    async fn host(&mut self, memory_bytes_max: Option<usize>) -> Result<(), Failure> {
        let mut orders = Durable::new(NAME, &self.store).options(DurableOptions::default().with(|options| {
            options.keep_replies_for = REPLY_TIME;
            options.memory_bytes_max = memory_bytes_max;
        }));
        if let Some(cluster) = &self.cluster {
            orders = orders.distributed(cluster);
        }
        let host = self.node.start(&orders).await?.id();
        let (orders, _) = self.orders.insert((orders, host));
        Ok(orders.via(FIRST_KEY).call(Change::Touch).timeout(FIRST_CALL_TIMEOUT).await?)
    }

    async fn back_up(&self, folder: &Path) -> Result<(), Failure> {
        let options = BackupOptions::new(folder.to_string_lossy(), generate_key().0);
        let location = Some(folder.canonicalize()?.display().to_string());
        self.node.start(&Backups::new(&self.store, options)?).await?;
        while !BackupStatus::of(&self.store)
            .is_some_and(|status| status.location == location && status.restorable.is_some())
        {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    }

    fn backup_age(&self) -> Result<f64, Failure> {
        let time =
            BackupStatus::of(&self.store).and_then(|status| status.restorable).ok_or("there is no backup")?;
        Ok(time.to_system_time().elapsed()?.as_secs_f64())
    }

    async fn close(&mut self) -> Result<(), Failure> {
        if let Some((_, host)) = self.orders.take() {
            self.node.stop(host, Exit::Shutdown, None).await?;
        }
        Ok(self.store.close().await?)
    }
}
