//! The traits through which openraft reads and changes the log.

use std::{
    fmt::Debug,
    io,
    ops::{Bound, Range, RangeBounds},
};

use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use openraft::{
    EntryPayload, LogState, RaftLogReader,
    storage::{IOFlushed, RaftLogStorage},
};

use super::{Log, Waiter, are_consecutive, size};
use crate::{
    storage::{
        backlog,
        log_file::{self, Change},
    },
    types::{Entry, LogId, Types, Vote},
};

impl Log {
    fn read_all(
        &self,
        Range { start, end }: Range<u64>,
    ) -> impl Stream<Item = io::Result<Entry>> + Send + use<> {
        let parts = stream::try_unfold((self.clone(), start), move |(log, start)| async move {
            let part = log.read_part(start..end).await?;
            let next = part.last().map(|last| last.log_id.index + 1);
            io::Result::Ok(next.map(|next| (stream::iter(part).map(Ok), (log, next))))
        });
        parts.try_flatten()
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<Entry>> {
        self.read_all(to_range(range)).try_collect().await
    }

    /// openraft calls it only for the state machine, which knows the stubs of a [backlog].
    async fn entries_stream<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> impl Stream<Item = io::Result<Entry>> + Send {
        self.read_all(to_range(range)).map_ok(backlog::limit_data())
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.read_part(start..end).await
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.0.state.lock().vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let cached = self.0.state.lock().cached.last_key_value().map(|(_, entry)| entry.log_id);
        let last = match cached {
            Some(last) => Some(last),
            None => self.0.database.run(log_file::read_last_id).await?,
        };
        let purged = self.purged();
        let last = last.filter(|last| purged.is_none_or(|purged| last.index > purged.index));
        self.0.state.lock().last = last;
        Ok(LogState { last_purged_log_id: purged, last_log_id: last.or(purged) })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        self.0.state.lock().vote = Some(*vote);
        self.write(Change::Vote(*vote)).await
    }

    async fn append<I: IntoIterator<Item = Entry, IntoIter: Send> + Send>(
        &mut self,
        entries: I,
        callback: IOFlushed<Types>,
    ) -> io::Result<()> {
        let entries = Vec::from_iter(entries);
        assert!(are_consecutive(&entries), "entries are appended without gaps");
        let mut state = self.0.state.lock();
        for entry in &entries {
            let index = entry.log_id.index;
            state.sizes.push(index, size(entry));
            state.cached_bytes += size(entry);
            state.cached.insert(index, entry.clone());
            state.last = Some(entry.log_id);
            if !matches!(entry.payload, EntryPayload::Normal(_)) {
                state.last_barrier = state.last_barrier.max(index);
            }
        }
        drop(state);
        self.submit(Change::Append(entries), Waiter::Raft(callback));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let first = last.map_or(0, |last| last.index + 1);
        self.0.state.lock().check_truncation(first)?;
        // The cache goes last: it tells readers which entries are not in the file.
        self.write(Change::Truncate(first)).await?;
        let mut state = self.0.state.lock();
        state.last = last;
        state.forget(first..);
        state.sizes.truncate(first);
        state.missing_from = state.missing_from.min(first);
        Ok(())
    }

    /// It does not wait: after a crash the entries are only purged again.
    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        let mut state = self.0.state.lock();
        state.purged = Some(last);
        state.forget(..=last.index);
        state.sizes.purge(last.index);
        // Under the same lock, so that a flush covers each purge that its caller has seen.
        state.waiting.push((Change::Purge(last), Waiter::Nobody));
        drop(state);
        self.0.has_work.notify_one();
        Ok(())
    }
}

fn to_range(range: impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(first) => *first,
        Bound::Excluded(before) => before.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(last) => last.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}
