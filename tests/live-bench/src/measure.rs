//! The measurements. Each starts a server of its own.

use std::{
    process::{Command, Stdio},
    time::Duration,
};

use throng_load::ClickingClients;

use crate::{
    Result, Row,
    server::{PAGES, Server},
};

/// Clients before the first reading, so that the server has allocated what it needs only once.
const FIRST_CLIENTS: usize = 50;
const CLICKING_CLIENTS: usize = 50;
const CLICKS_PER_BATCH: usize = 100;
const ROUNDS: usize = 7;
/// The kernel reports processor time in steps of 10 ms.
const ROUND_TIME: Duration = Duration::from_secs(1);

/// Each view has handled a click when its memory is read.
pub(crate) fn memory(view: &str, page: &str, count: usize, [must, goal]: [f64; 2]) -> Result<Row> {
    let server = Server::start()?;
    let mut clients = server.visitors(page)?;
    let mut resident_kib_after = |added| -> Result<f64> {
        clients.add(added)?;
        clients.click(1)?;
        Ok(clients.server_bytes()? as f64 / 1024.0)
    };
    let before = resident_kib_after(FIRST_CLIENTS)?;
    let growth = resident_kib_after(count)? - before;
    Ok(Row {
        measurement: format!("memory of {view}"),
        figures: format!("{growth} KiB for {count} views"),
        result: growth / count as f64,
        unit: "KiB",
        must,
        goal,
    })
}

pub(crate) fn bytes() -> Result<Row> {
    let server = Server::start()?;
    let mut clients = server.visitors("/list/1000")?;
    clients.add(1)?;
    Ok(Row {
        measurement: "bytes when one row of 1,000 changes".to_owned(),
        figures: "the whole reply".to_owned(),
        result: clients.click(1)? as f64,
        unit: "B",
        must: 150.0,
        goal: 135.0,
    })
}

/// The rounds alternate, so that other work on the machine affects both sides. The median round counts.
pub(crate) fn click() -> Result<Row> {
    let server = Server::start()?;
    let mut views = server.visitors("/counter")?;
    let mut echoes = server.echo_clients()?;
    views.add(CLICKING_CLIENTS)?;
    echoes.add(CLICKING_CLIENTS)?;
    let mut rounds = Vec::new();
    for _ in 0..ROUNDS {
        rounds.push([microseconds_per_push(&mut views)?, microseconds_per_push(&mut echoes)?]);
    }
    let ratio = |[click, echo]: [f64; 2]| click / echo;
    rounds.sort_by(|a, b| ratio(*a).total_cmp(&ratio(*b)));
    let [lowest, highest] = [rounds[0], rounds[ROUNDS - 1]].map(ratio);
    let [click, echo] = rounds[ROUNDS / 2];
    Ok(Row {
        measurement: "processor time of a click, against an echo on a channel".to_owned(),
        figures: format!("{click:.1} µs, {echo:.1} µs; rounds from {lowest:.2} to {highest:.2}"),
        result: click / echo,
        unit: "times",
        must: 2.0,
        goal: 1.3,
    })
}

pub(crate) fn elements() -> Result<Row> {
    let server = Server::start()?;
    let compared = |page: &str| -> Result<f64> {
        let mut node = Command::new("node");
        node.current_dir(PAGES).arg("e2e/bench.mjs").arg(format!("http://{}{page}", server.address));
        let output = node.stderr(Stdio::inherit()).output()?;
        Ok(String::from_utf8(output.stdout)?.parse().or(Err("the script for Chromium has failed"))?)
    };
    Ok(Row {
        measurement: "elements that the browser compares beside 1,000 unchanged rows".to_owned(),
        figures: format!("{} if one of the rows changes", compared("/list/1000")?),
        result: compared("/beside")?,
        unit: "elements",
        must: 12.0,
        goal: 6.0,
    })
}

fn microseconds_per_push(clients: &mut ClickingClients) -> Result<f64> {
    let start = clients.server_time()?;
    let mut pushes = 0;
    loop {
        clients.click(CLICKS_PER_BATCH)?;
        pushes += CLICKS_PER_BATCH * CLICKING_CLIENTS;
        let used = clients.server_time()? - start;
        if used >= ROUND_TIME {
            return Ok(used.as_secs_f64() * 1e6 / pushes as f64);
        }
    }
}
