//! What all handles and processes of one `Durable` share, without their types.

use std::{
    any::{Any, TypeId},
    collections::{BTreeMap, BTreeSet},
    pin::Pin,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::{Mutex, RwLock};
use serde_json::Value;
use throng_runtime::{__private::node_local, Exit, Node, NodeClock, ProcessId};
use tokio::sync::mpsc;

use super::{
    DurableOptions,
    directory::Directory,
    gate::OutputGate,
    hooks::{Extension, KeyStorage, OtherHosts},
    memory::MemoryBudget,
    notices::Notices,
    request::{Delivered, ERASE_NAME, HOLD_NAME, MIGRATE_NAME, Payload, SYNC_NAME, SendTicket, UNDO_NAME},
    statistics::Statistics,
    trace::Tracer,
};
use crate::{
    format::{Blob, IndexId, MessageId, StoredState, references::Relations},
    planted_fault::PlantedFault,
    random::ascending_id,
    schema::DeclaredCollection,
    store::Store,
};

/// A process that has started, and its end.
pub(crate) type Started = (ProcessId, Pin<Box<dyn Future<Output = Exit> + Send>>);

/// Starts the process of a key behind a gate.
pub(crate) type Start = Box<dyn Fn(&str, Arc<OutputGate>) -> Result<Started, Exit> + Send + Sync>;

/// Encodes a message whose arguments are JSON.
pub(crate) type FromJson = fn(&Value) -> Result<Vec<u8>, String>;

/// What depends on the types of the server and its key.
pub(crate) struct ServerType {
    pub(crate) start: Start,
    /// Converts JSON to the canonical JSON of a key.
    pub(crate) to_key: fn(&str) -> Result<String, String>,
    /// The handlers of its `AcceptedMessages`.
    pub(crate) handlers: Box<dyn Any + Send + Sync>,
    pub(crate) tickets: BTreeMap<&'static str, SendTicket>,
    pub(crate) from_json: BTreeMap<&'static str, FromJson>,
    pub(crate) read_only: BTreeSet<&'static str>,
    pub(crate) sync_ticket: SendTicket,
    /// Encodes a state as this program would, after its migration.
    pub(crate) migrated: fn(&StoredState) -> Result<Vec<u8>, String>,
    /// Its `Persist::VERSION`.
    pub(crate) version: u32,
    pub(crate) version_max: u32,
    pub(crate) repeated_message: Option<&'static str>,
    pub(crate) indexes: Vec<IndexId>,
    pub(crate) collections: Vec<DeclaredCollection>,
    pub(crate) key_type: TypeId,
    pub(crate) is_record: bool,
    pub(crate) relations: Relations,
}

pub(crate) struct Namespace {
    pub(crate) name: Arc<str>,
    pub(crate) store: Store,
    pub(crate) clock: NodeClock,
    pub(crate) server: ServerType,
    pub(crate) settings: RwLock<Settings>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) storage: &'static dyn KeyStorage,
    /// It is set if the `Durable` is distributed.
    pub(crate) hosts: OnceLock<Box<dyn OtherHosts>>,
    /// It is used if the options have `memory_bytes_max`.
    pub(super) memory: Arc<MemoryBudget>,
    pub(crate) statistics: Statistics,
    pub(crate) tracer: Arc<Tracer>,
    /// Identifies this program in the ids of calls and messages.
    pub(crate) incarnation: u64,
    pub(crate) numbers: AtomicU64,
    /// The sum of the times by which loaded records were ahead of this node's clock.
    pub(super) missed_millis: AtomicU64,
    /// Whether a call or a cast has come since the deliverer last looked.
    pub(crate) has_requests: AtomicBool,
    /// Whether the home has heard all that it needs from this host, so that other shards work without it.
    pub(crate) is_prepared: AtomicBool,
    /// Takes the reports of deliveries, once the deliverer runs.
    pub(crate) delivery_reports: Mutex<Option<mpsc::UnboundedSender<Delivered>>>,
    /// One value of each type, from the higher layers.
    extensions: Vec<Extension>,
    pub(crate) notices: Notices,
}

#[derive(Default)]
pub(crate) struct Settings {
    pub(crate) options: DurableOptions,
    /// The argument of `Durable::passivate_after`.
    pub(crate) passivate_after: Option<Duration>,
    pub(crate) is_exclusive: bool,
    pub(crate) is_sharded: bool,
    pub(crate) is_aggregate: bool,
    /// The keys of singletons, which are permanent without being stored.
    pub(crate) singletons: Vec<Arc<str>>,
    pub(crate) fault: Option<PlantedFault>,
}

#[derive(Default)]
struct NodeNamespaces(Mutex<Vec<Weak<Namespace>>>);

impl ServerType {
    /// The payload of a message, if the server accepts its name.
    pub(crate) fn payload(&self, name: &str, body: Blob) -> Option<Payload> {
        match name {
            SYNC_NAME => return Some(self.sync_payload()),
            MIGRATE_NAME => return Some(self.migrate_payload()),
            HOLD_NAME => return Some(self.hold_payload(body)),
            UNDO_NAME => return Some(self.undo_payload(body)),
            ERASE_NAME => return Some(self.erase_payload(body)),
            _ => {}
        }
        let (&name, &send_ticket) = self.tickets.get_key_value(name)?;
        Some(Payload { name, body, is_read_only: self.read_only.contains(name), send_ticket })
    }

    pub(crate) fn erase_payload(&self, body: Blob) -> Payload {
        Payload { name: ERASE_NAME, body, ..self.migrate_payload() }
    }

    pub(crate) fn undo_payload(&self, body: Blob) -> Payload {
        Payload { name: UNDO_NAME, body, ..self.migrate_payload() }
    }

    pub(crate) fn hold_payload(&self, body: Blob) -> Payload {
        Payload { name: HOLD_NAME, body, ..self.sync_payload() }
    }

    pub(crate) fn migrate_payload(&self) -> Payload {
        Payload { name: MIGRATE_NAME, is_read_only: false, ..self.sync_payload() }
    }

    pub(crate) fn sync_payload(&self) -> Payload {
        Payload { name: SYNC_NAME, body: Blob::default(), is_read_only: true, send_ticket: self.sync_ticket }
    }
}

impl Namespace {
    pub(crate) fn new(
        name: &str,
        store: &Store,
        server: ServerType,
        storage: &'static dyn KeyStorage,
        extensions: Vec<Extension>,
    ) -> Namespace {
        let directory = Arc::default();
        Namespace {
            name: name.into(),
            store: store.clone(),
            clock: store.node().clock(),
            server,
            settings: RwLock::default(),
            storage,
            hosts: OnceLock::new(),
            memory: Arc::default(),
            notices: Notices::new(store, name),
            statistics: Statistics::default(),
            tracer: Arc::new(Tracer::new(name, store, &directory)),
            directory,
            incarnation: ascending_id(),
            numbers: AtomicU64::new(1),
            delivery_reports: Mutex::default(),
            missed_millis: AtomicU64::new(0),
            has_requests: AtomicBool::new(false),
            is_prepared: AtomicBool::new(false),
            extensions,
        }
    }

    /// Lets the processes of other `Durable`s [find](Self::find) it.
    pub(crate) fn register(self: &Arc<Self>) {
        let all = node_local::<NodeNamespaces>(self.node());
        let mut all = all.0.lock();
        all.retain(|namespace| namespace.strong_count() > 0);
        all.push(Arc::downgrade(self));
    }

    /// The latest namespace of this store with a name, whose handlers are an `H`.
    pub(crate) fn find<H: 'static>(&self, name: &str) -> Option<Arc<Namespace>> {
        let all = node_local::<NodeNamespaces>(self.node()).0.lock().clone();
        let is_wanted = |other: &Arc<Namespace>| {
            *other.name == *name && other.store.is_same(&self.store) && other.server.handlers.is::<H>()
        };
        all.iter().rev().filter_map(Weak::upgrade).find(is_wanted)
    }

    /// The namespace of a name that runs on a store's node.
    pub(crate) fn running(store: &Store, name: &str) -> Option<Arc<Namespace>> {
        let all = node_local::<NodeNamespaces>(store.node()).0.lock().clone();
        let is_wanted = |found: &Arc<Namespace>| {
            *found.name == *name && found.store.is_same(store) && found.directory.is_open()
        };
        all.iter().filter_map(Weak::upgrade).find(is_wanted)
    }

    /// The namespaces that run on a store's node.
    pub(crate) fn all_running(store: &Store) -> Vec<Arc<Namespace>> {
        let all = node_local::<NodeNamespaces>(store.node()).0.lock().clone();
        let is_wanted = |found: &Arc<Namespace>| found.store.is_same(store) && found.directory.is_open();
        all.iter().filter_map(Weak::upgrade).filter(is_wanted).collect()
    }

    /// The latest namespace of each name on a store's node, also if it has not started yet.
    pub(crate) fn all_declared(store: &Store) -> BTreeMap<Arc<str>, Arc<Namespace>> {
        let all = node_local::<NodeNamespaces>(store.node()).0.lock().clone();
        let of_store = all.iter().filter_map(Weak::upgrade).filter(|found| found.store.is_same(store));
        let declared = of_store.chain(Namespace::all_running(store));
        declared.map(|namespace| (namespace.name.clone(), namespace)).collect()
    }

    /// The state that a higher layer keeps with this `Durable`.
    pub(crate) fn extension<T: 'static>(&self) -> &T {
        let found = self.extensions.iter().find_map(|extension| extension.downcast_ref());
        found.expect("each namespace has the extensions of all layers")
    }

    pub(crate) fn is_distributed(&self) -> bool {
        self.hosts.get().is_some()
    }

    pub(crate) fn fault(&self) -> Option<PlantedFault> {
        self.settings.read().fault
    }

    pub(crate) fn new_message_id(&self) -> MessageId {
        MessageId(self.incarnation, self.next_number())
    }

    pub(crate) fn next_number(&self) -> u64 {
        self.numbers.fetch_add(1, Relaxed)
    }

    pub(crate) fn options(&self) -> DurableOptions {
        self.settings.read().options
    }

    pub(crate) fn node(&self) -> &Node {
        self.store.node()
    }

    /// The name of a key's process in errors and tools: `carts[alice]`.
    pub(crate) fn label(&self, key: &str) -> String {
        [&self.name, "[", throng_codec::key::text(key), "]"].concat()
    }
}
