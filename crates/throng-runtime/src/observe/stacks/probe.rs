//! Finds the `.await`s at which a process waits.
//!
//! A waiting process has no stack, but it has one while it is polled. A signal asks it for a probe. When it
//! next waits, the scheduler polls it once more, with a waker that captures a backtrace when it is cloned.
//! Each future that stays pending has to keep that new waker, so there is a backtrace for each.
//!
//! For the process this is a spurious wake-up, which any future has to bear.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    mem,
    sync::mpsc::{self, Receiver, Sender},
    task::{Context, Poll, Waker},
};

use super::raw;
use crate::{
    address::Target,
    mailbox::{self, Kind, Queue},
    observe::introspect::ProcessStatus,
    pid::ProcessId,
    process::signal::Signal,
    process_table::{self, Slot},
    scheduler::{
        activity::{self, MessageName},
        current,
    },
};

/// Only the oldest messages of a longer mailbox are counted, which takes about a millisecond.
const COUNTED_MAX: usize = 10_000;
/// A probe captures this number of backtraces and of callees, which takes a few milliseconds.
const CAPTURES_MAX: usize = 200;

thread_local! {
    /// Whether `REQUESTS` has any. Each poll reads it, so it needs no initialisation.
    static IS_REQUESTED: Cell<bool> = const { Cell::new(false) };
    /// The requests that processes have received in this poll.
    static REQUESTS: RefCell<Vec<(ProcessId, ProbeRequest)>> = const { RefCell::new(Vec::new()) };
    /// It is set during the poll of a probe.
    static CAPTURES: RefCell<Option<Captures>> = const { RefCell::new(None) };
}

/// Where a process sends its answers.
#[derive(Debug)]
pub(crate) struct ProbeRequest(Sender<Answer>);

/// A process answers with both, in this order.
pub(super) enum Answer {
    /// The number of waiting messages of each type.
    Messages(BTreeMap<&'static str, usize>),
    Waits(Waits),
}

#[derive(Clone)]
pub(super) struct Waits {
    pub(super) status: ProcessStatus,
    pub(super) message: Option<MessageName>,
    pub(super) captures: Captures,
}

#[derive(Clone, Default)]
pub(super) struct Captures {
    pub(super) backtraces: Vec<Vec<usize>>,
    pub(super) callees: Vec<Callee>,
    has_woken_executor: bool,
}

/// The receiver of a call that is awaited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Callee {
    /// The receiver as it was addressed.
    pub target: Target,
    /// The process that has the message. A call by key, or to another node, has none.
    pub process: Option<ProcessId>,
}

/// Asks a process for a probe. `None` if it has ended, or takes no signals.
pub(super) fn request(process: ProcessId) -> Option<Receiver<Answer>> {
    let (sender, answers) = mpsc::channel();
    mailbox::send_signal(process, Signal::Probe(ProbeRequest(sender))).then_some(answers)
}

impl ProbeRequest {
    /// Is called by the process, whose queue has all messages that came before the request.
    #[cold]
    pub(crate) fn accept(self, slot: &Slot, queue: &mut Queue) {
        let process = slot.id();
        let is_awaited = self.0.send(Answer::Messages(count_messages(slot, queue))).is_ok();
        // A raw process may have moved its mailbox elsewhere.
        if is_awaited && current::id() == Some(process) {
            REQUESTS.with_borrow_mut(|requests| requests.push((process, self)));
            IS_REQUESTED.set(true);
        }
    }
}

fn count_messages(slot: &Slot, queue: &mut Queue) -> BTreeMap<&'static str, usize> {
    let mut names = Vec::new();
    let mut counted = Queue::new();
    for _ in 0..COUNTED_MAX {
        let Some(envelope) = queue.pop_front() else { break };
        if envelope.kind() == Kind::Message {
            names.push(envelope.name());
        }
        counted.push_back(envelope);
    }
    counted.append(mem::replace(queue, Queue::new()));
    *queue = counted;
    if let Some(mut attachments) = slot.attachments(slot.id())
        && let Some(bounded) = attachments.existing().and_then(|attachments| attachments.bounded.as_ref())
    {
        names.extend(bounded.message_names().take(COUNTED_MAX));
    }
    let mut counts = BTreeMap::new();
    for name in names {
        *counts.entry(name()).or_default() += 1;
    }
    counts
}

/// Whether the poll that has just returned has received a request.
#[inline]
pub(crate) fn is_requested() -> bool {
    IS_REQUESTED.get()
}

/// Answers the requests of the current process, which waits. `poll` polls it again.
#[cold]
#[inline(never)]
pub(crate) fn answer(waker: &Waker, poll: &mut dyn FnMut(&mut Context<'_>) -> Poll<()>) -> Poll<()> {
    let Some(process) = current::id() else { return Poll::Pending };
    let slot = process_table::slot(process);
    let mut captures = Captures::default();
    let mut polled = Poll::Pending;
    // Between its messages, a server has no code that waits.
    let has_code = slot.is_awaiting() || !slot.is_server();
    if has_code && REQUESTS.with_borrow(|requests| requests.iter().any(|(asked, _)| *asked == process)) {
        let _capturing = Capturing::begin();
        polled = raw::with_probe(waker, capture, poll);
        captures = CAPTURES.take().unwrap_or_default();
    }
    IS_REQUESTED.set(false);
    let requests = REQUESTS.take();
    if polled.is_ready() {
        return polled;
    }
    let waits = if slot.is_awaiting() {
        Waits { status: ProcessStatus::Awaiting, message: activity::current_message(), captures }
    } else if slot.is_server() {
        let status = if slot.mailbox.is_parked() { ProcessStatus::Waiting } else { ProcessStatus::Runnable };
        Waits { status, message: None, captures: Captures::default() }
    } else {
        Waits { status: ProcessStatus::Waiting, message: None, captures }
    };
    // The other requests are those of processes that have ended in the poll that received them.
    for (_, request) in requests.into_iter().filter(|(asked, _)| *asked == process) {
        // An error means that the reader has given up.
        drop(request.0.send(Answer::Waits(waits.clone())));
    }
    Poll::Pending
}

/// Ends the captures of this thread when it is dropped, also by a panic.
struct Capturing;

impl Capturing {
    fn begin() -> Capturing {
        CAPTURES.set(Some(Captures::default()));
        Capturing
    }
}

impl Drop for Capturing {
    fn drop(&mut self) {
        CAPTURES.set(None);
    }
}

fn capture() {
    with_captures(|captures| {
        if captures.backtraces.len() < CAPTURES_MAX {
            captures.backtraces.push(raw::return_addresses());
        }
    });
}

/// Notes a call whose reply is pending, if `waker` is a probe.
#[inline]
pub(crate) fn note_call(waker: &Waker, target: &Target, process: Option<ProcessId>) {
    if raw::is_probe(waker) {
        note_callee(target, process);
    }
}

#[cold]
#[inline(never)]
fn note_callee(target: &Target, process: Option<ProcessId>) {
    let callee = Callee { target: target.clone(), process };
    with_captures(|captures| {
        if captures.callees.len() < CAPTURES_MAX && !captures.callees.contains(&callee) {
            captures.callees.push(callee);
        }
    });
}

/// True once in the poll of a probe. An executor within a process then polls its future again.
pub(crate) fn take_wake_up(waker: &Waker) -> bool {
    let is_first = |captures: &mut Captures| !mem::replace(&mut captures.has_woken_executor, true);
    raw::is_probe(waker) && with_captures(is_first) == Some(true)
}

/// Calls `poll` with an executor's own waker, through a probe if the process is being probed.
pub(crate) fn poll_nested<R>(waker: &Waker, poll: impl FnOnce(&mut Context<'_>) -> R) -> R {
    if is_requested() && with_captures(|_| ()).is_some() {
        raw::with_probe(waker, capture, poll)
    } else {
        poll(&mut Context::from_waker(waker))
    }
}

/// `None` outside of a probe's poll, as on a thread to which the waker was lent.
fn with_captures<R>(change: impl FnOnce(&mut Captures) -> R) -> Option<R> {
    CAPTURES.try_with(|captures| captures.borrow_mut().as_mut().map(change)).ok().flatten()
}
