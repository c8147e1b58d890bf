//! What a child owes to the workflows that call it (H24).

use super::{Effect, Transition};
use crate::{
    error::CODE_CANCELLED,
    format::{Ending, Parent, Received, Record, Request, Status},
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

    pub(super) fn reply(&mut self, parent: &Parent, value: Received) {
        self.effects
            .push(Effect::Send(parent.job.clone(), Box::new(Request::reply(self.job, parent, value))));
    }

    pub(super) fn error(&self, text: String, code: Option<&str>) -> Received {
        Received { code: code.map(str::to_owned), ..Received::new(self.now, Err(text)) }
    }
}
