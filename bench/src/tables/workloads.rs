//! What the processes do with a table. Each workload returns operations per second.

use std::{
    hint::black_box,
    sync::Arc,
    time::{Duration, Instant},
};

use throng_runtime::Node;
use throng_store::Table;
use tokio::{sync::oneshot, task::yield_now};

use crate::folder::Folder;

pub(super) const KEYS: u64 = 100_000;
pub(super) const DURATION: Duration = Duration::from_secs(2);

type Failure = Box<dyn std::error::Error + Send + Sync>;
type Users = Table<String, Vec<u32>>;

/// Two processes copy the values of random keys.
pub(super) async fn reads(node: &Node) -> Result<f64, Failure> {
    let table: Users = Table::builder("users").open(node).await?;
    let keys: Arc<[String]> = (0..KEYS).map(|number| format!("user-{number}")).collect();
    keys.iter().try_for_each(|key| table.put(key.clone(), vec![1, 2, 3]).in_memory())?;
    in_processes(node, 2, |process, end| read_until(end, table.clone(), keys.clone(), 1 + process * 7_919))
        .await
}

async fn read_until(
    end: Instant,
    table: Users,
    keys: Arc<[String]>,
    mut random: u64,
) -> Result<u64, Failure> {
    let mut reads = 0;
    while Instant::now() < end {
        for _ in 0..1_000 {
            random = random * 48_271 % 2_147_483_647;
            black_box(table.get(&keys[(random % KEYS) as usize]).ok_or("a key is missing")?);
        }
        reads += 1_000;
        yield_now().await;
    }
    Ok(reads)
}

/// Each process waits until its write is on disk, and then makes the next.
pub(super) async fn awaited_writes(node: &Node, writers: u64) -> Result<f64, Failure> {
    let folder = Folder::create()?;
    let table: Users = Table::builder("users").disk(folder.path().join("users.redb")).open(node).await?;
    let per_second =
        in_processes(node, writers, |process, end| write_until(end, table.clone(), process)).await;
    table.close().await?;
    per_second
}

async fn write_until(end: Instant, table: Users, process: u64) -> Result<u64, Failure> {
    let mut writes = 0;
    while Instant::now() < end {
        writes += 1;
        table.put(format!("user-{process}-{}", writes % 100), vec![writes as u32, 2, 3]).await?;
    }
    Ok(writes)
}

async fn in_processes<F>(
    node: &Node,
    processes: u64,
    work: impl Fn(u64, Instant) -> F,
) -> Result<f64, Failure>
where
    F: Future<Output = Result<u64, Failure>> + Send + 'static,
{
    let began = Instant::now();
    let start = |process| {
        let ((sender, count), work) = (oneshot::channel(), work(process, began + DURATION));
        node.spawn(async move |_| drop(sender.send(work.await)));
        count
    };
    let mut total = 0;
    for count in Vec::from_iter((0..processes).map(start)) {
        total += count.await??;
    }
    Ok(total as f64 / began.elapsed().as_secs_f64())
}
