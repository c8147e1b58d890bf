//! `OutboundQueue`: the outbox's state behind its lock: frames, signals, byte budget.

use std::{collections::VecDeque, time::Duration};

use super::{
    ChannelSignal, OutboundCounts,
    budget::OutboundBudget,
    flush_deadlines::FlushDeadlines,
    frame_policy::{FramePolicy, SlowAction},
    frame_queue::FrameQueue,
};
use crate::{close::CloseReason, connection::ChannelId, protocol::Frame, telemetry::Traffic};

/// The size from which a batch is full. The last frame may exceed it.
const BATCH_BYTES: usize = 32 << 10;

/// The outbound queue of one connection.
///
/// There is one for every connection, so parts that an idle connection does not need are allocated on demand.
pub(super) struct OutboundQueue {
    frames: FrameQueue,
    budget: OutboundBudget,
    rare: Option<Box<RareState>>,
    /// Collected only if the endpoint has observers.
    stats: Option<Box<OutboundStats>>,
}

/// State that an idle connection does not have.
#[derive(Default)]
struct RareState {
    /// Broadcasts of channels whose join reply is not queued yet.
    held: Vec<(ChannelId, Vec<HeldFrame>)>,
    signals: VecDeque<ChannelSignal>,
    close_reason: Option<CloseReason>,
    counts: OutboundCounts,
    flush_deadlines: FlushDeadlines,
}

/// Statistics of a connection's outbound frames.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OutboundStats {
    pub(crate) sent: Traffic,
    /// Frames that were still queued when the connection ended.
    pub(crate) dropped: u64,
    pub(crate) bytes_peak: usize,
}

type HeldFrame = (Frame, Option<Box<FramePolicy>>);

impl OutboundQueue {
    pub(super) fn new(bytes_max: usize) -> OutboundQueue {
        OutboundQueue {
            frames: FrameQueue::default(),
            budget: OutboundBudget::new(bytes_max),
            rare: None,
            stats: None,
        }
    }

    pub(super) fn collect_stats(&mut self) {
        self.stats = Some(Box::default());
    }

    /// Queues a frame. One without a policy is delivered, or the connection is closed.
    pub(super) fn push(&mut self, frame: Frame, policy: Option<Box<FramePolicy>>) {
        let Some(policy) = policy else {
            if self.admit(frame.len()) {
                self.frames.push(frame, None);
            }
            return;
        };
        match policy.action {
            SlowAction::Drop => self.push_droppable(frame, policy),
            SlowAction::ReplaceInPlace => self.push_replacing(frame, policy),
            SlowAction::ReplaceAtEnd => self.push_at_end(frame, policy),
            SlowAction::Merge(_) => self.push_merged(frame, policy),
        }
    }

    fn push_droppable(&mut self, frame: Frame, policy: Box<FramePolicy>) {
        if self.is_closed() {
            return;
        }
        if self.make_room(frame.len()) {
            self.budget.add(frame.len());
            self.frames.push(frame, Some(policy));
        } else {
            self.rare().counts.dropped += 1;
        }
    }

    /// Queues a frame in the position of the waiting one of its event.
    fn push_replacing(&mut self, frame: Frame, policy: Box<FramePolicy>) {
        if self.frames.find(&policy).is_some() {
            self.rare().counts.superseded += 1;
            self.replace(frame, policy);
        } else if self.admit(frame.len()) {
            self.frames.push(frame, Some(policy));
        }
    }

    /// Queues a frame at the end, and removes the waiting one of its event.
    fn push_at_end(&mut self, frame: Frame, policy: Box<FramePolicy>) {
        if let Some(older) = self.frames.remove(&policy) {
            self.budget.remove(older.len());
            self.rare().counts.superseded += 1;
        }
        if self.admit(frame.len()) {
            self.frames.push(frame, Some(policy));
        }
    }

    /// Merges a frame into the waiting one of its event, unless the result would be too large to be charged
    /// in full.
    fn push_merged(&mut self, frame: Frame, policy: Box<FramePolicy>) {
        let bytes_max = self.budget.fully_charged_bytes_max();
        let merged = self.frames.merged(&policy).filter(|(frame, _)| frame.len() <= bytes_max);
        if let Some((frame, policy)) = merged {
            self.rare().counts.coalesced += 1;
            self.replace(frame, policy);
        } else if self.admit(frame.len()) {
            self.frames.push(frame, Some(policy));
        }
    }

    /// Puts a frame in the position of the waiting one of its event.
    ///
    /// The new frame may be larger and exceed the budget: there is one frame for each event, and its charge
    /// is bounded.
    fn replace(&mut self, frame: Frame, policy: Box<FramePolicy>) {
        let old_bytes = self.frames.find(&policy).map_or(0, Frame::len);
        self.budget.remove(old_bytes);
        self.budget.add(frame.len());
        self.frames.replace(frame, policy);
    }

    /// Holds the broadcasts to a channel until [`OutboundQueue::release`].
    pub(super) fn hold(&mut self, channel: ChannelId) {
        self.rare().held.push((channel, Vec::new()));
    }

    pub(super) fn push_or_hold(
        &mut self,
        channel: ChannelId,
        frame: Frame,
        policy: Option<Box<FramePolicy>>,
    ) {
        match self.held_index(channel) {
            Some(index) if self.admit(frame.len()) => self.rare().held[index].1.push((frame, policy)),
            Some(_) => {}
            None => self.push(frame, policy),
        }
    }

    /// Queues the held broadcasts of a channel.
    pub(super) fn release(&mut self, channel: ChannelId) {
        for (frame, policy) in self.take_held(channel) {
            self.push(frame, policy);
        }
    }

    /// Drops the held broadcasts of a channel that ended before its join was answered.
    pub(super) fn drop_held(&mut self, channel: ChannelId) {
        self.take_held(channel);
    }

    /// Removes the held broadcasts of a channel from the queue and the budget.
    fn take_held(&mut self, channel: ChannelId) -> Vec<HeldFrame> {
        let Some(index) = self.held_index(channel) else { return Vec::new() };
        let (_, held) = self.rare().held.swap_remove(index);
        for (frame, _) in &held {
            self.budget.remove(frame.len());
        }
        self.free_rare_state();
        held
    }

    fn held_index(&self, channel: ChannelId) -> Option<usize> {
        self.rare.as_ref()?.held.iter().position(|(held, _)| *held == channel)
    }

    /// Whether a sender that waits for the client may go on: half of the budget is free, or there is nothing
    /// to wait for.
    pub(super) fn has_room(&self) -> bool {
        self.is_closed() || self.is_empty() || self.budget.is_half_free()
    }

    /// Hands the next frame to the transport, which has written the one before. A frame counts until then.
    pub(super) fn next_frame(&mut self) -> Option<Frame> {
        self.budget.written();
        self.pop()
    }

    /// Hands the next batch of frames to the transport, which has written the one before. False if there are
    /// none.
    pub(super) fn next_batch(&mut self, mut take: impl FnMut(Frame)) -> bool {
        self.budget.written();
        while self.budget.bytes_in_transport() < BATCH_BYTES
            && let Some(frame) = self.pop()
        {
            take(frame);
        }
        self.budget.bytes_in_transport() > 0
    }

    /// Whether delayed broadcasts should be written now: a batch is full, or the client would soon count as
    /// slow.
    pub(super) fn has_full_batch(&self) -> bool {
        self.budget.bytes() >= BATCH_BYTES || !self.has_room()
    }

    /// Whether the caller has to flush the queue after the delay, since no other flush comes by then. To be
    /// called after a frame was queued that may wait for that long.
    pub(super) fn needs_flush(&mut self, was_empty: bool, delay: Duration) -> bool {
        let is_relied_on = |rare: &RareState| rare.flush_deadlines.is_relied_on();
        if self.is_empty() || !(was_empty || self.rare.as_deref().is_some_and(is_relied_on)) {
            return false;
        }
        if delay.is_zero() {
            if let Some(rare) = &mut self.rare {
                rare.flush_deadlines.flush_comes_at_once();
            }
            return true;
        }
        self.rare().flush_deadlines.add(delay)
    }

    /// The flush that was scheduled after the delay begins.
    pub(super) fn begin_flush(&mut self, delay: Duration) {
        if let Some(rare) = &mut self.rare {
            rare.flush_deadlines.remove(delay);
        }
    }

    fn pop(&mut self) -> Option<Frame> {
        let frame = self.frames.pop()?;
        if let Some(stats) = &mut self.stats {
            stats.sent.count(frame.len());
        }
        self.budget.taken(frame.len());
        Some(frame)
    }

    pub(super) fn signal(&mut self, signal: ChannelSignal) {
        self.rare().signals.push_back(signal);
    }

    /// The next signal, or the reason to close once there is none.
    pub(super) fn next_signal(&mut self) -> Result<Option<ChannelSignal>, CloseReason> {
        let Some(rare) = &mut self.rare else { return Ok(None) };
        match (rare.signals.pop_front(), &rare.close_reason) {
            (Some(signal), _) => Ok(Some(signal)),
            (None, Some(reason)) => Err(reason.clone()),
            (None, None) => {
                self.free_rare_state();
                Ok(None)
            }
        }
    }

    /// Reserves budget for bytes that wait in a channel's mailbox. False if the budget is exceeded, which
    /// closes the connection.
    pub(super) fn reserve(&mut self, bytes: usize) -> bool {
        let is_admitted = self.admit(bytes);
        if is_admitted {
            self.budget.reserve(bytes);
        }
        is_admitted
    }

    pub(super) fn unreserve(&mut self, bytes: usize) {
        self.budget.unreserve(bytes);
    }

    /// Refuses new frames. The first reason counts.
    pub(super) fn close(&mut self, reason: CloseReason) {
        self.rare().close_reason.get_or_insert(reason);
    }

    pub(super) fn is_closed(&self) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.close_reason.is_some())
    }

    /// Drops all frames.
    pub(super) fn clear(&mut self) {
        let frames = self.frame_count() as u64;
        if let Some(stats) = &mut self.stats {
            stats.dropped += frames;
        }
        self.frames = FrameQueue::default();
        if let Some(rare) = &mut self.rare {
            rare.held = Vec::new();
        }
        self.budget.clear();
    }

    pub(super) fn stats(&self) -> OutboundStats {
        self.stats.as_deref().copied().unwrap_or_default()
    }

    pub(super) fn bytes(&self) -> usize {
        self.budget.bytes()
    }

    pub(super) fn counts(&self) -> OutboundCounts {
        let Some(rare) = &self.rare else { return OutboundCounts::default() };
        let closed = u64::from(rare.close_reason == Some(CloseReason::SlowReader));
        OutboundCounts { closed, ..rare.counts }
    }

    /// Whether no frame can be sent. Some may be held.
    pub(super) fn is_empty(&self) -> bool {
        self.frames.len() == 0
    }

    /// The number of frames, those that are held included.
    pub(super) fn frame_count(&self) -> usize {
        let held = self.rare.iter().flat_map(|rare| &rare.held);
        self.frames.len() + held.map(|(_, frames)| frames.len()).sum::<usize>()
    }

    /// Adds bytes to the budget. If they do not fit, closes the connection and returns false.
    fn admit(&mut self, bytes: usize) -> bool {
        if self.is_closed() {
            return false;
        }
        if !self.make_room(bytes) {
            self.close(CloseReason::SlowReader);
            self.clear();
            return false;
        }
        self.budget.add(bytes);
        if let Some(stats) = &mut self.stats {
            stats.bytes_peak = stats.bytes_peak.max(self.budget.bytes());
        }
        true
    }

    /// Drops droppable frames until the bytes fit. False if they do not fit without them either.
    fn make_room(&mut self, bytes: usize) -> bool {
        while !self.budget.fits(bytes) {
            let Some(dropped) = self.frames.drop_oldest() else { return false };
            self.budget.remove(dropped.len());
            self.rare().counts.dropped += 1;
        }
        true
    }

    fn rare(&mut self) -> &mut RareState {
        self.rare.get_or_insert_default()
    }

    /// Frees the rare state if it is empty.
    fn free_rare_state(&mut self) {
        self.rare.take_if(|rare| {
            let RareState { held, signals, close_reason, counts, flush_deadlines } = &**rare;
            held.is_empty()
                && signals.is_empty()
                && flush_deadlines.is_empty()
                && close_reason.is_none()
                && *counts == OutboundCounts::default()
        });
    }
}

#[cfg(test)]
mod tests {
    use throng_pubsub::Payload;

    use super::*;
    use crate::{
        connection::outbox::{budget::FRAME_OVERHEAD_BYTES, frame_policy::Mergeable},
        protocol::{Ref, Serializer},
    };

    const MAX: usize = 100_000;

    fn frame(bytes: usize) -> Frame {
        (&*"x".repeat(bytes)).into()
    }

    fn fits(frames: &[usize]) -> bool {
        let mut queue = OutboundQueue::new(MAX);
        for bytes in frames.iter() {
            queue.push(frame(*bytes), None);
        }
        !queue.is_closed()
    }

    #[test]
    fn four_frames_of_any_size_fit_and_small_ones_behind_them() {
        assert!(fits(&[10 * MAX]));
        assert!(fits(&[5 * MAX; 4]));
        assert!(!fits(&[5 * MAX; 5]));
        assert!(fits(&[100, 5 * MAX, 5 * MAX, 100, 100]), "a reply, two states, and what happens meanwhile");
        assert!(!fits(&[1_000; 100]), "small ones are charged in full");
    }

    fn policy(event: &'static str, action: SlowAction) -> Option<Box<FramePolicy>> {
        Some(Box::new(FramePolicy { channel: ChannelId(1), event, action }))
    }

    /// Payloads of arrays under `all`, put one after the other.
    fn merge(older: &Payload, newer: &Payload) -> Option<Payload> {
        let all = |payload: &Payload| payload.parse::<serde_json::Value>().ok()?["all"].as_array().cloned();
        let all = [all(older)?, all(newer)?].concat();
        Payload::new(serde_json::json!({ "all": all })).ok()
    }

    fn push_merged(queue: &mut OutboundQueue, n: u32) {
        let payload = Payload::new(serde_json::json!({ "all": [n] })).unwrap();
        let frame = Serializer::V2.push(&Ref::NULL, "t", "add", &payload).unwrap();
        let (serializer, join_ref, topic) = (Serializer::V2, Ref::NULL, "t".into());
        queue.push(
            frame,
            policy("add", SlowAction::Merge(Mergeable { merge, serializer, join_ref, topic, payload })),
        );
    }

    fn text(frame: Option<Frame>) -> String {
        frame.unwrap().as_text().unwrap().into_owned()
    }

    #[test]
    fn c18_3_droppable_frames_make_room_for_others() {
        let mut queue = OutboundQueue::new(MAX);
        for _ in 0..1_000 {
            queue.push(frame(1_000), policy("tick", SlowAction::Drop));
        }
        assert!(!queue.is_closed() && queue.bytes() <= MAX);
        let dropped = queue.counts().dropped;
        assert!(dropped >= 900, "{dropped}");
        for _ in 0..90 {
            queue.push(frame(1_000), None);
        }
        assert!(!queue.is_closed() && queue.bytes() <= MAX);
        for _ in 0..90 {
            queue.push(frame(1_000), None);
        }
        assert!(queue.is_closed(), "there are no droppable frames left");
        assert_eq!(queue.counts().closed, 1);
    }

    #[test]
    fn c18_3_only_the_latest_frame_waits() {
        let mut queue = OutboundQueue::new(MAX);
        for n in 0..1_000 {
            queue.push((&*format!("{n}")).into(), policy("cursor", SlowAction::ReplaceInPlace));
        }
        assert_eq!((queue.frame_count(), queue.counts().superseded), (1, 999));
        assert_eq!(text(queue.next_frame()), "999");
        queue.push("next".into(), policy("cursor", SlowAction::ReplaceInPlace));
        assert_eq!(text(queue.next_frame()), "next");
        assert_eq!((queue.next_frame(), queue.bytes()), (None, 0));
    }

    #[test]
    fn c18_6_the_latest_recorded_frame_overtakes_no_other() {
        let mut queue = OutboundQueue::new(MAX);
        for n in 0..100 {
            queue.push((&*format!("cursor {n}")).into(), policy("cursor", SlowAction::ReplaceAtEnd));
            queue.push((&*format!("said {n}")).into(), None);
        }
        assert_eq!((queue.frame_count(), queue.counts().superseded), (101, 99));
        let texts: Vec<_> =
            std::iter::from_fn(|| queue.next_frame()).map(|frame| text(Some(frame))).collect();
        let said = |range: std::ops::Range<u32>| range.map(|n| format!("said {n}"));
        assert!(texts.into_iter().eq(said(0..99).chain(["cursor 99".to_owned()]).chain(said(99..100))));
        assert_eq!(queue.bytes(), 0);
    }

    #[test]
    fn c18_3_waiting_frames_are_merged_up_to_a_size() {
        let mut queue = OutboundQueue::new(MAX);
        (0..3).for_each(|n| push_merged(&mut queue, n));
        assert_eq!(text(queue.next_frame()), r#"[null,null,"t","add",{"all":[0,1,2]}]"#);
        assert_eq!(queue.counts().coalesced, 2);
        let mut queue = OutboundQueue::new(2_000);
        (0..300).for_each(|n| push_merged(&mut queue, n));
        assert_eq!((queue.frame_count(), queue.is_closed()), (3, false), "a merged frame has a maximum size");
        while queue.next_frame().is_some() {}
        assert_eq!(queue.bytes(), 0);
    }

    #[test]
    fn c18_3_a_frame_that_cannot_be_merged_waits_by_itself() {
        let mut queue = OutboundQueue::new(MAX);
        push_merged(&mut queue, 1);
        let (serializer, join_ref, topic) = (Serializer::V2, Ref::NULL, "t".into());
        let other = Mergeable { merge, serializer, join_ref, topic, payload: Payload::empty() };
        queue.push("other".into(), policy("add", SlowAction::Merge(other)));
        push_merged(&mut queue, 2);
        assert_eq!(queue.frame_count(), 3);
        while queue.next_frame().is_some() {}
        assert_eq!(queue.bytes(), 0);
    }

    #[test]
    fn an_empty_queue_takes_a_frame_of_any_size() {
        let mut queue = OutboundQueue::new(0);
        queue.push(frame(10), None);
        assert!(queue.next_frame().is_some());
        queue.push(frame(10), None);
        assert!(!queue.is_closed());
    }

    #[test]
    fn held_frames_count_against_the_budget() {
        let mut queue = OutboundQueue::new(MAX);
        queue.hold(ChannelId(1));
        for _ in 0..100 {
            queue.push_or_hold(ChannelId(1), frame(1_000), None);
        }
        assert!(queue.is_closed());
        assert_eq!((queue.frame_count(), queue.bytes()), (0, 0));
    }

    #[test]
    fn a_frame_counts_until_the_next_one_is_taken() {
        let mut queue = OutboundQueue::new(MAX);
        queue.push(frame(500), None);
        queue.push(frame(10), None);
        queue.next_frame();
        assert_eq!(queue.bytes(), 510 + 2 * FRAME_OVERHEAD_BYTES);
        queue.next_frame();
        assert_eq!(queue.bytes(), 10 + FRAME_OVERHEAD_BYTES);
        assert_eq!((queue.next_frame(), queue.bytes()), (None, 0));
    }

    #[test]
    fn a_batch_counts_until_the_next_one_is_taken() {
        let mut queue = OutboundQueue::new(MAX);
        for bytes in [20_000, 20_000, 10] {
            queue.push(frame(bytes), None);
        }
        let mut batches = Vec::new();
        loop {
            let mut batch = Vec::new();
            if !queue.next_batch(|frame| batch.push(frame.len())) {
                break;
            }
            batches.push((batch, queue.bytes() > 100));
        }
        assert_eq!(batches, [(vec![20_000, 20_000], true), (vec![10], false)]);
        assert_eq!(queue.bytes(), 0);
    }

    #[test]
    fn a_queue_that_is_cleared_during_a_write_counts_nothing() {
        let mut queue = OutboundQueue::new(MAX);
        queue.push(frame(2 * MAX), None);
        assert!(queue.next_frame().is_some());
        queue.close(CloseReason::SlowReader);
        queue.clear();
        assert_eq!((queue.next_frame(), queue.bytes()), (None, 0));
    }
}
