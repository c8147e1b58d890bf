//! Projections and event handlers: exclusive processes that follow the feeds of events (U27, Z6).
//!
//! ```text
//!   feed ─► runner ─► read model (tables, handler, external) ─┐ one commit
//!             ▲                                               ▼
//!   control ──┴────────────────── record of the projection ◄──┘──► waits, monitor
//! ```
//!
//! Each commit is conditional on the record, so an event takes effect once even while two runners overlap.
//! The projector of a sharded kind has a runner and a record for each partition. The records are at the home.

mod control;
mod error;
mod external;
mod feeds;
mod handler;
mod monitor;
mod own_record;
mod pace;
mod past_events;
mod read_model;
mod reader;
mod runner;
mod stop;
mod tables;
mod wait;

use std::{
    collections::BTreeMap,
    fmt,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::{Duration, SystemTime},
};

use throng_codec::key;
use throng_runtime::{__private::warn_limited, ChildSpec, GenServer, IntoChild, Supervisor};

pub use self::{
    control::{ProjectionStatus, projections, rebuild_projection, resume_projection, skip_event},
    error::{ProjectionError, ProjectionResult},
    external::ExternalModel,
    handler::{Outbox, outbox_effect_id},
    read_model::{Advance, Failure, ModelFuture, ModelInput},
    stop::ProjectionStop,
};
use self::{
    external::External,
    handler::EventHandler,
    monitor::{Monitor, Observations},
    own_record::SharedReads,
    read_model::ReadModel,
    runner::Runner,
    tables::TableModel,
    wait::Goal,
};
use super::{
    Aggregates,
    aggregate::Aggregate,
    recorded::{ErasedAggregate, RecordedEvent},
};
use crate::{
    distribution::Hosts,
    event_log::Partition,
    format::{Layout, process_key},
    host::Durable,
    lease::holder_of,
    process::DurableOptions,
    store::{Store, StoreError},
    table::TableSet,
    time::Timestamp,
};

/// Runs a projection or an event handler, on one of the nodes that share a store. Cloning gives another
/// handle.
///
/// It follows the events of one kind of aggregate from the first event, in the order of their commits. Its
/// position is committed with its effects, so each event takes effect once. An event that fails five times
/// stops it, until it is [resumed](Self::resume) or the event is [skipped](Self::skip).
///
/// For a [sharded](Aggregates::sharded) kind it runs as eight partitions, each for an eighth of the slots.
/// Only the events of one aggregate then have an order, and a failing event stops only its partition.
///
/// ```
/// # use serde::{Deserialize, Serialize};
/// # use throng::events::{Aggregate, Commands, Decide};
/// # #[derive(Default, Serialize, Deserialize)] struct Account;
/// # #[derive(Serialize, Deserialize)] struct Deposited(u64);
/// # #[derive(Serialize, Deserialize)] struct Deposit(u64);
/// # impl Aggregate for Account {
/// #     const KIND: &'static str = "account";
/// #     type Event = Deposited;
/// #     fn apply(&mut self, _: &Deposited) {}
/// #     fn commands(commands: &mut Commands<'_, Self>) { commands.add::<Deposit>(); }
/// # }
/// # impl Decide<Deposit> for Account {
/// #     const NAME: &'static str = "deposit";
/// #     type Rejection = String;
/// #     fn decide(&self, Deposit(cents): Deposit) -> Result<Vec<Deposited>, String> { Ok(vec![Deposited(cents)]) }
/// # }
/// use std::time::Duration;
/// use throng::{events::{Aggregates, Projector}, prelude::*, store::Store, tables::SharedTable};
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("bank");
/// let store = Store::in_memory(&node);
/// let accounts = Aggregates::<Account>::new(&store);
/// let balances = SharedTable::<String, u64>::builder("balances").open(&store).await?;
/// let projector = Projector::tables("balances", &accounts, &balances, |recorded, balances| {
///     balances.update(recorded.id.clone(), |cents| *cents.get_or_insert(0) += recorded.event.0);
///     Ok(())
/// });
/// node.start(Supervisor::rest_for_one("bank").child(&store).child(&accounts).child(&projector)).await?;
///
/// let version = accounts.dispatch("alice", Deposit(500)).await??;
/// projector.wait_for_event("alice", version, Duration::from_secs(5)).await?;
/// assert_eq!(balances.get("alice"), Some(500));
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Projector {
    projection: Arc<Projection>,
    runners: Durable<Runner, String>,
}

/// What the processes and the handles of a projector share on one node.
struct Projection {
    name: String,
    /// The kind of the aggregates whose events it follows.
    kind: &'static str,
    layout: Layout,
    store: Store,
    model: Box<dyn ReadModel>,
    /// The time of the earliest events that it takes, if the application has chosen one.
    since: OnceLock<SystemTime>,
    /// When this program made it.
    made_at: Timestamp,
    reads: BTreeMap<Partition, SharedReads>,
    /// Whether it has found that none of its tables was deleted before this program opened it.
    has_all_tables: AtomicBool,
    observations: Observations,
}

impl Projector {
    /// Makes a projection into shared tables of the aggregates' store: one `&SharedTable`, or a tuple of
    /// them.
    ///
    /// `project` gets each event, and a [view](crate::TableView) of each table. It can run again for an event
    /// whose writes were not committed, so it should have no other effects. Nothing else should write to the
    /// tables.
    ///
    /// The position is stored under the name, which has 1 to 128 bytes and belongs to no other projector,
    /// kind of aggregate or `Durable`. A node takes part while the projector is a child of a supervisor,
    /// after its store.
    pub fn tables<A: Aggregate, T: TableSet>(
        name: &str,
        aggregates: &Aggregates<A>,
        tables: T,
        project: impl Fn(&RecordedEvent<A::Event>, &mut T::Views) -> ProjectionResult + Send + Sync + 'static,
    ) -> Projector {
        let own_name = name.to_owned();
        Projector::tables_with_erasure(name, aggregates, tables, project, move |_, _| {
            let advice = "use `Projector::tables_with_erasure`, or rebuild the projection";
            warn_limited(&own_name, "a projection may keep data of an erased aggregate", &advice);
            Ok(())
        })
    }

    /// As [`tables`](Self::tables), and `on_erased` removes the entries of an [erased](Aggregates::erase)
    /// aggregate.
    ///
    /// In a rebuild, or after a forced erasure, it also gets aggregates whose events `project` has not seen.
    pub fn tables_with_erasure<A: Aggregate, T: TableSet>(
        name: &str,
        aggregates: &Aggregates<A>,
        tables: T,
        project: impl Fn(&RecordedEvent<A::Event>, &mut T::Views) -> ProjectionResult + Send + Sync + 'static,
        on_erased: impl Fn(&ErasedAggregate, &mut T::Views) -> ProjectionResult + Send + Sync + 'static,
    ) -> Projector {
        let tables = aggregates.store().own_tables(&tables);
        let model = TableModel::<A, _>::new(tables, move |input, views| match input {
            ModelInput::Event(recorded) => project(recorded, views),
            ModelInput::Erased(erased) => on_erased(erased, views),
        });
        Projector::new(name, aggregates, model)
    }

    /// Makes an event handler, which turns events into commands and durable messages. Each takes effect once.
    ///
    /// `handle` can run again for an event whose commands were not committed, so it should have no other
    /// effects. The name is as in [`tables`](Self::tables).
    pub fn handler<A: Aggregate>(
        name: &str,
        aggregates: &Aggregates<A>,
        handle: impl Fn(&RecordedEvent<A::Event>, &mut Outbox) -> ProjectionResult + Send + Sync + 'static,
    ) -> Projector {
        Projector::handler_with_erasure(name, aggregates, handle, |_, _| Ok(()))
    }

    /// As [`handler`](Self::handler), and `on_erased` gets each [erased](Aggregates::erase) aggregate, for
    /// example to tell the processes that have copies of its data.
    pub fn handler_with_erasure<A: Aggregate>(
        name: &str,
        aggregates: &Aggregates<A>,
        handle: impl Fn(&RecordedEvent<A::Event>, &mut Outbox) -> ProjectionResult + Send + Sync + 'static,
        on_erased: impl Fn(&ErasedAggregate, &mut Outbox) -> ProjectionResult + Send + Sync + 'static,
    ) -> Projector {
        let model = EventHandler::<A> {
            name: name.to_owned(),
            handle: Box::new(move |input, outbox| match input {
                ModelInput::Event(recorded) => handle(recorded, outbox),
                ModelInput::Erased(erased) => on_erased(erased, outbox),
            }),
        };
        Projector::new(name, aggregates, model)
    }

    /// Makes a projection that keeps its position outside of the store. Not public API: it may change in any
    /// release.
    #[doc(hidden)]
    pub fn external<A: Aggregate>(
        name: &str,
        aggregates: &Aggregates<A>,
        model: impl ExternalModel<A::Event>,
    ) -> Projector {
        Projector::new(
            name,
            aggregates,
            External::<A> { model: Box::new(model), layout: aggregates.layout() },
        )
    }

    fn new<A: Aggregate>(name: &str, aggregates: &Aggregates<A>, model: impl ReadModel) -> Projector {
        let layout = aggregates.layout();
        Projector::of(Projection {
            name: name.to_owned(),
            kind: A::KIND,
            layout,
            store: aggregates.store().clone(),
            model: Box::new(model),
            since: OnceLock::new(),
            made_at: Timestamp::now(&aggregates.store().node().clock()),
            reads: Partition::all(layout).into_iter().map(|each| (each, SharedReads::default())).collect(),
            has_all_tables: AtomicBool::new(false),
            observations: Observations::default(),
        })
    }

    fn of(projection: Projection) -> Projector {
        let projection = Arc::new(projection);
        monitor::PROJECTION_STATUS.register(&projection);
        let runners = runners_of(&projection);
        #[cfg(feature = "schema")]
        projection.store.declare_processes(&projection.name, super::types::of_projector::<Runner>());
        Projector { projection, runners }
    }

    /// Ignores the events from before a time. With `SystemTime::UNIX_EPOCH`, it takes all events.
    ///
    /// Under the new defaults, a new [event handler](Self::handler) needs this if the store has events
    /// already. It waits otherwise, so that it does not send a mail for each past event.
    ///
    /// # Panics
    ///
    /// If the projector has such a time already.
    #[must_use]
    pub fn since(self, time: SystemTime) -> Self {
        self.projection.since.set(time).expect("a projector has only one `since`");
        self
    }

    /// Spreads projectors over the nodes of a cluster. Without it, the first node that starts a projector
    /// runs it.
    ///
    /// # Panics
    ///
    /// If the projector runs, or is already distributed.
    #[must_use]
    pub fn distributed(self, cluster: &impl Hosts) -> Self {
        Projector { runners: self.runners.distributed(cluster), ..self }
    }

    /// As [`Singleton::options`](crate::Singleton::options).
    #[must_use]
    pub fn options(self, options: DurableOptions) -> Self {
        Projector { runners: self.runners.options(options), ..self }
    }

    /// Makes this node ready only while the projector is not stopped, and has all events from before the
    /// node's start.
    ///
    /// Use it if the node cannot serve without the projection. One failing event then makes all such nodes
    /// unready.
    #[must_use]
    pub fn required_for_readiness(self) -> Self {
        self.projection.observations.is_required.store(true, Relaxed);
        self
    }

    /// Waits until the events up to a [position](RecordedEvent::position) have taken effect.
    ///
    /// This node's copies of the projection's shared tables then include them. The commands of an event
    /// handler are then stored, but may not be decided yet. For a sharded kind, it waits only for that event
    /// and the earlier events of its slot.
    ///
    /// # Errors
    ///
    /// The projector has stopped before the position, or has not reached it within the timeout.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn wait_for(&self, position: u64, timeout: Duration) -> Result<(), ProjectionError> {
        self.projection.wait(Goal::Position(position), timeout).await
    }

    /// As [`wait_for`](Self::wait_for), for the version that a [command](Aggregates::dispatch) has returned.
    ///
    /// # Errors
    ///
    /// Those of `wait_for`, or the aggregate has no such event.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn wait_for_event(
        &self,
        id: &str,
        version: u64,
        timeout: Duration,
    ) -> Result<(), ProjectionError> {
        self.projection.wait(Goal::Event { id, version }, timeout).await
    }

    /// As [`wait_for`](Self::wait_for), for all events that were committed before this call.
    ///
    /// # Errors
    ///
    /// Those of `wait_for`.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn catch_up(&self, timeout: Duration) -> Result<(), ProjectionError> {
        self.projection.wait(Goal::Head, timeout).await
    }

    /// Reads how far the projector is.
    ///
    /// # Errors
    ///
    /// The store fails.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn status(&self) -> Result<ProjectionStatus, StoreError> {
        Ok(self.projection.progress().await?.status)
    }

    /// Lets a stopped projector try its event again, within a second. Returns whether it was stopped.
    ///
    /// # Errors
    ///
    /// The store fails.
    ///
    /// # Cancel safety
    ///
    /// After the first poll, the projector may be resumed.
    pub async fn resume(&self) -> Result<bool, ProjectionError> {
        match resume_projection(&self.projection.store, &self.projection.name).await {
            Err(ProjectionError::Unknown { .. }) => Ok(false),
            resumed => resumed,
        }
    }

    /// Lets a stopped projector continue without the event that has stopped it, which is at this position.
    ///
    /// # Errors
    ///
    /// The projector is not stopped at this position, or the store fails.
    ///
    /// # Cancel safety
    ///
    /// After the first poll, the event may be skipped.
    pub async fn skip(&self, position: u64) -> Result<(), ProjectionError> {
        skip_event(&self.projection.store, &self.projection.name, position).await
    }

    /// Has the projection empty its tables, and fill them again from the first event.
    /// [`catch_up`](Self::catch_up) waits for that.
    ///
    /// Readers find incomplete tables meanwhile. To avoid that, fill new tables with a projector of another
    /// name.
    ///
    /// # Errors
    ///
    /// It is an event handler or has never run, or the store fails.
    ///
    /// # Cancel safety
    ///
    /// After the first poll, the rebuild may take place.
    pub async fn rebuild(&self) -> Result<(), ProjectionError> {
        rebuild_projection(&self.projection.store, &self.projection.name).await
    }

    /// Asks the store for the node that runs the projector, or its first partition. After a failure it names
    /// the failed node until the takeover.
    ///
    /// # Errors
    ///
    /// The store is unavailable.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn node(&self) -> Result<Option<String>, StoreError> {
        let Projection { store, name, layout, .. } = &*self.projection;
        let first = Partition::all(*layout)[0].runner_key(name);
        match key::encode(&first) {
            Ok(json) if store.is_shared() => holder_of(store, &process_key(name, &json)).await,
            _ => Ok(self.runners.whereis(&first).map(|_| store.node().name().to_owned())),
        }
    }

    /// The name under which its position is stored.
    pub fn name(&self) -> &str {
        &self.projection.name
    }
}

impl IntoChild for &Projector {
    type Server = Supervisor;

    fn into_child(self) -> ChildSpec<Supervisor> {
        let monitor = Monitor::child(self.projection.clone()).id(format!("{} monitor", self.name()));
        Supervisor::one_for_one(self.name().to_owned()).child(monitor).child(&self.runners)
    }
}

impl fmt::Debug for Projector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Projector").field(&self.projection.name).finish()
    }
}

/// Makes an exclusive, permanent process for each partition.
fn runners_of(projection: &Arc<Projection>) -> Durable<Runner, String> {
    let Projection { store, name, layout, .. } = &**projection;
    let partitions = Partition::all(*layout);
    let keys = partitions.iter().filter_map(|partition| key::encode(&partition.runner_key(name)).ok());
    let keys = keys.map(Arc::from).collect();
    let shared = projection.clone();
    let runners = Durable::<Runner, String>::with_args(name, store, move |key| {
        // An operator can start any key. A second runner of a partition does no harm.
        let partition = partitions.iter().find(|partition| partition.runner_key(&shared.name) == key);
        (shared.clone(), *partition.unwrap_or(&partitions[0]))
    });
    runners.namespace.settings.write().singletons = keys;
    runners.exclusive()
}
