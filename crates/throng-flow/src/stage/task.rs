//! The loop of a stage's task.

use std::{future::poll_fn, pin::pin, sync::Arc};

use throng_runtime::blocking;
use tokio::time::{Instant, timeout_at};

use super::{Stage, batch_size::BatchSize, sequencer::Ticket};
use crate::{
    buffer::{Buffer, Numbered},
    kind::Item,
    message::{Marker, Message},
    pipeline::Run,
    status::Activity,
    step::Step,
};

/// Where the stages of a section take their batches.
pub(crate) trait Input<T>: Send + Sync + 'static {
    /// Takes the next message, with at most `items_max` items; `None` at the end. When cancelled, it has taken nothing.
    fn take(&self, items_max: usize, run: &Run) -> impl Future<Output = Option<Numbered<T>>> + Send;
}

impl<T: Item> Input<T> for Buffer<T> {
    #[inline]
    fn take(&self, items_max: usize, _: &Run) -> impl Future<Output = Option<Numbered<T>>> + Send {
        Buffer::take(self, items_max)
    }
}

/// Passes the input through the steps until it ends.
pub(crate) async fn consume<T: Item>(
    input: Arc<impl Input<T>>,
    mut steps: Box<dyn Step<T>>,
    mut stage: Stage,
) {
    let (run, section) = (stage.run.clone(), stage.slot.section.clone());
    let mut size = BatchSize::new(section.batch_max);
    loop {
        let next = input.take(size.items, &run);
        let taken = match stage.deadline {
            None => Ok(stage.wait(Activity::WaitingForInput, next).await),
            Some(deadline) => stage.wait(Activity::WaitingForInput, timeout_at(deadline, next)).await,
        };
        let mut items = 0;
        match taken {
            Ok(None) => return stage.finish(&mut *steps).await,
            Ok(Some((number, message))) => {
                items = message.len();
                stage.ticket = section.sequencer.as_ref().map(|sequencer| Ticket::new(sequencer, number));
                stage.process(&mut *steps, message).await;
            }
            Err(_) => {}
        }
        let now = Instant::now();
        size.record(items, now - stage.work_start);
        stage.work_start = now;
        if stage.deadline.take_if(|deadline| *deadline <= now).is_some() {
            stage.process(&mut *steps, Message::Marker(Marker::Tick)).await;
        }
        stage.yield_if_due(now).await;
    }
}

impl Stage {
    /// Passes one message through the steps.
    pub(crate) async fn process<T: Item>(&mut self, steps: &mut dyn Step<T>, message: Message<T>) {
        self.in_flight = message.len();
        self.slot.count_items(self.in_flight);
        if self.slot.section.is_blocking {
            let mut pushed = pin!(async { steps.push(message, self).await });
            poll_fn(|cx| blocking(|| pushed.as_mut().poll(cx))).await;
        } else {
            steps.push(message, self).await;
        }
        self.in_flight = 0;
        if self.ticket.is_some() {
            // Also if nothing was emitted: otherwise returned tickets could pile up behind a slow stage.
            self.wait_for_turn().await;
            self.ticket = None;
        }
    }

    /// Flushes the steps, and tells the next buffers that this producer has finished.
    pub(crate) async fn finish<T: Item>(&mut self, steps: &mut dyn Step<T>) {
        self.halt_if_stopped().await;
        self.process(steps, Message::Marker(Marker::End)).await;
        self.slot.close_outputs();
    }
}
