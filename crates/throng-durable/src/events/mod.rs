//! Event sourcing: aggregates whose events are the system of record, and projections of them. Begin at
//! [`Aggregates`].

// An aggregate is a durable process whose commits append events (U26).
//
// The events of all kinds that are not sharded are in one feed, and so have one order. A sharded kind has a
// feed for each slot (Z6). A command returns the version of its stream, and not a position in the feed. The
// position exists only after the commit, and the commit already contains the reply.

mod aggregate;
mod dispatch;
mod erase;
mod error;
mod feed;
mod given;
mod history;
pub(crate) mod projection;
mod recorded;
mod server;
mod types;

use std::fmt;

use throng_codec::key;
use throng_runtime::{ChildSpec, IntoChild};

use self::server::AggregateServer;
pub use self::{
    aggregate::{Aggregate, Command, Commands, Decide},
    dispatch::Dispatch,
    erase::Erase,
    error::EventError,
    feed::EventFeed,
    given::{Given, When, given},
    history::History,
    projection::{Outbox, ProjectionError, ProjectionResult, ProjectionStatus, ProjectionStop, Projector},
    recorded::{ErasedAggregate, RecordedEvent},
};
use crate::{
    distribution::Hosts,
    format::{EventKey, Layout},
    host::{Durable, DurableHost},
    process::DurableOptions,
    store::Store,
};

const PAGE_EVENTS_MAX: usize = 1_000;

/// The aggregates of one kind, by id. Cloning gives another handle.
///
/// Each aggregate in use has a [durable process](Durable), which decides one command at a time. A reply means
/// that the command's events are saved.
///
/// ```
/// use serde::{Deserialize, Serialize};
/// use throng::{events::{Aggregate, Aggregates, Commands, Decide}, prelude::*, store::Store};
///
/// #[derive(Default, Serialize, Deserialize)]
/// struct Seat(Option<String>);
///
/// #[derive(Serialize, Deserialize)]
/// enum SeatEvent { Reserved { by: String } }
///
/// #[derive(Serialize, Deserialize)]
/// struct Reserve(String);
///
/// impl Aggregate for Seat {
///     const KIND: &'static str = "seat";
///     type Event = SeatEvent;
///     fn apply(&mut self, SeatEvent::Reserved { by }: &SeatEvent) {
///         self.0 = Some(by.clone());
///     }
///     fn commands(commands: &mut Commands<'_, Self>) {
///         commands.add::<Reserve>();
///     }
/// }
///
/// impl Decide<Reserve> for Seat {
///     const NAME: &'static str = "reserve";
///     type Rejection = String;
///     fn decide(&self, Reserve(by): Reserve) -> Result<Vec<SeatEvent>, String> {
///         self.0.clone().map_or(Ok(vec![SeatEvent::Reserved { by }]), Err)
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("cinema");
/// let store = Store::in_memory(&node);
/// let seats = Aggregates::<Seat>::new(&store);
/// node.start(Supervisor::rest_for_one("cinema").child(&store).child(&seats)).await?;
/// assert_eq!(seats.dispatch("14c", Reserve("alice".into())).await?, Ok(1));
/// assert_eq!(seats.dispatch("14c", Reserve("bob".into())).await?, Err("alice".into()));
/// # Ok(()) }
/// ```
pub struct Aggregates<A: Aggregate>(Durable<AggregateServer<A>>);

impl<A: Aggregate> Aggregates<A> {
    /// Makes the aggregates of a kind. They take commands while they are a child of a supervisor, after their
    /// store.
    pub fn new(store: &Store) -> Self {
        const { assert!(A::EVENT_SCHEMA_MAX >= A::EVENT_SCHEMA, "`EVENT_SCHEMA_MAX` is too low") };
        let durable = Durable::new(A::KIND, store);
        durable.namespace.settings.write().is_aggregate = true;
        store.declare_processes(A::KIND, types::of_aggregate::<A>());
        Aggregates(durable)
    }

    /// As [`Durable::sharded`]: lets the aggregates and their events move to other shards of the store. Call
    /// it right after [`new`](Self::new), on each node.
    ///
    /// Each aggregate keeps the order of its events, but there is no order between aggregates. The kind's
    /// projectors run in eight partitions, and it has no [feed of all events](Self::events).
    ///
    /// The choice is stored for good, so only a new kind can be sharded. In a program that disagrees with the
    /// store, commands and reads fail, and the node is not ready.
    #[must_use]
    pub fn sharded(self) -> Self {
        Aggregates(self.0.sharded())
    }

    /// As [`Durable::distributed`]: spreads the aggregates over the nodes of a cluster.
    ///
    /// # Panics
    ///
    /// If the aggregates run, or are already distributed.
    #[must_use]
    pub fn distributed(self, cluster: &impl Hosts) -> Self {
        Aggregates(self.0.distributed(cluster))
    }

    /// Sets the options, for all handles. Set them before the start.
    #[must_use]
    pub fn options(self, options: DurableOptions) -> Self {
        Aggregates(self.0.options(options))
    }

    /// Prepares a command for the aggregate with this id, which has at most 1 KiB.
    ///
    /// A command that the aggregate does not [decide](Decide) does not compile.
    pub fn dispatch<C: Command>(&self, id: &str, command: C) -> Dispatch<A, C>
    where
        A: Decide<C>,
    {
        Dispatch::new(&self.0.via(id.to_owned()), command)
    }

    /// Prepares the erasure of an aggregate, which returns when its events and its snapshot are gone.
    ///
    /// It appends a [marker](ErasedAggregate), and removes the events when all projectors of this kind have
    /// passed that. No event is decoded. The id stays in the store, and later commands fail with
    /// [`Erased`](crate::DurableError::Erased). The guide is `docs/data/erasure.md`.
    pub fn erase(&self, id: &str) -> Erase {
        Erase::new(self.0.namespace.clone(), id)
    }

    /// Reads the saved events of one aggregate. It starts no process.
    pub fn history(&self, id: &str) -> History<A> {
        History::new(self.store(), self.layout(), key::encode(&id.to_owned()), EventKey::MARKER_VERSION - 1)
    }

    /// Follows the events of all aggregates of this kind, after a position. From 0, it begins with the first
    /// event.
    ///
    /// For a [sharded](Self::sharded) kind each read fails, because one position cannot say how far all slots
    /// were read. Use a [`Projector`].
    pub fn events(&self, after: u64) -> EventFeed<A> {
        EventFeed::new(self.store(), self.layout(), after)
    }

    fn layout(&self) -> Layout {
        Layout::of(&self.0.namespace)
    }

    fn store(&self) -> &Store {
        &self.0.namespace.store
    }
}

impl<A: Aggregate> IntoChild for &Aggregates<A> {
    type Server = DurableHost;

    fn into_child(self) -> ChildSpec<DurableHost> {
        self.0.into_child()
    }
}

impl<A: Aggregate> Clone for Aggregates<A> {
    fn clone(&self) -> Self {
        Aggregates(self.0.clone())
    }
}

impl<A: Aggregate> fmt::Debug for Aggregates<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Aggregates").field(&A::KIND).finish()
    }
}
