//! The memory budget: passivates the longest idle processes when all processes together exceed it (U69).
//!
//! The memory of a process is estimated from its encoded state. The program's resident memory cannot decide:
//! it includes everything else, and allocators keep what was freed.

mod machine;

use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use throng_runtime::{
    __private::{MemoryGauge, node_local},
    Backoff, Node,
};
use tokio::{
    task::yield_now,
    time::{Instant, sleep},
};

use super::{gate::OutputGate, namespace::Namespace};

/// The memory of a process without its state, with its keeper and its queue.
const PROCESS_BYTES: usize = 8 << 10;
/// A state is kept in its encoding, and decoded, where it is mostly larger.
const BYTES_PER_ENCODED_BYTE: usize = 4;
/// The processes of a node may use the memory of its machine divided by this number.
const MACHINE_SHARE: usize = 4;
/// Records keep nothing but their state in memory, and an application touches very many of them. So they have
/// a small budget of their own, which is at most a share of the machine.
const RECORDS_BYTES_MAX: usize = 32 << 20;
const RECORDS_MACHINE_SHARE: usize = 16;
/// The pause between two rounds of evictions. It is longer if a round takes long.
const ROUND_PAUSE: Duration = Duration::from_millis(20);
const ROUND_PAUSE_MAX: Duration = Duration::from_secs(1);
/// A round can have thousands of evictions. After this many, other processes get the thread.
const EVICTIONS_PER_TURN: usize = 128;

/// The processes that share a limit.
#[derive(Default)]
pub(crate) struct MemoryBudget(Mutex<Ledger>);

/// The budget that all records of a node share.
#[derive(Default)]
struct RecordsBudget(Arc<MemoryBudget>);

#[derive(Default)]
struct Ledger {
    processes: BTreeMap<u64, Weak<OutputGate>>,
    last_number: u64,
    bytes: usize,
    bytes_max: usize,
    has_evictor: bool,
    gauge: Option<Arc<MemoryGauge>>,
}

/// The share of one process in a budget, until it is dropped.
pub(crate) struct MemoryCharge {
    budget: Arc<MemoryBudget>,
    number: u64,
    bytes: usize,
}

/// The right to evict. Dropping it lets the next charge start another evictor.
pub(crate) struct Evictor(Arc<MemoryBudget>);

impl MemoryCharge {
    pub(crate) fn new(namespace: &Namespace, gate: Weak<OutputGate>) -> MemoryCharge {
        let node = namespace.node();
        let (budget, name, bytes_max) = match namespace.options().memory_bytes_max {
            Some(bytes_max) => (namespace.memory.clone(), &*namespace.name, bytes_max),
            None if namespace.server.is_record => {
                let bytes_max = RECORDS_BYTES_MAX.min(*machine::MEMORY_BYTES / RECORDS_MACHINE_SHARE);
                (node_local::<RecordsBudget>(node).0.clone(), "records", bytes_max)
            }
            None => (node_local::<MemoryBudget>(node), node.name(), *machine::MEMORY_BYTES / MACHINE_SHARE),
        };
        let mut ledger = budget.0.lock();
        ledger.bytes_max = bytes_max;
        ledger.gauge.get_or_insert_with(|| MemoryGauge::new("durable processes", name, bytes_max));
        ledger.last_number += 1;
        let number = ledger.last_number;
        ledger.processes.insert(number, gate);
        drop(ledger);
        MemoryCharge { budget, number, bytes: 0 }
    }

    /// Takes the size of the encoded state. Returns an evictor to start, if the budget needs one.
    pub(super) fn resize(&mut self, state_bytes: usize) -> Option<Evictor> {
        // In steps, so that most handlers take no lock.
        let bytes = (PROCESS_BYTES + BYTES_PER_ENCODED_BYTE * state_bytes) / 1_024 * 1_024;
        if bytes == self.bytes {
            return None;
        }
        let mut ledger = self.budget.0.lock();
        ledger.bytes = ledger.bytes - mem::replace(&mut self.bytes, bytes) + bytes;
        ledger.update_gauge();
        let needs_evictor = ledger.bytes > ledger.bytes_max && !mem::replace(&mut ledger.has_evictor, true);
        needs_evictor.then(|| Evictor(self.budget.clone()))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Drop for MemoryCharge {
    fn drop(&mut self) {
        let mut ledger = self.budget.0.lock();
        ledger.bytes -= self.bytes;
        ledger.processes.remove(&self.number);
        ledger.update_gauge();
    }
}

impl Ledger {
    fn update_gauge(&self) {
        if let Some(gauge) = &self.gauge {
            gauge.set(self.bytes);
        }
    }
}

impl Evictor {
    pub(crate) fn spawn(self, node: &Node) {
        node.spawn(async move |ctx| {
            ctx.set_label("memory budget");
            self.run().await;
        });
    }

    async fn run(self) {
        let mut futile_rounds = 0;
        while let Some((excess, processes)) = self.excess() {
            let began = Instant::now();
            let idle = longest_idle_first(processes);
            futile_rounds = if idle.is_empty() { futile_rounds + 1 } else { 0 };
            let busy = began.elapsed() + evict(excess, idle).await;
            let pause = Backoff::new(ROUND_PAUSE, ROUND_PAUSE_MAX).delay(futile_rounds + 1);
            sleep(pause.max(10 * busy)).await;
        }
    }

    /// A round frees a tenth of the budget more than it must, so its cost for each process stays constant.
    fn excess(&self) -> Option<(usize, Vec<Weak<OutputGate>>)> {
        let Ledger { processes, bytes, bytes_max, .. } = &*self.0.0.lock();
        (bytes > bytes_max).then(|| (bytes - bytes_max / 10 * 9, processes.values().cloned().collect()))
    }
}

impl Drop for Evictor {
    fn drop(&mut self) {
        self.0.0.lock().has_evictor = false;
    }
}

fn longest_idle_first(processes: Vec<Weak<OutputGate>>) -> Vec<Weak<OutputGate>> {
    let with_time = |gate: Weak<OutputGate>| Some((gate.upgrade()?.evictable_since()?, gate));
    let mut idle = Vec::from_iter(processes.into_iter().filter_map(with_time));
    idle.sort_by_key(|(since, _)| *since);
    idle.into_iter().map(|(_, gate)| gate).collect()
}

/// Asks processes to stop, until they make up the excess. Returns for how long it has used its thread.
async fn evict(mut excess: usize, processes: Vec<Weak<OutputGate>>) -> Duration {
    let mut busy = Duration::ZERO;
    for batch in processes.chunks(EVICTIONS_PER_TURN) {
        let began = Instant::now();
        for gate in batch.iter().filter_map(Weak::upgrade) {
            excess = excess.saturating_sub(gate.evict());
            if excess == 0 {
                return busy + began.elapsed();
            }
        }
        busy += began.elapsed();
        yield_now().await;
    }
    busy
}

#[cfg(test)]
mod tests {
    use std::{future::poll_fn, pin::pin};

    use super::*;

    #[tokio::test]
    async fn a_long_round_of_evictions_takes_several_turns_on_its_thread() {
        // Processes that have stopped free nothing, so the round visits them all.
        let stopped = Weak::new();
        let mut round = pin!(evict(1, vec![stopped; 10 * EVICTIONS_PER_TURN]));
        let mut turns = 0;
        let counted = poll_fn(|context| {
            turns += 1;
            round.as_mut().poll(context)
        });
        counted.await;
        assert!(turns >= 10, "{turns} turns");
    }
}
