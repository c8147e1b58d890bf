//! What an enqueue does to the job that has its id (H3, H24).

use super::{Transition, requests::is_cancelling};
use crate::{
    format::{IdRule, Record, Spec},
    state::JobState,
};

impl Transition<'_> {
    /// Ignores a repeated enqueue, unless a retried parent calls its child again under a new reply name.
    pub(super) fn enqueue_again(&mut self, record: &mut Record, spec: Spec) {
        if spec.parent != record.spec.parent {
            record.spec.parent = spec.parent;
            self.retry(record);
            self.tell_parent(record);
        }
    }

    /// Keeps the first such job, because each attempt may repeat the enqueue.
    pub(super) fn enqueue_next_run(&mut self, record: &mut Record, mut spec: Spec) {
        if record.next_run.is_some() {
            return;
        }
        self.store_large_arguments(&mut spec, record.generation + 1);
        record.next_run = Some(Box::new(spec));
        // The dispatcher reads the report of an attempt before its enqueues.
        self.start_next_run(record);
    }

    pub(super) fn enqueue_other(&mut self, record: &mut Record, spec: Spec) {
        let may_replace = spec.id_rule == IdRule::UntilFinished;
        if may_replace && record.state().is_finished() && !record.is_halted() {
            self.replace(record, spec);
        } else if let Some(parent) = &spec.parent {
            self.reply(parent, Err(format!("the id of the job {} is taken", self.job)));
        } else if may_replace && (is_cancelling(record) || record.state() == JobState::Compensating) {
            record.successor.get_or_insert(Box::new(spec));
        }
    }
}
