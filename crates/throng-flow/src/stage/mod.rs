//! Stages: the processes that run the steps of a section.
//!
//! ```text
//!   supervisor ─► StageServer ══link══ task:  take a batch ─► steps ─► wait for space ─► yield if due
//! ```
//!
//! The server only starts and stops the task. A [`StageSlot`] holds what outlives both, and a
//! [`StageContext`] is what the steps see of the running task.
//!
//! Stages run on the same worker threads as all other processes. They yield each millisecond, which keeps the
//! latency of servers close to their latency beside a rayon pool (`bench/README.md`).

mod batch_sizer;
mod failures;
mod sequencer;
mod server;
mod slot;
mod task;

use std::{
    future::{pending, poll_fn},
    mem,
    pin::pin,
    sync::{Arc, atomic::Ordering},
    task::Poll,
    time::Duration,
};

use throng_runtime::telemetry::events::FLOW_DROPPED;
use tokio::time::Instant;

use self::sequencer::Ticket;
pub(crate) use self::{
    sequencer::Sequencer,
    server::StageServer,
    slot::{StageBody, StageSlot},
    task::{Input, consume},
};
use crate::{
    batch::Batch,
    error::ItemFailure,
    pipeline::Run,
    status::{Activity, SectionCounters},
};

/// A stage yields to other processes after this time of work.
const SLICE: Duration = Duration::from_millis(1);
/// It also yields after this many looks at the clock, because a paused clock does not advance.
const SLICE_CHECKS: u32 = 256;

/// The state of a stage's task, for its steps.
pub(crate) struct StageContext {
    pub(crate) run: Arc<Run>,
    slot: Arc<StageSlot>,
    ticket: Option<Ticket>,
    /// The failures that have to be sent to the branch for rejected items.
    rejected: Batch<ItemFailure>,
    /// When the steps want a `Tick`.
    deadline: Option<Instant>,
    /// The items of the current batch, and those that steps keep between batches.
    in_flight: usize,
    held: usize,
    slice_start: Instant,
    slice_checks: u32,
    /// The last measurement of the batch time, plus the time that the stage has waited since.
    work_start: Instant,
}

impl StageContext {
    fn new(slot: Arc<StageSlot>) -> Self {
        let now = Instant::now();
        Self {
            run: slot.run.clone(),
            slot,
            ticket: None,
            rejected: Batch::default(),
            deadline: None,
            in_flight: 0,
            held: 0,
            slice_start: now,
            slice_checks: 0,
            work_start: now,
        }
    }

    /// Asks for a `Tick` at this time. A tick may come earlier, and cancels all requests.
    pub(crate) fn tick_at(&mut self, time: Instant) {
        self.deadline = Some(self.deadline.map_or(time, |earlier| earlier.min(time)));
    }

    /// Notes how many items a step keeps now, in order to count them if the stage is killed.
    pub(crate) fn note_held(&mut self, noted: &mut usize, items: usize) {
        self.held = self.held - mem::replace(noted, items) + items;
    }

    /// Awaits a future, and accounts the time if it has to wait.
    pub(crate) async fn wait<F: Future>(&mut self, activity: Activity, future: F) -> F::Output {
        let (mut future, mut since) = (pin!(future), None);
        let output = poll_fn(|cx| {
            let polled = future.as_mut().poll(cx);
            if polled.is_pending() && since.is_none() {
                self.slot.clock.lock().switch(activity, *since.insert(Instant::now()));
            }
            polled
        })
        .await;
        if let Some(since) = since {
            let now = Instant::now();
            self.slot.clock.lock().switch(Activity::Working, now);
            self.work_start += now - since;
            (self.slice_start, self.slice_checks) = (now, 0);
        }
        output
    }

    /// Waits until the stages with earlier batches have emitted theirs, if the section keeps the order.
    pub(crate) async fn wait_for_turn(&mut self) {
        if let Some(ticket) = self.ticket.take() {
            self.wait(Activity::WaitingForSpace, ticket.wait_for_turn()).await;
            self.ticket = Some(ticket);
        }
        self.halt_if_stopped().await;
    }

    /// Lets other processes run, if this one has worked for long enough.
    pub(crate) async fn yield_if_due(&mut self, now: Instant) {
        self.slice_checks += 1;
        if now - self.slice_start >= SLICE || self.slice_checks >= SLICE_CHECKS {
            self.wait(Activity::Working, yield_now()).await;
        }
        self.halt_if_stopped().await;
    }

    /// Never returns if the pipeline has failed or is being stopped: the task is about to be killed.
    pub(crate) async fn halt_if_stopped(&mut self) {
        if self.run.is_stopped() {
            pending::<()>().await;
        }
    }

    /// Whether the stage may emit without [waiting](Self::wait_for_turn).
    #[inline]
    pub(crate) fn has_turn(&self) -> bool {
        self.ticket.as_ref().is_none_or(Ticket::has_turn) && !self.run.is_stopped()
    }

    /// Reports items that an overflow policy dropped.
    pub(crate) fn report_overflow(&self, items: usize) {
        self.counters().dropped.fetch_add(items as u64, Ordering::Relaxed);
        FLOW_DROPPED.emit([items as f64], [&self.run.name, &self.slot.section.name, &"overflow"]);
    }

    pub(crate) fn counters(&self) -> &SectionCounters {
        &self.slot.section.counters
    }
}

impl Drop for StageContext {
    fn drop(&mut self) {
        let lost = self.run.report_lost(&self.slot.section.name, self.in_flight + self.held);
        self.counters().dropped.fetch_add(lost as u64, Ordering::Relaxed);
    }
}

async fn yield_now() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        if mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
