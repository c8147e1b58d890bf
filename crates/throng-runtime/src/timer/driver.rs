//! Timer driver: sleeps until the next timer is due and fires it.

use std::{
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, AtomicU64},
    },
    task::Poll,
};

use crate::{
    scheduler::{self, Backend},
    util::wake_flag::WakeFlag,
};

pub(super) struct TimerDriver {
    pub(super) running: AtomicBool,
    /// Tick until which it sleeps. Setting an earlier timer wakes it.
    pub(super) wakes_at: AtomicU64,
    pub(super) wake_flag: WakeFlag,
}

/// Fires timers until the node is dropped.
pub(super) async fn drive(backend: Backend, driver: Arc<TimerDriver>, node: Weak<crate::node::Shared>) {
    loop {
        let next = match node.upgrade() {
            Some(node) => node.timers().fire_due(scheduler::now()),
            None => return,
        };
        let mut slept = next.map(|next| Box::pin(backend.sleep_until(next)));
        std::future::poll_fn(|cx| {
            if driver.wake_flag.poll_woken(cx).is_ready() {
                return Poll::Ready(());
            }
            slept.as_mut().map_or(Poll::Pending, |slept| slept.as_mut().poll(cx))
        })
        .await;
    }
}
