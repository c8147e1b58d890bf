//! Finds the processes with the longest queues and the most CPU time.

use std::{
    cmp::Reverse,
    collections::BinaryHeap,
    iter::Peekable,
    time::{Duration, Instant},
    vec::IntoIter,
};

use tokio::task::yield_now;

use crate::{
    mailbox,
    node::Node,
    pid::ProcessId,
    process_table::{self, busy_time},
    scheduler::activity,
    timer::Sleep,
};

/// Time after which the scan yields to other processes.
const YIELD_AFTER: Duration = Duration::from_micros(100);
/// Number of processes between two reads of the clock.
const BATCH: usize = 64;

/// Result of [`Node::top`]: the processes with the longest queues and the most CPU time, highest first.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Top {
    /// Measured time of each process: the window, or the time needed to read the process table if that is
    /// longer.
    pub time: Duration,
    /// The longest mailboxes.
    pub queues: Vec<(ProcessId, usize)>,
    /// The mailboxes that grew most within this time: their processes do not keep up.
    pub growing: Vec<(ProcessId, usize)>,
    /// The processes that were busy for the longest time.
    pub busy: Vec<(ProcessId, Duration)>,
}

/// Queue length and busy time of a process at one moment.
#[derive(Clone, Copy)]
struct ProcessSample {
    id: ProcessId,
    queue: usize,
    busy: Duration,
}

impl Node {
    /// Measures the node for a while and returns the top `count` processes by queue length, queue growth and
    /// busy time.
    ///
    /// It reads the process table without interrupting processes. With a million processes this takes a few
    /// tenths of a second in addition to the window, and some megabytes. During the measurement each
    /// activation of a process costs two additional clock reads. A process that has occupied its thread since
    /// before the window counts as busy for all of it.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use throng_runtime::{Exit, Node};
    /// # #[tokio::main] async fn main() {
    /// let node = Node::new("example");
    /// let hog = node.spawn(async |_| {
    ///     loop {
    ///         std::hint::black_box((0..100_000).sum::<u64>());
    ///         tokio::task::yield_now().await;
    ///     }
    ///     # #[allow(unreachable_code)] Exit::Normal
    /// });
    /// let top = node.top(10, Duration::from_millis(20)).await;
    /// for (process, time) in top.busy {
    ///     println!("{process} ran for {time:?}"); // the hog first
    /// }
    /// # node.exit(hog, Exit::Kill);
    /// # }
    /// ```
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the measurement.
    pub async fn top(&self, count: usize, window: Duration) -> Top {
        let counting = busy_time::count();
        let began = Instant::now();
        let mut before = Vec::with_capacity(process_table::live());
        measure(self, |measured| before.push(measured)).await;
        // The time between the two measurements is the same for each process.
        let mut alarm = Sleep::after(window.saturating_sub(began.elapsed()));
        std::future::poll_fn(|cx| alarm.poll_elapsed(cx)).await;
        let running = activity::running();
        let time = began.elapsed();
        let mut comparison = Comparison::new(before, running, count, time);
        measure(self, |measured| comparison.add(measured)).await;
        drop(counting);
        comparison.into_top()
    }
}

/// Measures all processes of the node, in table order.
async fn measure(node: &Node, mut show: impl FnMut(ProcessSample)) {
    let mut last_yield = Instant::now();
    let begun = activity::taken_counts();
    for (number, id) in node.processes().enumerate() {
        let queue = mailbox::queue_len_besides(id, &begun);
        show(ProcessSample { id, queue, busy: busy_time::of(id) });
        if number % BATCH == BATCH - 1 && last_yield.elapsed() >= YIELD_AFTER {
            yield_now().await;
            last_yield = Instant::now();
        }
    }
}

/// Compares two measurements of all processes. Pure.
struct Comparison {
    /// First measurement, and the processes that are running now; both in table order.
    before: Peekable<IntoIter<ProcessSample>>,
    running: Peekable<IntoIter<(ProcessId, Duration)>>,
    time: Duration,
    queues: TopN<usize>,
    growing: TopN<usize>,
    busy: TopN<Duration>,
}

impl Comparison {
    fn new(
        before: Vec<ProcessSample>,
        mut running: Vec<(ProcessId, Duration)>,
        count: usize,
        time: Duration,
    ) -> Self {
        running.sort_by_key(|(id, _)| id.index());
        let (before, running) = (before.into_iter().peekable(), running.into_iter().peekable());
        Self {
            before,
            running,
            time,
            queues: TopN::new(count),
            growing: TopN::new(count),
            busy: TopN::new(count),
        }
    }

    /// Adds the second measurement of a process. Must be called in table order.
    fn add(&mut self, ProcessSample { id, queue, busy }: ProcessSample) {
        let first = find(&mut self.before, id, |measured| measured.id);
        let (queue_before, busy_before) =
            first.map_or((0, Duration::ZERO), |measured| (measured.queue, measured.busy));
        let current = find(&mut self.running, id, |run| run.0).map_or(Duration::ZERO, |run| run.1);
        self.queues.offer(queue, id);
        self.growing.offer(queue.saturating_sub(queue_before), id);
        self.busy.offer((busy.saturating_sub(busy_before) + current).min(self.time), id);
    }

    fn into_top(self) -> Top {
        let Self { time, queues, growing, busy, .. } = self;
        Top { time, queues: queues.into_list(), growing: growing.into_list(), busy: busy.into_list() }
    }
}

/// Finds the item of this process in a list in table order.
fn find<T>(items: &mut Peekable<IntoIter<T>>, id: ProcessId, of: impl Fn(&T) -> ProcessId) -> Option<T> {
    while items.next_if(|item| of(item).index() < id.index()).is_some() {}
    items.next_if(|item| of(item) == id)
}

/// The `count` highest values with their processes. Zero values are left out.
struct TopN<T> {
    heap: BinaryHeap<Reverse<(T, ProcessId)>>,
    count: usize,
}

impl<T: Copy + Default + Ord> TopN<T> {
    fn new(count: usize) -> Self {
        Self { heap: BinaryHeap::new(), count }
    }

    fn offer(&mut self, value: T, id: ProcessId) {
        let is_in_top = self.heap.len() < self.count
            || self.heap.peek().is_some_and(|Reverse(least)| *least < (value, id));
        if value == T::default() || !is_in_top {
            return;
        }
        self.heap.push(Reverse((value, id)));
        if self.heap.len() > self.count {
            self.heap.pop();
        }
    }

    fn into_list(self) -> Vec<(ProcessId, T)> {
        self.heap.into_sorted_vec().into_iter().map(|Reverse((value, id))| (id, value)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured(index: u32, generation: u32, queue: usize, busy: u64) -> ProcessSample {
        ProcessSample { id: ProcessId::new(index, generation), queue, busy: Duration::from_millis(busy) }
    }

    #[test]
    fn a_process_is_not_compared_with_the_previous_one_in_its_slot() {
        let before = [measured(1, 1, 5, 10), measured(2, 1, 9, 90), measured(4, 1, 0, 0)];
        let after =
            vec![measured(1, 1, 7, 15), measured(2, 2, 3, 2), measured(3, 1, 0, 0), measured(4, 1, 0, 0)];
        let (one, two, four) = (after[0].id, after[1].id, after[3].id);
        let running = vec![(four, Duration::from_secs(9))];
        let mut comparison = Comparison::new(before.to_vec(), running, 2, Duration::from_secs(1));
        for measured in after {
            comparison.add(measured);
        }
        let top = comparison.into_top();
        assert_eq!(top.queues, [(one, 7), (two, 3)]);
        assert_eq!(top.growing, [(two, 3), (one, 2)]);
        assert_eq!(top.busy, [(four, Duration::from_secs(1)), (one, Duration::from_millis(5))]);
    }
}
