//! Enqueues and signals in the commit of a handler (H2).

use std::time::SystemTime;

use throng_durable::{
    __private::{handler_effect_id, outbox_effect_id},
    CommitPart, DurableCtx, Persist, Write,
    events::Outbox,
};
use throng_runtime::Ctx;

use self::sealed::Commit;
use super::{JobHandle, Jobs, signals::Outgoing, submission::Submission};
use crate::{Job, JobValue, Signal, wakeups::Hint};

/// Enqueues and signals jobs from a durable process's [`Ctx`], or from an event handler's [`Outbox`].
///
/// The requests take effect once if the handler's commit succeeds, and otherwise not at all. A job or a
/// signal that cannot be stored fails the handler.
///
/// The queues of a sharded store are at its home. While that is unavailable, the requests wait on the shard
/// of their process, and those of different processes may then arrive in any order.
///
/// ```
/// use throng::{jobs::*, prelude::*};
///
/// fn check_out<S: Persist>(ctx: &mut Ctx<S>, receipt: impl Job) {
///     ctx.enqueue(receipt);
/// }
/// ```
pub trait EnqueueCtx: Commit {
    /// Enqueues a job, unless its id is taken. The handle finds the job after the commit.
    fn enqueue<J: Job>(&mut self, job: J) -> JobHandle<J> {
        enqueue(self, &job, None)
    }

    /// As [`enqueue`](EnqueueCtx::enqueue), for a job that does not start before this time.
    fn enqueue_at<J: Job>(&mut self, at: SystemTime, job: J) -> JobHandle<J> {
        enqueue(self, &job, Some(at))
    }

    /// The handle of the job with this id in the handler's store, as [`Jobs::get`] makes it.
    fn job<J: Job>(&self, id: impl ToString) -> JobHandle<J> {
        Jobs::new(self.new_part().store()).get(id)
    }

    /// Sends a signal, as [`JobHandle::signal`] does.
    fn signal<J: Job, T: JobValue>(&mut self, to: &JobHandle<J>, signal: &Signal<T>, value: T) {
        let JobHandle { store, job, .. } = to;
        let part = CommitPart::new(store);
        self.join_part(match Outgoing::new(store, job, signal, &value) {
            Ok(outgoing) => with_request(part, &job.queue, outgoing.writes(store, job)),
            Err(error) => part.fail("the signal", error),
        });
    }
}

mod sealed {
    use throng_durable::CommitPart;

    pub trait Commit {
        fn new_part(&self) -> CommitPart;
        fn join_part(&mut self, part: CommitPart);
        fn effect_id(&mut self, description: &[&[u8]]) -> Option<(u64, u64)>;
    }
}

impl<S: Persist> EnqueueCtx for Ctx<S> {}

impl<S: Persist> Commit for Ctx<S> {
    fn new_part(&self) -> CommitPart {
        self.commit_part()
    }

    fn join_part(&mut self, part: CommitPart) {
        self.join_commit(part);
    }

    fn effect_id(&mut self, description: &[&[u8]]) -> Option<(u64, u64)> {
        handler_effect_id(self, description)
    }
}

impl EnqueueCtx for Outbox {}

impl Commit for Outbox {
    fn new_part(&self) -> CommitPart {
        self.commit_part()
    }

    fn join_part(&mut self, part: CommitPart) {
        self.join_commit(part);
    }

    fn effect_id(&mut self, description: &[&[u8]]) -> Option<(u64, u64)> {
        Some(outbox_effect_id(self, description))
    }
}

fn enqueue<J: Job>(commit: &mut (impl Commit + ?Sized), job: &J, due: Option<SystemTime>) -> JobHandle<J> {
    let part = commit.new_part();
    let jobs = Jobs::new(part.store());
    match Submission::new(part.store(), job, due) {
        Ok(mut submission) => {
            submission.derive_uid(|description| commit.effect_id(description));
            commit.join_part(with_request(part, J::QUEUE, submission.writes()));
            jobs.get(submission.job.id)
        }
        Err(error) => {
            commit.join_part(part.fail("the job", error));
            jobs.get("")
        }
    }
}

/// Adds the writes of a request, and the hint for its dispatcher.
pub(crate) fn with_request(mut part: CommitPart, queue: &str, writes: [Write; 2]) -> CommitPart {
    for Write { space, key, value } in writes {
        part = part.put(&space, key, value.expect("a request removes nothing"));
    }
    let store = part.store().clone();
    let hint = Hint::Inbox(queue.to_owned());
    part.after_commit(move || hint.send(&store))
}
