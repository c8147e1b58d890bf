//! The rules of jobs and queues. Each rule is tested on each back end, and its timing on a paused clock.

mod app;
mod attempts;
mod bad_input;
mod batches;
mod costs;
mod crashing_jobs;
mod enqueues;
mod format;
mod format_additions;
mod handlers;
mod leases;
mod limits;
mod operators;
mod order;
mod outages;
mod overlaps;
mod overrides;
mod pitfalls;
mod proxy;
mod replacing;
mod requests;
mod restores;
mod retention;
mod schema;
mod task;
mod test_tools;
mod workers;

use std::{
    collections::BTreeMap,
    fmt::Display,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use futures_util::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng::{
    durable::{KeyRange, Space, Store, StoreError},
    jobs::{
        EnqueueCtx, Job, JobCtx, JobError, JobHandle, JobOptions, JobResult,
        JobState::{self, Blocked, Cancelled, Failed, Ready, Running, Scheduled, Succeeded},
        Jobs, JobsError, PlantedFault, Queue, Schedule, Signal, Worker, inspect,
        limits::VALUE_BYTES_MAX,
    },
    prelude::*,
};
use throng_test_support::{HANG, eventually, soon, until};
use tokio::{
    runtime::Builder,
    task::spawn_blocking,
    time::{sleep, timeout},
};

use self::{
    app::App,
    proxy::Fate::{self, *},
    task::{Action::*, Task, *},
};
use crate::site::Kind;

const MILLISECOND: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);

/// The prefix of the spaces of jobs.
const SPACES: &str = "throng-jobs.";
const ASSIGNMENTS: &str = "throng-jobs.assignments";
const INBOX: &str = "throng-jobs.inbox";
const QUEUES: &str = "throng-jobs.queues";
const RECORDS: &str = "throng-jobs.records";
const WORKERS: &str = "throng-jobs.workers";

/// Runs a part of a test that has a real clock.
async fn on_paused_clock(part: impl AsyncFnOnce() + Send + 'static) {
    let run = move || {
        Builder::new_current_thread().enable_all().start_paused(true).build().unwrap().block_on(part())
    };
    spawn_blocking(run).await.unwrap();
}

fn queue() -> Queue {
    Queue::new("default")
}

/// It has the shortest retention.
fn forgetful_queue() -> Queue {
    queue().keep_succeeded(10 * SECOND).keep_failed(10 * SECOND)
}

#[track_caller]
fn result<J: Job>(job: &JobHandle<J>) -> impl Future<Output = Result<J::Output, JobsError>> {
    soon("the job finishes", job.result())
}

/// The results of jobs that all succeed.
async fn results(jobs: &[JobHandle<Task>]) -> Vec<String> {
    join_all(jobs.iter().map(result)).await.into_iter().map(Result::unwrap).collect()
}

fn failed<T>(error: &str) -> Result<T, JobsError> {
    Err(JobsError::Failed(error.to_owned()))
}

#[track_caller]
fn until_state<J: Job>(job: &JobHandle<J>, state: JobState) -> impl Future<Output = ()> {
    until("the job has the state", async move || job.state().await == Ok(Some(state)))
}

fn sorted<T: Ord>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut items = Vec::from_iter(items);
    items.sort();
    items
}

/// Compares times of a paused clock, on which each timer is rounded up to a millisecond.
#[track_caller]
fn assert_at(actual: SystemTime, expected: SystemTime) {
    let late = actual.duration_since(expected).expect("it is not early");
    assert!(late <= 10 * MILLISECOND, "it is late by {late:?}");
}

#[track_caller]
fn assert_contains(text: impl Display, part: &str) {
    assert!(text.to_string().contains(part), "expected {part:?} in: {text}");
}
