//! Polls the function of a job, and carries out the decisions about its steps.

use std::{
    future::{pending, poll_fn},
    mem,
    pin::{Pin, pin},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    task::{Context, Poll, Wake, Waker},
    time::Duration,
};

use futures_util::{FutureExt, future::BoxFuture, task::AtomicWaker};
use throng_durable::__private::Blob;
use throng_runtime::__private::{planted, poll_nested, until_probed, warn_limited, warn_of_earlier_default};
use tokio::{
    task::yield_now,
    time::{Instant, sleep},
};

use super::{
    JobCtx, cache,
    inbound::Inbound,
    journal::Journal,
    linger::Linger,
    loading::{read_journal, read_received},
    storage::Batch,
    turns::{Decision, Moment},
};
use crate::{
    format::{AT_ONCE, Footprint, Outcome, Timestamp},
    limits::cut_error,
};

/// How long a replay waits for a branch that awaits something other than a step to reach its next record.
const BRANCH_TIMEOUT: Duration = Duration::from_secs(10);

type Function<'a> = Pin<&'a mut (dyn Future<Output = Outcome> + Send + 'a)>;

struct Driver<'a> {
    ctx: &'a JobCtx,
    woken: Arc<Woken>,
    /// The one read or commit that runs.
    operation: Option<BoxFuture<'a, Done>>,
    /// Whether a signal or a reply may be unread. The job can still suspend, since the dispatcher resumes it.
    has_notice: bool,
    signals_read_at: Timestamp,
    /// Since when the function has awaited no step.
    between_since: Option<Instant>,
    /// Since when the replay has waited for a record to be reached.
    diverged_since: Option<Instant>,
    linger: Linger,
}

/// The result of a read or a commit. `None` means that the attempt has lost its assignment.
enum Done {
    Journal(Option<Box<Journal>>),
    Received(Box<Inbound>, Timestamp),
    Committed(Option<Vec<(u64, String)>>),
}

/// The waker of the function. It tells a function that is idle from a function that yields.
#[derive(Default)]
struct Woken {
    is_set: AtomicBool,
    driver: AtomicWaker,
}

pub(crate) async fn drive(ctx: &JobCtx, function: Function<'_>) -> Outcome {
    let mut driver = Driver {
        ctx,
        woken: Arc::default(),
        operation: None,
        has_notice: false,
        signals_read_at: Timestamp(0),
        between_since: Some(Instant::now()),
        diverged_since: None,
        linger: Linger::default(),
    };
    let outcome = driver.run(function).await;
    let ignored = ctx.turns.lock().ignored_record();
    if let Some(problem) = ignored
        && (outcome.is_final() || !driver.has_other_branches())
    {
        let job = &ctx.attempt.job;
        let difference = format!("a changed workflow {:?}", job.name);
        let detail = format_args!("the new defaults would block {job}: {problem}");
        warn_of_earlier_default(ctx.attempt.session.store.node(), &difference, &detail);
    }
    if let Outcome::Failed { retry_at: None, step: Some(_), .. } = outcome {
        ctx.turns.lock().withdraw_unseen_errors();
    }
    if let Some(size) = ctx.turns.lock().journal.size_warning() {
        let job = &ctx.attempt.job;
        warn_limited(&job.name, "a workflow is approaching its limits", &format_args!("{job}: {size}"));
    }
    if !driver.flush().await {
        return Outcome::Returned;
    }
    if outcome.is_final() {
        ctx.settle_signals(&outcome);
    }
    if let Outcome::Suspended { .. } = outcome {
        cache::keep(&ctx.attempt, mem::take(&mut ctx.turns.lock().journal));
    }
    outcome
}

impl Driver<'_> {
    async fn run(&mut self, mut function: Function<'_>) -> Outcome {
        loop {
            if let Some(outcome) = self.poll_until_idle(&mut function).await {
                return self.check_end(outcome).await;
            }
            let decision = self.decide();
            let decision = self.delay_suspension(decision);
            self.start_operation(&decision);
            if decision != Decision::Between {
                self.between_since = None;
            }
            if !matches!(decision, Decision::Diverged(_) | Decision::Ahead) {
                self.diverged_since = None;
            }
            let limit = self.ctx.policy.timeout;
            let pause = match decision {
                Decision::Poll => {
                    yield_now().await;
                    continue;
                }
                Decision::Suspend { until, waits } => return self.suspended(until, waits),
                Decision::ContinueAsNew => return Outcome::Succeeded(Blob::default()),
                Decision::Block(problem) => return Outcome::Blocked(cut_error(problem)),
                Decision::Diverged(problem) => match self.time_for_other_branches() {
                    Duration::ZERO => return Outcome::Blocked(cut_error(problem)),
                    time => time,
                },
                Decision::Ahead => match self.time_for_other_branches() {
                    Duration::ZERO => {
                        self.ctx.turns.lock().unreached.may_run_ahead = true;
                        continue;
                    }
                    time => time,
                },
                Decision::Between if self.time_left().is_zero() => return self.timed_out(),
                Decision::Between => self.time_left(),
                Decision::Wait(due) => due.since(self.ctx.attempt.now()).min(limit),
                Decision::ReadJournal | Decision::ReadSignals => limit,
            };
            if !self.wait(pause).await {
                return Outcome::Returned;
            }
        }
    }

    /// Blocks a job that would end before it has reached its records, as after a deploy that adds a check.
    async fn check_end(&mut self, outcome: Outcome) -> Outcome {
        let attempt = &*self.ctx.attempt;
        if !outcome.is_final() || attempt.record.footprint == Footprint::Nothing {
            return outcome;
        }
        let needs_journal = {
            let turns = self.ctx.turns.lock();
            !turns.is_loaded && turns.unreached.is_enforced
        };
        if needs_journal {
            let read =
                self.operation.take().unwrap_or_else(|| read_journal(attempt).map(Done::Journal).boxed());
            let done = read.await;
            if !self.accept(done) {
                return Outcome::Returned;
            }
        }
        let problem = self.ctx.turns.lock().skipped_record();
        problem.map_or(outcome, |problem| Outcome::Blocked(cut_error(problem)))
    }

    /// Polls the function until it returns or times out, or until it is idle, which gives `None`. The work of
    /// steps is polled only in the first pass, so that work which keeps yielding delays no other step.
    async fn poll_until_idle(&mut self, function: &mut Function<'_>) -> Option<Outcome> {
        let waker = Waker::from(self.woken.clone());
        loop {
            self.woken.is_set.store(false, SeqCst);
            if let Poll::Ready(outcome) = poll_nested(&waker, |cx| function.as_mut().poll(cx)) {
                return Some(outcome);
            }
            if !self.has_yielded().await {
                self.ctx.resume_work();
                return None;
            }
            if self.time_left().is_zero() {
                return Some(self.timed_out());
            }
            self.ctx.hold_work();
            yield_now().await;
        }
    }

    /// Whether the function, which was just polled, is already woken again and therefore not idle.
    async fn has_yielded(&mut self) -> bool {
        let fault = self.ctx.attempt.session.fault;
        if self.woken.is_set.load(SeqCst) {
            return !planted!(fault, IgnoresSelfWake);
        }
        if !self.ctx.turns.lock().has_open_steps() || planted!(fault, IgnoresBudget) {
            return false;
        }
        until_deferred_wakes().await;
        self.woken.is_set.load(SeqCst)
    }

    fn decide(&mut self) -> Decision {
        let attempt = &self.ctx.attempt;
        let moment = Moment {
            now: attempt.now(),
            instant: Instant::now(),
            signals_read_at: self.signals_read_at,
            uses_store: self.operation.is_some(),
            is_stopping: attempt.session.is_stopping(),
            replays_each_step: attempt.session.suspends_after_each_step,
        };
        let mut turns = self.ctx.turns.lock();
        let decision = turns.decide(moment);
        let woken = mem::take(&mut turns.woken);
        let is_probe = turns.has_probed;
        drop(turns);
        for waker in woken {
            waker.wake();
        }
        if is_probe {
            // Only the futures that are still awaited take the new waker.
            self.woken = Arc::default();
        }
        decision
    }

    /// Turns a suspension into a wait while a long workflow lingers.
    fn delay_suspension(&mut self, decision: Decision) -> Decision {
        let attempt = &self.ctx.attempt;
        let Decision::Suspend { until, .. } = decision else { return decision };
        if !attempt.may_linger || until == AT_ONCE || attempt.session.is_stopping() {
            return decision;
        }
        let turns = self.ctx.turns.lock();
        let time = self.linger.time_left(turns.journal.committed_number, Instant::now());
        let end = attempt.now().plus(time);
        if time.is_zero() || (until > end && turns.awaits_only_sleeps()) {
            return decision;
        }
        Decision::Wait(until.min(end))
    }

    fn start_operation(&mut self, decision: &Decision) {
        // The steps that get a turn may join the next commit.
        if self.operation.is_some() || *decision == Decision::Poll || self.start_commit() {
            return;
        }
        let attempt = &*self.ctx.attempt;
        match decision {
            Decision::ReadJournal => self.operation = Some(read_journal(attempt).map(Done::Journal).boxed()),
            Decision::Wait(_) if !self.has_notice => {}
            Decision::ReadSignals | Decision::Wait(_) => {
                self.has_notice = false;
                let began = attempt.now();
                let turns = self.ctx.turns.lock();
                let after = turns.journal.received.last_arrival;
                self.operation = Some(
                    read_received(attempt, after, turns.empty_backlogs())
                        .map(move |read| Done::Received(Box::new(read), began))
                        .boxed(),
                );
            }
            _ => {}
        }
    }

    /// Starts a commit of unsaved steps. Returns `false` if all steps are saved.
    fn start_commit(&mut self) -> bool {
        let attempt = &*self.ctx.attempt;
        let batch = Batch::take(attempt, &mut self.ctx.turns.lock().journal);
        self.operation = batch.map(|batch| batch.commit(attempt).map(Done::Committed).boxed());
        self.operation.is_some()
    }

    /// Waits for any event. Returns whether the attempt still has its assignment.
    async fn wait(&mut self, pause: Duration) -> bool {
        let operation = async {
            match &mut self.operation {
                Some(operation) => operation.await,
                None => pending().await,
            }
        };
        tokio::select! {
            biased;
            done = operation => return self.accept(done),
            () = self.ctx.attempt.notice.notified() => self.has_notice = true,
            () = self.woken.until_set() => {}
            () = until_probed() => {}
            () = sleep(pause) => {}
        }
        true
    }

    /// Applies the result of an operation. Returns whether the attempt still has its assignment.
    fn accept(&mut self, done: Done) -> bool {
        self.operation = None;
        let mut turns = self.ctx.turns.lock();
        match done {
            Done::Journal(Some(journal)) => turns.load(*journal),
            Done::Received(received, began) => {
                turns.journal.received.merge(*received);
                self.signals_read_at = began;
            }
            Done::Committed(Some(completed)) => turns.committed(completed),
            Done::Journal(None) | Done::Committed(None) => {
                turns.journal.unsaved.clear();
                return false;
            }
        }
        true
    }

    /// Commits all unsaved steps, so that they do not run again. Returns `false` if the assignment is lost.
    async fn flush(&mut self) -> bool {
        while self.operation.is_some() || self.start_commit() {
            let done = self.operation.take().expect("an operation runs").await;
            if !self.accept(done) {
                return false;
            }
        }
        true
    }

    /// The time until the code between two steps times out (H21). Starts that timer if it is not running.
    fn time_left(&mut self) -> Duration {
        self.ctx.policy.timeout.saturating_sub(self.between_since.get_or_insert_with(Instant::now).elapsed())
    }

    /// Whether the function awaits something other than steps: then that holds its waker too.
    fn has_other_branches(&self) -> bool {
        let of_steps = self.ctx.turns.lock().clones_of(&Waker::from(self.woken.clone()));
        Arc::strong_count(&self.woken) > 1 + of_steps || self.woken.is_set.load(SeqCst)
    }

    /// How much longer the function may take to reach a record.
    fn time_for_other_branches(&mut self) -> Duration {
        if !self.has_other_branches() {
            return Duration::ZERO;
        }
        BRANCH_TIMEOUT.saturating_sub(self.diverged_since.get_or_insert_with(Instant::now).elapsed())
    }

    fn suspended(&self, until: Timestamp, waits: Vec<String>) -> Outcome {
        let awaited_children = self.ctx.turns.lock().awaited_children();
        self.ctx.attempt.findings.lock().awaited_children = awaited_children;
        if until != AT_ONCE && self.awaits_other_future() {
            let job = &self.ctx.attempt.job;
            let detail = format_args!(
                "{job} waits for {waits:?}; use `job.sleep` in place of tokio's `sleep` or `timeout`, and put \
                 other work into a step"
            );
            warn_limited(&job.name, "a suspension drops a future that is no step", &detail);
        }
        Outcome::Suspended { until, waits }
    }

    /// Whether the function certainly awaits a future that is no step. A combinator that has wakers of its
    /// own, such as `FuturesUnordered`, hides that.
    fn awaits_other_future(&self) -> bool {
        let turns = self.ctx.turns.lock();
        let direct_steps = turns.clones_of(&Waker::from(self.woken.clone()));
        direct_steps == turns.awaited_steps() && Arc::strong_count(&self.woken) > 1 + direct_steps
    }

    fn timed_out(&self) -> Outcome {
        self.ctx.attempt.failure(&self.ctx.policy.timed_out(), None)
    }
}

impl Woken {
    async fn until_set(&self) {
        poll_fn(|cx| {
            self.driver.register(cx.waker());
            if self.is_set.load(SeqCst) { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.is_set.store(true, SeqCst);
        self.driver.wake();
    }
}

/// Waits until tokio has delivered the wakes that it defers, after `yield_now` or when a future has spent its
/// budget. The function defers a wake of its own, which tokio delivers together with the others.
async fn until_deferred_wakes() {
    let marker = Arc::<Woken>::default();
    let _ = pin!(yield_now()).poll(&mut Context::from_waker(&Waker::from(marker.clone())));
    marker.until_set().await;
}
