//! A table with a value for each slot.
//!
//! Its segments are allocated on first use and never freed.
//!
//! The [slot](super::Slot) has what every process needs whenever it runs. What few processes have, or what
//! observers read of many, is in side tables, so that slots stay small.

use std::sync::OnceLock;

// Miri checks each part of a table whenever it is borrowed, so its tables are small.
const SEGMENT_BITS: u32 = if cfg!(miri) { 6 } else { 12 };
const SEGMENT_SLOTS: u32 = 1 << SEGMENT_BITS;
const SEGMENTS: usize = if cfg!(miri) { 1 << 6 } else { 1 << 15 };

pub(crate) struct SideTable<T> {
    segments: [OnceLock<Box<[T; SEGMENT_SLOTS as usize]>>; SEGMENTS],
}

impl<T> SideTable<T> {
    /// The maximum number of slots.
    pub(crate) const MAX: u32 = SEGMENTS as u32 * SEGMENT_SLOTS;

    pub(crate) const fn new() -> Self {
        Self { segments: [const { OnceLock::new() }; SEGMENTS] }
    }

    #[inline]
    pub(crate) fn get(&self, index: u32) -> Option<&T> {
        let segment = self.segments[(index >> SEGMENT_BITS) as usize].get()?;
        Some(&segment[(index & (SEGMENT_SLOTS - 1)) as usize])
    }

    /// As [`get`](Self::get); allocates the segment if needed.
    #[inline]
    pub(crate) fn get_or_make(&self, index: u32, make: impl Fn(u32) -> T) -> &T {
        self.get(index).unwrap_or_else(|| self.make(index, make))
    }

    #[cold]
    fn make(&self, index: u32, make: impl Fn(u32) -> T) -> &T {
        let first = index & !(SEGMENT_SLOTS - 1);
        let segment = self.segments[(index >> SEGMENT_BITS) as usize].get_or_init(|| {
            let values: Box<[T]> = (first..first + SEGMENT_SLOTS).map(make).collect();
            values.try_into().unwrap_or_else(|_| unreachable!("a segment has this length"))
        });
        &segment[(index & (SEGMENT_SLOTS - 1)) as usize]
    }
}
