//! Crashes generated workflows before and after each of their commits (H19, H20, H24, H25, H34, H35).
//!
//! A crash changes the timing, and so the winners of later races. So each replay is compared with the first
//! attempt that has made the same decision. `THRONG_SEEDS` sets the number of plans.

use std::{collections::BTreeMap, future::poll_fn, mem, sync::Arc, task::Poll, time::Duration};

use futures_util::{
    FutureExt, StreamExt, TryFutureExt,
    future::{BoxFuture, try_join_all},
    stream,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng::{
    Backoff,
    durable::Store,
    jobs::{
        JobState::*,
        inspect::{JobDetails, StepKind},
        *,
    },
};
use throng_test::TestNode;
use throng_test_support::{Rng, backend::TestBackend, variable};
use tokio::time::{sleep, timeout};

use super::{
    MILLISECOND, SECOND,
    app::{GO, ITEM, job_ref},
    disk::{Disk, Fault, Side},
    plan::{Action, Plan, SHARED},
};

const VALUES: [u32; 3] = [1, 2, 3];
const COMPENSATE: &str = "compensate";

/// What the jobs of one run have done. It outlives the crash.
pub(crate) struct Ledger {
    /// Reads the commits that have applied, whether they were confirmed or not.
    store: Store,
    books: Mutex<Books>,
    rng: Mutex<Rng>,
}

#[derive(Default)]
struct Books {
    /// For each run, what its parts have returned, in order.
    decisions: BTreeMap<String, Vec<String>>,
    replayed_decisions: usize,
    /// The idempotency key of each step that has run.
    keys: BTreeMap<String, String>,
    /// For each job, the compensations that have run, in order.
    compensations: BTreeMap<String, Vec<String>>,
    violations: Vec<String>,
    /// The values of the repeating signal that waits have returned, without replays.
    values: Vec<u32>,
}

/// One attempt of a plan.
struct Interpreter<'a> {
    job: &'a JobCtx,
    ledger: &'a Ledger,
    decided: Mutex<usize>,
}

#[derive(Serialize, Deserialize)]
struct Undo {
    parent: String,
    name: String,
}

impl Job for Plan {
    const NAME: &str = "plan";
    type Env = Arc<Ledger>;
    type Output = u64;

    fn options(&self) -> JobOptions {
        JobOptions::new().id(&self.name).backoff(Backoff::new(5 * MILLISECOND, SECOND))
    }

    async fn run(self, ledger: &Self::Env, job: &JobCtx) -> JobResult<u64> {
        Interpreter { job, ledger, decided: Mutex::default() }.run(&self).await
    }
}

impl Job for Undo {
    const NAME: &str = "undo";
    const QUEUE: &str = "undo";
    type Env = Arc<Ledger>;
    type Output = ();

    async fn run(self, ledger: &Self::Env, _: &JobCtx) -> JobResult<()> {
        for step in ledger.show(&self.parent).await.steps {
            if step.kind == StepKind::Call
                && let Some(child) = step.job.filter(|job| job.name == Plan::NAME && job.id != SHARED)
                && !ledger.show(&child.id).await.summary.state.is_finished()
            {
                ledger.report(format!(
                    "the compensation {} runs before the end of the call {}",
                    self.name, step.name
                ));
            }
        }
        ledger.books.lock().compensations.entry(self.parent).or_default().push(self.name);
        Ok(())
    }
}

impl Interpreter<'_> {
    fn run<'a>(&'a self, plan: &'a Plan) -> BoxFuture<'a, JobResult<u64>> {
        Box::pin(async move {
            let result = self.perform(plan).await;
            self.decide(format!("{} returns {result:?}", plan.name));
            result
        })
    }

    async fn perform(&self, Plan { name, action }: &Plan) -> JobResult<u64> {
        let job = self.job;
        match action {
            Action::Step { time, failures } => {
                return job.step(name, |key| self.work(name, key, *time, *failures)).await;
            }
            Action::Refused => {
                let refuse = |_| Err(JobError::permanent("refused"));
                return job.step(name, |key| self.work(name, key, MILLISECOND, 0).map(refuse)).await;
            }
            Action::Sleep(time) => job.sleep(name, *time).await,
            Action::WaitFor(limit) => return Ok(job.wait_for(&GO, *limit).await.map_or(0, u64::from)),
            Action::OnFailure => {
                job.on_failure(name, Undo { parent: job.id().to_owned(), name: name.clone() }).await
            }
            Action::Call(plan) => return job.call(name, Plan::clone(plan)).await,
            Action::Enqueue(plan) => drop(job.enqueue(name, Plan::clone(plan)).await),
            Action::Fallback(plans) => return self.run(&plans[0]).or_else(|_| self.run(&plans[1])).await,
            Action::Sequence(plans) => {
                for plan in plans {
                    self.run(plan).await?;
                }
            }
            Action::Join(plans) => drop(try_join_all(self.branches(plans)).await?),
            Action::Race(plans) => return self.race(plans).await,
            Action::Stream(plans) => self.stream(name, plans).await?,
            Action::Receive(limit) => drop(self.receive(*limit).await),
            Action::Drain => while self.receive(SECOND).await.is_some() {},
            Action::Once => return Ok(self.once(name).await),
            Action::Compensate => job.compensate(COMPENSATE).await?,
            Action::Share(plan) => {
                let call = |name| job.call(name, Plan::clone(plan));
                let (first, second) = tokio::try_join!(call("first"), call("second"))?;
                assert_eq!(first, second);
            }
            Action::ContinueAsNew(action) => {
                return job
                    .continue_as_new(Plan { name: job.id().to_owned(), action: *action.clone() })
                    .await;
            }
        }
        Ok(0)
    }

    fn branches<'a>(&'a self, plans: &'a [Plan]) -> Vec<BoxFuture<'a, JobResult<u64>>> {
        plans.iter().map(|plan| self.run(plan)).collect()
    }

    async fn receive(&self, limit: Duration) -> Option<u32> {
        let value = self.job.wait_for(&ITEM, limit).await?;
        if self.decide(format!("it receives {value}")) {
            self.ledger.books.lock().values.push(value);
        }
        Some(value)
    }

    async fn once(&self, name: &str) -> u64 {
        let work = |key| {
            if self.ledger.books.lock().keys.contains_key(name) {
                self.ledger.report(format!("the step {name} exceeds its one attempt"));
            }
            self.job.progress(1, 2);
            self.work(name, key, MILLISECOND, 0)
        };
        let result = self.job.step_with(name, StepOptions::new().attempts(1), work).await;
        result.inspect_err(|error| assert_eq!(error.code(), Some("interrupted"))).unwrap_or_default()
    }

    /// Polls in a random order as `select!` does, but from the seed.
    async fn race(&self, plans: &[Plan]) -> JobResult<u64> {
        let mut branches = self.branches(plans);
        poll_fn(|cx| {
            branches.rotate_left(self.ledger.rng.lock().below(plans.len()));
            branches
                .iter_mut()
                .map(|branch| branch.poll_unpin(cx))
                .find(Poll::is_ready)
                .unwrap_or(Poll::Pending)
        })
        .await
    }

    async fn stream(&self, name: &str, plans: &[Plan]) -> JobResult<()> {
        let mut results = stream::iter(self.branches(plans)).buffer_unordered(2).enumerate().boxed();
        while let Some((number, result)) = results.next().await {
            result?;
            let action = Action::Step { time: MILLISECOND, failures: 0 };
            self.run(&Plan { name: format!("{name}.{number}"), action }).await?;
        }
        Ok(())
    }

    /// Each run of a step has another result.
    async fn work(&self, name: &str, key: String, time: Duration, failures: u32) -> JobResult<u64> {
        let earlier_key = self.ledger.books.lock().keys.insert(name.to_owned(), key.clone());
        if let Some(earlier_key) = earlier_key {
            let steps = self.ledger.show(self.job.id()).await.steps;
            if steps.iter().any(|step| step.name == name && step.finished_at.is_some()) {
                self.ledger.report(format!("the step {name} runs again after its record"));
            }
            if earlier_key != key {
                self.ledger.report(format!("the step {name} has another key"));
            }
        }
        sleep(time).await;
        if self.job.attempt() <= failures {
            Err("busy".into())
        } else {
            Ok(self.ledger.rng.lock().below(u64::MAX))
        }
    }

    /// Returns whether it is new.
    fn decide(&self, decision: String) -> bool {
        let mut decided = self.decided.lock();
        let books = &mut *self.ledger.books.lock();
        let decisions = books.decisions.entry(self.job.idempotency_key()).or_default();
        let is_new = *decided == decisions.len();
        match decisions.get(*decided) {
            None => decisions.push(decision),
            Some(first) if *first == decision => books.replayed_decisions += 1,
            Some(first) => {
                books.violations.push(format!("a replay differs: {decision}, but at first {first}"))
            }
        }
        *decided += 1;
        is_new
    }
}

impl Ledger {
    async fn show(&self, id: &str) -> JobDetails {
        inspect::show(&self.store, &job_ref::<Plan>(id)).await.unwrap()
    }

    fn report(&self, violation: String) {
        self.books.lock().violations.push(violation);
    }

    /// Checks the end of a job, and of all jobs that it has started.
    async fn audit(&self, root: &str) {
        let is_drained = self.show(root).await.summary.state == Succeeded;
        let values = self.books.lock().values.clone();
        if !VALUES.starts_with(&values) || (is_drained && values != VALUES) {
            self.report(format!("the waits have returned {values:?}"));
        }
        let mut ids = vec![root.to_owned()];
        while let Some(id) = ids.pop() {
            let JobDetails { summary, steps, errors, .. } = self.show(&id).await;
            let is_planned = |text: &str| text.ends_with("refused") || text.ends_with("lost its lease");
            if !summary.state.is_finished() || !errors.iter().all(|error| is_planned(&error.text)) {
                self.report(format!("the job {id} is {}, with the errors {errors:?}", summary.state));
            }
            let mut expected = Vec::new();
            let mut recorded = Vec::new();
            for step in steps {
                match step.kind {
                    StepKind::OnFailure => recorded.insert(0, step.name),
                    StepKind::Step if step.name == COMPENSATE => expected.append(&mut recorded),
                    _ => ids.extend(step.job.filter(|job| job.name == Plan::NAME).map(|job| job.id)),
                }
            }
            if summary.state != Succeeded {
                expected.append(&mut recorded);
            }
            let mut compensations = self.books.lock().compensations.get(&id).cloned().unwrap_or_default();
            // The crash may repeat the compensation that was running.
            compensations.dedup();
            if compensations != expected {
                self.report(format!("the job {id} has compensated {compensations:?}, and not {expected:?}"));
            }
        }
    }
}

/// Runs the plan of a seed to its end. Returns `None` if it has fewer commits than `commit`.
async fn crash_once(seed: u64, commit: usize, side: Side, fault: Option<PlantedFault>) -> Option<Books> {
    let mut rng = Rng::from(seed);
    let plan = Plan::generate(&mut rng);
    let [signal_delay, cancel_delay] = [(); 2].map(|()| rng.below(100_u32) * MILLISECOND);
    let [is_cancelled, replays_each_step] = [(); 2].map(|()| rng.one_in(4));
    let downtime = rng.one_of([Duration::ZERO, SECOND]);
    let disk = Disk::default();
    disk.state.lock().fault = Some((commit, side, Fault::Crash));
    let client_node = TestNode::new();
    let store = Store::new(&client_node, disk.memory.clone());
    let job = Jobs::new(&store).enqueue(plan).await.unwrap();
    let ledger = Arc::new(Ledger { store, books: Mutex::default(), rng: Mutex::new(rng) });
    let client = async {
        for value in VALUES {
            sleep(signal_delay / 2).await;
            assert!(matches!(job.signal(&ITEM, value).await, Ok(()) | Err(JobsError::Ended(_))));
        }
        job.signal(&GO, 1).await.unwrap();
        if is_cancelled {
            sleep(3 * cancel_delay).await;
            job.cancel().await.unwrap();
        }
    };
    let run_node = async || {
        let node = TestNode::new();
        let worker = Worker::new(&Store::new(&node, TestBackend::new(disk.clone())))
            .job::<Plan>(ledger.clone())
            .job::<Undo>(ledger.clone());
        let worker = if replays_each_step { worker.suspend_after_each_step() } else { worker };
        node.supervise(fault.into_iter().fold(worker, Worker::plant)).await;
        let has_crashed = timeout(10 * SECOND, disk.crash.notified()).await.is_ok();
        node.crash().await;
        has_crashed
    };
    let nodes = async {
        while run_node().await {
            sleep(downtime).await;
        }
    };
    tokio::join!(client, nodes);
    ledger.audit(job.id()).await;
    let books = mem::take(&mut *ledger.books.lock());
    (disk.state.lock().fault.is_none() || !books.violations.is_empty()).then_some(books)
}

/// Returns the number of crashes, or the first violations.
async fn crash_at_each_commit(seed: u64, fault: Option<PlantedFault>) -> Result<usize, String> {
    let mut crashes = 0;
    let mut decisions = 0;
    let mut compensations = 0;
    for (commit, side) in (1..).flat_map(|commit| [(commit, Side::Before), (commit, Side::After)]) {
        let Some(books) = crash_once(seed, commit, side, fault).await else { break };
        if !books.violations.is_empty() {
            let plan = Plan::generate(&mut Rng::from(seed));
            return Err(format!(
                "THRONG_SEED={seed}, {side:?} commit {commit}: {:#?}\n{plan:?}",
                books.violations
            ));
        }
        crashes += 1;
        decisions += books.replayed_decisions;
        compensations += books.compensations.values().map(Vec::len).sum::<usize>();
    }
    println!("seed {seed}: {crashes} crashes, {decisions} replayed decisions, {compensations} compensations");
    Ok(crashes)
}

#[tokio::test(start_paused = true)]
async fn h19_h20_h24_h25_generated_workflows_keep_their_decisions_through_a_crash_at_each_commit() {
    let first = throng_test_support::seed("generated workflows");
    let plans = variable("THRONG_SEEDS").unwrap_or(3);
    let mut crashes = 0;
    for seed in first..first + plans {
        crashes += crash_at_each_commit(seed, None).await.unwrap_or_else(|violations| panic!("{violations}"));
    }
    println!("{plans} plans, {crashes} crashes, no violation");
}

#[tokio::test(start_paused = true)]
async fn h20_generated_workflows_change_their_decisions_if_records_return_at_their_first_poll() {
    for seed in 0..20 {
        if let Err(violations) = crash_at_each_commit(seed, Some(PlantedFault::RecordsReturnAtOnce)).await {
            return assert!(violations.contains("a replay differs"), "{violations}");
        }
    }
    panic!("no plan has noticed the fault");
}
