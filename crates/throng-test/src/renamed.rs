//! Old names of public items, which programs written against 0.1.0 use.

use std::fmt::Debug;

use throng_runtime::Message;

use crate::Probe;
#[cfg(feature = "channels")]
use crate::{TestChannel, Value};

impl Probe {
    /// The old name of [`refute`](Probe::refute).
    ///
    /// # Cancel safety
    ///
    /// As [`refute`](Probe::refute).
    #[deprecated(note = "renamed to `refute`")]
    #[track_caller]
    pub fn refuse<M: Message + Debug>(&mut self, unwanted: impl Fn(&M) -> bool) -> impl Future<Output = ()> {
        self.refute(unwanted)
    }
}

#[cfg(feature = "channels")]
impl TestChannel {
    /// The old name of [`refute_push`](TestChannel::refute_push).
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses nothing.
    #[deprecated(note = "renamed to `refute_push`")]
    #[track_caller]
    pub fn refuse_push(&mut self, event: &str, pattern: Value) -> impl Future<Output = ()> {
        self.refute_push(event, pattern)
    }
}
