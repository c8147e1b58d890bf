//! What a child owes to the workflows that call it (H24).

use super::{Effect, Transition, requests::is_cancelling};
use crate::{
    error::CODE_CANCELLED,
    format::{Ending, Footprint, Parent, Received, Record, Request, Spec, Status, Uid},
    state::JobState,
};

impl Transition<'_> {
    /// What its callers get from a job with this ending.
    pub(crate) fn result_for_callers(&self, record: &Record, ending: &Ending) -> Received {
        match ending {
            Ending::Succeeded(output) => Received::new(self.now, Ok(output.clone())),
            Ending::Failed => self.error(record.errors.last().unwrap_or_default(), record.code.as_deref()),
            Ending::Cancelled => {
                self.error(format!("the job {} was cancelled", self.job), Some(CODE_CANCELLED))
            }
        }
    }

    pub(super) fn tell_parent(&mut self, record: &Record) {
        if let (Some(parent), Status::Finished(ending)) = (&record.spec.parent, &record.status)
            && !record.is_halted()
        {
            self.reply(parent, self.result_for_callers(record, ending));
        }
    }

    /// Lets a workflow wait for the job that has the id of its child.
    pub(super) fn share(&mut self, record: &mut Record, call: &Spec, caller: &Parent) {
        if let Some(cause) = self.sharing_refusal(record, call, caller) {
            return self
                .reply(caller, self.error(format!("the id of the job {} is taken{cause}", self.job), None));
        }
        self.drop_enqueue(&record.spec, call);
        // The end of another parent must not fail this caller.
        let is_cancelled = is_cancelling(record) || record.state() == JobState::Cancelled;
        if (is_cancelled && record.spec.parent.is_some())
            || (caller.is_restarted && record.state().is_finished())
        {
            self.detach_parent(record);
            self.retry(record);
            record.is_called_again = matches!(record.status, Status::Closing(..));
        }
        if let Some(ending) = final_ending(record) {
            return self.reply(caller, self.result_for_callers(record, ending));
        }
        record.is_shared = true;
        record.footprint = Footprint::Dependents;
        self.effects.push(Effect::AddCaller {
            generation: record.backlog_generation(),
            call: call.uid,
            caller: caller.clone(),
        });
    }

    /// Ends the parent's wait, and leaves the job to its other callers.
    pub(super) fn detach_parent(&mut self, record: &mut Record) {
        if let Some(parent) = record.spec.parent.take()
            && !record.state().is_finished()
        {
            self.reply(&parent, self.result_for_callers(record, &Ending::Cancelled));
        }
    }

    pub(super) fn remove_caller(&mut self, record: &Record, call: Uid) {
        let reply = self.result_for_callers(record, &Ending::Cancelled);
        self.effects.push(Effect::RemoveCaller { generation: record.backlog_generation(), call, reply });
    }

    fn sharing_refusal(&self, record: &Record, call: &Spec, caller: &Parent) -> Option<&'static str> {
        let is_parent = record.spec.parent.as_ref().is_some_and(|parent| parent.job == caller.job);
        if self.is_circular {
            Some(" by its caller or by an ancestor, which would wait for itself")
        } else if is_parent && record.spec.has_other_arguments(call) {
            Some(" by an earlier child with other arguments; give each child its own id")
        } else if call.is_replacing && record.spec.has_other_arguments(call) {
            Some(", and a call cannot replace a job; use `enqueue`")
        } else if record.is_compensation() {
            Some(" by a compensation")
        } else if self.has_older_release && !record.state().is_finished() {
            Some(", and a worker of release 0.1.3 cannot share it")
        } else {
            None
        }
    }

    fn reply(&mut self, parent: &Parent, value: Received) {
        self.effects
            .push(Effect::Send(parent.job.clone(), Box::new(Request::reply(self.job, parent, value))));
    }

    fn error(&self, text: String, code: Option<&str>) -> Received {
        Received { code: code.map(str::to_owned), ..Received::new(self.now, Err(text)) }
    }
}

/// The ending that no request changes any more. A shared job sends its result in several commits.
pub(super) fn final_ending(record: &Record) -> Option<&Ending> {
    match &record.status {
        Status::Finished(ending) => Some(ending),
        Status::Closing(ending @ Ending::Succeeded(_), _) if record.is_shared && !record.continues => {
            Some(ending)
        }
        _ => None,
    }
}
