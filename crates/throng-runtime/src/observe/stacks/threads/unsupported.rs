//! Stands for the sampler of threads on platforms that have none.

use std::time::Duration;

use super::{SampleError, ThreadSample};
use crate::scheduler::activity::ThreadActivity;

pub(super) enum ThreadSampler {}

impl ThreadSampler {
    pub(super) fn new(_: Duration) -> Result<ThreadSampler, SampleError> {
        Err(SampleError::Unsupported)
    }

    pub(super) fn watch(&mut self, _: &ThreadActivity) -> Result<(), SampleError> {
        match *self {}
    }

    pub(super) fn watch_all(&mut self) -> Result<(), SampleError> {
        match *self {}
    }

    pub(super) fn take_samples(&mut self) -> Vec<ThreadSample> {
        match *self {}
    }

    pub(super) fn sample_if_asleep(&mut self, _: &ThreadActivity) -> Option<ThreadSample> {
        match *self {}
    }
}

/// Callers drop a sampler to stop it, on every system.
impl Drop for ThreadSampler {
    fn drop(&mut self) {
        match *self {}
    }
}
