//! Acknowledgements of items that were split or combined.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicUsize, Ordering},
};

use parking_lot::Mutex;

use super::{AckHandle, AckOutcome};

/// One share of an acknowledgement; empty for items that need none.
///
/// The item is acked with its last share. The first share that fails or is dropped settles it at once.
#[derive(Default)]
pub(crate) struct Ack(Option<Arc<SharedAck>>);

struct SharedAck {
    shares: AtomicUsize,
    /// The number of ack handles after it.
    handles: usize,
    is_redelivered: bool,
    is_last_retry: bool,
    is_abandoned: AtomicBool,
    target: Mutex<Option<Target>>,
}

enum Target {
    Handle(AckHandle),
    Group(Vec<Ack>),
}

/// Observes an acknowledgement without delaying it.
pub(crate) struct AckWatch(Option<Arc<SharedAck>>);

impl Ack {
    pub(crate) fn new(handle: AckHandle) -> Self {
        Self::of(1, handle.is_redelivered, Target::Handle(handle))
    }

    /// Combines the acknowledgements of items that became one.
    pub(crate) fn group(mut acks: Vec<Ack>) -> Self {
        acks.retain(|ack| ack.0.is_some());
        if acks.len() < 2 {
            return acks.pop().unwrap_or_default();
        }
        let handles = acks.iter().map(Ack::handles).sum();
        Self::of(handles, acks.iter().any(Ack::is_redelivered), Target::Group(acks))
    }

    fn of(handles: usize, is_redelivered: bool, target: Target) -> Self {
        Self(Some(Arc::new(SharedAck {
            shares: AtomicUsize::new(1),
            handles,
            is_redelivered,
            is_last_retry: is_redelivered
                && matches!(&target, Target::Handle(handle) if handle.is_last_attempt),
            is_abandoned: AtomicBool::new(false),
            target: Mutex::new(Some(target)),
        })))
    }

    #[inline]
    pub(crate) fn ack(self) {
        self.settle(&AckOutcome::Acked);
    }

    #[inline]
    pub(crate) fn settle(mut self, outcome: &AckOutcome) {
        if let Some(shared) = self.0.take() {
            shared.settle_share(outcome);
        }
    }

    /// Makes another share, for an item that became several.
    #[inline]
    pub(crate) fn share(&self) -> Self {
        if let Some(shared) = &self.0 {
            shared.shares.fetch_add(1, Ordering::Relaxed);
        }
        Self(self.0.clone())
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub(crate) fn watch(&self) -> AckWatch {
        AckWatch(self.0.clone())
    }

    pub(crate) fn handles(&self) -> usize {
        self.0.as_ref().map_or(0, |shared| shared.handles)
    }

    /// Whether the item was delivered before, and becomes a dead letter if it fails now.
    pub(crate) fn is_last_retry(&self) -> bool {
        self.0.as_ref().is_some_and(|shared| shared.is_last_retry)
    }

    pub(crate) fn is_redelivered(&self) -> bool {
        self.0.as_ref().is_some_and(|shared| shared.is_redelivered)
    }
}

impl Drop for Ack {
    #[inline]
    fn drop(&mut self) {
        if let Some(shared) = self.0.take() {
            shared.settle_share(&AckOutcome::Requeued);
        }
    }
}

impl SharedAck {
    fn settle_share(&self, outcome: &AckOutcome) {
        match outcome {
            AckOutcome::Acked if self.shares.fetch_sub(1, Ordering::AcqRel) > 1 => return,
            AckOutcome::Acked => {}
            _ => self.is_abandoned.store(true, Ordering::Release),
        }
        let target = self.target.lock().take();
        match target {
            Some(Target::Handle(handle)) => handle.settle(outcome.clone()),
            Some(Target::Group(acks)) => {
                for ack in acks {
                    ack.settle(outcome);
                }
            }
            None => {}
        }
    }
}

impl AckWatch {
    /// Makes another share. A share that is not settled has to exist.
    pub(crate) fn share(&self) -> Ack {
        if let Some(shared) = &self.0 {
            shared.shares.fetch_add(1, Ordering::Relaxed);
        }
        Ack(self.0.clone())
    }

    /// Whether the item failed or was requeued.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.0.as_ref().is_some_and(|shared| shared.is_abandoned.load(Ordering::Acquire))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{self, Receiver};

    use throng_runtime::Exit;

    use super::*;

    fn acks<const N: usize>() -> ([Ack; N], Receiver<String>) {
        let (sender, outcomes) = mpsc::channel();
        let ack = |index| {
            let sender = sender.clone();
            Ack::new(AckHandle::new(move |outcome| sender.send(format!("{index} {outcome:?}")).unwrap()))
        };
        (std::array::from_fn(ack), outcomes)
    }

    #[test]
    fn b2_an_item_is_acked_with_its_last_share() {
        let ([first], outcomes) = acks();
        let second = first.share();
        first.ack();
        assert_eq!(outcomes.try_iter().count(), 0);
        second.ack();
        assert_eq!(Vec::from_iter(outcomes.try_iter()), ["0 Acked"]);
    }

    #[test]
    fn b2_a_dropped_share_requeues_at_once_and_only_once() {
        let ([first], outcomes) = acks();
        let (second, third, watch) = (first.share(), first.share(), first.watch());
        drop(first);
        assert_eq!(Vec::from_iter(outcomes.try_iter()), ["0 Requeued"]);
        second.settle(&AckOutcome::Failed(Exit::Timeout));
        third.ack();
        assert!(watch.is_abandoned() && outcomes.try_recv().is_err());
    }

    #[test]
    fn b2_a_group_gives_its_outcome_to_all_members() {
        let ([first, second], outcomes) = acks();
        let group = Ack::group(vec![first, Ack::default(), second]);
        assert_eq!(group.handles(), 2);
        group.settle(&AckOutcome::Failed(Exit::Timeout));
        assert_eq!(Vec::from_iter(outcomes.try_iter()), ["0 Failed(Timeout)", "1 Failed(Timeout)"]);
    }
}
