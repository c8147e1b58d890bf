//! The memory allocator of applications.
//!
//! # Why this is sound
//!
//! Each method passes its arguments, unchanged, to the same method of one other `GlobalAlloc`, and returns
//! that result. So all blocks come from that allocator and go back to it, and the promises of the caller are
//! those that it asks for. The samples of the heap get only addresses and sizes, and never panic.

use std::alloc::{GlobalAlloc, Layout};

use mimalloc::MiMalloc;

#[cfg(feature = "stacks")]
use crate::observe::stacks::{note_allocated, note_freed};

/// A memory allocator for programs whose threads free each other's memory, as processes do with messages.
///
/// In a program with a console or a dashboard, it also samples the heap for `throng memory`.
///
/// It needs the feature `allocator`. Only a program can choose its allocator, so this belongs into `main.rs`:
///
/// ```
/// #[global_allocator]
/// static ALLOCATOR: throng_runtime::Allocator = throng_runtime::Allocator::new();
/// ```
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Allocator {}

impl Allocator {
    /// The allocator, for a `static`.
    pub const fn new() -> Allocator {
        Allocator {}
    }
}

// SAFETY: see the module's proof.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the contract of `alloc`.
        let block = unsafe { MiMalloc.alloc(layout) };
        note_allocated(block.addr(), layout.size());
        block
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the contract of `alloc_zeroed`.
        let block = unsafe { MiMalloc.alloc_zeroed(layout) };
        note_allocated(block.addr(), layout.size());
        block
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        note_freed(block.addr());
        // SAFETY: the block is from this type, and so from `MiMalloc`.
        unsafe { MiMalloc.dealloc(block, layout) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        note_freed(block.addr());
        // SAFETY: the block is from this type, and so from `MiMalloc`.
        let block = unsafe { MiMalloc.realloc(block, layout, new_size) };
        note_allocated(block.addr(), new_size);
        block
    }
}

#[cfg(not(feature = "stacks"))]
fn note_allocated(_: usize, _: usize) {}

#[cfg(not(feature = "stacks"))]
fn note_freed(_: usize) {}
