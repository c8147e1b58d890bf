//! The output gate of a durable process: connects its session to the runtime and to the store.
//!
//! The runtime runs the gate in a separate receive loop, so handlers that are written without macros are
//! gated too. Other servers pay only one test of a pointer for each reply.

mod idle;

use std::{
    any::Any,
    sync::{Arc, Weak},
    task::{Context, Poll, Waker},
};

use parking_lot::{Mutex, MutexGuard};
use throng_codec::UnknownFields;
use throng_runtime::{
    __private::{Gate, HeldReply, contain, current_process, gate_of, warn_limited},
    Ctx, Exit, ProcessId,
};
use tokio::{sync::Notify, time::Instant};

use super::{
    DurableError,
    changes::{Changes, CommitOutcome, ComputedWrites},
    hooks::{Extension, Loaded},
    memory::MemoryCharge,
    namespace::Namespace,
    queue::KeyQueue,
    request::CallOutcome,
    session::{ChangedState, FailedTurn, Output, Owner, Rejected, Session, Turn},
};
use crate::{
    event_log::WrittenFeeds,
    lease::{Claim, Lease, ProcessTree},
    store::{Revision, StoreError, Transaction},
};

pub(crate) struct OutputGate {
    pub(crate) namespace: Arc<Namespace>,
    pub(crate) queue: Arc<KeyQueue>,
    /// The fencing token of an exclusive process.
    pub(crate) token: Option<Revision>,
    lease: Weak<Lease>,
    /// An exclusive process, and the processes that end with it.
    processes: Option<Arc<ProcessTree>>,
    pub(crate) extension: Option<Extension>,
    state: Mutex<GateState>,
    /// Wakes the commit loop.
    work: Notify,
}

pub(crate) struct GateState {
    pub(crate) session: Session,
    /// The waker of the process while it waits for commits.
    room: Option<Waker>,
    last_message: Instant,
    /// Whether the process has handled anything but stored messages.
    is_in_use: bool,
    /// Whether `init` has succeeded.
    pub(super) has_started: bool,
    /// Whether a request was finished, with or without success.
    pub(crate) has_progress: bool,
    has_ended: bool,
    /// Whether the last process of the key had a conflict, and this process has not committed since.
    pub(crate) takes_turns: bool,
    /// Why a commit has refused a handler. The store is well then.
    pub(crate) rejection: Option<Box<DurableError>>,
    /// The fields of the stored state that its type lacks.
    pub(crate) unknown_fields: Option<Box<UnknownFields>>,
    /// While timers go before the next request: the next number of the `Durable` when the first did.
    pub(crate) timers_first_since: Option<u64>,
    pub(super) memory: Option<MemoryCharge>,
    /// Whether the memory budget has asked for its passivation since its last message.
    is_evicted: bool,
}

impl OutputGate {
    pub(crate) fn new(
        namespace: Arc<Namespace>,
        queue: Arc<KeyQueue>,
        Loaded { stored, extension }: Loaded,
        claim: Option<&Claim>,
        takes_turns: bool,
    ) -> OutputGate {
        if let Some(pruned_at) = stored.as_ref().and_then(|(record, _)| record.pruned_at) {
            namespace.note_stored_time(pruned_at);
        }
        let owner = {
            let settings = namespace.settings.read();
            Owner {
                name: namespace.name.clone(),
                key: queue.key.clone(),
                incarnation: namespace.incarnation,
                is_distributed: namespace.is_distributed(),
                keep_replies_for: settings.options.keep_replies_for,
                claim: claim.and_then(Claim::condition).map(Box::new),
                fault: settings.fault,
            }
        };
        let state = GateState {
            session: Session::new(owner, stored),
            room: None,
            last_message: Instant::now(),
            is_in_use: false,
            has_started: false,
            has_progress: false,
            has_ended: false,
            takes_turns,
            rejection: None,
            unknown_fields: None,
            timers_first_since: None,
            memory: None,
            is_evicted: false,
        };
        let token = claim.map(|claim| claim.token);
        let lease = claim.map(Claim::lease).unwrap_or_default();
        let processes = claim.map(|claim| claim.processes.clone());
        OutputGate {
            namespace,
            queue,
            token,
            lease,
            processes,
            extension,
            state: Mutex::new(state),
            work: Notify::new(),
        }
    }

    /// The gate of the process that has this context.
    pub(crate) fn of<S>(ctx: &Ctx<S>) -> Result<Arc<OutputGate>, DurableError> {
        let gate: Arc<dyn Any + Send + Sync> = gate_of(ctx).ok_or(DurableError::NotDurable)?.clone();
        gate.downcast().map_err(|_| DurableError::NotDurable)
    }

    /// No user code may run under this lock, also no destructor: it could send a reply.
    pub(crate) fn lock(&self) -> MutexGuard<'_, GateState> {
        self.state.lock()
    }

    /// Commits one batch after the other, until the process has ended or the store has failed.
    pub(super) async fn commit_batches(&self) {
        loop {
            let now = self.namespace.now();
            let (transaction, early, is_over) = {
                let GateState { session, has_ended, .. } = &mut *self.lock();
                if session.fail_if_overdue(|| self.namespace.instant(), || self.namespace.elapsed()) {
                    self.queue.notify();
                }
                (
                    self.checked(session, |session| session.begin_commit(now)),
                    session.take_outputs_early(),
                    *has_ended || session.failure().is_some(),
                )
            };
            release(early);
            match transaction {
                // Boxed, so that an idle process does not keep room for it.
                Some(transaction) => Box::pin(self.commit(transaction)).await,
                None if is_over => return wake(self.lock()),
                None => self.work.notified().await,
            }
        }
    }

    /// Notes an error of the store. The keeper then ends the process.
    pub(crate) fn fail(&self, error: StoreError) {
        let mut state = self.lock();
        state.session.fail(error);
        wake(state);
        self.work.notify_one();
        self.queue.notify();
    }

    /// Notes that the process has ended. The turns that have succeeded are still committed.
    pub(crate) fn close(&self, reason: &Exit) {
        let failed = {
            let mut state = self.lock();
            state.has_ended = true;
            state.memory = None;
            state.session.end(reason)
        };
        abandon_turn(failed, reason);
        self.work.notify_one();
    }

    /// Takes the reply to a call by key.
    pub(crate) fn reply(&self, number: u64, outcome: CallOutcome) {
        let now = self.namespace.latest_time();
        let mut state = self.lock();
        state.session.reply(number, outcome, now);
        self.notify_if_batch(state);
    }

    /// Adds a request to the running turn, which fails if the request does.
    pub(crate) fn in_turn<T: Default>(
        &self,
        request: impl FnOnce(&OutputGate) -> Result<T, DurableError>,
    ) -> T {
        if self.lock().session.turn.is_none() {
            let label = self.namespace.label(&self.queue.key);
            warn_limited(
                &self.namespace.name,
                "ignoring a `DurableCtx` operation in `terminate`: changes made there are not saved",
                &label,
            );
            return T::default();
        }
        request(self).unwrap_or_else(|error| {
            self.fail_turn(error);
            T::default()
        })
    }

    /// Adds changes to the running turn, which fails if they exceed its limit.
    pub(crate) fn join(&self, changes: Changes) {
        let mut state = self.lock();
        let has_ended = state.session.exit_reason().is_some();
        let Some(turn) = state.session.turn.as_mut().filter(|_| !has_ended) else {
            drop(state);
            return contain("dropping an `after_commit` callback", || drop(changes));
        };
        if let Err(error) = turn.join(changes) {
            turn.failure.get_or_insert(error);
        }
    }

    /// Waits until all turns before the running turn are committed, or the store has failed.
    pub(crate) fn poll_committed(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.poll_session(cx, Session::is_committed)
    }

    /// A stop would let it finish its handler and run `terminate`, while another node may start it.
    pub(super) fn kill_without_lease(&self, process: ProcessId) {
        self.fail(StoreError::unavailable("the lease of the exclusive process's node has expired"));
        if let Some(processes) = &self.processes {
            processes.kill();
        }
        self.namespace.node().exit(process, Exit::Kill);
    }

    /// Makes the running handler fail when it returns.
    pub(crate) fn fail_turn(&self, error: DurableError) {
        if let Some(turn) = &mut self.lock().session.turn {
            turn.failure.get_or_insert(error);
        }
    }

    /// Removes all changes from the running turn, whose handler has replied with `Err`.
    pub(crate) fn undo_turn(&self, has_changes: bool) {
        let outputs = self.lock().session.undo_turn(has_changes);
        if !outputs.is_empty() {
            abandon(outputs, &Exit::other("the handler that sent this deferred reply has returned `Err`"));
        }
    }

    /// Ends a turn that has succeeded. `changed` is its state, if that has changed.
    pub(crate) fn finish_turn(&self, changed: Option<ChangedState>) {
        let now = self.namespace.latest_time();
        let mut state = self.lock();
        if state.session.turn.as_ref().is_some_and(|turn| turn.is_message && !turn.is_migration) {
            state.last_message = Instant::now();
            state.is_evicted = false;
            state.is_in_use |= state.session.message_id().is_none();
        }
        state.has_started |= state.rejection.is_none();
        state.session.end_turn(changed, now);
        if !state.session.has_batch()
            && state.session.failure().is_none()
            && let Some(permit) = self.queue.take_used_permit()
        {
            permit.finish();
        }
        let state_bytes = state.session.encoded_state.as_ref().map_or(0, |encoded| encoded.len());
        let evictor = state.memory.as_mut().and_then(|memory| memory.resize(state_bytes));
        self.notify_if_batch(state);
        if let Some(evictor) = evictor {
            evictor.spawn(self.namespace.node());
        }
    }

    /// Commits the transaction of the batch in flight. Returns the revisions of that transaction's writes.
    pub(crate) async fn commit_with(
        &self,
        mut transaction: Transaction,
        computed: &[Arc<dyn ComputedWrites>],
    ) -> Result<Vec<Revision>, StoreError> {
        let own_writes = transaction.writes.len();
        let conditions = self.lock().session.conditions_of_fallbacks();
        if !conditions.is_empty() {
            let mut guarded = transaction.clone();
            guarded.conditions.extend(conditions);
            match Box::pin(self.send(guarded, computed)).await {
                // A condition is invalid if its key has moved to another shard.
                Err(StoreError::Conflict | StoreError::Invalid(_) | StoreError::TooLarge { .. }) => {}
                result => return result,
            }
            self.check_in_flight_is_timely()?;
        }
        let fallbacks = self.lock().session.use_fallbacks();
        transaction.writes.extend(fallbacks);
        let mut revisions = self.send(transaction, computed).await?;
        revisions.truncate(own_writes);
        Ok(revisions)
    }

    async fn send(
        &self,
        transaction: Transaction,
        computed: &[Arc<dyn ComputedWrites>],
    ) -> Result<Vec<Revision>, StoreError> {
        let store = &self.namespace.store;
        let written = self.namespace.notices.before_commit(&transaction);
        let result = match computed.split_last() {
            Some((last, earlier)) => {
                let commit = |transaction| last.commit(earlier, store, transaction);
                Box::pin(store.commit_at_home(transaction, commit)).await
            }
            None => store.commit_in_turn(transaction).await,
        };
        self.namespace.notices.after_commit(written, &result);
        result
    }

    /// Fails if the batch in flight must not be sent again, because one of its calls timed out long ago.
    pub(crate) fn check_in_flight_is_timely(&self) -> Result<(), StoreError> {
        self.lock().session.check_in_flight(self.namespace.instant(), self.namespace.elapsed())
    }

    async fn commit(&self, transaction: Transaction) {
        let (computed, derived) = {
            let session = &self.lock().session;
            (session.computed_in_flight(), session.derived_in_flight())
        };
        let mut permit = self.queue.take_used_permit();
        if let Some(permit) = &mut permit {
            permit.end_handler();
        }
        let feeds = WrittenFeeds::of(&transaction);
        let offer =
            self.namespace.hosts.get().and_then(|hosts| hosts.offer_of(&self.namespace, &transaction));
        let committed = match derived {
            Some(derived) => derived.commit(self, transaction, &computed).await,
            None => self.commit_with(transaction, &computed).await.map(CommitOutcome::Applied),
        };
        // The outputs keep the last references, and contain a panic of their destructors.
        drop(computed);
        match committed {
            Ok(CommitOutcome::Applied(revisions)) => {
                if let Some(permit) = permit {
                    permit.class().note_commit();
                    permit.finish();
                }
                if let Some(offer) = offer {
                    offer();
                }
                self.finish_commit(&revisions);
                feeds.announce(&self.namespace.store, &revisions);
            }
            Ok(CommitOutcome::Rejected(error)) => self.reject(error),
            Err(error) => {
                if let Some(permit) = permit {
                    self.queue.return_permit(permit);
                }
                self.fail(error);
            }
        }
    }

    /// Fails the handler of the batch in flight. The keeper then ends the process.
    fn reject(&self, error: DurableError) {
        let mut state = self.lock();
        let Rejected { turn, is_init } = state.session.reject_in_flight(&error);
        state.has_started = !is_init;
        state.has_progress = true;
        state.rejection = Some(Box::new(error.clone()));
        wake(state);
        self.queue.notify();
        abandon_turn(turn, &error.into());
    }

    /// Runs a step of the session. A failed assertion stops the store, and releases no output (U63).
    fn checked<T: Default>(&self, session: &mut Session, step: impl FnOnce(&mut Session) -> T) -> T {
        self.namespace.store.stop_on_panic(|| step(session)).unwrap_or_else(|error| {
            session.fail(error);
            self.queue.notify();
            T::default()
        })
    }

    fn poll_session(&self, cx: &mut Context<'_>, is_ready: fn(&Session) -> bool) -> Poll<()> {
        let mut state = self.lock();
        if is_ready(&state.session) {
            return Poll::Ready(());
        }
        state.room = Some(cx.waker().clone());
        Poll::Pending
    }

    fn finish_commit(&self, revisions: &[Revision]) {
        let mut state = self.lock();
        let outputs = self.checked(&mut state.session, |session| session.finish_commit(revisions));
        state.has_progress |= outputs.iter().any(Output::finishes_request);
        state.takes_turns &= outputs.is_empty();
        wake(state);
        release(outputs);
    }

    fn notify_if_batch(&self, state: MutexGuard<'_, GateState>) {
        let has_batch = state.session.has_batch();
        drop(state);
        if has_batch {
            self.work.notify_one();
        }
    }
}

impl Gate for OutputGate {
    fn begin_turn(&self, is_message: bool) {
        self.lock().session.turn = Some(Turn::new(is_message));
        // `init` may start children, and end, before the keeper learns the id of the process.
        if !is_message
            && let Some(processes) = &self.processes
            && let Some(process) = current_process()
        {
            processes.add_root(process);
        }
        // After a freeze, the process may run before its keeper does.
        if self.lease.upgrade().is_some_and(|lease| !lease.is_valid())
            && let Some(process) = current_process()
        {
            self.kill_without_lease(process);
        }
    }

    fn hold(&self, reply: HeldReply) {
        let output = Output::DirectReply(reply);
        let mut state = self.lock();
        if let Some(reason) = state.session.exit_reason().cloned() {
            drop(state);
            return abandon(vec![output], &reason);
        }
        state.session.hold(output);
        self.notify_if_batch(state);
    }

    fn abort_turn(&self, reason: &Exit) {
        let mut state = self.lock();
        let failed = state.session.end(reason);
        state.has_progress |= failed.call.is_some() || failed.outputs.iter().any(Output::finishes_request);
        drop(state);
        abandon_turn(failed, reason);
    }

    fn poll_room(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.poll_session(cx, Session::has_room)
    }
}

fn wake(mut state: MutexGuard<'_, GateState>) {
    let waker = state.room.take();
    drop(state);
    if let Some(waker) = waker {
        waker.wake();
    }
}

fn release(outputs: Vec<Output>) {
    for output in outputs {
        contain("an `after_commit` callback", || output.release());
    }
}

fn abandon_turn(FailedTurn { call, outputs }: FailedTurn, reason: &Exit) {
    abandon(outputs, reason);
    if let Some(call) = call {
        contain("failing the call of a durable process", || call.fail(reason));
    }
}

pub(super) fn abandon(outputs: Vec<Output>, reason: &Exit) {
    for output in outputs {
        contain("dropping an unsent reply or `after_commit` callback", || output.abandon(reason));
    }
}
