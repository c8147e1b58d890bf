//! The durable process of an aggregate (U26).

use std::{collections::BTreeMap, marker::PhantomData, mem, sync::Arc};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use throng_codec::stored;
use throng_runtime::{
    __private::{has_new_defaults, warn_limited},
    Ctx, Exit, GenServer, Handled, Handler, Init, Message,
};

use super::{
    aggregate::{Aggregate, Command, Commands, Decide},
    error::EventError,
    history::History,
    recorded::stream_name,
};
use crate::{
    context::DurableCtx,
    format::{self, AggregateSnapshot, EventKey, EventRecord, Layout, StreamHead},
    messages::report_unheard_rejection,
    process::{Changes, DurableError, OutputGate},
    server::{AcceptedMessages, DurableMessage, DurableServer, Persist, Stored, encode, encode_checked},
    store::StoreError,
};

/// A start reads fewer events than this.
const SNAPSHOT_INTERVAL: u64 = 100;
/// It leaves room for the version in the state of the process, which has at most 1 MiB.
const SNAPSHOT_BYTES_MAX: usize = 1_000_000;
/// The limit for the events of one command. A page of a feed has room for another event after one of this
/// size.
const EVENT_BYTES_MAX: usize = 512 << 10;
/// How many snapshots of a kind a program checks after its start, and of how many events at most.
const SNAPSHOT_CHECKS: u32 = 8;
const CHECKED_EVENTS_MAX: u64 = 10_000;

/// The number of starts from a snapshot, by kind.
#[derive(Default)]
struct SnapshotChecks(Mutex<BTreeMap<Arc<str>, u32>>);

pub(super) struct AggregateServer<A> {
    state: A,
    head: StreamHead,
}

/// A command, with the ids that its events record.
#[derive(Serialize, Deserialize)]
#[serde(bound = "C: Command")]
pub(super) struct Envelope<A, C> {
    pub(super) command: C,
    pub(super) causation: Option<Arc<str>>,
    pub(super) correlation: Option<Arc<str>>,
    #[serde(skip)]
    pub(super) aggregate: PhantomData<fn() -> A>,
}

impl<A: Aggregate> GenServer for AggregateServer<A> {
    type Args = String;

    async fn init(_id: String, ctx: &mut Ctx<Self>) -> Init<Self> {
        let head = ctx.load().await?;
        let gate = OutputGate::of(ctx)?;
        let established = Layout::of(&gate.namespace).establish(&gate.namespace.store, A::KIND).await;
        established.map_err(|error| exit_after(error.into(), &gate))?;
        let (state, version) = restore::<A>(&head, &gate.queue.key).unwrap_or_default();
        let mut server = AggregateServer { state, head };
        server.replay(&gate, version).await.map_err(|error| exit_after(error, &gate))?;
        if version > 0 && server.head.version <= CHECKED_EVENTS_MAX && take_snapshot_check(&gate) {
            server.check_snapshot(&gate).await.map_err(|error| exit_after(error, &gate))?;
        }
        if server.head.version - version >= SNAPSHOT_INTERVAL {
            server.take_snapshot(&gate.queue.key);
        }
        Ok(server)
    }
}

impl<A: Aggregate> Persist for AggregateServer<A> {
    type State = StreamHead;

    fn state(&self) -> &StreamHead {
        &self.head
    }
}

impl<A: Aggregate> DurableServer for AggregateServer<A> {
    const NAME: &'static str = A::KIND;

    fn accept(messages: &mut AcceptedMessages<Self>) {
        A::commands(&mut Commands(messages));
    }
}

impl<A: Decide<C>, C: Command> Message for Envelope<A, C> {
    type Reply = Result<u64, A::Rejection>;
}

impl<A: Decide<C>, C: Command> DurableMessage for Envelope<A, C> {
    const NAME: &'static str = A::NAME;
    // `decide` cannot change the aggregate.
    const SAVES_ON_ERR: bool = true;
}

impl<A: Decide<C>, C: Command> Handler<Envelope<A, C>> for AggregateServer<A> {
    async fn handle(&mut self, envelope: Envelope<A, C>, ctx: &mut Ctx<Self>) -> Handled<Envelope<A, C>> {
        let Envelope { command, causation, correlation, .. } = envelope;
        let events = match self.state.decide(command) {
            Ok(events) => events,
            Err(rejection) => {
                if ctx.message_id().is_some() {
                    let gate = OutputGate::of(ctx).map_err(Exit::from)?;
                    let stream = stream_name::<A>(&gate.queue.key);
                    let json = serde_json::to_string(&rejection).unwrap_or_default();
                    let detail = format!(
                        "{stream} rejected {}, caused by {}: {json}",
                        A::NAME,
                        causation.unwrap_or_default()
                    );
                    ctx.after_commit(move || report_unheard_rejection(A::KIND, A::NAME, &detail));
                }
                return Ok(Err(rejection));
            }
        };
        let appended =
            OutputGate::of(ctx).and_then(|gate| self.append(&gate, events, causation, correlation));
        appended.map_err(Exit::from)?;
        Ok(Ok(self.head.version))
    }
}

impl<A: Aggregate> AggregateServer<A> {
    /// Applies the stored events after a version. Later events than those of the record belong to a duplicate
    /// process.
    async fn replay(&mut self, gate: &OutputGate, mut version: u64) -> Result<(), EventError> {
        let id = &gate.queue.key;
        let layout = Layout::of(&gate.namespace);
        let history = History::<A>::new(&gate.namespace.store, layout, Ok(id.to_string()), self.head.version);
        let mut history = history.after(version);
        while version < self.head.version {
            let missing = || EventError::Missing { stream: stream_name::<A>(id), version: version + 1 };
            let page = history.next_page().await?.ok_or_else(missing)?;
            for recorded in page.iter() {
                self.state.apply(&recorded.event);
            }
            version += page.len() as u64;
        }
        Ok(())
    }

    /// Computes the state again from all events, and warns if the snapshot has led to another (U112).
    async fn check_snapshot(&mut self, gate: &OutputGate) -> Result<(), EventError> {
        let from_snapshot = digest(&mem::take(&mut self.state));
        self.replay(gate, 0).await?;
        if digest(&self.state) != from_snapshot {
            let stream = stream_name::<A>(&gate.queue.key);
            let detail =
                format_args!("{stream}; `apply` or the state has changed, so raise `SNAPSHOT_SCHEMA`");
            warn_limited(A::KIND, "the snapshot of an aggregate differs from its events", &detail);
        }
        Ok(())
    }

    /// Adds events to the running turn, and applies them. After an error the process has to end.
    fn append(
        &mut self,
        gate: &OutputGate,
        events: Vec<A::Event>,
        causation: Option<Arc<str>>,
        correlation: Option<Arc<str>>,
    ) -> Result<(), DurableError> {
        let id = &gate.queue.key;
        let feed = Layout::of(&gate.namespace).feed_of(id).space(A::KIND);
        let time = gate.namespace.now();
        let before = self.head.version;
        let mut bytes = 0;
        for event in events {
            let body = encode("an event", &event, 0)?;
            // The state gets the event as a replay will, also if serde skips a field.
            let decoded = Stored(&body).decode().map_err(|error| {
                DurableError::unstorable(
                    "an event",
                    format_args!("it cannot be decoded after encoding: {error}"),
                )
            })?;
            self.state.apply(&decoded);
            self.head.version += 1;
            let causation = causation.clone();
            let correlation = correlation.clone();
            let record =
                EventRecord { schema: A::EVENT_SCHEMA, body: body.into(), time, causation, correlation };
            let key = EventKey { kind: A::KIND, id, version: self.head.version }.encode();
            let value = format::encode(&record);
            bytes += key.len() + value.len();
            DurableError::check_limit("the size of one command's events in bytes", bytes, EVENT_BYTES_MAX)?;
            // The condition on the record ensures that the key is new.
            gate.join(Changes::insertion(&feed, key, value));
        }
        if self.head.version / SNAPSHOT_INTERVAL > before / SNAPSHOT_INTERVAL {
            self.take_snapshot(id);
        }
        Ok(())
    }

    /// A snapshot only saves time, so its failure must not fail a command.
    fn take_snapshot(&mut self, id: &str) {
        let encoded = encode_checked("the state", &self.state).and_then(|state| {
            DurableError::check_limit("the size of the state in bytes", state.len(), SNAPSHOT_BYTES_MAX)?;
            Ok(AggregateSnapshot {
                version: self.head.version,
                schema: A::SNAPSHOT_SCHEMA,
                event_schema: A::EVENT_SCHEMA,
                state,
            })
        });
        match encoded {
            Ok(snapshot) => self.head.snapshot = Some(snapshot),
            Err(error) => {
                let detail = format_args!("{}: {error}", stream_name::<A>(id));
                warn_limited(
                    A::KIND,
                    "cannot take a snapshot of an aggregate; it will replay more events when it starts",
                    &detail,
                );
            }
        }
    }
}

/// Whether this start is one of the first that check their snapshots.
fn take_snapshot_check(gate: &OutputGate) -> bool {
    let namespace = &gate.namespace;
    if !has_new_defaults(namespace.node()) {
        return false;
    }
    let checks = namespace.store.local::<SnapshotChecks>();
    let mut checks = checks.0.lock();
    let count = checks.entry(namespace.name.clone()).or_default();
    *count = count.saturating_add(1);
    *count <= SNAPSHOT_CHECKS
}

/// The sorted bytes of a state, which do not depend on the order of a hash map.
fn digest(state: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    // Taking a snapshot reports a state that cannot be encoded.
    let _ = stored::encode_plain(state, &mut bytes);
    bytes.sort_unstable();
    bytes
}

/// The state and the version of the snapshot, if it can be used.
fn restore<A: Aggregate>(head: &StreamHead, id: &str) -> Option<(A, u64)> {
    let snapshot = head.snapshot.as_ref().filter(|snapshot| {
        (snapshot.schema, snapshot.event_schema) == (A::SNAPSHOT_SCHEMA, A::EVENT_SCHEMA)
    })?;
    let state = Stored(&snapshot.state).decode().inspect_err(|error| {
        let detail = format_args!("{}: {error}; raise `SNAPSHOT_SCHEMA`", stream_name::<A>(id));
        warn_limited(
            A::KIND,
            "cannot decode the snapshot of an aggregate; replaying all its events instead",
            &detail,
        );
    });
    Some((state.ok()?, snapshot.version))
}

/// After a passing failure of the store, the keeper starts the process again and retries its calls.
fn exit_after(error: EventError, gate: &OutputGate) -> Exit {
    match &error {
        EventError::Store(StoreError::Damaged(_) | StoreError::Invalid(_)) => {}
        EventError::Store(passing) => gate.fail(passing.clone()),
        _ => {}
    }
    error.into()
}
