//! The methods of `Database` that shards and shared tables use.

use std::{
    panic::Location,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use sqlx::postgres::PgConnectOptions;

use super::{AcquireError, Database, PooledConnection, ServerError, router::Request, topology::Requirement};
use crate::shared_table::Listener;

impl Database {
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// Acquires a connection to the primary without waiting for a failover.
    pub(crate) async fn acquire_primary_no_wait(&self) -> Result<PooledConnection, AcquireError> {
        let (priority, caller) = (self.priority, Location::caller());
        let request =
            Request { requirement: Requirement::Primary, priority, caller, outage_wait: Duration::ZERO };
        self.router().acquire(request).await
    }

    /// Returns when the server of a connection is no longer a primary that answers.
    pub(crate) fn primary_lost(
        &self,
        connection: &PooledConnection,
    ) -> impl Future<Output = ServerError> + use<'_> {
        self.router().wait_until_unusable(connection.server, Requirement::Primary)
    }

    /// Waits for a primary. Returns its options, and a future that ends when it is lost.
    pub(crate) async fn primary_options(&self) -> (PgConnectOptions, impl Future<Output = ServerError>) {
        let server = self.router().primary().await;
        (
            self.router().pools[server].options.clone(),
            self.router().wait_until_unusable(server, Requirement::Primary),
        )
    }

    pub(crate) fn connect_timeout(&self) -> Duration {
        self.router().connect_timeout
    }

    /// The listener that all shared tables of the database use.
    pub(crate) fn listener(&self) -> &Mutex<Weak<Listener>> {
        &self.shared.listener
    }
}
