//! Steps under `join!`, `select!` and streams (H20).

use std::{future::poll_fn, pin::pin, task::Poll};

use futures_util::{FutureExt, StreamExt, TryFutureExt, TryStreamExt, future::join_all, stream};
use throng::jobs::{JobState::*, *};
use tokio::{
    sync::Notify,
    task::{coop::consume_budget, yield_now},
    time::{Instant, sleep},
};

use super::{
    DAY, HOUR, SECOND, YEAR,
    app::{App, GO, Script, outcome},
    provider::{Behavior::*, Provider},
};
use crate::site::Kind;

on_each_back_end!(h20_a_race_keeps_its_winner_when_both_branches_have_records,);

/// Both steps get a record. The function polls the loser first.
async fn close_race(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    // The race begins when the journal has been read.
    provider.step(job, "begin").await?;
    let has_won = Notify::new();
    let mut loser = pin!(job.step("loser", |_| has_won.notified().map(Ok)));
    let winner = job.step("winner", |_| async {
        has_won.notify_one();
        Ok(())
    });
    tokio::select! {
        biased;
        _ = &mut loser => provider.note("loser"),
        _ = winner => {
            provider.note("winner");
            loser.await?;
        }
    }
    wait_for_replay(job).await
}

async fn wait_for_replay(job: &JobCtx) -> JobResult<String> {
    job.wait_for(&Signal::<()>::new("replay"), YEAR).await;
    Ok("done".into())
}

/// Returns the notes of the first run and of its replays.
async fn replay(app: &mut App, script: Script, fault: Option<PlantedFault>) -> Vec<String> {
    let job = app.run_with(script, |worker| fault.into_iter().fold(worker, Worker::plant)).await;
    app.until(&job, Suspended, "signal:replay").await;
    job.signal(&Signal::new("replay"), ()).await.unwrap();
    assert_eq!(outcome(&job).await, "done");
    app.provider.notes()
}

async fn h20_a_race_keeps_its_winner_when_both_branches_have_records(mut app: App) {
    assert_eq!(replay(&mut app, script!(close_race), None).await, ["winner"; 2]);
}

#[tokio::test(start_paused = true)]
async fn h20_a_race_changes_its_winner_if_records_return_at_their_first_poll() {
    assert_eq!(replay(&mut App::paused(), script!(close_race), None).await, ["winner"; 2]);
    let fault = Some(PlantedFault::RecordsReturnAtOnce);
    assert_eq!(replay(&mut App::paused(), script!(close_race), fault).await, ["winner", "loser"]);
}

/// The rival is recorded right after the 200 steps, and has to lose although their branch interrupts itself.
async fn wide_race(job: &JobCtx, provider: &Provider, interruption: impl Future) -> JobResult<String> {
    let step = |name: String| job.step(&name, |_| async { Ok(()) });
    let all = async {
        join_all((0..200).map(|number| step(number.to_string()))).await;
        interruption.await;
    };
    tokio::select! {
        biased;
        () = all => provider.note("all"),
        _ = step("rival".into()) => provider.note("rival"),
    }
    wait_for_replay(job).await
}

async fn wakes_itself(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    let mut polls = 0;
    let interruption = poll_fn(|cx| {
        polls += 1;
        cx.waker().wake_by_ref();
        if polls < 10 { Poll::Pending } else { Poll::Ready(()) }
    });
    wide_race(job, provider, interruption).await
}

async fn spends_budget(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    wide_race(job, provider, stream::iter(0..1_000).for_each(|_| consume_budget())).await
}

async fn yields(job: &JobCtx, provider: &Provider) -> JobResult<String> {
    wide_race(job, provider, stream::iter(0..10).for_each(|_| yield_now())).await
}

#[tokio::test(start_paused = true)]
async fn h20_a_function_that_interrupts_itself_is_not_idle_unless_a_fault_is_planted() {
    let cases: [(Script, _); 3] = [
        (script!(wakes_itself), PlantedFault::IgnoresSelfWake),
        (script!(spends_budget), PlantedFault::IgnoresBudget),
        (script!(yields), PlantedFault::IgnoresBudget),
    ];
    for (script, fault) in cases {
        assert_eq!(replay(&mut App::paused(), script, None).await, ["all"; 2], "without {fault:?}");
        assert_eq!(replay(&mut App::paused(), script, Some(fault)).await[1], "rival", "with {fault:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn h20_a_function_that_interrupts_itself_is_not_idle_on_several_threads() {
    let scripts: [Script; 3] = [script!(wakes_itself), script!(spends_budget), script!(yields)];
    for script in scripts {
        assert_eq!(replay(&mut App::on(Kind::Memory).await, script, None).await, ["all"; 2]);
    }
}

#[tokio::test(start_paused = true)]
async fn h20_the_unrecorded_loser_of_a_race_does_not_start_in_a_replay() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        provider.note(tokio::select! {
            name = provider.step(job, "slow") => name?,
            () = job.sleep("limit", SECOND) => "limit".into(),
        });
        wait_for_replay(job).await
    }
    let mut app = App::paused();
    app.provider.set("slow", Hangs);
    assert_eq!(replay(&mut app, script!(flow), None).await, ["limit"; 2]);
    assert_eq!(app.provider.calls(), ["slow"]);
}

#[tokio::test(start_paused = true)]
async fn h20_a_buffered_stream_keeps_its_width_and_yields_the_same_order_in_a_replay() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let steps = stream::iter(0..40).map(|number| provider.step(job, number)).buffer_unordered(4);
        provider.note(steps.try_collect::<Vec<_>>().await?.join(" "));
        wait_for_replay(job).await
    }
    let mut app = App::paused();
    for number in 0..40 {
        app.provider.set(&number.to_string(), Takes((4 - number % 4) * SECOND));
    }
    let began = Instant::now();
    let orders = replay(&mut app, script!(flow), None).await;
    assert!(orders[0].starts_with("3 2 1 0"), "{orders:?}");
    assert_eq!(orders[0], orders[1]);
    assert_eq!(app.provider.calls().len(), 40);
    assert!((25..30).contains(&began.elapsed().as_secs()), "four steps share 100 s of work");
}

#[tokio::test(start_paused = true)]
async fn h20_pinned_steps_last_through_the_rounds_of_a_select_loop() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let mut deadline = pin!(job.sleep("deadline", 3 * DAY + HOUR));
        let mut approval = pin!(job.wait_for(&GO, YEAR));
        let mut round = 0;
        loop {
            tokio::select! {
                () = &mut deadline => return Ok(format!("expired after {round}")),
                _ = &mut approval => return Ok(format!("approved after {round}")),
                () = job.sleep(&format!("pause {round}"), DAY) => {}
            }
            // No step is polled here, so the job does not suspend.
            sleep(SECOND).await;
            provider.step(job, format!("remind {} {round}", job.id())).await?;
            round += 1;
        }
    }
    for set in [|worker| worker, Worker::suspend_after_each_step] {
        let mut app = App::paused();
        let ignored = app.run_with(script!(flow), set).await;
        let approved = app.enqueue("approved").await;
        sleep(2 * DAY + HOUR).await;
        approved.signal(&GO, 1).await.unwrap();
        assert_eq!(outcome(&approved).await, "approved after 2");
        assert_eq!(outcome(&ignored).await, "expired after 3");
        assert_eq!(app.provider.calls().len(), 5);
    }
}

/// The waits were numbered in the random order of `select!`, so they swapped their records in a replay.
#[tokio::test(start_paused = true)]
async fn h20_two_waits_for_one_signal_keep_their_own_records() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        tokio::select! {
            _ = job.wait_for(&GO, DAY) => provider.note("long"),
            _ = job.wait_for(&GO, HOUR) => provider.note("short"),
        }
        for number in 0..29 {
            job.sleep(&number.to_string(), SECOND).await;
        }
        Ok("done".into())
    }
    let mut app = App::paused();
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "done");
    assert_eq!(app.provider.notes(), ["short"; 30]);
}

#[tokio::test(start_paused = true)]
async fn h20_work_that_keeps_yielding_delays_no_other_step() {
    async fn flow(job: &JobCtx, provider: &Provider) -> JobResult<String> {
        let busy = job.step("busy", |_| stream::repeat(()).for_each(|()| yield_now()).map(Ok));
        tokio::select! {
            _ = busy => unreachable!("the work never ends"),
            name = provider.step(job, "a").and_then(|_| provider.step(job, "b")) => name,
        }
    }
    let mut app = App::on(Kind::Memory).await;
    assert_eq!(outcome(&app.run(script!(flow)).await).await, "b");
}
