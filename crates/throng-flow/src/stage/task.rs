//! The loop of a stage's task.

use std::{future::poll_fn, mem, pin::pin, sync::Arc};

use throng_runtime::blocking;
use tokio::time::{Instant, error::Elapsed, timeout_at};

use super::{Stage, pace::Pace, sequencer::Ticket};
use crate::{
    buffer::{Buffer, Numbered},
    kind::Item,
    message::{Marker, Message},
    pipeline::Run,
    status::Activity,
    step::{Push, Step},
};

/// Where the stages of a section take their batches.
pub(crate) trait Input<T>: Send + Sync + 'static {
    /// Takes the next message, with at most `items_max` items; `None` at the end. When cancelled, it has taken nothing.
    fn take(&self, items_max: usize, run: &Run) -> impl Future<Output = Option<Numbered<T>>> + Send;

    /// Takes a message if that needs no waiting.
    fn try_take(&self, items_max: usize, run: &Run) -> Option<Numbered<T>>;
}

impl<T: Item> Input<T> for Buffer<T> {
    fn take(&self, items_max: usize, _: &Run) -> impl Future<Output = Option<Numbered<T>>> + Send {
        Buffer::take(self, items_max)
    }

    #[inline]
    fn try_take(&self, items_max: usize, _: &Run) -> Option<Numbered<T>> {
        Buffer::try_take(self, items_max)
    }
}

/// Passes the input through the steps until it ends.
pub(crate) async fn consume<T: Item>(
    input: Arc<impl Input<T>>,
    mut steps: Box<dyn Step<T>>,
    mut stage: Stage,
) {
    let (run, section) = (stage.run.clone(), stage.slot.section.clone());
    let is_plain = section.sequencer.is_none() && !section.is_blocking;
    let mut pace = Pace::new(section.batch_max);
    loop {
        match input.try_take(pace.items, &run) {
            // The usual case of a busy stage needs no further futures.
            Some((_, message)) if is_plain => {
                pace.count(message.len());
                stage.begin(&mut *steps, message).await;
            }
            Some(numbered) => {
                pace.count(numbered.1.len());
                stage.process_numbered(&mut *steps, numbered).await;
            }
            None => match stage.wait_for_input(input.take(pace.items, &run)).await {
                Ok(Some(numbered)) => {
                    pace.count(numbered.1.len());
                    stage.process_numbered(&mut *steps, numbered).await;
                }
                Ok(None) => return stage.finish(&mut *steps).await,
                Err(_) => {}
            },
        }
        stage.in_flight = 0;
        if pace.should_measure() || stage.deadline.is_some() || run.is_stopped() {
            let now = Instant::now();
            pace.record(now - mem::replace(&mut stage.work_start, now));
            if stage.deadline.take_if(|deadline| *deadline <= now).is_some() {
                stage.process(&mut *steps, Message::Marker(Marker::Tick)).await;
            }
            stage.yield_if_due(now).await;
        }
    }
}

impl Stage {
    /// Waits for the input, at most until the steps want a tick.
    async fn wait_for_input<F: Future>(&mut self, next: F) -> Result<F::Output, Elapsed> {
        match self.deadline {
            None => Ok(self.wait(Activity::WaitingForInput, next).await),
            Some(deadline) => self.wait(Activity::WaitingForInput, timeout_at(deadline, next)).await,
        }
    }

    #[inline]
    fn begin<'a, T>(&'a mut self, steps: &'a mut dyn Step<T>, message: Message<T>) -> Push<'a> {
        self.in_flight = message.len();
        self.slot.count_items(self.in_flight);
        steps.push(message, self)
    }

    async fn process_numbered<T: Item>(&mut self, steps: &mut dyn Step<T>, (number, message): Numbered<T>) {
        self.ticket = self.slot.section.sequencer.as_ref().map(|sequencer| Ticket::new(sequencer, number));
        self.process(steps, message).await;
        if self.ticket.is_some() {
            // Also if nothing was emitted: otherwise returned tickets could pile up behind a slow stage.
            self.wait_for_turn().await;
            self.ticket = None;
        }
    }

    /// Passes one message through the steps.
    pub(crate) async fn process<T: Item>(&mut self, steps: &mut dyn Step<T>, message: Message<T>) {
        if self.slot.section.is_blocking {
            let mut pushed = pin!(async { self.begin(steps, message).await });
            poll_fn(|cx| blocking(|| pushed.as_mut().poll(cx))).await;
        } else {
            self.begin(steps, message).await;
        }
        self.in_flight = 0;
    }

    /// Flushes the steps, and tells the next buffers that this producer has finished.
    pub(crate) async fn finish<T: Item>(&mut self, steps: &mut dyn Step<T>) {
        self.halt_if_stopped().await;
        self.process(steps, Message::Marker(Marker::End)).await;
        self.slot.close_outputs();
    }
}
