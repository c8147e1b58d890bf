//! Runs an iterator that blocks on a thread of its own, so that a stop need not wait for it (M27).

use std::{
    mem,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use parking_lot::{Condvar, Mutex, MutexGuard};
use throng_runtime::{
    __private::{catch, warn_limited},
    Exit, blocking,
};
use tokio::runtime::Handle;

use super::{Cursor, IDLE_WAIT, Next};
use crate::{kind::Item, pipeline::Run};

/// A batch waits this long for further items.
const BATCH_TIME: Duration = Duration::from_millis(1);

struct Exchange<T> {
    state: Mutex<ExchangeState<T>>,
    changed: Condvar,
}

struct ExchangeState<T> {
    items: Vec<T>,
    /// The thread reads while it has fewer items than this.
    wanted: usize,
    /// Whether the thread is within `open` or `next`.
    is_reading: bool,
    /// The cursor is gone.
    is_closed: bool,
    end: Option<Result<(), Exit>>,
}

/// The cursor's end of an exchange.
struct Reader<T> {
    exchange: Arc<Exchange<T>>,
    next_number: u64,
}

/// Makes the cursor of an iterator that blocks. `open` is called at the first read.
pub(crate) fn blocking_cursor<I>(open: impl FnOnce() -> Result<I, Exit> + Send + 'static) -> Cursor<I::Item>
where
    I: Iterator<Item: Item>,
{
    let (mut open, mut reader) = (Some(open), None);
    Box::new(move |max, run| {
        if let Some(open) = open.take().filter(|_| !run.draining.is_set()) {
            match Reader::start(open, run.name.clone()) {
                Ok(started) => reader = Some(started),
                Err(error) => return Next::Failed(0, error),
            }
        }
        reader.as_mut().map_or(Next::End, |reader| blocking(|| reader.read(max, run)))
    })
}

impl<T: Item> Reader<T> {
    fn start<I: Iterator<Item = T>>(
        open: impl FnOnce() -> Result<I, Exit> + Send + 'static,
        pipeline: Arc<str>,
    ) -> Result<Self, Exit> {
        let state =
            ExchangeState { items: Vec::new(), wanted: 0, is_reading: true, is_closed: false, end: None };
        let exchange = Arc::new(Exchange { state: Mutex::new(state), changed: Condvar::new() });
        let (shared, runtime) = (exchange.clone(), Handle::try_current().ok());
        thread::Builder::new().name("throng-iterator".into()).spawn(move || {
            let _context = runtime.as_ref().map(Handle::enter);
            let end = catch(|| open().map(|iterator| shared.fill(iterator))).flatten();
            let mut state = shared.state.lock();
            if state.is_closed && !state.items.is_empty() {
                let problem = "an iterator returned items after its pipeline had ended, and they were lost";
                warn_limited(&pipeline, problem, &state.items.len());
            }
            (state.end, state.is_reading) = (Some(end), false);
            shared.changed.notify_all();
        })?;
        Ok(Self { exchange, next_number: 1 })
    }

    fn read(&mut self, max: usize, run: &Run) -> Next<T> {
        let (Exchange { state, changed }, is_draining) = (&*self.exchange, run.draining.is_set());
        let (mut state, began) = (state.lock(), Instant::now());
        state.wanted = if is_draining { 0 } else { max };
        changed.notify_all();
        while state.end.is_none() && (state.items.len() < state.wanted || is_draining && state.is_reading) {
            let wait = if state.items.is_empty() { IDLE_WAIT } else { BATCH_TIME };
            if began.elapsed() >= wait {
                break;
            }
            changed.wait_until(&mut state, began + wait);
        }
        state.wanted = 0;
        match (mem::take(&mut state.items), state.end.clone()) {
            (items, _) if !items.is_empty() => {
                let after = self.next_number + items.len() as u64;
                Next::Items(mem::replace(&mut self.next_number, after), items)
            }
            (_, Some(Err(cause))) => Next::Failed(0, cause),
            (_, None) if !is_draining => Next::Idle,
            _ => Next::End,
        }
    }
}

impl<T> Exchange<T> {
    /// Reads items as they are wanted, until the iterator ends or the cursor is gone.
    fn fill(&self, mut iterator: impl Iterator<Item = T>) {
        let mut state = self.state.lock();
        while !state.is_closed {
            state.is_reading = state.items.len() < state.wanted;
            if !state.is_reading {
                self.changed.notify_all();
                self.changed.wait(&mut state);
                continue;
            }
            let Some(item) = MutexGuard::unlocked(&mut state, || iterator.next()) else { return };
            state.items.push(item);
            if state.items.len() == 1 {
                self.changed.notify_all();
            }
        }
    }
}

/// Gives the thread a moment to drop its iterator, which the next run may open again.
impl<T> Drop for Reader<T> {
    fn drop(&mut self) {
        let Exchange { state, changed } = &*self.exchange;
        let mut state = state.lock();
        state.is_closed = true;
        changed.notify_all();
        changed.wait_while_for(&mut state, |state| state.end.is_none(), IDLE_WAIT);
    }
}
