//! Definitions of metrics, and how events are recorded.

use std::{fmt, sync::Arc};

use metrics::{Counter, Gauge, Histogram, Key, KeyName, Level, Metadata, Recorder};
use throng_runtime::telemetry::{self, AlreadyAttached, AnyEvent, Emitted, OnPanic};

use crate::{series::Series, sum::Sum};

const METADATA: Metadata<'static> = Metadata::new(module_path!(), Level::INFO, Some(module_path!()));

/// A metric that is computed from an event.
#[must_use = "a metric does nothing until it is passed to `Prometheus::install` or `record`"]
pub struct Metric {
    pub(crate) name: &'static str,
    about: &'static str,
    event: &'static dyn AnyEvent,
    pub(crate) kind: Kind,
    tags: &'static [&'static str],
    keep: Option<Keep>,
}

type Keep = Box<dyn Fn(&Emitted<'_>) -> bool + Send + Sync>;

/// The type of a metric.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Kind {
    Counter,
    /// The sum of this measurement.
    Sum(&'static str),
    LastValue(&'static str),
    /// The distribution of a measurement, with the upper bounds of its buckets.
    Distribution(&'static str, &'static [f64]),
}

/// How a recorder stores sums.
#[derive(Clone, Copy)]
pub(crate) enum Sums {
    /// As counters of the façade, which are integers.
    Counters,
    /// As gauges, which have fractions. The text for Prometheus declares them as counters.
    Gauges,
}

/// Why a metric cannot be recorded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MetricError {
    /// The event has no measurement or tag of this name.
    #[error("the metric {metric} uses `{name}`, which is not a measurement or tag of the event {event}")]
    Unknown {
        /// The name of the metric.
        metric: &'static str,
        /// The name of the measurement or tag.
        name: &'static str,
        /// The full name of the event.
        event: String,
    },
    /// There is already a metric of this name.
    #[error("the metric {0} is already registered")]
    Twice(&'static str),
    /// The distribution has no buckets.
    #[error("the metric {0} is a distribution without buckets")]
    NoBuckets(&'static str),
    /// The program already has another recorder. Use [`record`] with that one.
    #[error("another global metrics recorder is already installed; use `record` with that recorder")]
    OtherRecorder,
    /// The maintenance thread could not be started.
    #[error("cannot start the maintenance thread of the metrics: {0}")]
    NoThread(std::io::Error),
}

impl From<std::io::Error> for MetricError {
    fn from(error: std::io::Error) -> Self {
        Self::NoThread(error)
    }
}

impl Metric {
    /// Counts the events. By convention, the name ends with `_total`.
    pub fn counter(name: &'static str, about: &'static str, event: &'static dyn AnyEvent) -> Self {
        Self { name, about, event, kind: Kind::Counter, tags: &[], keep: None }
    }

    /// Sums a measurement, such as bytes or seconds. Negative values are ignored, because a counter never
    /// decreases.
    ///
    /// Prometheus receives the exact sum. Other recorders of the [`metrics`] façade receive integers;
    /// fractions are added up until they make one.
    pub fn sum(
        name: &'static str,
        about: &'static str,
        event: &'static dyn AnyEvent,
        measurement: &'static str,
    ) -> Self {
        Self { kind: Kind::Sum(measurement), ..Self::counter(name, about, event) }
    }

    /// The measurement of the last event, or 0 before the first.
    pub fn last_value(
        name: &'static str,
        about: &'static str,
        event: &'static dyn AnyEvent,
        measurement: &'static str,
    ) -> Self {
        Self { kind: Kind::LastValue(measurement), ..Self::counter(name, about, event) }
    }

    /// The distribution of a measurement over buckets with these upper bounds.
    pub fn distribution(
        name: &'static str,
        about: &'static str,
        event: &'static dyn AnyEvent,
        measurement: &'static str,
        buckets: &'static [f64],
    ) -> Self {
        Self { kind: Kind::Distribution(measurement, buckets), ..Self::counter(name, about, event) }
    }

    /// Splits the metric by these tags, into one series for each combination of their values.
    ///
    /// There are at most 1,000 series, because clients may choose some values, such as topics. Further
    /// combinations share one series whose tags are all `other`. A series begins with its first event; a
    /// metric without tags exists from the start.
    pub fn by(mut self, tags: &'static [&'static str]) -> Self {
        self.tags = tags;
        self
    }

    /// Ignores events for which `keep` returns false.
    pub fn keep(mut self, keep: impl Fn(&Emitted<'_>) -> bool + Send + Sync + 'static) -> Self {
        self.keep = Some(Box::new(keep));
        self
    }

    /// Checks that the event has the measurement and the tags.
    pub(crate) fn check(&self) -> Result<(), MetricError> {
        let event = self.event.descriptor();
        let measurement = match self.kind {
            Kind::Distribution(_, []) => return Err(MetricError::NoBuckets(self.name)),
            Kind::Counter => None,
            Kind::Sum(name) | Kind::LastValue(name) | Kind::Distribution(name, _) => Some(name),
        };
        let unmeasured = measurement.filter(|name| !event.measurements().contains(name));
        let untagged = self.tags.iter().copied().find(|name| !event.tags().contains(name));
        match unmeasured.or(untagged) {
            Some(name) => Err(MetricError::Unknown { metric: self.name, name, event: event.to_string() }),
            None => Ok(()),
        }
    }

    /// The telemetry handler that records the metric.
    fn recorded_by(
        self,
        recorder: Arc<dyn Recorder + Send + Sync>,
        sums: Sums,
    ) -> Box<dyn Fn(&Emitted<'_>) + Send + Sync> {
        let Self { name, about, kind, tags, keep, .. } = self;
        let key = KeyName::from_const_str(name);
        match kind {
            Kind::Counter => {
                recorder.describe_counter(key, None, about.into());
                let make = move |key: &Key| recorder.register_counter(key, &METADATA);
                observe(name, tags, keep, make, |counter: &Counter, _| counter.increment(1))
            }
            Kind::Sum(measurement) => {
                recorder.describe_counter(key, None, about.into());
                let make = move |key: &Key| match sums {
                    Sums::Counters => Sum::whole(recorder.register_counter(key, &METADATA)),
                    Sums::Gauges => Sum::Exact(recorder.register_gauge(key, &METADATA)),
                };
                observe(name, tags, keep, make, move |sum: &Sum, event| sum.add(measured(event, measurement)))
            }
            Kind::LastValue(measurement) => {
                recorder.describe_gauge(key, None, about.into());
                let make = move |key: &Key| recorder.register_gauge(key, &METADATA);
                observe(name, tags, keep, make, move |gauge: &Gauge, event| {
                    gauge.set(measured(event, measurement))
                })
            }
            Kind::Distribution(measurement, _) => {
                recorder.describe_histogram(key, None, about.into());
                let make = move |key: &Key| recorder.register_histogram(key, &METADATA);
                observe(name, tags, keep, make, move |histogram: &Histogram, event| {
                    histogram.record(measured(event, measurement));
                })
            }
        }
    }
}

/// A handler that finds the series of an event and updates it.
fn observe<H: Clone + Send + Sync + 'static>(
    name: &'static str,
    tags: &'static [&'static str],
    keep: Option<Keep>,
    make: impl Fn(&Key) -> H + Send + Sync + 'static,
    sample: impl Fn(&H, &Emitted<'_>) + Send + Sync + 'static,
) -> Box<dyn Fn(&Emitted<'_>) + Send + Sync> {
    let series = Series::new(name, tags, make);
    Box::new(move |event| {
        if keep.as_ref().is_none_or(|keep| keep(event)) {
            series.sample(event, |series| sample(series, event));
        }
    })
}

/// Always present: [`Metric::check`] has verified it.
fn measured(event: &Emitted<'_>, measurement: &str) -> f64 {
    event.measurement(measurement).unwrap_or_default()
}

/// Records metrics with a recorder of the [`metrics`] façade, until the program ends.
///
/// Each metric is a telemetry handler with the id `metric NAME`. It stays attached if the closure of
/// [`Metric::keep`] panics.
///
/// # Errors
///
/// If a metric is not valid, or its name is taken. In the latter case, the metrics before it are recorded.
pub fn record(
    recorder: Arc<dyn Recorder + Send + Sync>,
    metrics: impl IntoIterator<Item = Metric>,
) -> Result<(), MetricError> {
    record_with(Sums::Counters, recorder, metrics)
}

pub(crate) fn record_with(
    sums: Sums,
    recorder: Arc<dyn Recorder + Send + Sync>,
    metrics: impl IntoIterator<Item = Metric>,
) -> Result<(), MetricError> {
    let metrics: Vec<_> = metrics.into_iter().collect();
    metrics.iter().try_for_each(Metric::check)?;
    for metric in metrics {
        let (name, event) = (metric.name, metric.event);
        let handle = metric.recorded_by(recorder.clone(), sums);
        telemetry::attach_with(OnPanic::Keep, format!("metric {name}"), &[event], handle)
            .map_err(|AlreadyAttached(_)| MetricError::Twice(name))?;
    }
    Ok(())
}

impl fmt::Debug for Metric {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Metric")
            .field("name", &self.name)
            .field("kind", &self.kind)
            .field("event", &self.event)
            .field("tags", &self.tags)
            .finish_non_exhaustive()
    }
}
