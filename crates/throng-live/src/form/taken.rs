//! Gives forms their text back when the event that took them meets an overload (LV11).
//!
//! A handler usually empties its form by `take` before it makes the call that is refused. The form is a field
//! of the application's state, which the view's process cannot reach. So `take` leaves a slot in it.

use std::{
    cell::RefCell,
    sync::{Arc, OnceLock},
};

use super::State;

/// Receives the state that a form had before `take`.
pub(super) type Slot = Arc<OnceLock<Arc<State>>>;

tokio::task_local! {
    static TAKEN: RefCell<TakenForms>;
}

/// The states of the forms that one callback has taken.
#[derive(Default)]
pub(crate) struct TakenForms(Vec<(Slot, Arc<State>)>);

impl TakenForms {
    /// Runs a callback, and collects the forms that it takes.
    pub(crate) fn during<T>(callback: impl Future<Output = T>) -> impl Future<Output = (T, TakenForms)> {
        TAKEN.scope(RefCell::default(), async { (callback.await, TAKEN.with(RefCell::take)) })
    }

    /// Keeps a state until the running callback ends. `None` outside of a callback.
    pub(super) fn remember(state: Arc<State>) -> Option<Slot> {
        let slot = Slot::default();
        TAKEN.try_with(|taken| taken.borrow_mut().0.push((slot.clone(), state))).ok()?;
        Some(slot)
    }

    pub(crate) fn restore(self) {
        for (slot, state) in self.0 {
            slot.get_or_init(|| state);
        }
    }
}
