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
    pub(super) fn enqueue_next_run(&mut self, record: &mut Record, spec: Spec) {
        if let Some(next_run) = &record.next_run {
            return self.drop_enqueue(next_run, &spec);
        }
        self.set_next_run(record, spec);
        // The dispatcher reads the report of an attempt before its enqueues.
        self.start_next_run(record);
    }

    pub(super) fn enqueue_other(&mut self, record: &mut Record, spec: Spec) {
        let may_replace = spec.id_rule == IdRule::UntilFinished;
        if may_replace && record.state().is_finished() && !record.is_halted() {
            self.replace(record, spec);
        } else if let Some(parent) = &spec.parent {
            self.share(record, &spec, parent);
        } else if may_replace && (is_cancelling(record) || record.state() == JobState::Compensating) {
            record.successor.get_or_insert(Box::new(spec));
        } else {
            self.drop_enqueue(&record.spec, &spec);
        }
    }

    /// A repeat loses nothing. A handler or a workflow cannot see that other arguments are lost.
    fn drop_enqueue(&mut self, kept: &Spec, dropped: &Spec) {
        if kept.has_other_arguments(dropped) {
            self.warn("an enqueue was dropped", "a job with other arguments has its id");
        }
    }
}
