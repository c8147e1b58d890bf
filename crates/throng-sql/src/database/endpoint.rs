//! Opens connections to one address, with the current password (Q17).

use std::{
    fmt,
    panic::AssertUnwindSafe,
    pin::Pin,
    sync::{Arc, atomic::AtomicBool},
};

use parking_lot::Mutex;
use sqlx::{Connection, PgConnection, postgres::PgConnectOptions};
use tokio::task::JoinSet;

use super::error::ServerProblem;
use crate::connect::connect;

/// One URL of a database. The server that it leads to can change.
pub(super) struct Endpoint {
    pub(super) options: PgConnectOptions,
    /// Whether a server has refused the functions about its log. It would log each further attempt.
    pub(super) hides_log: AtomicBool,
    password: Option<PasswordProvider>,
    failure: Mutex<Option<ConnectFailure>>,
}

/// Why a new connection failed.
#[derive(Clone, Debug)]
pub(super) struct ConnectFailure {
    pub(super) problem: ServerProblem,
    /// Whether the cause is in the settings, so that waiting does not help.
    pub(super) is_permanent: bool,
}

type PasswordFuture = Pin<Box<dyn Future<Output = Result<String, String>> + Send>>;

/// The function of [`password_provider`](super::DatabaseBuilder::password_provider). Its panics are caught.
#[derive(Clone)]
pub(super) struct PasswordProvider(
    Arc<AssertUnwindSafe<Box<dyn Fn(String) -> PasswordFuture + Send + Sync>>>,
);

impl Endpoint {
    pub(super) fn new(options: PgConnectOptions, password: Option<PasswordProvider>) -> Self {
        Self { options, hides_log: AtomicBool::new(false), password, failure: Mutex::default() }
    }

    /// The options for one new connection.
    pub(super) async fn current_options(&self) -> Result<PgConnectOptions, ServerProblem> {
        let options = self.options.clone();
        let Some(provider) = &self.password else { return Ok(options) };
        let password = provider.password(super::server_options::address(&options)).await;
        Ok(options.password(&password.map_err(ServerProblem::NoPassword)?))
    }

    /// Why the latest attempt to connect failed, if it did.
    pub(super) fn failure(&self) -> Option<ConnectFailure> {
        self.failure.lock().clone()
    }

    pub(super) fn set_failure(&self, failure: Option<ConnectFailure>) {
        *self.failure.lock() = failure;
    }
}

/// Opens a connection of sqlx.
pub(super) async fn open(options: &PgConnectOptions) -> sqlx::Result<PgConnection> {
    connect(options, async |options| PgConnection::connect_with(&options).await).await
}

impl ConnectFailure {
    pub(super) fn of(error: &sqlx::Error, options: &PgConnectOptions) -> Self {
        use std::io::ErrorKind::{InvalidData, NotFound, PermissionDenied};
        // The file of a socket appears when the server starts. That of a certificate does not.
        let is_socket = options.get_socket().is_some() || options.get_host().starts_with('/');
        let is_permanent = match error {
            sqlx::Error::Io(error) if error.kind() == NotFound => !is_socket,
            sqlx::Error::Io(error) => matches!(error.kind(), InvalidData | PermissionDenied),
            sqlx::Error::Database(_) => false,
            _ => true,
        };
        let problem = ServerProblem::of(error, options.get_username());
        Self { is_permanent: is_permanent || problem.is_configuration_error(), problem }
    }
}

impl From<ServerProblem> for ConnectFailure {
    fn from(problem: ServerProblem) -> Self {
        Self { is_permanent: problem.is_configuration_error(), problem }
    }
}

impl PasswordProvider {
    pub(super) fn new<F, E>(provide: impl Fn(String) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: fmt::Display,
    {
        Self(Arc::new(AssertUnwindSafe(Box::new(move |address| {
            let password = provide(address);
            Box::pin(async move { password.await.map_err(|error| error.to_string()) })
        }))))
    }

    /// Runs the function in a task, so that its panic cannot end a prober.
    async fn password(&self, address: String) -> Result<String, String> {
        let (provide, mut task) = (self.0.clone(), JoinSet::new());
        task.spawn(async move { (provide.0)(address).await });
        task.join_next().await.and_then(Result::ok).unwrap_or_else(|| Err("it panicked".to_owned()))
    }
}

impl fmt::Debug for PasswordProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PasswordProvider")
    }
}
