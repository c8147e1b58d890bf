//! Failures of the connection to a broker.

/// Why a broker cannot be used. No variant contains a password.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BrokerError {
    /// A URL, a name or an option is invalid. The broker was not asked.
    #[error("{0}")]
    Invalid(String),
    /// No connection could be opened.
    #[error("cannot connect to the broker at {address}: {cause}")]
    #[non_exhaustive]
    Unreachable {
        /// The host and port.
        address: String,
        /// The error of the network or of TLS.
        cause: String,
    },
    /// The broker has refused the user, the password or the virtual host.
    #[error("the broker at {address} refused the login: {cause}; check the user and password in the URL")]
    #[non_exhaustive]
    Login {
        /// The host and port.
        address: String,
        /// The broker's answer.
        cause: String,
    },
    /// A queue, an exchange or a stream does not exist.
    #[error("{0}")]
    NotFound(String),
    /// The broker has refused a request, or one of its settings would lose messages.
    #[error("{0}")]
    Refused(String),
    /// The connection has ended. The broker delivers its unacknowledged messages again.
    #[error("the connection to the broker was lost: {0}")]
    Disconnected(String),
    /// The broker cannot do it for now, for example because a queue is full or has no leader.
    #[error("{0}")]
    Unavailable(String),
}

impl BrokerError {
    /// Whether the failure can end without a change of the program or of the broker's settings.
    pub fn is_temporary(&self) -> bool {
        matches!(self, Self::Unreachable { .. } | Self::Disconnected(_) | Self::Unavailable(_))
    }

    #[doc(hidden)]
    pub fn unreachable(address: &str, cause: impl ToString) -> Self {
        Self::Unreachable { address: address.to_owned(), cause: cause.to_string() }
    }

    #[doc(hidden)]
    pub fn login(address: &str, cause: impl ToString) -> Self {
        Self::Login { address: address.to_owned(), cause: cause.to_string() }
    }
}
