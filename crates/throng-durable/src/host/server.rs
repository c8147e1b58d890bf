//! The process of a `Durable` in a supervision tree.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_runtime::{
    __private::{wait_if_orphaned, warn_limited},
    ChildSpec, Ctx, Exit, GenServer, Init, ProcessId,
};
use tokio::time::timeout;

use super::{permanent, registration};
use crate::{
    cleanup::{sweeper, tasks},
    erasure::cascade,
    indexes::builder,
    lease::Watcher,
    messages::{Deliverer, DeliveryClaim, scanner},
    process::Namespace,
};

pub(super) const NAME_BYTES_MAX: usize = 128;
/// The most indexes, and the most collections.
const DECLARED_MAX: usize = 16;
const DECLARED_NAME_BYTES_MAX: usize = 64;
/// How long a stop waits for the release of the claims of killed processes. The supervisor allows a second.
const RELEASE_TIME: Duration = Duration::from_millis(750);

/// The process of a [`Durable`](crate::Durable) in a supervision tree. Its processes run while it does.
pub struct DurableHost {
    namespace: Arc<Namespace>,
    /// The deliverer, the sweeper, the starter, the cascade, the scanner, and the builder of indexes.
    workers: Vec<ProcessId>,
    _watcher: Option<Arc<Watcher>>,
    /// The process of the distribution. It works during the drain.
    router: Option<ProcessId>,
}

/// The arguments of a [`DurableHost`].
#[derive(Clone)]
pub struct DurableHostArgs(Arc<Namespace>);

impl DurableHost {
    pub(super) fn child_of(namespace: Arc<Namespace>) -> ChildSpec<DurableHost> {
        let shutdown = namespace.options().shutdown_timeout.saturating_add(Duration::from_secs(1));
        let id = namespace.name.to_string();
        DurableHost::child(DurableHostArgs(namespace)).id(id).shutdown(shutdown)
    }
}

/// The names of the `Durable`s that run on a store, and their hosts.
#[derive(Default)]
struct RunningNames(Mutex<BTreeMap<Arc<str>, ProcessId>>);

impl GenServer for DurableHost {
    type Args = DurableHostArgs;

    async fn init(DurableHostArgs(namespace): DurableHostArgs, ctx: &mut Ctx<Self>) -> Init<Self> {
        check(&namespace).map_err(Exit::other)?;
        let names = &namespace.store.local::<RunningNames>().0;
        let predecessor = names.lock().get(&namespace.name).copied();
        wait_if_orphaned(ctx.node(), predecessor).await;
        if *names.lock().entry(namespace.name.clone()).or_insert(ctx.id()) != ctx.id() {
            let refusal = format!("a Durable with the name {:?} already runs on this store", namespace.name);
            return Err(Exit::other(refusal).into());
        }
        if namespace.host().is_some_and(|host| !host.start()) {
            names.lock().remove(&namespace.name);
            let refusal = format!("a Durable with the name {:?} already uses this cluster", namespace.name);
            return Err(Exit::other(refusal).into());
        }
        namespace.indexes().reset();

        namespace.reset_registration();
        namespace.directory.open();
        let router = namespace.is_distributed().then(|| spawn_worker(&namespace, "router", route, ctx));
        let mut workers = vec![
            spawn_worker(&namespace, "deliverer", Deliverer::run, ctx),
            spawn_worker(&namespace, "sweeper", sweep, ctx),
            spawn_worker(&namespace, "starter", start, ctx),
        ];
        if namespace.server.relations.is_target {
            workers.push(spawn_worker(&namespace, "cascade", cascade::run, ctx));
        }
        if namespace.is_distributed() {
            workers.push(spawn_worker(&namespace, "scanner", scanner::run, ctx));
        }
        if !namespace.indexes().declared.is_empty() {
            workers.push(spawn_worker(&namespace, "index builder", build_indexes, ctx));
        }
        let needs_leases = namespace.settings.read().is_exclusive && namespace.store.backend().is_shared();
        let _watcher = needs_leases.then(|| Watcher::of(&namespace.store));
        Ok(DurableHost { namespace, workers, _watcher, router })
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        for &worker in &self.workers {
            ctx.unlink(worker);
            ctx.exit(worker, Exit::Shutdown);
        }
        let Namespace { name, directory, .. } = &*self.namespace;
        let limit = self.namespace.options().shutdown_timeout;
        if timeout(limit, drain(&self.namespace)).await.is_err() && directory.len() > 0 {
            let detail = format!(
                "{} process(es) did not stop within the `shutdown_timeout` of {limit:?}",
                directory.len()
            );
            warn_limited(name, "shutdown timed out; killing the remaining durable processes", &detail);
            if self.namespace.settings.read().is_exclusive {
                // The store closes next, and other nodes would then have to wait for this node's lease.
                for queue in directory.queues().iter() {
                    queue.close();
                }
                drop(timeout(RELEASE_TIME, directory.until_empty()).await);
            }
        }
        let _ =
            timeout(RELEASE_TIME, async { self.namespace.deliverer().claim.lock().await.release().await })
                .await;
        if let Some(router) = self.router {
            ctx.unlink(router);
            ctx.exit(router, Exit::Shutdown);
        }
    }
}

impl Drop for DurableHost {
    fn drop(&mut self) {
        self.namespace.directory.close();
        if let Some(host) = self.namespace.host() {
            host.end();
        }
        self.namespace.store.local::<RunningNames>().0.lock().remove(&self.namespace.name);
        if self.namespace.needs_delivery_claim() {
            // After a kill, the deliverer may not have ended yet.
            let claim = self.namespace.deliverer().claim.clone();
            match claim.clone().try_lock_owned() {
                Ok(mut claim) => *claim = DeliveryClaim::default(),
                Err(_) => {
                    self.namespace.node().spawn(async move |_| claim.lock().await.release().await);
                }
            }
        }
    }
}

impl fmt::Debug for DurableHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DurableHost").field(&self.namespace.name).finish()
    }
}

impl fmt::Debug for DurableHostArgs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DurableHostArgs").field(&self.0.name).finish()
    }
}

fn spawn_worker<F: Future<Output = ()> + Send + 'static>(
    namespace: &Arc<Namespace>,
    role: &str,
    run: fn(Arc<Namespace>) -> F,
    ctx: &Ctx<DurableHost>,
) -> ProcessId {
    let label = format!("{} {role}", namespace.name);
    let namespace = namespace.clone();
    ctx.spawn_link(async move |ctx| {
        ctx.set_label(label);
        run(namespace).await;
    })
}

/// Prepares the store for the first process, and keeps the permanent processes running.
async fn start(namespace: Arc<Namespace>) {
    tokio::join!(
        registration::run(namespace.clone()),
        registration::check_layout(namespace.clone()),
        permanent::run(namespace),
    );
}

/// Ends what has expired: stored replies, deleted items, and the traces of calls.
async fn sweep(namespace: Arc<Namespace>) {
    tokio::join!(sweeper::run(namespace.clone()), tasks::run(namespace.clone()), namespace.tracer.run());
}

async fn build_indexes(namespace: Arc<Namespace>) {
    builder::run(namespace.clone(), || namespace.prepare()).await;
}

async fn route(namespace: Arc<Namespace>) {
    if let Some(host) = namespace.host() {
        host.run().await;
    }
}

/// Waits until the processes have handled and committed their requests, and their own messages have arrived.
async fn drain(namespace: &Arc<Namespace>) {
    let Some(host) = namespace.host() else { return namespace.directory.drain().await };
    host.begin_stop();
    tokio::join!(namespace.directory.drain(), host.wait_until_heard());
    host.flush().await;
    // Another thread of a host may have sent an attempt while that host answered.
    host.wait_until_heard().await;
}

fn check(namespace: &Namespace) -> Result<(), String> {
    let name = &namespace.name;
    if name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains(char::is_control) {
        return Err(format!(
            "invalid Durable name {name:?}: expected 1 to {NAME_BYTES_MAX} bytes without control characters"
        ));
    }
    if let Some(option) = namespace.options().zero_limit() {
        return Err(format!("the option {option} of {name:?} must not be zero"));
    }
    if namespace.settings.read().is_sharded {
        namespace.check_may_be_sharded()?;
    }
    check_names(name, "INDEXES", &Vec::from_iter(namespace.indexes().ids().map(|index| &*index.name)))?;
    check_names(
        name,
        "COLLECTIONS",
        &Vec::from_iter(namespace.server.collections.iter().map(|one| one.name)),
    )?;
    check_types(namespace)?;
    match namespace.server.repeated_message {
        Some(message) => {
            Err(format!("two message types of the Durable {name:?} have the same name {message:?}"))
        }
        None => Ok(()),
    }
}

fn check_names(durable: &str, list: &str, names: &[&str]) -> Result<(), String> {
    let refuse = |reason: String| Err(format!("invalid `{list}` of the Durable {durable:?}: {reason}"));
    if names.len() > DECLARED_MAX {
        return refuse(format!("it has {} names, and the limit is {DECLARED_MAX}", names.len()));
    }
    for (index, name) in names.iter().enumerate() {
        if name.is_empty() || name.len() > DECLARED_NAME_BYTES_MAX || name.contains(char::is_control) {
            return refuse(format!(
                "{name:?} needs 1 to {DECLARED_NAME_BYTES_MAX} bytes without control characters"
            ));
        }
        if names[..index].contains(name) {
            return refuse(format!("it has the name {name:?} twice"));
        }
    }
    Ok(())
}

fn check_types(namespace: &Namespace) -> Result<(), String> {
    let refuse = |what: &str, name: &str, cause: &str| {
        format!("invalid {what} {name:?} of the Durable {:?}: {cause}", namespace.name)
    };
    for index in namespace.indexes().declared.iter().map(|index| &index.declaration) {
        if index.key_type.is_some_and(|key_type| key_type != namespace.server.key_type) {
            return Err(refuse("index", &index.id.name, "its function expects another type of keys"));
        }
        index
            .order
            .check_type(index.id.is_unique)
            .map_err(|cause| refuse("index", &index.id.name, &cause))?;
    }
    for collection in &namespace.server.collections {
        collection.order.check_type(false).map_err(|cause| refuse("collection", collection.name, &cause))?;
        // Its items are the only copy of their data, so the program has to start to move them.
        if let Err(cause) = collection.order.check_type(true) {
            warn_limited(collection.name, "equal keys of a collection may be stored apart", &cause);
        }
    }
    Ok(())
}
