//! Iterators and files, from which the stages of the first section read themselves (W2).

use std::{
    collections::VecDeque,
    future::pending,
    mem,
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use throng_runtime::{__private::catch, Exit, blocking};
use tokio::sync::Notify;

use crate::{
    batch::{Batch, SourceId},
    buffer::Numbered,
    element::{Element, Marker},
    graph::{CORES, Downstream, Graph, SectionInput},
    kind::Item,
    pipeline::{Run, SourceName},
    stage::Input,
};

/// A blocking iterator is asked for further items of a batch only within this time.
const BLOCKING_BATCH_TIME: Duration = Duration::from_millis(1);

/// Reads up to a number of items, and returns them with the offset of the first. No items are the end.
pub(crate) type Cursor<T> = Box<dyn FnMut(usize) -> Result<(u64, Vec<T>), Exit> + Send>;

/// A stage takes the next idle cursor, reads from it, and puts it back.
struct Cursors<T> {
    state: Mutex<CursorsState<T>>,
    returned: Notify,
}

struct CursorsState<T> {
    idle: VecDeque<(SourceId, Cursor<T>)>,
    unfinished: usize,
    taken: u64,
    waiting: usize,
}

/// Makes the cursor of an iterator. `into_iter` is called by the first read.
pub(crate) fn cursor<I>(items: I) -> Cursor<I::Item>
where
    I: IntoIterator<IntoIter: Send> + Send + 'static,
{
    let (mut items, mut iterator, mut next) = (Some(items), None, 1);
    Box::new(move |max| {
        if let Some(items) = items.take() {
            iterator = Some(items.into_iter().fuse());
        }
        let batch: Vec<_> = iterator.as_mut().map_or_else(Vec::new, |iterator| iterator.take(max).collect());
        let after = next + batch.len() as u64;
        Ok((mem::replace(&mut next, after), batch))
    })
}

/// Makes the cursor of an iterator that blocks (M27). `open` is called by the first read.
pub(crate) fn blocking_cursor<I>(
    mut open: impl FnMut() -> Result<I, Exit> + Send + 'static,
) -> Cursor<I::Item>
where
    I: Iterator + Send + 'static,
{
    let (mut opened, mut next) = (None, 1);
    let mut read = move |max| {
        let iterator = match &mut opened {
            Some(iterator) => iterator,
            None => opened.insert(open()?.fuse()),
        };
        let (began, mut batch) = (Instant::now(), Vec::from_iter(iterator.next()));
        while batch.len() < max
            && began.elapsed() < BLOCKING_BATCH_TIME
            && let Some(item) = iterator.next()
        {
            batch.push(item);
        }
        let after = next + batch.len() as u64;
        Ok((mem::replace(&mut next, after), batch))
    };
    Box::new(move |max| blocking(|| read(max)))
}

/// Makes a section read from cursors. `name` is listed as its first step, if there is one.
pub(crate) fn add_iterators_section<T: Item>(
    graph: &mut Graph,
    name: Option<Arc<str>>,
    cursors: Vec<(SourceName, Cursor<T>)>,
    mut downstream: Downstream<T>,
) {
    let add = |(name, cursor)| (graph.add_source(name, &downstream.plan), cursor);
    let idle: VecDeque<_> = cursors.into_iter().map(add).collect();
    if downstream.plan.steps.is_empty() {
        // With nothing else to do, further stages would only wait for a cursor.
        downstream.plan.stages.get_or_insert(idle.len().clamp(1, *CORES));
    }
    downstream.plan.steps.extend(name);
    let state = Mutex::new(CursorsState { unfinished: idle.len(), idle, taken: 0, waiting: 0 });
    graph.add_shared_section(
        downstream,
        SectionInput::Iterators,
        Arc::new(Cursors { state, returned: Notify::new() }),
    );
}

impl<T: Item> Input<T> for Cursors<T> {
    async fn take(&self, items_max: usize, run: &Run) -> Option<Numbered<T>> {
        let cursor = self.take_cursor(run).await?;
        match self.read(cursor, items_max, run) {
            Some(numbered) => Some(numbered),
            None => pending().await,
        }
    }

    #[inline]
    fn try_take(&self, items_max: usize, run: &Run) -> Option<Numbered<T>> {
        if run.draining.is_set() {
            return None;
        }
        let cursor = self.state.lock().idle.pop_front()?;
        self.read(cursor, items_max, run)
    }
}

impl<T> Cursors<T> {
    /// Reads from a cursor, and puts it back. `None` if that has failed the flow.
    #[inline]
    fn read(
        &self,
        (source, mut cursor): (SourceId, Cursor<T>),
        items_max: usize,
        run: &Run,
    ) -> Option<Numbered<T>> {
        let read = catch(|| cursor(items_max)).flatten();
        let (first, items) = read.map_err(|cause| run.fail_source(source, cause)).ok()?;
        let mut state = self.state.lock();
        state.taken += 1;
        let (number, has_waiters) = (state.taken - 1, state.waiting > 0);
        if items.is_empty() {
            state.unfinished -= 1;
            drop(state);
            self.returned.notify_waiters();
            return Some((number, Element::Marker(Marker::Silent(source))));
        }
        state.idle.push_back((source, cursor));
        drop(state);
        if has_waiters {
            self.returned.notify_one();
        }
        Some((number, Element::Items(Batch::numbered(items, source, first))))
    }

    /// Waits for an idle cursor; `None` when all have ended, or the pipeline drains.
    async fn take_cursor(&self, run: &Run) -> Option<(SourceId, Cursor<T>)> {
        while !run.draining.is_set() {
            let returned = {
                let mut state = self.state.lock();
                if !state.idle.is_empty() || state.unfinished == 0 {
                    return state.idle.pop_front();
                }
                state.waiting += 1;
                self.returned.notified()
            };
            let mut returned = pin!(returned);
            // Two cursors may have come back since the check, and `Notify` keeps only one notification.
            if !returned.as_mut().enable() && self.state.lock().idle.is_empty() {
                returned.await;
            }
            self.state.lock().waiting -= 1;
        }
        self.returned.notify_waiters();
        None
    }
}
