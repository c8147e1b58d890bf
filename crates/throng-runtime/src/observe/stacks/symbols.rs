//! Resolves return addresses to frames.
//!
//! The first use reads the program's symbols and line tables, which takes time and megabytes. They are
//! released after a minute without use.

use std::{
    collections::BTreeMap,
    env, ptr,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

use super::{
    frame::{Frame, correct_owners, trim},
    heap,
};

const IDLE_MAX: Duration = Duration::from_secs(60);
/// The cache starts anew when it has this many addresses.
const ADDRESSES_MAX: usize = 100_000;

static CACHE: Mutex<Option<Cache>> = Mutex::new(None);

struct Cache {
    /// An address has several frames where functions are inlined.
    frames: BTreeMap<usize, Vec<Frame>>,
    used_at: Instant,
}

/// The frames of a stack, innermost first.
pub(super) fn resolve(addresses: &[usize]) -> Vec<Frame> {
    let mut stack = Vec::new();
    heap::without_samples(|| {
        let mut cache = CACHE.lock();
        let cache = cache.get_or_insert_with(|| Cache { frames: BTreeMap::new(), used_at: Instant::now() });
        cache.used_at = Instant::now();
        if cache.frames.len() >= ADDRESSES_MAX {
            cache.frames.clear();
        }
        for &address in addresses {
            stack.extend_from_slice(cache.frames.entry(address).or_insert_with(|| frames_at(address)));
        }
    });
    trim(&mut stack);
    correct_owners(&mut stack);
    stack
}

/// Frees the symbols if nothing has needed them for a while.
pub(crate) fn release_idle_symbols() {
    let Some(mut cache) = CACHE.try_lock() else { return };
    if cache.take_if(|cache| cache.used_at.elapsed() > IDLE_MAX).is_some() {
        backtrace::clear_symbol_cache();
    }
}

fn frames_at(address: usize) -> Vec<Frame> {
    let mut frames = Vec::new();
    // Linux marks the path of a replaced program. The new file would give wrong names.
    if env::current_exe().is_ok_and(|path| path.to_string_lossy().ends_with(" (deleted)")) {
        return frames;
    }
    backtrace::resolve(ptr::without_provenance_mut(address), |symbol| {
        if let Some(name) = symbol.name() {
            let path = symbol.filename().map(|path| path.to_string_lossy().replace('\\', "/"));
            // The alternate form has no hash.
            frames.push(Frame::new(&format!("{name:#}"), path.as_deref(), symbol.lineno()));
        }
    });
    frames
}
