//! Workflows and durable processes, and effects that join a commit (H2, H24).

use serde::{Deserialize, Serialize};
use throng::{durable::Store, events::Projector, jobs::*, prelude::*};
use throng_test_support::{HANG, until};
use tokio::time::sleep;

use super::{
    DAY, SECOND,
    app::{App, Flow, GO, child, outcome, task},
    disk::{Fault, Side},
    provider::Provider,
};
use crate::account::{self, Account};

on_each_back_end!(
    h2_a_signal_joins_the_commit_of_a_handler_and_of_a_projector,
    h24_call_enqueue_and_post_take_effect_once_through_replays,
);

struct Counter(u32);

impl GenServer for Counter {
    type Args = ();

    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Counter(ctx.load().await?))
    }
}

impl Persist for Counter {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.0
    }
}

#[server(durable = "test.counter")]
impl Counter {
    #[cast]
    fn increment(&mut self) {
        self.0 += 1;
    }

    #[call]
    fn total(&self) -> u32 {
        self.0
    }

    #[call]
    fn approve(&mut self, ctx: &mut Ctx<Self>, value: u32) {
        let job = ctx.job::<Flow>("flow");
        ctx.signal(&job, &GO, value);
        assert!(value > 0, "on purpose");
    }
}

/// A workflow with each kind of effect that joins the commit of its step.
#[derive(Serialize, Deserialize)]
struct Effects;

impl Job for Effects {
    const NAME: &str = "effects";
    type Env = Durable<Counter, u32>;
    type Output = String;

    async fn run(self, counters: &Self::Env, job: &JobCtx) -> JobResult<String> {
        job.on_failure("undo", task("undo")).await;
        job.post("post", &counters.via(1), Increment).await;
        job.enqueue("enqueue", task("independent")).await;
        child(job, "child").await?;
        Err(JobError::permanent("the end"))
    }
}

fn counters(store: &Store) -> Durable<Counter, u32> {
    Durable::with_args("counters", store, |_| ())
}

async fn two_signals(job: &JobCtx, _: &Provider) -> JobResult<String> {
    let deposited = Signal::<u64>::new("deposited");
    Ok(format!("{:?}", tokio::join!(job.wait_for(&GO, DAY), job.wait_for(&deposited, DAY))))
}

async fn h2_a_signal_joins_the_commit_of_a_handler_and_of_a_projector(mut app: App) {
    let job = app.run(script!(two_signals)).await;
    let node = app.store.node();
    let counters = counters(&app.store);
    node.start(&counters).await.unwrap();
    counters.via(1).approve(0).timeout(HANG).await.unwrap_err();
    counters.via(2).approve(7).timeout(HANG).await.unwrap();
    let (accounts, _) = account::start::<Account>(node, &app.store).await;
    let handler = Projector::handler("signals", &accounts, |recorded, outbox| {
        let job = outbox.job::<Flow>("flow");
        outbox.signal(&job, &Signal::new("deposited"), recorded.version);
        Ok(())
    });
    node.start(&handler).await.unwrap();
    account::deposit(&accounts, "alice", [5, 6]).await;
    assert_eq!(outcome(&job).await, "(Some(7), Some(1))");
}

/// Runs [`Effects`] with a replay after each step, and waits for all of its effects.
async fn run_effects(app: &mut App) -> Durable<Counter, u32> {
    let counters = counters(&app.store);
    app.store.node().start(&counters).await.unwrap();
    app.run_with(script!(two_signals), |worker| {
        worker.job::<Effects>(counters.clone()).suspend_after_each_step()
    })
    .await;
    assert_eq!(outcome(&app.jobs.enqueue(Effects).await.unwrap()).await, "the end");
    app.provider.until_called("independent").await;
    until("the message arrives", async || counters.via(1).total().await.is_ok_and(|total| total > 0)).await;
    counters
}

async fn count_effects(app: &App, counters: &Durable<Counter, u32>) -> (u32, [usize; 3]) {
    let posted = counters.via(1).total().timeout(HANG).await.unwrap();
    (posted, ["undo", "independent", "child"].map(|name| app.provider.count(name)))
}

async fn h24_call_enqueue_and_post_take_effect_once_through_replays(mut app: App) {
    let counters = run_effects(&mut app).await;
    assert_eq!(count_effects(&app, &counters).await, (1, [1; 3]));
}

#[tokio::test(start_paused = true)]
async fn h24_call_enqueue_and_post_take_effect_once_whichever_commit_is_unconfirmed() {
    for commit in 1.. {
        for side in [Side::Before, Side::After] {
            let mut app = App::paused();
            // The receiver has a connection of its own, so it handles a message while the worker is in doubt.
            app.store = Store::new(&Node::new("receiver"), app.disk.memory.clone());
            app.jobs = Jobs::new(&app.store);
            app.disk.state.lock().fault = Some((commit, side, Fault::Unconfirmed));
            let counters = run_effects(&mut app).await;
            sleep(10 * SECOND).await;
            assert_eq!(count_effects(&app, &counters).await, (1, [1; 3]), "{side:?} commit {commit}");
            if app.disk.state.lock().fault.is_some() {
                return println!("each of {} commits was unconfirmed, applied and not", commit - 1);
            }
            for process in app.store.node().processes() {
                app.store.node().exit(process, Exit::Kill);
            }
        }
    }
}
