//! Warns at a worker's start of names that do not fit the other workers or the stored jobs (H28).

use throng_runtime::__private::warn_limited;

use super::settings::Settings;
use crate::{
    members::Members,
    names::{nearest_hint, stored_types},
    session::Session,
};

pub(super) async fn check_names(session: &Session, settings: &Settings) {
    let mut latest = session.membership.latest.subscribe();
    let is_listed = latest.wait_for(|members| members.workers.contains_key(&session.id)).await.is_ok();
    assert!(is_listed, "the session owns the sender");
    let members = session.membership.current();
    warn_of_unused_queues(settings, &members);
    for queue in &members.queues {
        warn_of_moved_types(session, settings, queue).await;
    }
}

fn warn_of_unused_queues(settings: &Settings, members: &Members) {
    let used = || settings.types.values().map(|job_type| job_type.queue);
    for queue in settings.queues.keys() {
        if used().all(|used| used != queue) && members.serving(queue).next().is_none() {
            let detail = format!("no worker has a job type with this `QUEUE`{}", nearest_hint(queue, used()));
            warn_limited(queue, "the limits of a queue have no effect", &detail);
        }
    }
}

async fn warn_of_moved_types(session: &Session, settings: &Settings, queue: &str) {
    if settings.types.values().all(|job_type| job_type.queue == queue) {
        return;
    }
    for name in session.retry(|| stored_types(&session.store, queue)).await {
        if let Some(job_type) = settings.types.get(&name)
            && job_type.queue != queue
        {
            let detail = format!(
                "its jobs in {queue:?} do not run here or get signals, and their ids are free in {:?}; \
                 restore its `QUEUE`, and add a type with a new `NAME` for the new queue",
                job_type.queue
            );
            warn_limited(&name, "the queue of a job type has changed", &detail);
        }
    }
}
