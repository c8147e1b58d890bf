//! The origin of each process: its node, and what it runs. For observers.
//!
//! Eight bytes per slot, in a side table: written once per process, and an iteration over the processes of a
//! node reads nothing else of those of other nodes. While a slot is free, these bytes [link](link) the free
//! list.

use std::{
    cell::Cell,
    collections::HashMap,
    sync::{
        LazyLock,
        atomic::{AtomicU64, Ordering},
    },
};

use super::side_table::SideTable;
use crate::sync::RwLock;

/// The code that a process was started with.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InitialCall {
    /// The type name of its server, or of the closure of a raw process.
    pub(crate) name: fn() -> &'static str,
    /// The size of its future in bytes.
    pub(crate) bytes: usize,
}

/// The number of a node, never zero, and that of an [`InitialCall`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Origin {
    pub(crate) node: u32,
    call: u32,
}

static ORIGINS: SideTable<AtomicU64> = SideTable::new();
static CALLS: LazyLock<RwLock<Calls>> = LazyLock::new(RwLock::default);

#[derive(Default)]
struct Calls {
    calls: Vec<InitialCall>,
    /// By the address of the name function, and the size.
    numbers: HashMap<(usize, usize), u32>,
}

impl Origin {
    pub(crate) fn new(node: u32, call: InitialCall) -> Self {
        Self { node, call: number(call) }
    }

    pub(crate) fn initial_call(self) -> Option<InitialCall> {
        CALLS.read().calls.get(self.call as usize).copied()
    }

    pub(crate) fn pack(self) -> u64 {
        u64::from(self.node) << 32 | u64::from(self.call)
    }

    pub(crate) fn unpack(word: u64) -> Option<Self> {
        let (node, call) = ((word >> 32) as u32, word as u32);
        (node != 0).then_some(Self { node, call })
    }
}

/// Stores the origin of the new process in this slot.
pub(super) fn note(index: u32, origin: Origin) {
    // Release: a reader of this origin also sees that the previous process of the slot has ended.
    ORIGINS.get_or_make(index, |_| AtomicU64::new(0)).store(origin.pack(), Ordering::Release);
}

/// Removes the origin: the process has ended.
pub(super) fn forget(index: u32) {
    if let Some(origin) = ORIGINS.get(index) {
        origin.store(0, Ordering::Release);
    }
}

/// Links a free slot to the next free one.
pub(super) fn link(index: u32, next: Option<u32>) {
    // No node has the number zero, so this cannot be read as an origin.
    let next = next.map_or(0, |next| u64::from(next) + 1);
    ORIGINS.get_or_make(index, |_| AtomicU64::new(0)).store(next, Ordering::Relaxed);
}

/// The next free slot after this one.
pub(super) fn linked(index: u32) -> Option<u32> {
    (ORIGINS.get(index)?.load(Ordering::Relaxed) as u32).checked_sub(1)
}

/// The origin of the process in this slot.
pub(super) fn of(index: u32) -> Option<Origin> {
    Origin::unpack(ORIGINS.get(index)?.load(Ordering::Acquire))
}

/// The index of a call in [`CALLS`]. Each thread caches recent ones, so that most spawns take no lock.
fn number(call: InitialCall) -> u32 {
    const REMEMBERED: usize = 64;
    thread_local! {
        static LAST: [Cell<(usize, usize, u32)>; REMEMBERED] = const { [const { Cell::new((0, 0, 0)) }; REMEMBERED] };
    }
    let (name, bytes) = (call.name as usize, call.bytes);
    LAST.with(|last| {
        let cell = &last[((name >> 4) ^ (bytes >> 3)) % REMEMBERED];
        let (known_name, known_bytes, number) = cell.get();
        if (known_name, known_bytes) == (name, bytes) {
            return number;
        }
        let number = register(call);
        cell.set((name, bytes, number));
        number
    })
}

fn register(call: InitialCall) -> u32 {
    let mut all = CALLS.write();
    let Calls { calls, numbers } = &mut *all;
    *numbers.entry((call.name as usize, call.bytes)).or_insert_with(|| {
        calls.push(call);
        (calls.len() - 1) as u32
    })
}
