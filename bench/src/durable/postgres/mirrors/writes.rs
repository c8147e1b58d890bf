//! The rate of writes that a mirror follows, and what happens above it.

use std::{
    cell::Cell,
    convert::Infallible,
    process,
    time::{Duration, Instant},
};

use futures_util::{StreamExt, TryStreamExt, stream};
use throng_durable::{Durable, Store};
use throng_mirror::{__private::StartedMirror, Mirror};
use throng_runtime::status;
use tokio::time::sleep;

use super::{
    print_figure, print_limited,
    reads::{PAGE, Reader},
    tickets::{Editor, Ticket},
};
use crate::{
    durable::{
        CALLERS, Failure,
        callers::{self, Caller},
        cli::Options,
    },
    usage,
};

/// The chunk of the guide's recipe for imports.
const CHUNK: u64 = 1_000;
const QUERY_PAUSE: Duration = Duration::from_millis(100);

pub(super) async fn run(
    store: &Store,
    tickets: &Durable<Ticket>,
    mirror: &Mirror,
    options: &Options,
) -> Result<(), Failure> {
    let began = Instant::now();
    StartedMirror::find(store, None)?.compare(|_| {}).await?;
    print_figure("seconds of a comparison in the background", began.elapsed().as_secs_f64());

    let time = 10 * options.time;
    let editor = |edits_comment| Editor { tickets: tickets.clone(), keys: options.keys, edits_comment };
    let longest = Cell::new(Duration::ZERO);
    tokio::select! {
        rate = import(editor(true), mirror, time) => print_figure("calls a second of a paced import with text", rate?),
        Err(error) = keep_querying(mirror, &longest) => return Err(error),
    }
    print_limited("seconds of the longest fresh query meanwhile", longest.get().as_secs_f64(), [5.0, 1.0]);

    for (label, edits_comment) in [("without text", false), ("with text", true)] {
        usage::reset_peak_resident_bytes(process::id())?;
        let began = Instant::now();
        let tally = callers::run(store.node(), &vec![editor(edits_comment); CALLERS], time).await?;
        let ended = Instant::now();
        let rows = status::read().into_iter().find(|table| table.name == "mirror").map(|table| table.rows);
        eprintln!("The status after {:.0} calls a second: {rows:?}", tally.per_second);
        mirror.catch_up().await?;
        let calls = tally.calls.iter().sum::<u64>() as f64;
        print_figure(
            &format!("unpaced calls a second that it follows, {label}"),
            calls / began.elapsed().as_secs_f64(),
        );
        print_figure("seconds that it is behind at their end", ended.elapsed().as_secs_f64());
        print_figure("MB of the node meanwhile", usage::peak_resident_bytes(process::id())? / 1e6);
    }
    Ok(())
}

/// Returns the calls per second.
async fn import(editor: Editor, mirror: &Mirror, time: Duration) -> Result<f64, Failure> {
    let began = Instant::now();
    let mut calls = 0;
    while began.elapsed() < time {
        stream::iter(0..CHUNK)
            .map(|number| editor.call(number))
            .buffer_unordered(CALLERS)
            .try_collect::<()>()
            .await?;
        mirror.catch_up().await?;
        calls += CHUNK;
    }
    Ok(calls as f64 / began.elapsed().as_secs_f64())
}

async fn keep_querying(mirror: &Mirror, longest: &Cell<Duration>) -> Result<Infallible, Failure> {
    loop {
        let began = Instant::now();
        Reader(mirror.clone(), PAGE.to_owned()).call(0).await?;
        longest.set(longest.get().max(began.elapsed()));
        sleep(QUERY_PAUSE).await;
    }
}
