//! Puts the layers of a `Durable` together. It implements the hooks through which they call upwards.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::{
    permanent::{self, StarterWakeup},
    registration::{Registration, register_running},
    status::{DURABLES, FAILING_MESSAGES},
};
use crate::{
    cleanup::{sweeper, tasks::CleanupWakeup},
    distribution::Workers,
    erasure::{answer_erasure, cascade::CascadeWakeup, load_after_erasure},
    format::{Blob, IndexId},
    indexes::{commit::ListWriter, readiness::Indexes, report},
    messages::{
        DelivererHandle,
        scanner::{self, ScannerWakeup},
        wake_receivers,
    },
    process::{Call, Extension, KeyQueue, KeyStorage, Loaded, Namespace, ServerType},
    query::Registries,
    shards::{self, ShardUsers},
    store::{BackendFuture, Store, Write},
};

pub(super) struct Wiring;

pub(super) fn new_namespace(
    name: &str,
    store: &Store,
    server: ServerType,
    indexes: Indexes,
) -> Arc<Namespace> {
    let extensions: Vec<Extension> = vec![
        Box::new(DelivererHandle::default()),
        Box::new(indexes),
        Box::new(Registries::default()),
        Box::new(Registration::default()),
        Box::new(CleanupWakeup::default()),
        Box::new(CascadeWakeup::default()),
        Box::new(ScannerWakeup::default()),
        Box::new(StarterWakeup::default()),
    ];
    let namespace = Arc::new(Namespace::new(name, store, server, &Wiring, extensions));
    namespace.register();
    shards::set_users(store.node(), &Wiring);
    DURABLES.register(&namespace);
    report::register(&namespace);
    FAILING_MESSAGES.register(&namespace);
    namespace
}

impl KeyStorage for Wiring {
    fn load<'a>(&self, namespace: &'a Namespace, queue: &'a KeyQueue) -> BackendFuture<'a, Loaded> {
        Box::pin(async {
            namespace.prepare().await?;
            namespace.notices.listen();

            let stored = load_after_erasure(namespace, queue).await?;
            let extension = ListWriter::load(namespace, &queue.key).await?;
            Ok(Loaded { stored, extension })
        })
    }

    fn erase<'a>(
        &self,
        namespace: &'a Namespace,
        queue: &'a KeyQueue,
        call: Box<Call>,
    ) -> BackendFuture<'a, ()> {
        Box::pin(answer_erasure(namespace, queue, call))
    }
}

impl Workers for Wiring {
    fn on_new_owners(&self, namespace: &Namespace) {
        namespace.indexes().due.notify_one();
        scanner::wake(namespace);
        namespace.deliverer().wake();
        permanent::wake(namespace);
    }

    fn on_new_scanner(&self, namespace: &Namespace) {
        namespace.deliverer().wake();
        permanent::wake(namespace);
        namespace.indexes().due.notify_one();
    }

    fn on_adopted_key(&self, namespace: &Namespace) {
        namespace.deliverer().wake();
        permanent::wake(namespace);
    }

    fn on_offered_messages(&self, namespace: &Namespace) {
        namespace.deliverer().wake();
    }

    fn on_scan_request(&self, namespace: &Namespace) {
        namespace.deliverer().request_own_scan();
    }

    fn on_announced_indexes(&self, namespace: &Namespace, indexes: &[IndexId]) {
        namespace.indexes().hear(indexes);
    }

    fn sweep(&self, namespace: Arc<Namespace>, expiries: Vec<(Blob, u64)>) -> BoxFuture<'static, ()> {
        Box::pin(async move { sweeper::sweep_offered(&namespace, expiries).await })
    }
}

impl ShardUsers for Wiring {
    fn wake_receivers(&self, store: &Store, messages: &[&Write]) {
        wake_receivers(store, messages);
    }

    fn register_running<'a>(&self, store: &'a Store) -> BackendFuture<'a, ()> {
        Box::pin(register_running(store))
    }
}
