//! Commits enqueue requests (H1, H3).

use throng_durable::{Store, StoreError, Transaction};

use super::{doubt::Doubt, submission::Submission};
use crate::{
    format::{IdRule, RECORDS, Request, Uid},
    lifecycle::Transition,
    lookup::Lookup,
    wakeups::Hint,
};

/// Commits an enqueue request, unless the id is taken. Returns whether the job is new.
pub(super) async fn enqueue(store: &Store, submission: &Submission) -> Result<bool, StoreError> {
    let Submission { job, spec } = submission;
    let mut found = match spec.id_rule {
        IdRule::Generated => Lookup::default(),
        _ => Lookup::read(store, job).await?,
    };
    let earlier = found.uid();
    let mut doubt = Doubt::default();
    // If another job takes the id meanwhile, that concurrent enqueue wins, even if its job has finished.
    while (found.uid() == earlier || found.record.is_none()) && is_accepted(submission, &found) {
        // Callers that have read the same requests choose the same key, so that only one caller succeeds.
        let position = Uid(found.next_request().0, 0);
        let mut transaction = Transaction::new();
        if spec.id_rule != IdRule::Generated || doubt.exists() {
            transaction = transaction.require(&RECORDS, job.record(), found.revision);
            transaction = transaction.require(&RECORDS, job.record().uid(position), None);
        }
        transaction.writes.extend(Request::Enqueue(spec.clone()).writes(job, position));
        match store.commit(transaction).await {
            Ok(_) => {
                Hint::Inbox(job.queue.clone()).send(store);
                return Ok(true);
            }
            Err(StoreError::Conflict) => {}
            Err(error) => doubt.pause(store, error).await?,
        }
        found = loop {
            match Lookup::read(store, job).await {
                Ok(found) => break found,
                Err(error) => doubt.pause(store, error).await?,
            }
        };
    }
    Ok(found.uid() == Some(spec.uid))
}

/// Whether the dispatcher would give the id to this job, at once or after the current job.
fn is_accepted(Submission { job, spec }: &Submission, found: &Lookup) -> bool {
    let Some(record) = &found.record else { return true };
    let mut record = Some(record.clone());
    Transition::new(job, spec.enqueued_at, 0).request(&mut record, Request::Enqueue(spec.clone()));
    record.is_some_and(|record| {
        let is_next_run = record.next_run.as_ref().is_some_and(|next_run| next_run.uid == spec.uid);
        is_next_run || record.successor.as_deref().unwrap_or(&record.spec).uid == spec.uid
    })
}
