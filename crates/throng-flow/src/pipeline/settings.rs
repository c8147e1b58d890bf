//! The settings of a whole pipeline.

use std::{panic::Location, sync::Arc, time::Duration};

#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) name: Arc<str>,
    pub(crate) is_ordered: bool,
    pub(crate) capacity: Option<usize>,
    pub(crate) batch_max: Option<usize>,
    pub(crate) failures_max: usize,
    pub(crate) drain_timeout: Duration,
    pub(crate) max_restarts: (usize, Duration),
    pub(crate) hash_seed: Option<u64>,
}

impl Settings {
    /// The defaults, for a flow that begins at `location`.
    pub(crate) fn new(location: &Location<'_>) -> Self {
        let file = location.file().rsplit(['/', '\\']).next().unwrap_or_default();
        Self {
            name: format!("flow at {file}:{}", location.line()).into(),
            is_ordered: false,
            capacity: None,
            batch_max: None,
            failures_max: 0,
            drain_timeout: Duration::from_secs(30),
            max_restarts: (3, Duration::from_secs(5)),
            hash_seed: None,
        }
    }

    /// The most items in a batch.
    pub(crate) fn items_per_batch(&self) -> usize {
        self.batch_max.unwrap_or(512)
    }

    /// The most batches in a buffer.
    pub(crate) fn batches_per_buffer(&self) -> usize {
        self.capacity.unwrap_or(4)
    }

    /// Adds the settings of a flow that becomes part of the same pipeline. These take precedence.
    pub(crate) fn merge(&mut self, other: &Settings) {
        self.is_ordered |= other.is_ordered;
        self.capacity = self.capacity.or(other.capacity);
        self.batch_max = self.batch_max.or(other.batch_max);
    }
}
