//! The counters in a table on disk, whose writes are awaited.

use std::{path::Path, time::Duration};

use throng_runtime::Node;
use throng_store::Table;

use super::{
    CALLERS, Failure,
    callers::{self, Caller},
    counter::Counter,
};

#[derive(Clone)]
struct Writer {
    table: Table<String, Counter>,
    key: String,
}

/// Returns the writes per second.
pub(super) async fn measure(node: &Node, folder: &Path, time: Duration) -> Result<f64, Failure> {
    let table = open(node, folder).await?;
    let writers =
        Vec::from_iter((0..CALLERS).map(|key| Writer { table: table.clone(), key: Counter::key(key) }));
    let tally = callers::run(node, &writers, time).await?;
    table.close().await?;

    let table = open(node, folder).await?;
    for (key, acknowledged) in tally.calls.into_iter().enumerate() {
        Counter::verify(key, table.get(&Counter::key(key)).unwrap_or_default().count, acknowledged)?;
    }
    table.close().await?;
    Ok(tally.per_second)
}

async fn open(node: &Node, folder: &Path) -> Result<Table<String, Counter>, Failure> {
    Ok(Table::builder("counters").disk(folder.join("counters.redb")).open(node).await?)
}

impl Caller for Writer {
    async fn call(&self, _: u64) -> Result<(), Failure> {
        let mut counter = self.table.get(&self.key).unwrap_or_default();
        counter.add();
        self.table.put(self.key.clone(), counter).await?;
        Ok(())
    }
}
