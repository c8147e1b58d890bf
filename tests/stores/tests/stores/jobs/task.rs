//! A job that follows a script, and the ledger of its attempts.

use std::collections::BTreeSet;

use throng::{Backoff, NodeClock};
use tokio::sync::watch;

use super::*;

/// Its result is its name, unless its script says otherwise.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Task {
    pub(crate) name: String,
    /// An action for each run of this name. The last action is repeated.
    pub(crate) script: Vec<Action>,
    pub(crate) id: Id,
    pub(crate) key: Option<String>,
    pub(crate) priority: Option<u8>,
    pub(crate) attempts: Option<u32>,
    pub(crate) backoff: Option<(Duration, Duration)>,
    pub(crate) timeout: Option<Duration>,
    pub(crate) payload: String,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Action {
    Succeed,
    /// Its error is `error N`, with the number of the run.
    Fail,
    FailPermanently,
    Panic,
    Snooze(Duration),
    Sleep(Duration),
    /// Succeeds when its name is [released](Ledger::release).
    Hold,
    /// Returns its payload this number of times.
    Echo(usize),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) enum Id {
    #[default]
    Generated,
    WhileStored(String),
    UntilFinished(String),
    Replacing(String),
}

#[derive(Clone)]
pub(crate) struct Env {
    pub(crate) ledger: Ledger,
    pub(crate) node: usize,
    pub(crate) clock: NodeClock,
}

#[derive(Clone, Default)]
pub(crate) struct Ledger {
    runs: Arc<Mutex<Vec<Run>>>,
    released: watch::Sender<BTreeSet<String>>,
}

/// One call of a job's function.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(crate) name: String,
    pub(crate) key: Option<String>,
    pub(crate) node: usize,
    pub(crate) attempt: u32,
    pub(crate) idempotency_key: String,
    pub(crate) granted: SystemTime,
    pub(crate) began: SystemTime,
    pub(crate) ended: Option<SystemTime>,
    /// The runs at its start, including itself.
    load: Load,
}

/// Numbers of runs at the same time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) total: usize,
    pub(crate) per_key: usize,
    pub(crate) per_node: usize,
}

/// Ends a run when it is dropped.
struct OpenRun<'a> {
    env: &'a Env,
    index: usize,
}

/// Makes a job type that stores and runs a [`Task`].
macro_rules! task_type {
    ($type:ident, name $name:literal, queue $queue:literal, version $version:literal) => {
        #[derive(Serialize, Deserialize)]
        #[serde(transparent)]
        pub(crate) struct $type(pub(crate) Task);

        impl Job for $type {
            const NAME: &str = $name;
            const QUEUE: &str = $queue;
            const VERSION: u32 = $version;
            type Env = Env;
            type Output = String;

            fn options(&self) -> JobOptions {
                self.0.options()
            }

            async fn run(self, env: &Env, job: &JobCtx) -> JobResult<String> {
                self.0.run(env, job).await
            }
        }
    };
}

task_type!(TaskV2, name "task", queue "default", version 2);
task_type!(OtherType, name "other", queue "default", version 1);
task_type!(Mail, name "mail", queue "mail", version 1);
task_type!(MovedMail, name "mail", queue "outgoing", version 1);
task_type!(Watched, name "watched", queue "watched", version 1);
task_type!(WatchedV2, name "watched", queue "watched", version 2);

pub(crate) fn task(name: impl ToString, script: impl Into<Vec<Action>>) -> Task {
    Task { name: name.to_string(), script: script.into(), ..Task::default() }
}

impl Task {
    pub(crate) fn id(self, id: &str) -> Task {
        Task { id: Id::WhileStored(id.to_owned()), ..self }
    }

    pub(crate) fn id_until_finished(self, id: &str) -> Task {
        Task { id: Id::UntilFinished(id.to_owned()), ..self }
    }

    pub(crate) fn id_replacing(self, id: &str) -> Task {
        Task { id: Id::Replacing(id.to_owned()), ..self }
    }

    pub(crate) fn key(self, key: impl ToString) -> Task {
        Task { key: Some(key.to_string()), ..self }
    }

    pub(crate) fn priority(self, priority: u8) -> Task {
        Task { priority: Some(priority), ..self }
    }

    pub(crate) fn attempts(self, attempts: u32) -> Task {
        Task { attempts: Some(attempts), ..self }
    }

    pub(crate) fn backoff(self, min: Duration, max: Duration) -> Task {
        Task { backoff: Some((min, max)), ..self }
    }

    pub(crate) fn timeout(self, limit: Duration) -> Task {
        Task { timeout: Some(limit), ..self }
    }

    pub(crate) fn payload(self, bytes: usize) -> Task {
        Task { payload: "x".repeat(bytes), ..self }
    }
}

impl Job for Task {
    const NAME: &str = "task";
    type Env = Env;
    type Output = String;

    fn options(&self) -> JobOptions {
        let mut options = match &self.id {
            Id::Generated => JobOptions::new(),
            Id::WhileStored(id) => JobOptions::new().id(id),
            Id::UntilFinished(id) => JobOptions::new().id_until_finished(id),
            Id::Replacing(id) => JobOptions::new().id_replacing(id),
        };
        if let Some(key) = &self.key {
            options = options.key(key);
        }
        if let Some(priority) = self.priority {
            options = options.priority(priority);
        }
        if let Some(attempts) = self.attempts {
            options = options.attempts(attempts);
        }
        if let Some((min, max)) = self.backoff {
            options = options.backoff(Backoff::new(min, max));
        }
        if let Some(limit) = self.timeout {
            options = options.timeout(limit);
        }
        options
    }

    async fn run(self, env: &Env, job: &JobCtx) -> JobResult<String> {
        let _run = OpenRun::new(env, &self, job);
        let number = env.ledger.of(&self.name).len();
        match self.script[number.min(self.script.len()) - 1] {
            Succeed => {}
            Fail => return Err(format!("error {number}").into()),
            FailPermanently => return Err(JobError::permanent("refused")),
            Panic => panic!("planted"),
            Snooze(delay) => return Err(JobError::snooze(delay)),
            Sleep(time) => sleep(time).await,
            Hold => env.ledger.until_released(&self.name).await,
            Echo(times) => return Ok(self.payload.repeat(times)),
        }
        Ok(self.name)
    }
}

impl Ledger {
    pub(crate) fn release(&self, name: impl ToString) {
        self.released.send_if_modified(|names| names.insert(name.to_string()));
    }

    pub(crate) fn release_all(&self) {
        self.release("*");
    }

    /// In the order of their starts.
    pub(crate) fn all(&self) -> Vec<Run> {
        self.runs.lock().clone()
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.all().into_iter().map(|run| run.name).collect()
    }

    pub(crate) fn of(&self, name: &str) -> Vec<Run> {
        self.runs.lock().iter().filter(|run| run.name == name).cloned().collect()
    }

    /// The number of the attempt in each run of a name.
    pub(crate) fn attempts(&self, name: &str) -> Vec<u32> {
        self.of(name).iter().map(|run| run.attempt).collect()
    }

    pub(crate) fn running(&self) -> Vec<Run> {
        self.runs.lock().iter().filter(|run| run.ended.is_none()).cloned().collect()
    }

    pub(crate) fn peak(&self) -> Load {
        self.runs.lock().iter().fold(Load::default(), |peak, run| Load {
            total: peak.total.max(run.load.total),
            per_key: peak.per_key.max(run.load.per_key),
            per_node: peak.per_node.max(run.load.per_node),
        })
    }

    #[track_caller]
    pub(crate) fn until_running(&self, count: usize) -> impl Future<Output = ()> {
        eventually("the attempts run", move || self.running().len() == count)
    }

    async fn until_released(&self, name: &str) {
        let mut released = self.released.subscribe();
        released.wait_for(|names| names.contains(name) || names.contains("*")).await.unwrap();
    }
}

impl<'a> OpenRun<'a> {
    fn new(env: &'a Env, task: &Task, job: &JobCtx) -> OpenRun<'a> {
        let mut runs = env.ledger.runs.lock();
        let others = Vec::from_iter(runs.iter().filter(|run| run.ended.is_none()));
        let load = Load {
            total: 1 + others.len(),
            per_key: 1 + others.iter().filter(|run| run.key.is_some() && run.key == task.key).count(),
            per_node: 1 + others.iter().filter(|run| run.node == env.node).count(),
        };
        runs.push(Run {
            name: task.name.clone(),
            key: task.key.clone(),
            node: env.node,
            attempt: job.attempt(),
            idempotency_key: job.idempotency_key(),
            granted: job.granted_at(),
            began: env.clock.system_time(),
            ended: None,
            load,
        });
        OpenRun { env, index: runs.len() - 1 }
    }
}

impl Drop for OpenRun<'_> {
    fn drop(&mut self) {
        self.env.ledger.runs.lock()[self.index].ended = Some(self.env.clock.system_time());
    }
}
