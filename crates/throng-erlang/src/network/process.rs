//! The supervised process of an Erlang node.

use std::{fmt, net::SocketAddr, sync::Arc, time::Duration};

use futures_util::future::join_all;
use parking_lot::Mutex;
use throng_runtime::{ChildSpec, Ctx, Exit, GenServer, Init, IntoChild, ProcessId};
use tokio::{
    io::{duplex, join},
    net::TcpListener,
    sync::oneshot,
    time::{sleep, timeout},
};

use super::{SETUP_TIME, accept::accept_all, discovery, epmd};
use crate::{Erlang, connection, shared::Shared};

/// At a stop, the waiting frames have this time to reach the peers.
const FLUSH_TIME: Duration = Duration::from_secs(3);
/// The interval at which a `pg` scope asks the peers that do not have it yet (E24).
const DISCOVER_INTERVAL: Duration = Duration::from_secs(1);
const LOOPBACK_BYTES: usize = 64 << 10;

/// The processes that do the work of an [`ErlangProcess`]. Its successor waits for their end, to get their
/// port.
#[derive(Default)]
pub(super) struct Workers(Mutex<Vec<ProcessId>>);

/// The process that an [`Erlang`] is as a child of a supervisor. All connections end with it.
pub struct ErlangProcess {
    shared: Arc<Shared>,
}

impl GenServer for ErlangProcess {
    type Args = Erlang;

    async fn init(Erlang { shared }: Erlang, ctx: &mut Ctx<Self>) -> Init<Self> {
        // The child of a supervisor that was killed may not have ended yet.
        let earlier = shared.peers.workers.0.lock().clone();
        let _ =
            timeout(SETUP_TIME, join_all(earlier.into_iter().map(|worker| ctx.node().wait(worker)))).await;
        if !shared.connections.start() {
            return Err(Exit::other(format!(
                "the Erlang node {} is already running; start it only once",
                shared.name
            ))
            .into());
        }
        shared.peers.workers.0.lock().clear();
        let process = ErlangProcess { shared: shared.clone() };
        let (reader, writer) = duplex(LOOPBACK_BYTES);
        let itself = connection::Identity { name: shared.name.clone(), creation: shared.creation };
        connection::open(&shared, itself, Box::new(join(reader, writer)))?;
        if let Some(address) = shared.options.listen {
            process.listen(ctx, address).await?;
        }
        let (first_round, has_tried_all) = oneshot::channel();
        process.spawn(ctx, async move {
            _ = tokio::join!(discovery::run(&shared, first_round), discover_scopes(&shared))
        });
        let _ = timeout(SETUP_TIME, has_tried_all).await;
        Ok(process)
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        for worker in self.shared.peers.workers.0.lock().iter() {
            ctx.unlink(*worker);
            ctx.exit(*worker, Exit::Shutdown);
        }
        let connections = self.shared.connections.all();
        for connection in connections.iter() {
            connection.outbox.seal();
        }
        let _ =
            timeout(FLUSH_TIME, join_all(connections.iter().map(|connection| connection.outbox.closed())))
                .await;
        for connection in connections.iter().filter(|connection| connection.outbox.bytes() > 0) {
            let bytes = connection.outbox.bytes();
            tracing::warn!(
                node = %connection.node,
                bytes,
                "shutting down: unsent messages to an Erlang node were dropped"
            );
        }
    }
}

impl ErlangProcess {
    async fn listen(&self, ctx: &Ctx<Self>, address: SocketAddr) -> Result<(), Exit> {
        let cannot_listen = |error| {
            Exit::other(format!("cannot listen for Erlang nodes on {address} (the option `listen`): {error}"))
        };
        let listener = TcpListener::bind(address).await.map_err(cannot_listen)?;
        let address = listener.local_addr().map_err(cannot_listen)?;
        *self.shared.peers.local_address.lock() = Some(address);
        let shared = self.shared.clone();
        self.spawn(ctx, async move { accept_all(&shared, listener).await });
        if self.shared.options.peer_port.is_none() {
            let shared = self.shared.clone();
            let first = epmd::register(&shared, address.port()).await;
            self.spawn(ctx, async move { epmd::stay_registered(&shared, address.port(), first).await });
        }
        Ok(())
    }

    fn spawn(&self, ctx: &Ctx<Self>, work: impl Future<Output = ()> + Send + 'static) {
        self.shared.peers.workers.0.lock().push(ctx.spawn_link(|_| work));
    }
}

async fn discover_scopes(shared: &Shared) {
    loop {
        sleep(DISCOVER_INTERVAL).await;
        for scope in shared.scopes.all() {
            shared.connections.of_peers().iter().for_each(|connection| scope.discover(connection));
        }
    }
}

impl Drop for ErlangProcess {
    fn drop(&mut self) {
        *self.shared.peers.local_address.lock() = None;
        self.shared.peers.failures.lock().clear();
        self.shared.connections.stop();
    }
}

impl IntoChild for &Erlang {
    type Server = ErlangProcess;

    fn into_child(self) -> ChildSpec<ErlangProcess> {
        ErlangProcess::child(self.clone()).id(format!("erlang {}", self.name()))
    }
}

impl fmt::Debug for ErlangProcess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ErlangProcess").field(&self.shared.name.as_str()).finish()
    }
}
