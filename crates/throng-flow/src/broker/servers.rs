//! Chooses a server of a broker's cluster, and fails over to the next (B17).

use std::{fmt, sync::Arc, time::Duration};

use tokio::time::timeout;

use super::BrokerError;

/// The time that one server has for the network, TLS and the login.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The servers of a broker, each with its host and port. A clone begins at the same server, and fails over
/// on its own.
#[derive(Clone)]
pub struct Servers<S> {
    list: Arc<[(String, S)]>,
    current: usize,
}

impl<S: Clone> Servers<S> {
    /// # Panics
    ///
    /// If the list is empty.
    pub fn new(list: Vec<(String, S)>) -> Self {
        assert!(!list.is_empty(), "a broker has a server");
        Self { list: list.into(), current: 0 }
    }

    /// The number of servers.
    pub fn count(&self) -> usize {
        self.list.len()
    }

    /// Makes the next connection begin at the next server. A server that is cut off from its cluster still
    /// accepts clients, so it would be chosen again.
    pub fn rotate(&mut self) {
        self.current = (self.current + 1) % self.count();
    }

    /// Tries each server once, from the current one on, until `open` and then `prepare` succeed.
    ///
    /// # Errors
    ///
    /// The first refusal, or else the first failure of an open connection, or else that of the first server.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops the current attempt.
    pub async fn connect<C, T, Opened, Prepared>(
        &mut self,
        open: impl Fn(String, S) -> Opened,
        prepare: impl Fn(C) -> Prepared,
    ) -> Result<T, BrokerError>
    where
        Opened: Future<Output = Result<C, BrokerError>>,
        Prepared: Future<Output = Result<T, BrokerError>>,
    {
        let mut errors = Vec::new();
        for _ in 0..self.count() {
            let (address, server) = self.list[self.current].clone();
            let result = match timeout(CONNECT_TIMEOUT, open(address.clone(), server)).await {
                Ok(Ok(connection)) => prepare(connection).await,
                Ok(Err(error)) => Err(error),
                Err(_) => {
                    Err(BrokerError::unreachable(&address, format!("timed out after {CONNECT_TIMEOUT:?}")))
                }
            };
            match result {
                Ok(prepared) => return Ok(prepared),
                Err(error) => errors.push(error),
            }
            self.rotate();
        }
        errors.sort_by_key(|error| (error.is_temporary(), matches!(error, BrokerError::Unreachable { .. })));
        Err(errors.remove(0))
    }
}

/// It shows no login.
impl<S> fmt::Debug for Servers<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.list.iter().map(|(address, _)| address)).finish()
    }
}
