//! The server of these tests, and a record of its processes that does not depend on the registry.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use throng::prelude::*;
use throng_cluster::{Distributed, Merge, RemotePid};

/// Keys whose notebooks behave differently.
pub(super) const FAILS_TO_START: u32 = 1_000_001;
pub(super) const STARTS_SLOWLY: u32 = 1_000_002;

/// Keeps numbers, in the order of their arrival.
pub(super) struct Notebook {
    key: u32,
    node: String,
    notes: Vec<u64>,
    is_pinned: bool,
    journal: Journal,
}

#[derive(Clone, Default)]
pub(super) struct Journal(Arc<Mutex<Records>>);

#[derive(Default)]
pub(super) struct Records {
    /// The nodes of the processes of each key.
    running: BTreeMap<u32, Vec<String>>,
    pub(super) starts: usize,
    /// The callbacks of handoffs and ends.
    pub(super) events: Vec<String>,
    /// What passivated notebooks have saved.
    pub(super) saved: BTreeMap<u32, Vec<u64>>,
    /// The most keys that had two processes at a time.
    pub(super) duplicates_max: usize,
    duplicates: usize,
    /// The nodes on which `init` fails.
    pub(super) failing_nodes: Vec<&'static str>,
    /// The nodes on which `init` never returns.
    pub(super) hanging_nodes: Vec<&'static str>,
    /// How long a merge takes.
    pub(super) merge_time: Duration,
    pub(super) init_time: Duration,
    /// Bytes that each state has besides its notes.
    pub(super) padding: usize,
}

impl Journal {
    pub(super) fn lock(&self) -> MutexGuard<'_, Records> {
        self.0.lock().unwrap()
    }

    pub(super) fn running(&self) -> BTreeMap<u32, Vec<String>> {
        self.lock().running.clone()
    }

    /// The number of processes on each node that has some.
    pub(super) fn loads(&self) -> Vec<usize> {
        let mut loads = BTreeMap::<String, usize>::new();
        self.running().into_values().flatten().for_each(|node| *loads.entry(node).or_default() += 1);
        loads.into_values().collect()
    }
}

impl GenServer for Notebook {
    type Args = (u32, Journal);

    async fn init((key, journal): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        match key {
            FAILS_TO_START => return Err(Exit::other("there is no paper").into()),
            STARTS_SLOWLY => tokio::time::sleep(Duration::from_secs(3)).await,
            _ => {}
        }
        if journal.lock().hanging_nodes.contains(&ctx.node().name()) {
            std::future::pending::<()>().await;
        }
        let init_time = journal.lock().init_time;
        if !init_time.is_zero() {
            tokio::time::sleep(init_time).await;
        }
        let (node, mut records) = (ctx.node().name().to_owned(), journal.lock());
        records.starts += 1;
        if records.failing_nodes.contains(&node.as_str()) {
            return Err(Exit::other("the database is down").into());
        }
        records.duplicates += usize::from(records.running.contains_key(&key));
        records.duplicates_max = records.duplicates_max.max(records.duplicates);
        records.running.entry(key).or_default().push(node.clone());
        let notes = records.saved.get(&key).cloned().unwrap_or_default();
        drop(records);
        Ok(Notebook { key, node, notes, is_pinned: false, journal })
    }

    async fn terminate(&mut self, reason: &Exit, _: &mut Ctx<Self>) {
        if matches!(reason, Exit::Normal) {
            tokio::time::sleep(Duration::from_millis(20)).await;
            self.journal.lock().saved.insert(self.key, self.notes.clone());
        }
        self.record(format!("ends: {reason:?}"));
    }
}

#[server(remote = "notebook")]
impl Notebook {
    /// Returns the number of notes.
    #[call]
    pub(super) fn write(&mut self, note: u64) -> usize {
        self.notes.push(note);
        self.notes.len()
    }

    #[cast]
    pub(super) fn cast_note(&mut self, note: u64) {
        self.notes.push(note);
    }

    #[call]
    pub(super) fn read(&self) -> Vec<u64> {
        self.notes.clone()
    }

    #[call]
    pub(super) fn pin(&mut self) {
        self.is_pinned = true;
    }

    #[cast]
    pub(super) fn paste(&mut self, text: String) {
        self.notes.push(text.len() as u64);
    }

    #[cast]
    pub(super) async fn stall(&mut self, time: Duration) {
        tokio::time::sleep(time).await;
    }

    #[call]
    pub(super) fn close(&mut self, ctx: &mut Ctx<Self>) {
        Distributed::finish(ctx);
    }

    #[call]
    pub(super) fn crash(&self) -> Result<(), Halt> {
        Err(Exit::other("torn").into())
    }
}

impl Merge for Notebook {
    type State = (Vec<u64>, String);

    fn state(&self) -> Self::State {
        (self.notes.clone(), " ".repeat(self.journal.lock().padding))
    }

    async fn merge(&mut self, (notes, _): Self::State, _: &mut Ctx<Self>) {
        let merge_time = self.journal.lock().merge_time;
        tokio::time::sleep(merge_time).await;
        let known: BTreeSet<u64> = self.notes.iter().copied().collect();
        self.notes.extend(notes.into_iter().filter(|note| !known.contains(note)));
        self.record("merges".to_owned());
    }

    async fn on_conflict(&mut self, winner: RemotePid<Self>, _: &mut Ctx<Self>) {
        self.record(format!("loses to {}", winner.node()));
    }

    fn is_movable(&self) -> bool {
        !self.is_pinned
    }
}

impl Notebook {
    fn record(&self, event: String) {
        self.journal.lock().events.push(format!("{} {event}", self.node));
    }
}

impl Drop for Notebook {
    fn drop(&mut self) {
        let mut records = self.journal.lock();
        let nodes = records.running.get_mut(&self.key).unwrap();
        nodes.remove(nodes.iter().position(|node| *node == self.node).unwrap());
        if nodes.is_empty() {
            records.running.remove(&self.key);
        } else {
            records.duplicates -= 1;
        }
    }
}
