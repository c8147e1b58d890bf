//! Ten uploads of 100 MB at once into a full store, while calls go on.

use std::{
    convert::Infallible,
    time::{Duration, Instant},
};

use futures_util::{StreamExt, future::try_join_all, stream};
use serde::{Deserialize, Serialize};
use throng_durable::{Durable, DurableAddress, Store};
use throng_files::{FileOptions, Files};

use super::{
    BUSY, Nodes, Request,
    fill::FIRST_KEY,
    queries::orders::{Change, Order},
};
use crate::{
    durable::{Failure, cli::Options},
    folder::Folder,
    usage,
};

const UPLOADS: usize = 10;
const PART_BYTES: usize = 50_000;
const PARTS: usize = 2_000;
const ADDED_MEGABYTES_MAX: f64 = 150.0;
const CALL_PAUSE: Duration = Duration::from_millis(5);

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Uploads {
    time: Duration,
    calls: u64,
    failed_calls: u64,
    longest_call: Duration,
}

pub(in crate::durable) fn run(options: &Options) -> Result<(), Failure> {
    let folder = Folder::create()?;
    Nodes::fill(&folder, options.storage, options.keys)?;
    let mut nodes = Nodes::start(&folder, options.storage)?;
    nodes.ask::<()>(&Request::Host { memory_bytes_max: None })?;
    let mut before = Vec::new();
    for id in nodes.process_ids() {
        usage::reset_peak_resident_bytes(id)?;
        before.push((id, usage::peak_resident_bytes(id)?));
    }
    let Uploads { time, calls, failed_calls, longest_call } = nodes.ask(&Request::Upload)?;
    let verdict = |is_reached| if is_reached { "" } else { ": not reached" };
    println!("{UPLOADS} uploads of 100 MB took {time:.1?}, and the longest call {longest_call:.0?}");
    println!("{failed_calls} of {calls} calls failed (must: 0{})", verdict(failed_calls == 0));
    for (id, bytes) in before {
        let added = (usage::peak_resident_bytes(id)? - bytes) / 1e6;
        println!(
            "a node grew by {added:.0} MB (must: {ADDED_MEGABYTES_MAX}{})",
            verdict(added <= ADDED_MEGABYTES_MAX)
        );
    }
    Ok(())
}

pub(super) async fn upload(store: &Store, orders: &Durable<Order<true>>) -> Result<Uploads, Failure> {
    let files = Files::new(store, FileOptions::default())?;
    store.node().start(&files).await?;
    let began = Instant::now();
    let parts = || stream::repeat(Ok::<_, Infallible>(vec![7; PART_BYTES])).take(PARTS);
    let mut uploads = Uploads::default();
    tokio::select! {
        stored = try_join_all((0..UPLOADS).map(|_| files.put_stream("film.mp4", parts()))) => drop(stored?),
        never = keep_calling(orders, &mut uploads) => match never {},
    }
    Ok(Uploads { time: began.elapsed(), ..uploads })
}

async fn keep_calling(orders: &Durable<Order<true>>, uploads: &mut Uploads) -> Infallible {
    loop {
        let began = Instant::now();
        let reply = orders.via(FIRST_KEY + uploads.calls % BUSY).call(Change::Touch).await;
        uploads.calls += 1;
        uploads.failed_calls += u64::from(reply.is_err());
        uploads.longest_call = uploads.longest_call.max(began.elapsed());
        tokio::time::sleep(CALL_PAUSE).await;
    }
}
