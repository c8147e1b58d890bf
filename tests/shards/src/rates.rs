//! The rows `calls` and `posts`: calls a second, when each shard is behind a slow link.

use tokio::runtime::Runtime;

use crate::{
    Failure, Sizes,
    application::{Application, shard_name},
    databases,
    report::{Row, Unit},
    slow_link::SlowLink,
};

/// With this number of receiving keys, two posted messages seldom share a commit.
const RECEIVERS: usize = 1_024;

pub(crate) fn of_calls(sizes: Sizes) -> Result<Row, Failure> {
    let mut figures = Vec::new();
    for shards in [1, 2, 4] {
        figures.push(Runtime::new()?.block_on(rate(sizes, shards, sizes.calls * shards, 0))?);
    }
    let instrument = "calls a second on 1, 2 and 4 PostgreSQL shards of 60 KB/s".to_owned();
    let result = figures[2] / figures[0];
    Ok(Row { instrument, figures, result, unit: Unit::Speedup, must: 3.0, goal: 3.8 })
}

pub(crate) fn of_posts(sizes: Sizes) -> Result<Row, Failure> {
    let mut figures = Vec::new();
    for shards in [4, 8] {
        figures.push(Runtime::new()?.block_on(rate(sizes, shards, sizes.calls * shards / 2, RECEIVERS))?);
    }
    let instrument = "calls a second that post to a random key, on 4 and 8 shards of 60 KB/s".to_owned();
    let result = figures[1] / figures[0];
    Ok(Row { instrument, figures, result, unit: Unit::Speedup, must: 1.6, goal: 1.9 })
}

async fn rate(sizes: Sizes, shards: usize, calls: usize, receivers: usize) -> Result<f64, Failure> {
    let servers = databases::start(shards).await;
    let links = Vec::from_iter(servers.iter().map(|server| SlowLink::start(server.port)));
    let store = databases::open_sharded(links.iter().map(|link| link.proxy.postgres_url())).await?;
    let application = Application::start(store, None).await?;
    if shards > 1 {
        application.rebalance().await?;
    }
    let keys = application.even_keys(shards, sizes.callers + receivers)?;
    let (callers, receivers) = keys.split_at(sizes.callers);
    // The warm-up starts the processes, opens the connections and prepares their statements.
    for keys in keys.chunks(sizes.callers) {
        application.run(keys, 1, &[]).await?;
    }
    application.run(callers, 5, receivers).await?;

    for link in &links {
        link.limit();
    }
    let rate = application.run(callers, calls, receivers).await?;
    eprintln!("PostgreSQL × {shards}: {rate:.0} calls a second. Bytes for a call, to + from each server:");
    for (shard, link) in links.iter().enumerate() {
        let [to, from] = link.release().map(|bytes| bytes / (sizes.callers * calls));
        eprintln!("  {}: {to} + {from}", shard_name(shard));
    }
    application.finish().await?;
    Ok(rate)
}
