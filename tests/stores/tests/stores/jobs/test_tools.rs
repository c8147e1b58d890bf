//! The tools that applications test their jobs with.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng::{
    jobs::{testing::*, *},
    prelude::*,
    store::Store,
};
use throng_test::{TestNode, advance};

const HOUR: Duration = Duration::from_secs(3_600);

type Sent = Arc<Mutex<Vec<String>>>;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Mail(String);

impl Job for Mail {
    const NAME: &str = "mail";
    const QUEUE: &str = "mail";
    type Env = Sent;
    type Output = ();

    async fn run(self, sent: &Sent, job: &JobCtx) -> JobResult<()> {
        match self.0.as_str() {
            "flaky" if job.attempt() == 1 => return Err("the provider is down".into()),
            "step" => job.step("sign", |_| async { JobResult::<()>::Err("no key".into()) }).await?,
            "slow" => tokio::time::sleep(HOUR / 60).await,
            _ => {}
        }
        sent.lock().push(self.0);
        Ok(())
    }
}

/// Calls this number of mails, and one more after a year.
#[derive(Serialize, Deserialize)]
struct Campaign(usize);

impl Job for Campaign {
    const NAME: &str = "campaign";
    type Env = ();
    type Output = ();

    async fn run(self, _: &(), job: &JobCtx) -> JobResult<()> {
        let names = Vec::from_iter((0..self.0).map(|number| number.to_string()));
        futures_util::future::try_join_all(names.iter().map(|name| job.call(name, mail(name)))).await?;
        job.sleep("year", 365 * 24 * HOUR).await;
        job.call("renewal", mail("renewal")).await
    }
}

struct Signups(u32);

impl GenServer for Signups {
    type Args = String;

    async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Signups(ctx.load().await?))
    }
}

impl Persist for Signups {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.0
    }
}

#[server(durable = "signups")]
impl Signups {
    #[cast]
    fn sign_up(&mut self, name: String, ctx: &mut Ctx<Self>) {
        self.0 += 1;
        ctx.enqueue(Mail(name));
    }
}

struct App {
    node: TestNode,
    store: Store,
    jobs: Jobs,
    sent: Sent,
    worker: Worker,
}

impl App {
    fn new() -> App {
        let node = TestNode::new();
        let store = Store::in_memory(&node);
        let sent = Sent::default();
        let worker = Worker::new(&store).job::<Mail>(sent.clone()).job::<Campaign>(());
        App { jobs: Jobs::new(&store), node, store, sent, worker }
    }
}

fn mail(to: &str) -> Mail {
    Mail(to.to_owned())
}

#[tokio::test(start_paused = true)]
async fn h2_a_test_finds_the_job_of_a_durable_handler_without_a_worker() {
    let app = App::new();
    let signups = Durable::<Signups>::new("signups", &app.store);
    app.node.supervise(&signups).await;
    let large = "x".repeat(5_000);
    app.jobs.enqueue(mail(&large)).await.unwrap();
    signups.via("shop".into()).sign_up("alice".into()).unwrap();

    let welcome = assert_enqueued(&app.store, |job: &Mail| job.0 == "alice").await;
    assert_eq!(welcome.state().await, Ok(Some(JobState::Ready)));
    assert_eq!(enqueued::<Mail>(&app.store).await, [mail(&large), mail("alice")]);
    assert!(enqueued::<Campaign>(&app.store).await.is_empty());

    run_due_jobs(&app.worker).await.unwrap();
    assert_eq!(welcome.state().await, Ok(Some(JobState::Succeeded)));
    assert_eq!(enqueued::<Mail>(&app.store).await, [mail(&large), mail("alice")]);
    app.node.finish().await;
}

#[tokio::test(start_paused = true)]
#[should_panic = "no matching job \"mail\" was enqueued within 5s. The store has:\n  mail \"bob\" (ready, id"]
async fn h1_a_failed_assertion_lists_the_stored_jobs() {
    let app = App::new();
    app.jobs.enqueue(Campaign(1)).await.unwrap();
    app.jobs.enqueue(mail("bob")).await.unwrap();
    assert_enqueued(&app.store, |job: &Mail| job.0 == "alice").await;
}

#[tokio::test(start_paused = true)]
async fn h32_a_test_runs_what_is_due_and_skips_a_year() {
    let app = App::new();
    let campaign = app.jobs.enqueue(Campaign(40)).await.unwrap();
    app.jobs.enqueue_at(app.node.clock().system_time() + HOUR, mail("later")).await.unwrap();
    for (days, mails) in [(0, 40), (364, 41), (1, 42)] {
        advance(days * 24 * HOUR).await;
        run_due_jobs(&app.worker).await.unwrap();
        assert_eq!(app.sent.lock().len(), mails);
    }
    assert_eq!(campaign.state().await, Ok(Some(JobState::Succeeded)));
    app.node.finish().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn h24_on_a_real_clock_a_run_includes_the_children_in_other_queues() {
    let app = App::new();
    for round in 1..=20 {
        let campaign = app.jobs.enqueue(Campaign(2)).await.unwrap();
        run_due_jobs(&app.worker.clone().suspend_after_each_step()).await.unwrap();
        assert_eq!(app.sent.lock().len(), 2 * round);
        assert_eq!(campaign.state().await, Ok(Some(JobState::Suspended)));
    }
}

#[tokio::test(start_paused = true)]
async fn h5_a_run_reports_its_own_failed_attempts_and_leaves_their_backoff() {
    let app = App::new();
    app.jobs.enqueue(mail("flaky")).await.unwrap();
    app.jobs.enqueue(mail("bob")).await.unwrap();
    let problems = run_due_jobs(&app.worker).await.unwrap_err();
    assert!(problems.to_string().ends_with("failed: the provider is down"), "{problems}");
    assert_eq!(*app.sent.lock(), ["bob"]);
    advance(HOUR).await;
    run_due_jobs(&app.worker).await.unwrap();
    assert_eq!(*app.sent.lock(), ["bob", "flaky"]);

    app.jobs.enqueue(mail("step")).await.unwrap();
    let problems = run_due_jobs(&app.worker).await.unwrap_err();
    assert!(problems.to_string().contains(r#"the step "sign" of mail"#), "{problems}");
}

#[tokio::test(start_paused = true)]
async fn h27_a_run_names_the_type_that_its_worker_lacks() {
    let app = App::new();
    app.jobs.enqueue(Campaign(1)).await.unwrap();
    let problems = run_due_jobs(&Worker::new(&app.store).job::<Campaign>(())).await.unwrap_err();
    assert!(problems.to_string().contains(r#"no live worker has the job type "mail""#), "{problems}");
    run_due_jobs(&app.worker).await.unwrap();
    assert_eq!(*app.sent.lock(), ["0"]);
}

#[tokio::test(start_paused = true)]
async fn h10_a_test_waits_for_a_rate_limit_and_a_slow_job_but_not_for_a_paused_queue() {
    let app = App::new();
    app.node.supervise(app.worker.clone().queue(Queue::new("mail").rate(1, HOUR / 60))).await;
    until_idle(&app.store).await;
    inspect::pause(&app.store, "mail").await.unwrap();
    for to in ["alice", "slow"] {
        app.jobs.enqueue(mail(to)).await.unwrap();
    }
    until_idle(&app.store).await;
    assert!(app.sent.lock().is_empty());
    inspect::resume(&app.store, "mail").await.unwrap();
    until_idle(&app.store).await;
    assert_eq!(*app.sent.lock(), ["alice", "slow"]);
    app.node.finish().await;
}

#[tokio::test(start_paused = true)]
#[should_panic = "waiting for jobs: no worker runs"]
async fn h1_a_wait_without_a_worker_says_so() {
    let app = App::new();
    until_idle(&app.store).await;
}
