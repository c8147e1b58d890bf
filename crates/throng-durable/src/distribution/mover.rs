//! The mover: ends the processes of keys that have another owner now (U20).

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use futures_util::{StreamExt, future::join_all, stream};
use tokio::{task::yield_now, time::timeout};

use super::{
    Host,
    hosts::HostResponder,
    wire::{self, Answer, Message},
};
use crate::{
    format::Blob,
    process::{Departure, KeyQueue},
};

/// The most processes that the mover ends at the same time. A process whose key is needed elsewhere does not
/// wait.
const MOVES_MAX: usize = 64;
/// How long the mover and the next owner wait for the end of a process.
const MOVE_TIME: Duration = Duration::from_secs(1);
/// The mover yields after it has looked at this many keys.
const KEYS_PER_TURN: usize = 1_024;

impl Host<'_> {
    pub(super) async fn keep_moving(self) {
        loop {
            self.state.wake_mover.notified().await;
            self.state.must_move.store(false, Relaxed);
            for queues in self.namespace.directory.queues().chunks(KEYS_PER_TURN) {
                stream::iter(queues)
                    .for_each_concurrent(MOVES_MAX, |queue| self.move_if_foreign(queue))
                    .await;
                yield_now().await;
            }
            let mut view = self.state.view.write();
            // A host without keys stays a previous owner until its slow processes have ended.
            let has_leftovers = view.own.weight == 0 && self.namespace.directory.len() > 0;
            view.own.is_moving &= has_leftovers || self.state.must_move.load(Relaxed);
            if has_leftovers {
                self.state.wake_mover.notify_one();
            }
        }
    }

    /// Waits until the previous owner of a key has ended its process. Otherwise a conflict could lose that
    /// one's casts.
    pub(super) async fn wait_for_release(self, key: &Arc<str>) {
        let nodes = self.state.view.read().previous_owners(key, self.now());
        if !nodes.is_empty() {
            let message = Message::Release { key: key.clone() };
            let answers = nodes.iter().filter_map(|node| self.request(node, Some(0), &message).ok());
            drop(timeout(MOVE_TIME, join_all(answers)).await);
        }
    }

    pub(super) fn release(self, key: &str, respond: HostResponder) {
        let respond = move || respond(&wire::encode(&Answer::Done(Blob::default())));
        let Some(queue) = self.namespace.directory.find(key) else { return respond() };
        self.state.router.spawn(async move {
            end_process(&queue).await;
            respond();
            None
        });
    }

    async fn move_if_foreign(self, queue: &KeyQueue) {
        if !self.state.view.read().owns(&queue.key, 0) {
            end_process(queue).await;
        }
    }
}

async fn end_process(queue: &KeyQueue) {
    queue.depart(Departure::Move);
    // A slow process still ends when it has handled its requests.
    let _ = timeout(MOVE_TIME, queue.until(|| queue.is_closed().then_some(()))).await;
}
