//! Counts what the views of one `Live` have done, for tests, the dashboard and metrics.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use throng_runtime::status::{Column, Row, StatusTable};

const COUNTERS: usize = 8;

type Values = [AtomicU64; COUNTERS];

/// Its columns have the order of [`Counter`].
static LIVE_VIEWS: StatusTable<Values, 1, COUNTERS> = StatusTable::new(
    "live",
    "Live views",
    ["socket"],
    [
        Column::counter("mounts", "Views that were mounted."),
        Column::counter("adoptions", "Joins that took over the view of their page load."),
        Column::counter("refused_events", "Events that did not decode."),
        Column::counter("repeated_keys", "Reports of a repeated key in a list."),
        Column::counter("states_saved", "States that were saved when a view ended."),
        Column::counter("states_restored", "Saved states that a mount received."),
        Column::counter("states_lost", "States that could not be saved, read or decoded."),
        Column::counter("overloads", "Views that ended because they or their clients fell behind."),
    ],
    |values| vec![Row::new([&"/live"], load(values).map(|value| value as f64))],
);

/// What the views of one [`Live`](crate::Live) have done since it was built.
///
/// The dashboard shows the same counts as the table "Live views", and Prometheus gets them as
/// `throng_status_live_mounts_total` and so on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LiveCounts {
    /// Views that were mounted.
    pub mounts: u64,
    /// Joins that took over the view of their page load, without another mount.
    pub adoptions: u64,
    /// Events that did not decode.
    pub refused_events: u64,
    /// Reports of a repeated key in a list.
    pub repeated_keys: u64,
    /// States that were saved when a view ended.
    pub states_saved: u64,
    /// Saved states that a mount received.
    pub states_restored: u64,
    /// States that could not be saved, read or decoded.
    pub states_lost: u64,
    /// Views that ended because they or their clients fell behind.
    pub overloads: u64,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Counter {
    Mounted,
    Adopted,
    RefusedEvent,
    RepeatedKey,
    StateSaved,
    StateRestored,
    StateLost,
    Overloaded,
}

#[derive(Debug)]
pub(crate) struct Counters(Arc<Values>);

impl Counters {
    pub(crate) fn add(&self, counter: Counter) {
        self.0[counter as usize].fetch_add(1, Relaxed);
    }

    pub(crate) fn read(&self) -> LiveCounts {
        let values = load(&self.0);
        LiveCounts {
            mounts: values[Counter::Mounted as usize],
            adoptions: values[Counter::Adopted as usize],
            refused_events: values[Counter::RefusedEvent as usize],
            repeated_keys: values[Counter::RepeatedKey as usize],
            states_saved: values[Counter::StateSaved as usize],
            states_restored: values[Counter::StateRestored as usize],
            states_lost: values[Counter::StateLost as usize],
            overloads: values[Counter::Overloaded as usize],
        }
    }
}

impl Default for Counters {
    fn default() -> Counters {
        let values = Arc::default();
        LIVE_VIEWS.register(&values);
        Counters(values)
    }
}

fn load(values: &Values) -> [u64; COUNTERS] {
    values.each_ref().map(|value| value.load(Relaxed))
}

#[cfg(test)]
mod tests {
    use throng_runtime::status;

    use super::*;

    #[test]
    fn lv9_a_count_reaches_the_status_table() {
        let counters = Counters::default();
        counters.add(Counter::RefusedEvent);
        assert_eq!(counters.read(), LiveCounts { refused_events: 1, ..LiveCounts::default() });

        let table = status::read().into_iter().find(|table| table.name == "live").unwrap();
        let column = table.columns.iter().position(|column| column.name == "refused_events").unwrap();
        assert!(table.rows[0].values[column] >= Some(1.0));
    }
}
