//! The last steps of a section: they fill buffers or the result.

use std::sync::Arc;

use parking_lot::Mutex;

use super::{Push, Step};
use crate::{
    batch::Batch,
    buffer::Buffer,
    kind::{Item, Key},
    message::Message,
    stage::Stage,
    status::Activity,
};

/// Sends to a buffer, and waits for space.
pub(crate) struct Output<T>(Arc<Buffer<T>>);

impl<T> Output<T> {
    pub(crate) fn new(buffer: Arc<Buffer<T>>) -> Self {
        Self(buffer)
    }
}

impl<T: Item> Step<T> for Output<T> {
    fn push<'a>(&'a mut self, message: Message<T>, stage: &'a mut Stage) -> Push<'a> {
        if !message.leaves_stage() {
            return Push::DONE;
        }
        let unsent = if stage.has_turn() { self.0.try_send_whole(message) } else { Err(message) };
        let Err(message) = unsent else { return Push::DONE };
        let mut outgoing = self.0.prepare(message, stage);
        Push::waiting(async move {
            stage.wait_for_turn().await;
            stage.wait(Activity::WaitingForSpace, self.0.send(&mut outgoing)).await;
        })
    }
}

/// Sends to a buffer, and drops the items that do not fit (M22). They count as acked.
pub(crate) struct DroppingOutput<T>(pub(crate) Arc<Buffer<T>>);

impl<T: Item> Step<T> for DroppingOutput<T> {
    fn push<'a>(&'a mut self, message: Message<T>, stage: &'a mut Stage) -> Push<'a> {
        if !message.leaves_stage() {
            return Push::DONE;
        }
        Push::waiting(async move {
            let mut outgoing = self.0.prepare(message, stage);
            stage.wait_for_turn().await;
            if !self.0.try_send(&mut outgoing)
                && let Message::Items(rest) = outgoing.message
            {
                stage.report_overflow(rest.ack().len());
            }
        })
    }
}

/// Sends each item to the buffer of its key (M23), and markers to all.
pub(crate) struct Partitioner<K, T, P> {
    buffers: KeyedBuffers<K, T>,
    partition: P,
}

type KeyedBuffers<K, T> = Arc<[Arc<Buffer<(K, T)>>]>;

impl<K, T, P> Partitioner<K, T, P> {
    pub(crate) fn new(buffers: KeyedBuffers<K, T>, partition: P) -> Self {
        Self { buffers, partition }
    }
}

impl<K: Key, T: Item, P: Fn(&K) -> usize + Send> Partitioner<K, T, P> {
    /// The messages for the buffers, with their indices.
    fn split(&self, message: Message<(K, T)>) -> Vec<(usize, Message<(K, T)>)> {
        let count = self.buffers.len();
        match message {
            Message::Marker(marker) => (0..count).map(|index| (index, Message::Marker(marker))).collect(),
            Message::Items(_) if count == 1 => vec![(0, message)],
            Message::Items(batch) => {
                let (mut parts, mut places) = (Vec::<(usize, Batch<_>)>::new(), vec![0_u32; count]);
                for (item, tag) in batch {
                    let index = (self.partition)(&item.0);
                    if places[index] == 0 {
                        parts.push((index, Batch::default()));
                        places[index] = parts.len() as u32;
                    }
                    parts[places[index] as usize - 1].1.push(item, tag);
                }
                parts.into_iter().map(|(index, part)| (index, Message::Items(part))).collect()
            }
        }
    }
}

impl<K: Key, T: Item, P: Fn(&K) -> usize + Send> Step<(K, T)> for Partitioner<K, T, P> {
    fn push<'a>(&'a mut self, message: Message<(K, T)>, stage: &'a mut Stage) -> Push<'a> {
        if !message.leaves_stage() {
            return Push::DONE;
        }
        let (parts, buffers) = (self.split(message), &self.buffers);
        Push::waiting(async move {
            stage.wait_for_turn().await;
            let mut parts: Vec<_> = parts
                .into_iter()
                .map(|(index, part)| (&buffers[index], buffers[index].prepare(part, stage)))
                .collect();
            // First all that need not wait: a full buffer must not keep items from the others.
            parts.retain_mut(|(buffer, outgoing)| !buffer.try_send(outgoing));
            for (buffer, mut outgoing) in parts {
                stage.wait(Activity::WaitingForSpace, buffer.send(&mut outgoing)).await;
            }
        })
    }
}

/// Sends every message to each of several outputs.
pub(crate) struct Broadcast<T>(pub(crate) Vec<Box<dyn Step<T>>>);

impl<T: Item + Clone> Step<T> for Broadcast<T> {
    fn push<'a>(&'a mut self, message: Message<T>, stage: &'a mut Stage) -> Push<'a> {
        Push::waiting(async move {
            let Some((last, others)) = self.0.split_last_mut() else {
                return Discard.push(message, stage).await;
            };
            for output in others {
                let copy = match &message {
                    Message::Items(batch) => Message::Items(batch.share()),
                    Message::Marker(marker) => Message::Marker(*marker),
                };
                output.push(copy, stage).await;
            }
            last.push(message, stage).await;
        })
    }
}

/// Appends the items to the result.
pub(crate) struct Collect<T>(pub(crate) Arc<Mutex<Vec<T>>>);

impl<T: Item> Step<T> for Collect<T> {
    fn push<'a>(&'a mut self, message: Message<T>, stage: &'a mut Stage) -> Push<'a> {
        let Message::Items(batch) = message else { return Push::DONE };
        Push::waiting(async move {
            stage.wait_for_turn().await;
            self.0.lock().extend(batch.ack());
        })
    }
}

/// Acks the items, and drops them.
pub(crate) struct Discard;

impl<T> Step<T> for Discard {
    fn push<'a>(&'a mut self, message: Message<T>, _: &'a mut Stage) -> Push<'a> {
        if let Message::Items(batch) = message {
            batch.ack();
        }
        Push::DONE
    }
}
