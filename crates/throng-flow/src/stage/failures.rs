//! What a stage does with the items for which a step has failed.

use std::{mem, sync::atomic::Ordering::Relaxed};

use throng_runtime::Exit;

use super::StageContext;
use crate::{
    ack::Ack,
    element::Element,
    error::{FailedItems, RecordError, downcast},
    step::StepInfo,
    tag::{Place, Tag},
};

impl StageContext {
    /// Rejects an item, or settles it as failed.
    pub(crate) fn fail(&mut self, step: &StepInfo, tag: Tag, cause: Exit) {
        if let Some(error) = RecordError::of(&cause).filter(|error| error.is_fatal) {
            return self.run.fail_source(tag.place, Exit::other(format!("line {}: {error}", tag.place.line)));
        }
        if self.slot.section.rejected.is_none() || tag.members().is_empty() {
            return self.fail_items(step, (tag.place, tag.weight(), tag.ack), cause);
        }
        self.fail_members(step, tag, (0..).map(|index| (index, cause.clone())));
    }

    /// As [`fail`](Self::fail), for a sink. It may say that only some items of a list have failed (B3).
    pub(crate) fn fail_in_sink(&mut self, step: &StepInfo, tag: Tag, cause: Exit) {
        let is_within_list = |failed: &&FailedItems| {
            failed.0.last_key_value().is_some_and(|(last, _)| *last < tag.members().len())
        };
        match downcast(&cause).filter(is_within_list) {
            Some(FailedItems(causes)) => self.fail_members(step, tag, causes.clone().into_iter()),
            None => self.fail(step, tag, cause),
        }
    }

    /// The number of failures that wait for [`send_rejected`](Self::send_rejected).
    #[inline]
    pub(crate) fn rejected_count(&self) -> usize {
        self.rejected.len()
    }

    /// Sends the waiting failures to their branch, and waits for space there.
    pub(crate) async fn send_rejected(&mut self) {
        if let Some(output) = self.slot.section.rejected.as_ref().filter(|_| !self.rejected.is_empty()) {
            let mut output = (output.make)(0);
            output.push(Element::Items(mem::take(&mut self.rejected)), self).await;
        }
    }

    /// Fails single items of a list, by their ascending indices. The others are finished.
    fn fail_members(&mut self, step: &StepInfo, list: Tag, causes: impl Iterator<Item = (usize, Exit)>) {
        for (member, cause) in causes.map_while(|(index, cause)| Some((list.members().get(index)?, cause))) {
            self.fail_items(step, (member.place, member.weight, member.ack.share()), cause);
        }
        list.ack.ack();
    }

    fn fail_items(&mut self, step: &StepInfo, (place, items, ack): (Place, usize, Ack), cause: Exit) {
        self.counters().failed.fetch_add(items as u64, Relaxed);
        let failure = self.run.failure(step, place, items, cause);
        match self.slot.section.rejected {
            Some(_) => self.rejected.push(failure, Tag::new(place, ack)),
            None => self.run.fail_item(failure, ack),
        }
    }
}
