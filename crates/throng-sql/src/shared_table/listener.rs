//! Receives the notifications about all shared tables of a database, on one connection (Q8).
//!
//! A pooler in transaction mode does not pass them on, so there it asks for the positions of all tables instead (Q18).

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use sqlx::{
    Executor, Row,
    postgres::{PgConnectOptions, PgListener, PgPoolOptions},
};
use throng_runtime::overload::Priority;
use tokio::{
    sync::watch,
    task::AbortHandle,
    time::{sleep, timeout},
};

use super::POLL_INTERVAL;
use crate::{connect::connect, database::Database};

/// A connection without notifications is tested this often, which also keeps firewalls from dropping it.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(30);
/// The time between two questions for the positions, behind such a pooler.
const POOLER_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A position that wakes all readers: notifications are lost while there is no connection.
const WAKE_ALL: u64 = u64::MAX;

/// The last announced position of each table that has subscriptions.
type Positions = Mutex<HashMap<Arc<str>, watch::Sender<u64>>>;

/// The task that listens. It ends with its last subscription.
pub(crate) struct Listener {
    positions: Arc<Positions>,
    task: AbortHandle,
}

/// Wakes a reader of one table.
#[derive(Clone)]
pub(super) struct Subscription {
    announced: watch::Receiver<u64>,
    _listener: Arc<Listener>,
}

impl Subscription {
    pub(super) fn new(database: &Database, table: &Arc<str>) -> Self {
        let mut running = database.listener().lock();
        let listener = running.upgrade().unwrap_or_else(|| {
            let positions = Arc::<Positions>::default();
            let task = tokio::spawn(listen(database.clone(), positions.clone())).abort_handle();
            Arc::new(Listener { positions, task })
        });
        *running = Arc::downgrade(&listener);
        let mut positions = listener.positions.lock();
        positions.retain(|_, position| position.receiver_count() > 0);
        let announced = positions.entry(table.clone()).or_default().subscribe();
        drop(positions);
        Self { announced, _listener: listener }
    }

    /// Returns when there may be changes after `position`, and a second after `read_at` at the latest.
    pub(super) async fn wait(&mut self, position: u64, read_at: Instant) {
        let announced = async {
            while self.announced.changed().await.is_ok() && *self.announced.borrow_and_update() <= position {}
        };
        let _ = timeout(POLL_INTERVAL.saturating_sub(read_at.elapsed()), announced).await;
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Errors are not reported: readers poll meanwhile, and report their own.
async fn listen(database: Database, positions: Arc<Positions>) {
    loop {
        if database.primary_shares_processes().await {
            sleep(POOLER_POLL_INTERVAL).await;
            let _ = timeout(database.connect_timeout(), poll(&database, &positions)).await;
            continue;
        }
        let (options, primary_lost) = database.primary_options().await;
        tokio::select! {
            _ = receive(options, database.connect_timeout(), &positions) => sleep(POLL_INTERVAL).await,
            _ = primary_lost => {}
        }
    }
}

async fn poll(database: &Database, positions: &Positions) -> Option<()> {
    let mut connection = database.with_priority(Priority::Critical).acquire_primary_no_wait().await.ok()?;
    for row in connection.fetch_all("SELECT position || ' ' || name FROM throng_tables").await.ok()? {
        announce(positions, row.try_get(0).ok()?);
    }
    Some(())
}

/// Returns when the connection fails.
async fn receive(options: PgConnectOptions, time_limit: Duration, positions: &Positions) -> Option<()> {
    // sqlx listens only on connections of its own pools.
    let open = async |options| {
        PgListener::connect_with(&PgPoolOptions::new().max_connections(1).connect_lazy_with(options)).await
    };
    let mut listener = timeout(time_limit, connect(&options, open)).await.ok()?.ok()?;
    listener.eager_reconnect(false);
    timeout(time_limit, listener.listen("throng_changes")).await.ok()?.ok()?;
    for position in positions.lock().values() {
        position.send_replace(WAKE_ALL);
    }
    loop {
        match timeout(HEARTBEAT_INTERVAL, listener.try_recv()).await {
            Ok(received) => announce(positions, received.ok()??.payload()),
            Err(_) => _ = timeout(time_limit, listener.execute("SELECT")).await.ok()?.ok()?,
        }
    }
}

/// A payload is a position and the name of a table.
fn announce(positions: &Positions, payload: &str) {
    if let Some((position, table)) = payload.split_once(' ')
        && let (Ok(position), Some(announced)) = (position.parse(), positions.lock().get(table))
    {
        announced.send_replace(position);
    }
}
