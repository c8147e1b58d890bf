//! What holds the memory of a program: the heap by its samples, caches and buffers, and mailboxes.

use std::{
    cmp::Reverse,
    collections::HashMap,
    hash::Hash,
    sync::Arc,
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};
use throng_runtime::{
    __private::stacks::{self, HEAP_SAMPLE_BYTES, HeapSample, Owner},
    status::{self, TableSnapshot},
};

use super::{NO_LINES, NamedProcess, Selection, StackFrame, kind_name, off_thread};
use crate::{Observer, format};

/// A list has this number of the largest rows, and of those that have grown most.
const ROWS_MAX: usize = 5;

const NO_SAMPLES: &str = "The heap is not sampled, because the program has another allocator. Enable the \
    feature `allocator`, and make `throng::Allocator` its `#[global_allocator]`.";

/// What holds the memory of a program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MemoryReport {
    /// The heap, if the program's allocator samples it.
    pub heap: Option<Heap>,
    /// Caches, buffers and tables, the largest first. Only a report about the whole program has them.
    pub caches: Vec<Cache>,
    /// The longest mailboxes, likewise.
    pub mailboxes: Vec<LongMailbox>,
    /// How exact the report is, and what is missing.
    pub notes: Vec<String>,
}

/// The estimated bytes that were allocated and not freed, by the code that has allocated them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Heap {
    /// All of them.
    pub bytes: u64,
    /// Their growth since the previous look.
    pub growth: i64,
    /// The time since the previous look. Without one, each growth is zero.
    pub seconds: Option<u64>,
    /// By the type of the process. Each list begins with what has grown most, and then has the largest.
    pub kinds: Vec<HeapUser<String>>,
    /// By the process, while it runs.
    pub processes: Vec<HeapUser<NamedProcess>>,
    /// By the innermost function of the program, or else of a library.
    pub functions: Vec<HeapUser<StackFrame>>,
}

/// A part of the heap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HeapUser<T> {
    /// What has allocated it.
    pub user: T,
    /// Its estimated size.
    pub bytes: u64,
    /// Its growth since the previous look.
    pub growth: i64,
}

/// A cache, a buffer or a table in memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Cache {
    /// What it is, such as `write buffer`.
    pub kind: String,
    /// Its store, node or table.
    pub name: String,
    /// Its size, if that is known.
    pub bytes: Option<u64>,
    /// The size that it may reach, if that is known.
    pub bytes_max: Option<u64>,
}

/// A mailbox with waiting messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LongMailbox {
    /// Its process.
    pub process: NamedProcess,
    /// The number of its messages.
    pub messages: usize,
}

/// The samples of the heap at one time.
pub(crate) struct HeapLook {
    at: Instant,
    samples: Vec<HeapSample>,
}

/// The selected samples of a look, and of the look before it.
struct Comparison<'a> {
    now: Vec<&'a HeapSample>,
    before: Vec<&'a HeapSample>,
}

impl Observer {
    /// Reports the memory, and its growth since this observer's previous report.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the report. It may count as the previous one.
    pub async fn memory(&self, selection: &Selection) -> MemoryReport {
        let previous = self.heap_look.lock().clone();
        self.memory_since(previous, selection).await
    }

    /// Reports the memory after a time, and its growth within that time.
    ///
    /// # Cancel safety
    ///
    /// As for [`memory`](Self::memory).
    pub async fn memory_after(&self, time: Duration, selection: &Selection) -> MemoryReport {
        let first = self.look_at_heap().await;
        tokio::time::sleep(time).await;
        self.memory_since(first, selection).await
    }

    async fn memory_since(&self, previous: Option<Arc<HeapLook>>, selection: &Selection) -> MemoryReport {
        let mut report =
            MemoryReport { heap: None, caches: Vec::new(), mailboxes: Vec::new(), notes: Vec::new() };
        match self.look_at_heap().await {
            Some(look) => {
                report.heap = Some(self.compare(&look, previous.as_deref(), selection));
                report.notes = look.notes();
            }
            None => report.notes.push(NO_SAMPLES.to_owned()),
        }
        if *selection == Selection::All {
            report.caches = status::read().iter().flat_map(caches).collect();
            report.caches.sort_by_key(|cache| Reverse(cache.bytes.or(cache.bytes_max)));
            report.caches.truncate(4 * ROWS_MAX);
            for (id, messages) in self.node.top(ROWS_MAX, Duration::ZERO).await.queues {
                let process = self.node.process_info(id).map(|info| NamedProcess::of(&info));
                report.mailboxes.extend(process.map(|process| LongMailbox { process, messages }));
            }
        }
        report
    }

    async fn look_at_heap(&self) -> Option<Arc<HeapLook>> {
        let at = Instant::now();
        let look = Arc::new(HeapLook { at, samples: off_thread(stacks::heap).await?? });
        *self.heap_look.lock() = Some(look.clone());
        Some(look)
    }

    fn compare(&self, look: &HeapLook, previous: Option<&HeapLook>, selection: &Selection) -> Heap {
        let comparison =
            Comparison { now: look.select(selection), before: previous.unwrap_or(look).select(selection) };
        let total = |samples: &[&HeapSample]| samples.iter().map(|sample| sample.bytes).sum::<f64>();
        Heap {
            bytes: total(&comparison.now) as u64,
            growth: (total(&comparison.now) - total(&comparison.before)) as i64,
            seconds: previous.map(|previous| look.at.saturating_duration_since(previous.at).as_secs()),
            kinds: comparison.rank(
                |sample| Some(kind_name(sample.process.map(|(_, runs)| runs))),
                |kind| Some(kind.to_owned()),
            ),
            processes: comparison.rank(
                |sample| sample.process.map(|(id, _)| id).filter(|id| self.node.is_alive(*id)),
                |id| self.node.process_info(id).map(|info| NamedProcess::of(&info)),
            ),
            functions: comparison.rank(|sample| sample.place.as_ref(), |frame| Some(StackFrame::of(frame))),
        }
    }
}

impl HeapLook {
    fn select(&self, selection: &Selection) -> Vec<&HeapSample> {
        self.samples.iter().filter(|sample| selection.contains(sample.process)).collect()
    }

    fn notes(&self) -> Vec<String> {
        let size = |samples: usize| format::bytes((samples * HEAP_SAMPLE_BYTES) as f64);
        let mut notes = vec![format!(
            "Sizes are estimated from one sample for each {}. The typical error is 30 % at {}, and 10 % at {}.",
            size(1),
            size(10),
            size(100)
        )];
        let places = Vec::from_iter(self.samples.iter().filter_map(|sample| sample.place.as_ref()));
        if places.iter().any(|frame| frame.owner == Owner::Program)
            && places.iter().all(|frame| frame.place.is_none())
        {
            notes.push(NO_LINES.to_owned());
        }
        notes
    }
}

impl<'a> Comparison<'a> {
    /// Sums the samples by a key, and lists the keys that have grown most, and then the largest.
    fn rank<K: Copy + Hash + Ord, T>(
        &self,
        key: impl Fn(&'a HeapSample) -> Option<K>,
        name: impl Fn(K) -> Option<T>,
    ) -> Vec<HeapUser<T>> {
        let sums = |samples: &[&'a HeapSample]| {
            let mut sums = HashMap::<K, u64>::new();
            for (key, bytes) in samples.iter().filter_map(|sample| Some((key(sample)?, sample.bytes))) {
                *sums.entry(key).or_default() += bytes as u64;
            }
            sums
        };
        let before = sums(&self.before);
        let row = |(user, bytes): (K, u64)| {
            let growth = bytes.cast_signed() - before.get(&user).copied().unwrap_or(0).cast_signed();
            HeapUser { user, bytes, growth }
        };
        let mut rows = Vec::from_iter(sums(&self.now).into_iter().map(row));
        rows.sort_by_key(|row| (Reverse(row.growth), row.user));
        let grown = rows.iter().take(ROWS_MAX).filter(|row| row.growth > 0).count();
        rows[grown..].sort_by_key(|row| (Reverse(row.bytes), row.user));
        rows.truncate(grown + ROWS_MAX);
        let named = |HeapUser { user, bytes, growth }| Some(HeapUser { user: name(user)?, bytes, growth });
        rows.into_iter().filter_map(named).collect()
    }
}

impl Heap {
    /// A growth as text: `+12 MB`, or nothing for zero.
    pub fn growth_text(growth: i64) -> String {
        let sign = if growth < 0 { '-' } else { '+' };
        if growth == 0 {
            String::new()
        } else {
            format!("{sign}{}", format::bytes(growth.unsigned_abs() as f64))
        }
    }

    /// The size and the growth as a sentence.
    pub fn summary(&self) -> String {
        let size = format::bytes(self.bytes as f64);
        let Some(seconds) = self.seconds else {
            return format!("The heap has about {size}. The next look shows what has grown.");
        };
        let time = format::time(Duration::from_secs(seconds));
        match self.growth {
            0 => format!("The heap has about {size}, as {time} ago."),
            growth => format!("The heap has about {size}: {} in {time}.", Heap::growth_text(growth)),
        }
    }
}

/// The rows of a status table whose sizes are those of memory.
fn caches(table: &TableSnapshot) -> Vec<Cache> {
    let mut caches = Vec::new();
    for row in &table.rows {
        let (kind, name) = match (table.name, &row.labels[..]) {
            ("memory", [kind, name]) => (kind.as_str(), name),
            ("table", [name]) => ("table", name),
            ("shared_table", [_, name]) => ("shared table", name),
            _ => continue,
        };
        let value = |name| {
            let index = table.columns.iter().position(|column| column.name == name)?;
            row.values[index].map(|bytes| bytes as u64)
        };
        caches.push(Cache {
            kind: kind.to_owned(),
            name: name.clone(),
            bytes: value("size"),
            bytes_max: value("limit"),
        });
    }
    caches
}
