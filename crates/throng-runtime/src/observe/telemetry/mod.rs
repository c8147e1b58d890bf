//! Telemetry: events with measurements and tags, delivered to attached handlers.
//!
//! ```
//! # use throng_runtime::telemetry::{self, Event};
//! // Emitted by the application. Without handlers this costs one atomic read.
//! static ORDER_PAID: Event<1, 1> = Event::new("shop.order.paid", &["cents"], &["currency"]);
//!
//! // Attached by the code that needs the event.
//! telemetry::attach("revenue", &[&ORDER_PAID], |paid| {
//!     let cents = paid.measurement("cents").unwrap_or_default();
//!     let currency = paid.tag("currency").map(ToString::to_string);
//!     assert_eq!((cents, currency.as_deref()), (1_250.0, Some("EUR")));
//! })?;
//!
//! ORDER_PAID.emit([1_250.0], [&"EUR"]);
//! # assert!(telemetry::detach("revenue"));
//! # Ok::<(), telemetry::AlreadyAttached>(())
//! ```
//!
//! Handlers run in the process that emits the event, before it continues, so they must be fast. A panic of a
//! handler is caught, and handlers may cause events themselves, up to a depth of eight. [`events`] lists the
//! events that Throng emits; [`Span`] measures operations that take time.

pub mod events;
mod handlers;
mod poller;
mod span;

use std::fmt::{self, Display};

use self::handlers::Handlers;
#[doc(hidden)]
pub use self::span::{SpanDetails, TraceContext};
pub use self::{
    handlers::{AlreadyAttached, HandlerInfo, OnPanic, attach, attach_with, detach, handlers},
    poller::{Measurements, Poller},
    span::{Span, SpanGuard, Stage},
};
use super::report::truncated;

/// Tag of an event: any displayable value. Formatted only if a handler reads it.
pub type Tag<'a> = &'a (dyn Display + Sync);

/// A telemetry event with `M` measurements and `T` tags; see the [module](self).
#[derive(Debug)]
pub struct Event<const M: usize, const T: usize> {
    descriptor: Descriptor,
}

impl<const M: usize, const T: usize> Event<M, T> {
    /// Defines an event. By convention the name has the form `area.thing.happened`.
    ///
    /// Measurements are in base units, and named after them: `seconds`, `bytes`.
    pub const fn new(
        name: &'static str,
        measurements: &'static [&'static str; M],
        tags: &'static [&'static str; T],
    ) -> Self {
        Self::staged(name, None, measurements, tags)
    }

    const fn staged(
        name: &'static str,
        stage: Option<Stage>,
        measurements: &'static [&'static str; M],
        tags: &'static [&'static str; T],
    ) -> Self {
        Self { descriptor: Descriptor { name, stage, measurements, tags, handlers: Handlers::none() } }
    }

    /// Calls all attached handlers, one after the other, before it returns.
    #[inline]
    pub fn emit(&self, measurements: [f64; M], tags: [Tag<'_>; T]) {
        self.emit_of(None, measurements, tags);
    }

    #[inline]
    fn emit_of(&self, span: Option<(u64, &SpanDetails<'_>)>, measurements: [f64; M], tags: [Tag<'_>; T]) {
        if self.is_heard() {
            let (event, measurements, tags) = (&self.descriptor, &measurements, &tags);
            self.descriptor.handlers.call(&Emitted { event, span, measurements, tags });
        }
    }

    /// Whether a handler is attached. Without one, the values of the event need not be computed.
    #[inline]
    pub fn is_heard(&self) -> bool {
        self.descriptor.handlers.is_any()
    }
}

/// Any [`Event`], regardless of its measurements and tags.
pub trait AnyEvent: fmt::Debug + Sync {
    /// Describes the event.
    fn descriptor(&self) -> &Descriptor;
}

impl<const M: usize, const T: usize> AnyEvent for Event<M, T> {
    fn descriptor(&self) -> &Descriptor {
        &self.descriptor
    }
}

/// Description of an event: its name, measurements and tags. Displays as its full name.
pub struct Descriptor {
    name: &'static str,
    stage: Option<Stage>,
    measurements: &'static [&'static str],
    tags: &'static [&'static str],
    handlers: Handlers,
}

impl Descriptor {
    /// Name. All events of a [`Span`] share one.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Stage within a [`Span`], if it belongs to one.
    pub fn stage(&self) -> Option<Stage> {
        self.stage
    }

    /// Names of the measurements.
    pub fn measurements(&self) -> &'static [&'static str] {
        self.measurements
    }

    /// Names of the tags.
    pub fn tags(&self) -> &'static [&'static str] {
        self.tags
    }
}

impl Display for Descriptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)?;
        self.stage.map_or(Ok(()), |stage| write!(f, ".{stage}"))
    }
}

impl fmt::Debug for Descriptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}{:?}{:?}", self.measurements, self.tags)
    }
}

/// An emitted event with its values, as passed to handlers.
#[derive(Clone, Copy)]
pub struct Emitted<'a> {
    event: &'a Descriptor,
    span: Option<(u64, &'a SpanDetails<'a>)>,
    measurements: &'a [f64],
    tags: &'a [Tag<'a>],
}

impl<'a> Emitted<'a> {
    /// Describes the event.
    pub fn event(&self) -> &'a Descriptor {
        self.event
    }

    /// Id shared by the events of one run of a [`Span`], unique within the program. Links its end to its
    /// start.
    pub fn span_id(&self) -> Option<u64> {
        self.span.map(|(id, _)| id)
    }

    /// Not public API: it may change in any release.
    #[doc(hidden)]
    pub fn span_details(&self) -> SpanDetails<'a> {
        self.span.map(|(_, details)| *details).unwrap_or_default()
    }

    /// Value of a measurement.
    pub fn measurement(&self, name: &str) -> Option<f64> {
        self.measurements().find_map(|(known, value)| (known == name).then_some(value))
    }

    /// Value of a tag.
    pub fn tag(&self, name: &str) -> Option<Tag<'a>> {
        self.tags().find_map(|(known, value)| (known == name).then_some(value))
    }

    /// Text of a tag, truncated to about `bytes_max` bytes, as a reason may be of any length.
    pub fn text(&self, name: &str, bytes_max: usize) -> Option<String> {
        self.tag(name).map(|tag| truncated(tag, bytes_max))
    }

    /// All measurements, with their names.
    pub fn measurements(&self) -> impl Iterator<Item = (&'static str, f64)> + use<'a> {
        self.event.measurements.iter().copied().zip(self.measurements.iter().copied())
    }

    /// All tags, with their names.
    pub fn tags(&self) -> impl Iterator<Item = (&'static str, Tag<'a>)> + use<'a> {
        self.event.tags.iter().copied().zip(self.tags.iter().copied())
    }
}

impl fmt::Debug for Emitted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.event)?;
        let measurements = self.measurements().map(|(name, value)| format!("{name}={value}"));
        let tags = self.tags().map(|(name, value)| format!("{name}={:?}", value.to_string()));
        f.debug_set().entries(measurements.chain(tags).map(DisplayAsDebug)).finish()
    }
}

struct DisplayAsDebug(String);

impl fmt::Debug for DisplayAsDebug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests;
