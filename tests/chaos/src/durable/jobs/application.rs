//! The worker of a node, and its answers to requests.

use std::{fmt, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    Backoff,
    durable::{Store, StoreError},
    jobs::{
        Job, JobOptions, Jobs, JobsError, PlantedFault, Worker,
        inspect::{self, Filter, JobRef},
    },
    prelude::*,
};
use throng_cluster::Cluster;

use super::{
    delivery::{self, Deliver, Delivery, MAILS, Mail, TEXTS, Text},
    provider::Provider,
    sender::{DurableSenderClient, Sender},
    trip::{self, APPROVAL, Trip, TripOrder},
};
use crate::durable::{
    CallFailure, JournalEvent, JournalRequest,
    application::{StartReporter, classify, status},
};

/// Some attempts take longer, so that a stop kills them.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);
const PAGE_JOBS: usize = 256;

/// Which jobs a node runs.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum JobSettings {
    /// Mails, texts and schedules.
    Deliveries,
    /// Version 1 of trips.
    Trips,
    /// Version 2 of trips.
    InsuredTrips,
}

/// What the test asks of a node with jobs. The reply is JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum JobCall {
    /// Enqueues a delivery, and returns its `JobRef`.
    Enqueue(Delivery),
    /// Does the same in a handler of the node's durable process.
    Submit(Delivery),
    /// Returns the ids of the jobs in the state of that process.
    Submitted,
    /// Enqueues a trip, and returns its `JobRef`.
    Order(TripOrder),
    /// Approves or refuses the trip with this number.
    Approve(usize, bool),
    /// Cancels a job, and returns the time after the commit.
    Cancel(JobRef),
    /// Waits for the [`JobOutcome`] of a delivery or a trip.
    Await(JobRef),
    /// Returns `JobDetails`.
    Show(JobRef),
    /// Returns the `JobPage` after this cursor.
    List(Option<String>),
    /// Returns each `QueueStatus`.
    Queues,
    /// Returns each `ScheduleStatus`.
    Schedules,
    /// Returns the time since the epoch.
    Now,
}

/// What `JobHandle::result` has returned.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum JobOutcome {
    /// The result.
    Succeeded(Value),
    /// The last error.
    Failed(String),
    /// The job was cancelled.
    Cancelled,
    /// The job is not stored.
    NotFound,
}

/// What runs on each node. Cloning gives another handle.
#[derive(Clone)]
pub struct JobNode {
    settings: JobSettings,
    store: Store,
    cluster: Option<Cluster>,
    senders: Durable<Sender>,
    provider: Provider,
}

impl JobNode {
    /// Creates the application of one run of a node. `report` gets its events.
    pub fn new(
        settings: JobSettings,
        store: &Store,
        cluster: Option<&Cluster>,
        report: impl Fn(JournalEvent) + Send + Sync + 'static,
    ) -> JobNode {
        let mut senders = Durable::new("senders", store);
        if let Some(cluster) = cluster {
            senders = senders.distributed(cluster);
        }
        let provider = Provider { clock: store.node().clock(), report: Arc::new(report) };
        JobNode { settings, store: store.clone(), cluster: cluster.cloned(), senders, provider }
    }

    /// Adds the store, the durable processes and the worker to a supervisor.
    pub fn add_to(
        &self,
        supervisor: ChildSpec<Supervisor>,
        fault: Option<PlantedFault>,
    ) -> ChildSpec<Supervisor> {
        let mut worker = Worker::new(&self.store);
        if let Some(fault) = fault {
            worker = worker.plant(fault);
        }
        self.add_processes(supervisor.child(&self.store), worker)
    }

    /// Adds the jobs of its settings to the worker. Its last child reports the start of the tree.
    pub(crate) fn add_processes(
        &self,
        supervisor: ChildSpec<Supervisor>,
        worker: Worker,
    ) -> ChildSpec<Supervisor> {
        let worker = worker.shutdown_timeout(SHUTDOWN_TIMEOUT);
        let worker = match self.settings {
            JobSettings::Deliveries => self.add_deliveries(worker),
            JobSettings::Trips => trip::add_to::<1>(worker, &self.provider),
            JobSettings::InsuredTrips => trip::add_to::<2>(worker, &self.provider),
        };
        let reporter = StartReporter::child(self.provider.report.clone());
        supervisor.child(&self.senders).child(worker).child(reporter)
    }

    pub(crate) fn add_deliveries(&self, worker: Worker) -> Worker {
        delivery::add_to(worker, &self.provider)
    }

    /// Answers a request in a process of the node, so that the answer pauses and ends with the node.
    pub fn handle(&self, request: JournalRequest) {
        let node = self.clone();
        self.store.node().spawn(async move |_| {
            (node.provider.report)(match request {
                JournalRequest::Job(id, call) => {
                    JournalEvent::JsonAnswered(id, Box::pin(node.answer(call)).await)
                }
                JournalRequest::Status => JournalEvent::Status(status(&node.store, node.cluster.as_ref())),
                _ => unreachable!("it has only jobs"),
            });
        });
    }

    async fn answer(&self, call: JobCall) -> Result<Value, CallFailure> {
        let store = &self.store;
        let sender = self.senders.via(store.node().name().to_owned());
        Ok(match call {
            JobCall::Enqueue(text) if text.is_text => self.enqueue::<Text>(Deliver(text)).await?,
            JobCall::Enqueue(mail) => self.enqueue::<Mail>(Deliver(mail)).await?,
            JobCall::Submit(delivery) => {
                let id = sender.submit(delivery).await.map_err(classify)?;
                if delivery.is_text { job_ref::<Text>(&id) } else { job_ref::<Mail>(&id) }
            }
            JobCall::Submitted => json!(sender.submitted().await.map_err(classify)?),
            JobCall::Order(order) if self.settings == JobSettings::Trips => {
                self.enqueue(Trip::<1>(order)).await?
            }
            JobCall::Order(order) => self.enqueue(Trip::<2>(order)).await?,
            JobCall::Approve(trip, is_approved) => {
                Jobs::new(store).get::<Trip<1>>(trip).signal(&APPROVAL, is_approved).await?;
                Value::Null
            }
            JobCall::Cancel(job) => {
                inspect::cancel(store, &job).await?;
                json!(self.provider.now())
            }
            JobCall::Await(job) if job.name == MAILS => json!(self.outcome::<Mail>(&job.id).await?),
            JobCall::Await(job) if job.name == TEXTS => json!(self.outcome::<Text>(&job.id).await?),
            JobCall::Await(job) => json!(self.outcome::<Trip<1>>(&job.id).await?),
            JobCall::Show(job) => json!(inspect::show(store, &job).await?),
            JobCall::List(after) => {
                json!(inspect::list(store, &Filter::default(), after.as_deref(), PAGE_JOBS).await?)
            }
            JobCall::Queues => json!(inspect::queues(store).await?),
            JobCall::Schedules => json!(inspect::schedules(store).await?),
            JobCall::Now => json!(self.provider.now()),
        })
    }

    async fn enqueue<J: Job>(&self, job: J) -> Result<Value, JobsError> {
        Ok(job_ref::<J>(Jobs::new(&self.store).enqueue(job).await?.id()))
    }

    async fn outcome<J: Job>(&self, id: &str) -> Result<JobOutcome, JobsError> {
        match Jobs::new(&self.store).get::<J>(id).result().await {
            Ok(result) => Ok(JobOutcome::Succeeded(json!(result))),
            Err(JobsError::Failed(error)) => Ok(JobOutcome::Failed(error)),
            Err(JobsError::Cancelled) => Ok(JobOutcome::Cancelled),
            Err(JobsError::NotFound { .. }) => Ok(JobOutcome::NotFound),
            Err(error) => Err(error),
        }
    }
}

impl fmt::Debug for JobNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JobNode").field("settings", &self.settings).finish_non_exhaustive()
    }
}

impl From<JobsError> for CallFailure {
    fn from(error: JobsError) -> CallFailure {
        let is_in_doubt = matches!(error, JobsError::Store(StoreError::Unconfirmed(_)));
        CallFailure { is_in_doubt, text: error.to_string() }
    }
}

/// No job runs out of attempts, however often its worker loses its lease.
pub(crate) fn quick_retries() -> JobOptions {
    let backoff = Backoff::new(Duration::from_millis(50), Duration::from_millis(500));
    JobOptions::new().attempts(1_000).backoff(backoff)
}

fn job_ref<J: Job>(id: &str) -> Value {
    json!(JobRef { queue: J::QUEUE.to_owned(), name: J::NAME.to_owned(), id: id.to_owned() })
}
