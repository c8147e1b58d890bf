//! Compares the cluster with the ledger, after the writes have ended.

use std::{collections::BTreeMap, time::Duration};

use throng_chaos::{Key, RunId, WriteId};
use throng_test_support::HANG;
use tokio::time::{Instant, sleep};

use crate::{
    driver::{Driver, State},
    ledger::Verdict,
    schedule::name,
};

const READS_AT_ONCE: usize = 200;
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// The most keys whose histories a fault shows.
const EXAMPLES_MAX: usize = 4;

/// Reads all keys, and waits until each has one process. Adds lost writes and replaced processes to `faults`.
pub(crate) async fn audit(driver: &Driver, faults: &mut Vec<String>) -> Result<(), String> {
    driver.note("an audit begins");
    let mut lost = BTreeMap::new();
    let settled = settle(driver, &mut lost).await;
    let ledger = &driver.state().ledger;
    if !lost.is_empty() {
        let (count, acknowledged) =
            (lost.values().map(Vec::len).sum::<usize>(), ledger.totals.acknowledged_merging);
        let history = |(key, writes): (&Key, &Vec<_>)| {
            format!("{key} lacks {writes:?}{}", ledger.history(*key, writes))
        };
        let examples = examples(lost.iter().map(history));
        faults.push(format!(
            "with `.merging()`, {count} of {acknowledged} acknowledged writes are lost:{examples}"
        ));
    }
    if let count @ 1.. = ledger.replaced().count() {
        let examples = examples(ledger.replaced().map(|(key, process)| {
            format!(
                "{key} lost process {} of run {}{}",
                process.number,
                process.run,
                ledger.history(key, &[])
            )
        }));
        faults.push(format!("without `.merging()`, {count} running processes were replaced:{examples}"));
    }
    settled
}

async fn settle(driver: &Driver, lost: &mut BTreeMap<Key, Vec<WriteId>>) -> Result<(), String> {
    let runs = driver.state().running();
    driver
        .until("all writes are answered", |state| runs.iter().all(|run| state.ledger.open_writes(*run) == 0))
        .await?;
    let mut open: BTreeMap<Key, String> =
        driver.state().ledger.keys().map(|key| (key, String::new())).collect();
    let (mut progress, mut open_min) = (Instant::now(), open.len());
    for attempt in 0.. {
        let reads: Vec<(Key, RunId)> =
            open.keys().copied().zip(runs.iter().copied().cycle().skip(attempt)).collect();
        for reads in reads.chunks(READS_AT_ONCE) {
            read(driver, &runs, reads, &mut open, lost).await?;
        }
        driver.refresh(&runs).await?;
        let Some(problem) = problem(&driver.state(), &runs, &mut open) else { break };
        if open.len() < open_min {
            (progress, open_min) = (Instant::now(), open.len());
        } else if progress.elapsed() > HANG {
            return Err(format!("the cluster does not settle: {problem}"));
        }
        sleep(RETRY_PAUSE).await;
    }
    Ok(())
}

/// Reads keys, and removes those from `open` that the ledger can judge.
async fn read(
    driver: &Driver,
    runs: &[RunId],
    reads: &[(Key, RunId)],
    open: &mut BTreeMap<Key, String>,
    lost: &mut BTreeMap<Key, Vec<WriteId>>,
) -> Result<(), String> {
    let answers = driver.read(reads).await?;
    driver.refresh(runs).await?;
    let ledger = &driver.state().ledger;
    for (key, answer) in answers {
        match answer.map(|(process, found)| ledger.judge(key, process, &found)) {
            Ok(Verdict::Complete) => drop((open.remove(&key), lost.remove(&key))),
            // A loss counts when it is seen twice, as the ledger may have known an end and not yet its merge.
            Ok(Verdict::Lost(writes)) if lost.get(&key) == Some(&writes) => drop(open.remove(&key)),
            Ok(Verdict::Lost(writes)) => drop(lost.insert(key, writes)),
            Ok(Verdict::Pending) => {
                lost.remove(&key);
                open.insert(key, "is answered by the wrong process".to_owned());
            }
            Err(error) => drop(open.insert(key, format!("cannot be read: {error}"))),
        }
    }
    Ok(())
}

/// Why the cluster has not settled. Opens the keys again that do not have exactly one process.
fn problem(state: &State, runs: &[RunId], open: &mut BTreeMap<Key, String>) -> Option<String> {
    for key in state.ledger.keys() {
        if let count @ (0 | 2..) = state.ledger.running(key).len() {
            open.insert(key, format!("has {count} processes"));
        }
    }
    if !open.is_empty() {
        let describe = |(key, cause): (&Key, _)| format!("{key} {cause}{}", state.ledger.history(*key, &[]));
        return Some(format!("{} keys are open:{}", open.len(), examples(open.iter().map(describe))));
    }
    runs.iter().find_map(|id| {
        let (run, keys) = (&state.runs[*id], state.ledger.keys().len());
        let others = runs.iter().filter(|other| *other != id).map(|other| name(state.runs[*other].node));
        let expected = Some((others.collect(), keys));
        (run.status != expected)
            .then(|| format!("{} knows {:?} instead of {expected:?}", name(run.node), run.status))
    })
}

fn examples(all: impl Iterator<Item = String>) -> String {
    all.take(EXAMPLES_MAX).map(|example| format!("\n  {example}")).collect()
}
