//! The status table of Throng's own caches and buffers.

use std::sync::Arc;

use crossbeam_utils::atomic::AtomicCell;

use super::status::{Column, Row, StatusTable};

static GAUGES: StatusTable<MemoryGauge, 2, 2> = StatusTable::new(
    "memory",
    "Caches and buffers",
    ["kind", "name"],
    [
        Column::bytes("size", "Estimated memory in use."),
        Column::bytes("limit", "The size that it may reach."),
    ],
    |gauge| vec![Row::new([&gauge.kind, &gauge.name], [gauge.bytes.load(), gauge.bytes_max as f64])],
);

/// The size of a cache or a buffer, which is listed until this is dropped.
#[derive(Debug)]
pub struct MemoryGauge {
    kind: &'static str,
    name: String,
    bytes: AtomicCell<f64>,
    bytes_max: usize,
}

impl MemoryGauge {
    /// Lists a gauge, whose size is unknown until it is set.
    pub fn new(kind: &'static str, name: &str, bytes_max: usize) -> Arc<MemoryGauge> {
        let gauge = Arc::new(MemoryGauge {
            kind,
            name: name.to_owned(),
            bytes: AtomicCell::new(f64::NAN),
            bytes_max,
        });
        GAUGES.register(&gauge);
        gauge
    }

    /// Sets the size.
    pub fn set(&self, bytes: usize) {
        self.bytes.store(bytes as f64);
    }
}
