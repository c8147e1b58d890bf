//! A type of jobs without its type parameters.

use std::{pin::pin, sync::Arc};

use futures_util::future::BoxFuture;
use throng_codec::{UnknownFields, stored};
use throng_runtime::__private::warn_limited;

use crate::{
    Job, JobCtx,
    attempt::Attempt,
    format::{Blob, Note, Outcome, encode},
    job::{decode_value, encode_value},
    limits::cut_error,
    lookup::read_arguments,
    workflow::{StepChanges, drive},
};

#[derive(Clone)]
pub(super) struct JobType {
    pub(super) queue: &'static str,
    pub(super) version: u32,
    pub(super) run: Arc<dyn Fn(Arc<Attempt>) -> BoxFuture<'static, Outcome> + Send + Sync>,
}

impl JobType {
    pub(super) fn of<J: Job>(env: J::Env) -> JobType {
        let env = Arc::new(env);
        JobType {
            queue: J::QUEUE,
            version: J::VERSION,
            run: Arc::new(move |attempt| Box::pin(run::<J>(attempt, env.clone()))),
        }
    }
}

async fn run<J: Job>(attempt: Arc<Attempt>, env: Arc<J::Env>) -> Outcome {
    let Some(arguments) = load_arguments(&attempt).await else { return Outcome::Returned };
    let job: J = match decode_value("the arguments", &arguments) {
        Ok(job) => job,
        Err(error) => return Outcome::Blocked(cut_error(error.to_string())),
    };
    warn_of_unknown_arguments(&attempt, &job, &arguments);
    let policy = job.options().policy;
    attempt.begin(policy);
    let changes = StepChanges { removed: J::REMOVED_STEPS, renamed: J::RENAMED_STEPS };
    let ctx = JobCtx::new(attempt.clone(), policy, changes);
    let function = pin!(async {
        match job.run(&env, &ctx).await.map(|output| encode_value("the result", &output)) {
            Ok(Ok(output)) => Outcome::Succeeded(output),
            Ok(Err(error)) => Outcome::Blocked(cut_error(error.to_string())),
            Err(error) => ctx.failure(error),
        }
    });
    drive(&ctx, function).await
}

/// A later release may have enqueued the job, or a deploy may have renamed a field.
fn warn_of_unknown_arguments<J: Job>(attempt: &Attempt, job: &J, stored: &[u8]) {
    let mut known = Vec::with_capacity(stored.len());
    if stored::encode(job, &mut known).is_ok()
        && let Some(unknown) = UnknownFields::find::<J>(stored, &known, &[])
    {
        report_unknown_arguments(attempt, unknown);
    }
}

fn report_unknown_arguments(attempt: &Attempt, mut unknown: UnknownFields) {
    let mut paths = unknown.kept();
    paths.append(&mut unknown.take_lost());
    if !paths.is_empty() {
        let job = &attempt.job;
        let detail = format_args!("{job} has {paths:?}; if a job needs a new field, raise `Job::VERSION`");
        warn_limited(&job.name, "a job runs without arguments that this program does not know", &detail);
    }
}

/// Returns `None` if the attempt may not begin. The future is boxed, so that it is compiled in this crate and
/// not in the application.
fn load_arguments(attempt: &Attempt) -> BoxFuture<'_, Option<Blob>> {
    Box::pin(async move {
        let Attempt { session, job, record, .. } = attempt;
        if record.marks_start() && !attempt.save_note(Note::Begun, encode(&attempt.grant.number)).await {
            return None;
        }
        Some(session.retry(|| read_arguments(&session.store, job, record)).await.unwrap_or_default())
    })
}
