//! `Worker`: runs jobs on one node.

mod isolation;
mod job_type;
mod life;
mod runner;
mod server;
mod settings;
mod warnings;

use std::{fmt, time::Duration};

use throng_durable::Store;

pub use self::server::WorkerServer;
use self::{job_type::JobType, settings::Settings};
use crate::{
    Job, JobsError, PlantedFault, Queue, Schedule, client::untyped, schedule::DeclaredSchedule, schema,
};

/// Runs the jobs of a store on this node. Add it to the supervision tree after the store, and after what its
/// jobs use.
///
/// Workers need only a shared store, and no cluster. An invalid setting fails the start, with its name.
///
/// ```
/// # use {serde::*, std::time::Duration, throng::{jobs::*, prelude::*, store::Store}};
/// # #[derive(Serialize, Deserialize)] struct Report;
/// # impl Job for Report {
/// #     const NAME: &str = "report"; type Env = (); type Output = ();
/// #     async fn run(self, _: &(), _: &JobCtx) -> JobResult<()> { Ok(()) }
/// # }
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = Node::new("shop");
/// # let store = Store::in_memory(&node);
/// let worker = Worker::new(&store)
///     .queue(Queue::new("default").concurrency(20))
///     .job::<Report>(())
///     .schedule("nightly", Schedule::cron("30 2 * * *", "Europe/Berlin")?, Report);
/// node.start(Supervisor::rest_for_one("shop").child(&store).child(worker)).await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
#[must_use = "a worker does nothing until it is started"]
pub struct Worker {
    store: Store,
    settings: Settings,
    /// The first invalid setting.
    refusal: Option<JobsError>,
}

impl Worker {
    /// Makes a worker without job types.
    pub fn new(store: &Store) -> Worker {
        Worker { store: store.clone(), settings: Settings::default(), refusal: None }
    }

    /// Sets the limits of a queue. A queue that no worker declares has the defaults of [`Queue::new`].
    pub fn queue(self, queue: Queue) -> Worker {
        self.set(|settings| settings.add_queue(queue))
    }

    /// Runs the jobs of this type, and gives each of them `env`. It adds the type to [`Store::schema`].
    pub fn job<J: Job>(self, env: J::Env) -> Worker {
        schema::declare::<J>(&self.store);
        untyped::register::<J>(&self.store);
        self.set(|settings| settings.add_type(J::NAME, JobType::of::<J>(env)))
    }

    /// Enqueues this job at each tick of a schedule, once for all workers. The name is stored.
    ///
    /// Each job has the id `name@tick`, in place of that of its options.
    pub fn schedule<J: Job>(self, name: &str, schedule: Schedule, job: J) -> Worker {
        schema::declare::<J>(&self.store);
        self.set(|settings| settings.add_schedule(DeclaredSchedule::new(name, schedule, &job)?))
    }

    /// Sets how long a stop waits for running attempts, which it then returns uncounted. The default is 15 s.
    pub fn shutdown_timeout(mut self, limit: Duration) -> Worker {
        self.settings.shutdown_timeout = limit;
        self
    }

    /// Makes each workflow replay after each step. In a test, this exposes effects outside of steps.
    pub fn suspend_after_each_step(mut self) -> Worker {
        self.settings.suspends_after_each_step = true;
        self
    }

    #[doc(hidden)]
    pub fn plant(mut self, fault: PlantedFault) -> Worker {
        self.settings.fault = Some(fault);
        self
    }

    pub(crate) fn store(&self) -> &Store {
        &self.store
    }

    fn set(mut self, change: impl FnOnce(&mut Settings) -> Result<(), JobsError>) -> Worker {
        if let Err(error) = change(&mut self.settings) {
            self.refusal.get_or_insert(error);
        }
        self
    }
}

impl fmt::Debug for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Worker").field("jobs", &self.settings.types.keys()).finish_non_exhaustive()
    }
}
