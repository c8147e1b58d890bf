//! Pending actions: stop, continue, idle timeout and hibernate, applied after a callback.

use std::{
    collections::VecDeque,
    task::{Context, Poll, ready},
    time::Duration,
};

use crate::{exit::Exit, mailbox::Envelope, pid::ProcessId, sync::Mutex, timer::Sleep};

/// The pending actions of a process. Allocated on first use: mostly there are none.
///
/// The mutex is never locked, only accessed through `&mut`: it makes `&Ctx` `Send` whatever the actions hold.
#[derive(Default)]
pub(super) struct PendingActions(Option<Box<Mutex<Actions>>>);

#[derive(Default)]
struct Actions {
    stop: Option<Exit>,
    next_messages: VecDeque<Envelope>,
    idle: Option<IdleTimer>,
    /// Hibernate before the next wait.
    hibernate: bool,
    /// Expires when the server has been idle for long enough to hibernate.
    hibernate_timer: Option<Sleep>,
    final_reply: Option<Box<dyn FnOnce() + Send>>,
    /// The current message has got a reply; noted for debuggers.
    answered: bool,
}

/// An idle timeout, and its message.
struct IdleTimer {
    after: Duration,
    message: fn(ProcessId) -> Envelope,
    /// Set when the server starts to wait.
    alarm: Option<Sleep>,
}

impl PendingActions {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub(super) fn stop(&mut self, reason: Exit) {
        self.get_or_create().stop = Some(reason);
    }

    pub(super) fn handle_first(&mut self, envelope: Envelope) {
        self.get_or_create().next_messages.push_back(envelope);
    }

    pub(super) fn handle_before_all(&mut self, envelope: Envelope) {
        self.get_or_create().next_messages.push_front(envelope);
    }

    pub(super) fn idle_timeout(&mut self, after: Duration, message: fn(ProcessId) -> Envelope) {
        self.get_or_create().idle = Some(IdleTimer { after, message, alarm: None });
    }

    pub(super) fn hibernate(&mut self) {
        self.get_or_create().hibernate = true;
    }

    pub(super) fn reply_after_terminate(&mut self, answer: Box<dyn FnOnce() + Send>) {
        self.get_or_create().final_reply = Some(answer);
    }

    pub(super) fn take_final_reply(&mut self) -> Option<Box<dyn FnOnce() + Send>> {
        self.existing()?.final_reply.take()
    }

    /// Starts to note replies, for a debugger.
    pub(super) fn track_reply(&mut self) {
        self.get_or_create().answered = false;
    }

    pub(super) fn note_reply(&mut self) {
        if let Some(actions) = self.existing() {
            actions.answered = true;
        }
    }

    pub(super) fn has_replied(&mut self) -> bool {
        self.existing().is_some_and(|actions| actions.answered)
    }

    pub(super) fn is_stopping(&mut self) -> bool {
        self.existing().is_some_and(|actions| actions.stop.is_some())
    }

    #[inline]
    pub(super) fn take_stop(&mut self) -> Option<Exit> {
        self.existing()?.stop.take()
    }

    #[inline]
    pub(super) fn has_next_message(&mut self) -> bool {
        self.existing().is_some_and(|actions| !actions.next_messages.is_empty())
    }

    pub(super) fn take_next_message(&mut self) -> Option<Envelope> {
        self.existing()?.next_messages.pop_front()
    }

    /// The idle timeout's message when it is due. Frees what the wait does not need.
    #[inline]
    pub(super) fn poll_idle(&mut self, id: ProcessId, cx: &mut Context<'_>) -> Poll<Envelope> {
        let Some(timer) = self.existing().and_then(|actions| actions.idle.as_mut()) else {
            self.0.take_if(|actions| actions.get_mut().hibernate_timer.is_none());
            return Poll::Pending;
        };
        let is_new = timer.alarm.is_none();
        let alarm = timer.alarm.get_or_insert_with(|| Sleep::after(timer.after));
        ready!(alarm.poll_elapsed(cx));
        if is_new {
            // A zero timeout: other processes run first (P38), and a message that comes in the meantime
            // cancels it (G13).
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let message = timer.message;
        self.0 = None;
        Poll::Ready(message(id))
    }

    /// Ready when the server should hibernate: at once if a callback asked for it, else after the idle time
    /// `after`.
    #[inline]
    pub(super) fn poll_hibernate(&mut self, after: Option<Duration>, cx: &mut Context<'_>) -> Poll<()> {
        if let Some(actions) = self.existing()
            && std::mem::take(&mut actions.hibernate)
        {
            return Poll::Ready(());
        }
        let Some(after) = after else { return Poll::Pending };
        let hibernate_timer = &mut self.get_or_create().hibernate_timer;
        ready!(hibernate_timer.get_or_insert_with(|| Sleep::after(after)).poll_elapsed(cx));
        *hibernate_timer = None;
        Poll::Ready(())
    }

    /// Restarts the idle timers after a system request (G13).
    pub(super) fn restart_timers(&mut self) {
        if let Some(actions) = self.existing() {
            actions.hibernate_timer = None;
            if let Some(idle) = &mut actions.idle {
                idle.alarm = None;
            }
        }
    }

    /// Cancels the idle timers: a message came, and no other action is pending when one is taken from the
    /// mailbox.
    #[inline]
    pub(super) fn cancel_timers(&mut self) {
        // The check saves a call of the destructor for each message.
        if !self.is_empty() {
            self.0 = None;
        }
    }

    #[inline]
    fn existing(&mut self) -> Option<&mut Actions> {
        self.0.as_deref_mut().map(Mutex::get_mut)
    }

    fn get_or_create(&mut self) -> &mut Actions {
        self.0.get_or_insert_default().get_mut()
    }
}
