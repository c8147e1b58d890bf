//! The name and the type of a signal.

use std::{borrow::Cow, fmt, marker::PhantomData};

/// The warning for each value that was acknowledged, and that no wait has returned.
pub(crate) const SIGNAL_NOT_RECEIVED: &str = "a signal was not received";

/// A named value for a job, which a workflow can [wait for](crate::JobCtx::wait_for).
///
/// ```
/// # use throng_jobs::Signal;
/// const APPROVED: Signal<bool> = Signal::new("approved");
/// const COMMENT: Signal<String> = Signal::repeating("comment");
/// ```
pub struct Signal<T> {
    name: Cow<'static, str>,
    pub(crate) repeats: bool,
    value: PhantomData<fn(T) -> T>,
}

impl<T> Signal<T> {
    /// Makes a signal that is set once. Its name is stored, and has to stay the same.
    pub const fn new(name: &'static str) -> Signal<T> {
        Signal { name: Cow::Borrowed(name), repeats: false, value: PhantomData }
    }

    /// Makes a signal that takes any number of values. Waits receive them in order, and each value once.
    pub const fn repeating(name: &'static str) -> Signal<T> {
        Signal { name: Cow::Borrowed(name), repeats: true, value: PhantomData }
    }

    /// As [`new`](Signal::new), for a signal whose name is known only at run time.
    pub fn named(name: impl Into<String>) -> Signal<T> {
        Signal { name: Cow::Owned(name.into()), repeats: false, value: PhantomData }
    }

    /// Its name.
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl<T> Clone for Signal<T> {
    fn clone(&self) -> Signal<T> {
        Signal { name: self.name.clone(), ..*self }
    }
}

impl<T> fmt::Debug for Signal<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Signal").field(&self.name).finish()
    }
}
