//! Process ids, typed and untyped.

use std::{fmt, hash::Hash, marker::PhantomData, num::NonZero};

/// Tells the processes of one slot apart; starts at 1.
pub(crate) type Generation = u32;

/// Identifies a process of any kind. Never reused: the id of a process that has ended refers to none.
///
/// Displayed as `<index.generation>`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProcessId {
    index: u32,
    /// Never zero, so that an `Option<ProcessId>` is no larger.
    generation: NonZero<Generation>,
}

impl ProcessId {
    pub(crate) const fn new(index: u32, generation: Generation) -> Self {
        match NonZero::new(generation) {
            Some(generation) => Self { index, generation },
            None => panic!("no process has the generation zero"),
        }
    }

    /// The reverse of [`to_bits`](Self::to_bits). The process may never have existed.
    #[inline]
    pub(crate) fn from_bits(bits: u64) -> Option<Self> {
        let generation = NonZero::new((bits >> 32) as Generation)?;
        Some(Self { index: bits as u32, generation })
    }

    pub(crate) const fn index(self) -> u32 {
        self.index
    }

    pub(crate) const fn generation(self) -> Generation {
        self.generation.get()
    }

    /// The id as a number, for other nodes. [`Node::find_process_by_bits`](crate::Node::find_process_by_bits)
    /// is the reverse.
    pub const fn to_bits(self) -> u64 {
        (self.generation.get() as u64) << 32 | self.index as u64
    }
}

impl fmt::Display for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{}.{}>", self.index, self.generation)
    }
}

impl fmt::Debug for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The id of a process that runs the server `S`: typed messages can be sent to it.
///
/// A number, not a handle: copying is free, and holding one does not keep the process alive. After a restart
/// the server has another `Pid`; for an address that stays valid use a [`Via`](crate::Via).
pub struct Pid<S> {
    id: ProcessId,
    server: PhantomData<fn() -> S>,
}

impl<S> Pid<S> {
    /// Only for a process that runs `S`: the types of envelopes rely on it.
    pub(crate) const fn of(id: ProcessId) -> Self {
        Self { id, server: PhantomData }
    }

    /// The untyped id.
    pub const fn id(self) -> ProcessId {
        self.id
    }
}

impl<S> From<Pid<S>> for ProcessId {
    fn from(pid: Pid<S>) -> Self {
        pid.id
    }
}

impl<S> From<&Pid<S>> for ProcessId {
    fn from(pid: &Pid<S>) -> Self {
        pid.id
    }
}

impl<S> Clone for Pid<S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S> Copy for Pid<S> {}

impl<S> PartialEq for Pid<S> {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl<S> Eq for Pid<S> {}

impl<S> Hash for Pid<S> {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.id.hash(state);
    }
}

impl<S> fmt::Display for Pid<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.id, f)
    }
}

impl<S> fmt::Debug for Pid<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.id, f)
    }
}
