//! The keeper of a key: loads its record, starts its process, commits for it, and retries its calls.
//!
//! It is a process of its own, so the changes of earlier handlers are committed after a handler has panicked.
//! It ends when the key has no process and no request, unless the process is permanent. Each key has its own
//! keeper, so a slow `after_commit` callback delays no other key.

mod permits;
mod requests;
mod undo;

use std::{
    convert::Infallible,
    future::pending,
    pin::pin,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use throng_runtime::{__private::warn_limited, Backoff, Exit, ProcessId};
use tokio::time::{Instant, sleep, timeout};

use self::requests::until_closed;
pub(crate) use self::undo::UndoCommit;
use super::{
    DurableError,
    gate::OutputGate,
    memory::MemoryCharge,
    namespace::{Namespace, Started},
    queue::{KeyQueue, Refusal, Standing},
    request::{DeliveryResult, Request, UNDO_NAME},
    tasks::Children,
    trace::step::Step,
};
use crate::{
    format::{Record, StoredState, process_key},
    lease::{Claim, ClaimError},
    store::{Bottleneck, StoreError},
};

/// The requests of a key fail when this many of its processes in a row have ended without finishing one.
const FUTILE_RUNS_MAX: u32 = 3;
/// After this many conflicts in a row, stored messages go back to the deliverer, and a cast is lost. Only a
/// transaction that has another result each time gets so far.
const CONFLICTS_MAX: u32 = 200;
/// The longest pause between the starts of a permanent process. A process that has run this long starts again
/// at once.
const RESTART_PAUSE_MAX: Duration = Duration::from_secs(5);
/// An erasure waits this long for the running handler, and then kills the process.
const ERASURE_WAIT: Duration = Duration::from_secs(30);

pub(crate) struct Keeper {
    namespace: Arc<Namespace>,
    queue: Arc<KeyQueue>,
    /// The running process.
    running: Option<(ProcessId, Arc<OutputGate>)>,
    /// The claim of an exclusive process.
    claim: Option<Box<Claim>>,
    /// The number of processes in a row that have ended with a conflict.
    conflicts: u32,
}

/// How one process of the key has ended.
enum Ending {
    /// It did not start, and a retry would not help.
    Refused(Exit),
    StoreFailed(StoreError),
    /// It did not start, because another process has the claim. The error says where.
    Held(StoreError),
    Exited(Exit),
}

/// Queues a request for a key, and starts its process if none runs.
pub(crate) fn enqueue(
    namespace: &Arc<Namespace>,
    key: &Arc<str>,
    mut request: Request,
) -> Result<(), (Refusal, Request)> {
    let options = namespace.options();
    if !matches!(request, Request::Delivery(_)) && !namespace.has_requests.load(Relaxed) {
        namespace.has_requests.store(true, Relaxed);
    }
    if !namespace.admits(key, &request) {
        namespace.report_refusal(&request, namespace.bottleneck(key, request.class(namespace)));
        return Err((Refusal::Overloaded, request));
    }
    loop {
        let (queue, is_new) = match namespace.directory.find_or_add(key, options.processes_max) {
            Ok(found) => found,
            Err(Refusal::Overloaded) => {
                namespace.report_refusal(&request, Bottleneck::Processes);
                return Err((Refusal::Overloaded, request));
            }
            Err(refusal) => return Err((refusal, request)),
        };
        let pushed = queue.push(request, &options, namespace);
        if is_new {
            Keeper::spawn(namespace.clone(), queue);
        }
        match pushed {
            // The queue was closed after it was found, and has left the directory.
            Err((Refusal::NotRunning, refused)) => request = refused,
            pushed => return pushed,
        }
    }
}

impl Keeper {
    pub(crate) fn spawn(namespace: Arc<Namespace>, queue: Arc<KeyQueue>) {
        let node = namespace.node().clone();
        // Outside of the future, so that its destructor runs even if the process is killed before its first
        // poll.
        let mut keeper = Keeper { namespace, queue, running: None, claim: None, conflicts: 0 };
        node.spawn(async move |ctx| {
            ctx.set_label(keeper.namespace.label(&keeper.queue.key) + " keeper");
            let namespace = keeper.namespace.clone();
            let queue = keeper.queue.clone();
            tokio::select! {
                biased;
                () = until_closed(&namespace, &queue) => {}
                () = keeper.keep() => {}
            }
            // The keeper stays in the directory meanwhile, so that a stop waits for the release.
            if keeper.claim.is_some() {
                keeper.kill_process();
                keeper.release_claim().await;
            }
        });
    }

    async fn keep(&mut self) {
        let mut futile_runs = 0;
        let mut short_runs = 0;
        if let Some(hosts) = self.namespace.hosts.get() {
            self.queue.wait_for(Step::Handover);
            hosts.wait_for_release(&self.namespace, &self.queue.key).await;
        }
        while !self.namespace.directory.remove_if_empty(&self.queue) {
            let began = Instant::now();
            let (ending, has_progress) = self.run().await;
            match &ending {
                // The retries of a conflict count as delay, so contention lowers the concurrency.
                Ending::StoreFailed(StoreError::Conflict) if self.conflicts > 0 => self.queue.reuse_permit(),
                _ => self.queue.release_permit(),
            }
            self.release_claim().await;
            futile_runs =
                if has_progress || matches!(ending, Ending::Refused(_)) { 0 } else { futile_runs + 1 };
            match ending {
                Ending::Exited(_) if futile_runs < FUTILE_RUNS_MAX => {}
                Ending::Exited(reason) => {
                    futile_runs = 0;
                    self.refuse_requests(
                        DurableError::KeepsEnding { reason: reason.to_string().into() }.into(),
                    );
                }
                Ending::Refused(reason) => {
                    self.refuse_requests(reason.clone());
                    if self.queue.is_idle_and_permanent() {
                        let label = self.namespace.label(&self.queue.key);
                        warn_limited(
                            &label,
                            "a permanent durable process failed to start; retrying",
                            &reason,
                        );
                    }
                }
                Ending::StoreFailed(StoreError::Conflict)
                    if self.conflicts > 0 && !self.queue.is_departing() =>
                {
                    Box::pin(self.pause_after_conflict()).await;
                    continue;
                }
                Ending::StoreFailed(error) => {
                    Box::pin(self.wait_for_retry(error, futile_runs)).await;
                    continue;
                }
                Ending::Held(error) => {
                    self.pause_for_store(error, DeliveryResult::Postponed, futile_runs).await;
                    continue;
                }
            }
            if self.queue.is_idle_and_permanent() {
                futile_runs = 0;
                short_runs = if began.elapsed() < RESTART_PAUSE_MAX { short_runs + 1 } else { 0 };
                Box::pin(self.pause_before_restart(short_runs)).await;
            }
        }
    }

    async fn release_claim(&mut self) {
        if let Some(claim) = &mut self.claim {
            Box::pin(claim.release()).await;
        }
        self.claim = None;
    }

    /// Pauses after an error of the store, and until its retry budget allows another attempt (U67).
    async fn wait_for_retry(&self, error: StoreError, futile_runs: u32) {
        let store = self.namespace.store_of(&self.queue.key);
        let failed_at = store.completions();
        for runs in futile_runs.. {
            self.pause_for_store(error.clone(), DeliveryResult::StoreFailed, runs).await;
            if !self.queue.needs_process() || self.queue.is_departing() || store.may_retry(failed_at) {
                return;
            }
        }
    }

    /// Fails the requests that cannot wait for the next attempt, and waits for it.
    async fn pause_for_store(&self, error: StoreError, result: DeliveryResult, futile_runs: u32) {
        // The key's slot may have moved to a shard that this host has given up before.
        if let Some(hosts) = self.namespace.hosts.get() {
            hosts.end_if_unreachable(&self.namespace, &self.queue);
        }
        if self.queue.is_departing() {
            return self.fail_requests(|_| true, &error.into(), DeliveryResult::Postponed);
        }
        let backoff = Backoff::new(Duration::from_millis(10), Duration::from_millis(500));
        let pause = if futile_runs == 0 { Duration::ZERO } else { backoff.delay(futile_runs) };
        let pause = self.namespace.store.jitter().shorten(pause, 0.5);
        self.fail_before_retry(error, Some(result), pause);
        if !self.namespace.directory.remove_if_empty(&self.queue) {
            let _ = Box::pin(timeout(pause, self.namespace.store.leases().gone.notified())).await;
        }
    }

    /// A conflict is no outage: the store is well, and another commit has succeeded (U57).
    async fn pause_after_conflict(&self) {
        let backoff = Backoff::new(Duration::from_millis(1), Duration::from_millis(32));
        let pause = self.namespace.store.jitter().shorten(backoff.delay(self.conflicts), 1.0);
        self.fail_before_retry(StoreError::Conflict, None, pause);
        if self.queue.is_idle_and_permanent() {
            self.queue.release_permit();
        }
        if !self.namespace.directory.remove_if_empty(&self.queue) {
            sleep(pause).await;
        }
    }

    /// Slows the restarts of a permanent process that keeps ending. A request or a stop ends the pause.
    async fn pause_before_restart(&self, short_runs: u32) {
        if short_runs > 0 {
            let pause = Backoff::new(Duration::from_millis(10), RESTART_PAUSE_MAX).delay(short_runs);
            let _ = timeout(pause, self.queue.until(|| (!self.queue.is_idle_and_permanent()).then_some(())))
                .await;
        }
    }

    /// Runs one process to its end. Also returns whether it has finished a request.
    async fn run(&mut self) -> (Ending, bool) {
        self.queue.request_permit(&self.namespace);
        if matches!(self.queue.standing(), Standing::Waiting(_)) {
            Box::pin(self.wait_for_permit()).await;
            if !self.queue.needs_process() {
                return (Ending::Exited(Exit::Normal), true);
            }
        }
        let (gate, (process, ended)) = match Box::pin(self.start()).await {
            Ok(Some(started)) => started,
            Ok(None) => return (Ending::Exited(Exit::Normal), true),
            Err(ending) => return (ending, false),
        };
        self.running = Some((process, gate.clone()));
        if let Some(claim) = &self.claim {
            claim.processes.add_root(process);
        }
        self.queue.attach(process);
        let ((), reason) = tokio::join!(gate.commit_batches(), self.watch(&gate, process, ended));
        self.running = None;
        let (failure, reason, has_started, has_progress) = {
            let mut state = gate.lock();
            let rejection = state.rejection.take().map(|error| Exit::from(*error));
            let failure = state.session.failure().filter(|_| rejection.is_none()).cloned();
            (failure, rejection.unwrap_or(reason), state.has_started, state.has_progress)
        };
        let is_conflict = failure == Some(StoreError::Conflict);
        let earlier_conflicts = if gate.lock().takes_turns { self.conflicts } else { 0 };
        self.conflicts =
            if is_conflict && earlier_conflicts < CONFLICTS_MAX { earlier_conflicts + 1 } else { 0 };
        self.requeue(&gate, &failure.clone().map_or_else(|| reason.clone(), Exit::from));
        let ending = match failure {
            Some(error) => {
                let change = if error == StoreError::Conflict { "conflict" } else { "failed" };
                self.namespace.report_change(&self.queue.key, change);
                Ending::StoreFailed(error)
            }
            None if has_started => {
                if self.queue.is_departing() && self.is_ending(&reason) {
                    self.namespace.report_change(&self.queue.key, "moved");
                }
                Ending::Exited(reason)
            }
            None => Ending::Refused(reason),
        };
        (ending, has_progress)
    }

    /// Returns `None` if no request needs a process.
    async fn start(&mut self) -> Result<Option<(Arc<OutputGate>, Started)>, Ending> {
        if let Some(Request::Call(call)) = self.queue.pop_if(Request::is_for_keeper) {
            match call.payload.name {
                UNDO_NAME => self.answer_undo(call).await?,
                _ => self.namespace.storage.erase(&self.namespace, &self.queue, call).await?,
            }
            return Ok(None);
        }
        if self.namespace.settings.read().is_exclusive {
            self.queue.wait_for(Step::Claim);
            self.claim = Some(Box::new(self.take_claim().await?));
        }
        self.queue.wait_for(Step::Load);
        let loaded = self.namespace.storage.load(&self.namespace, &self.queue).await?;
        let record = loaded.stored.as_ref().map(|(record, _)| record);
        if record.and_then(|record| record.state.as_ref()).is_some_and(StoredState::is_erased) {
            return Err(Ending::Refused(DurableError::Erased.into()));
        }
        self.queue.wait_for(Step::Queue);
        self.skip_unlisted_timers(record);
        if self.queue.detach_if_empty() {
            return Ok(None);
        }
        self.refer_if_newer(record)?;
        let gate = Arc::new(OutputGate::new(
            self.namespace.clone(),
            self.queue.clone(),
            loaded,
            self.claim.as_deref(),
            self.conflicts > 0,
        ));
        gate.lock().memory = Some(MemoryCharge::new(&self.namespace, Arc::downgrade(&gate)));
        let started =
            (self.namespace.server.start)(&self.queue.key, gate.clone()).map_err(Ending::Refused)?;
        Ok(Some((gate, started)))
    }

    async fn take_claim(&self) -> Result<Claim, Ending> {
        let Namespace { store, name, .. } = &*self.namespace;
        Claim::take(store, process_key(name, &self.queue.key)).await.map_err(|error| match error {
            ClaimError::Store(error) => error.into(),
            ClaimError::Held(node) => {
                let advice = match self.namespace.hosts.get() {
                    Some(_) => "this node takes over when that node stops or its lease is revoked",
                    None => "without `distributed`, only that node can send messages to it",
                };
                Ending::Held(StoreError::unavailable(format_args!(
                    "the exclusive process already runs on node {node}, which holds its claim; {advice}"
                )))
            }
        })
    }

    /// Leaves a state that is too new to a host with a higher version (U18). The routes look for one
    /// themselves.
    fn refer_if_newer(&self, record: Option<&Record>) -> Result<(), Ending> {
        let known = self.namespace.server.version_max;
        let stored = record.and_then(|record| record.state.as_ref()).map_or(0, |state| state.version);
        let Some(hosts) = self.namespace.hosts.get() else { return Ok(()) };
        if stored <= known {
            return Ok(());
        }
        if hosts.refer(&self.namespace, &self.queue.key, stored) {
            self.queue.postpone_deliveries();
        }
        Err(Ending::Refused(DurableError::NewerState { stored, known }.into()))
    }

    /// A timer that was cancelled must not run `init`, which could bring a deleted process back.
    fn skip_unlisted_timers(&self, record: Option<&Record>) {
        let is_unlisted = |request: &Request| match request {
            Request::Delivery(delivery) => delivery
                .timer
                .as_ref()
                .is_some_and(|timer| !record.is_some_and(|record| record.lists(timer, delivery.message.id))),
            _ => false,
        };
        while let Some(Request::Delivery(delivery)) = self.queue.pop_if(is_unlisted) {
            delivery.finish(DeliveryResult::Unlisted);
        }
    }

    /// Waits for the end of the process, and asks for it after a failure, at a stop, and when the process is
    /// idle.
    async fn watch(&self, gate: &OutputGate, process: ProcessId, ended: impl Future<Output = Exit>) -> Exit {
        let mut ended = pin!(ended);
        let end = async {
            tokio::select! {
                biased;
                reason = &mut ended => reason,
                reason = self.reason_to_stop(gate, process) => Box::pin(self.stop(process, reason, ended)).await,
            }
        };
        let reason = tokio::select! {
            biased;
            never = self.kill_without_lease(gate, process) => match never {},
            reason = end => reason,
            never = self.watch_permits(gate) => match never {},
        };
        self.queue.detach();
        self.queue.release_unused_permit();
        gate.close(&reason);
        // This does not wait for the last commit, which can hang for longer than the lease.
        if let Some(claim) = &self.claim {
            Box::pin(claim.end_processes(self.namespace.options().shutdown_timeout)).await;
        }
        reason
    }

    async fn kill_without_lease(&self, gate: &OutputGate, process: ProcessId) -> Infallible {
        if let Some(claim) = &self.claim {
            Box::pin(claim.until_lost()).await;
            gate.kill_without_lease(process);
        }
        pending().await
    }

    async fn reason_to_stop(&self, gate: &OutputGate, process: ProcessId) -> Exit {
        let must_stop = self.queue.until(|| {
            if let Some(error) = self.queue.outage() {
                gate.fail(error);
            }
            if gate.try_evict(process) {
                self.namespace.report_eviction(&self.queue.key);
                return Some(Exit::shutdown_with("passivated"));
            }
            match gate.lock().session.failure() {
                // The store has logged the error once, and a conflict is no crash.
                Some(error) => Some(Exit::shutdown_with(error.to_string())),
                None if self.queue.is_undo_next() => Some(Exit::shutdown_with("undone")),
                None if self.queue.is_next_for_keeper() => Some(Exit::shutdown_with("erased")),
                None => (self.queue.is_stopping() && self.queue.detach_if_empty()).then_some(Exit::Shutdown),
            }
        });
        let passivated = async {
            while let Err(rest) = gate.try_passivate(self.namespace.options().passivate_after, process) {
                sleep(rest).await;
            }
            self.namespace.report_change(&self.queue.key, "passivated");
            Exit::shutdown_with("passivated")
        };
        tokio::select! {
            biased;
            reason = must_stop => reason,
            reason = passivated => reason,
        }
    }

    async fn stop(&self, process: ProcessId, reason: Exit, ended: impl Future<Output = Exit>) -> Exit {
        let node = self.namespace.node();
        let mut limit = self.namespace.options().shutdown_timeout;
        if self.queue.is_next_for_keeper() {
            limit = limit.max(ERASURE_WAIT);
        }
        self.queue.detach();
        self.namespace.report_ended_tasks(&self.queue.key, Children::of(node, process).tasks, &reason);
        if timeout(limit, node.stop(process, reason, None)).await.is_err() {
            node.exit(process, Exit::Kill);
        }
        ended.await
    }

    fn kill_process(&mut self) {
        self.queue.detach();
        if let Some((process, gate)) = self.running.take() {
            self.namespace.node().exit(process, Exit::Kill);
            gate.fail(StoreError::unconfirmed("the process was killed"));
            gate.close(&Exit::Killed);
            self.requeue(&gate, &Exit::Killed);
        }
    }
}

impl From<StoreError> for Ending {
    fn from(error: StoreError) -> Ending {
        match error {
            StoreError::Damaged(_) | StoreError::Invalid(_) => Ending::Refused(error.into()),
            error => Ending::StoreFailed(error),
        }
    }
}

impl Drop for Keeper {
    /// Has work only if the keeper was killed, or its host has ended before it.
    fn drop(&mut self) {
        self.namespace.directory.remove(&self.queue);
        self.kill_process();
        self.queue.release_permit();
        self.fail_requests(|_| true, &Exit::Killed, DeliveryResult::Postponed);
    }
}
