//! The errors of opening a database and of acquiring a connection (Q6).

use std::{fmt, io, panic::Location, sync::Arc, time::Duration};

use throng_runtime::__private::without_passwords;

use crate::pooler;

/// Why a [`Database`](crate::Database) did not open.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// A URL cannot be used. The error does not repeat it, because it may contain a password.
    #[error("the URL of {server} is invalid: {problem}")]
    InvalidUrl {
        /// `the primary`, or `replica 1`.
        server: String,
        /// What is wrong.
        problem: String,
    },
    /// An option is invalid.
    #[error("the options of the database are invalid: {0}")]
    InvalidOption(&'static str),
    /// No server is a primary that answers, or the settings of a replica are wrong.
    #[error("cannot open the database: {}", list(.0))]
    Servers(Vec<ServerError>),
}

/// The text of [`Display`](fmt::Display): `main` prints an error with `Debug`.
impl fmt::Debug for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Why a request got no connection. Nothing was sent to the database, so it is safe to try again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AcquireError {
    /// All connections to the server stayed in use.
    #[error("all {connections} connections to {server} are busy{}", longest_use(.longest))]
    #[non_exhaustive]
    Busy {
        /// Its host and port.
        server: Arc<str>,
        /// The size of its pool.
        connections: usize,
        /// The connection that has been held longest.
        longest: Option<ConnectionUse>,
    },
    /// No server can take the request, for these reasons.
    #[error("no connection: {}", list(.0))]
    Unavailable(Vec<ServerError>),
}

/// A connection that is in use.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectionUse {
    /// The time since it was acquired.
    pub duration: Duration,
    /// The code that acquired it.
    pub caller: &'static Location<'static>,
    /// The beginning of its latest statement, up to the first quoted text, if the server has reported it.
    pub statement: Option<String>,
}

/// Why one server cannot take a request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{server} {problem}")]
#[non_exhaustive]
pub struct ServerError {
    /// Its host and port.
    pub server: Arc<str>,
    /// The cause.
    pub problem: ServerProblem,
}

/// The cause of a [`ServerError`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ServerProblem {
    /// Nothing listens on its port.
    #[error("refused the connection (is PostgreSQL running on that port?)")]
    Refused,
    /// It did not answer within the database's `connect_timeout`.
    #[error("did not answer within {0:?}")]
    TimedOut(Duration),
    /// It is starting or stopping.
    #[error("takes no connections: {0}")]
    Restarting(String),
    /// Its name was not found, TLS failed, or the connection broke.
    #[error("cannot be reached: {0}")]
    Unreachable(String),
    /// The password is wrong or missing, or the user does not exist.
    #[error("rejected the login: wrong password, or no user {user:?}")]
    WrongPassword {
        /// The name of the user.
        user: String,
    },
    /// It has no such database or user, or does not admit the user from here.
    #[error("rejected the login: {0}")]
    LoginRejected(String),
    /// The [function for passwords](crate::DatabaseBuilder::password_provider) failed.
    #[error("was not connected, because the password provider failed: {0}")]
    NoPassword(String),
    /// It is a pooler that does not pass on this startup parameter, such as `options`.
    #[error(
        "is a pooler, such as PgBouncer, that refuses the startup parameter {0:?} (remove it from the URL, and use `ALTER ROLE … SET`)"
    )]
    PoolerRefusesParameter(String),
    /// It answered with another error, such as too many connections.
    #[error("answered with an error: {0}")]
    Failed(String),
    /// It is a replica, and the request needs the primary.
    #[error("is a replica, which takes no writes")]
    NotPrimary,
    /// It is a replica that may lack data which the read has to see.
    #[error("is a replica that is behind")]
    Behind,
    /// It acts as a primary, but another server has taken over.
    #[error("is a former primary: another server was promoted (to return to it, restart this program)")]
    Superseded,
    /// It is not a copy of the primary: its system identifier or its database differs.
    #[error(
        "is not a replica of the primary, or its URL names another database (after an upgrade, restart this program)"
    )]
    Foreign,
}

impl ServerProblem {
    pub(super) fn of(error: &sqlx::Error, user: &str) -> Self {
        if let Some(name) = pooler::refused_parameter(error) {
            return Self::PoolerRefusesParameter(name.to_owned());
        }
        match error {
            sqlx::Error::Io(error) if error.kind() == io::ErrorKind::ConnectionRefused => Self::Refused,
            sqlx::Error::Io(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Self::Unreachable("the connection was closed".to_owned())
            }
            sqlx::Error::Io(error) => Self::Unreachable(format!("{error}{}", hint(error))),
            sqlx::Error::Database(error) => {
                let message = without_passwords(error.message());
                // https://www.postgresql.org/docs/current/errcodes-appendix.html
                match error.code().as_deref().unwrap_or_default() {
                    "28P01" => Self::WrongPassword { user: user.to_owned() },
                    "28000" | "3D000" => Self::LoginRejected(message),
                    "42501" if message.contains("database") => Self::LoginRejected(message),
                    "57P01" | "57P02" | "57P03" => Self::Restarting(message),
                    "08P01" => Self::of_pooler(message, user),
                    _ => Self::Failed(message),
                }
            }
            sqlx::Error::Tls(error) if cfg!(not(feature = "tls")) => {
                Self::Unreachable(format!("{error} (enable the feature `sql-tls` of throng)"))
            }
            sqlx::Error::Protocol(detail) => Self::Unreachable(format!("{detail} (is this PostgreSQL?)")),
            sqlx::Error::Configuration(cause) => Self::Unreachable(without_passwords(&cause.to_string())),
            other => Self::Unreachable(other.to_string()),
        }
    }

    /// PgBouncer has one code for all its errors.
    fn of_pooler(message: String, user: &str) -> Self {
        let says = |parts: &[&str]| parts.iter().any(|part| message.contains(part));
        if says(&["no such database", "login rejected", "certificate authentication failed", "SSL required"])
        {
            Self::LoginRejected(message)
        } else if says(&["authentication failed", "no such user"]) {
            Self::WrongPassword { user: user.to_owned() }
        } else if says(&["login has been failing", "server down", "cannot connect", "server conn"]) {
            Self::Unreachable(format!("its pooler says: {message}"))
        } else {
            Self::Failed(message)
        }
    }

    /// Whether the server's open connections are lost, too.
    pub(super) fn is_outage(&self) -> bool {
        matches!(self, Self::Refused | Self::TimedOut(_) | Self::Restarting(_) | Self::Unreachable(_))
    }

    /// Whether nothing at the address takes connections.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused | Self::Restarting(_))
    }

    pub(super) fn is_login_failure(&self) -> bool {
        matches!(self, Self::WrongPassword { .. } | Self::LoginRejected(_) | Self::NoPassword(_))
    }

    /// Whether the cause is in the settings, so that waiting does not help.
    pub(super) fn is_configuration_error(&self) -> bool {
        matches!(
            self,
            Self::WrongPassword { .. }
                | Self::LoginRejected(_)
                | Self::PoolerRefusesParameter(_)
                | Self::Foreign
        )
    }
}

/// Lets `?` acquire a connection in a function that returns [`sqlx::Error`]. The result is its variant `Io`.
impl From<AcquireError> for sqlx::Error {
    fn from(error: AcquireError) -> Self {
        Self::Io(io::Error::other(error))
    }
}

impl fmt::Display for ConnectionUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "for {:.1} s, from {}:{}",
            self.duration.as_secs_f64(),
            self.caller.file(),
            self.caller.line()
        )?;
        self.statement.as_ref().map_or(Ok(()), |statement| write!(f, ", with `{statement}`"))
    }
}

/// sqlx reports the failures of TLS and of its files as those of the connection.
fn hint(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::NotFound => {
            " (check the paths in the URL: `sslrootcert`, `sslcert`, `sslkey`, or a socket)"
        }
        io::ErrorKind::InvalidData if error.to_string().contains("UnsupportedCertVersion") => {
            " (the server's certificate has version 1; issue it again with a `subjectAltName`, which makes it version 3)"
        }
        io::ErrorKind::InvalidData if error.to_string().contains("not valid for name") => {
            " (the host has to be a subject alternative name of the server's certificate; `sslmode=verify-ca` with \
             `sslrootcert` does not compare names)"
        }
        io::ErrorKind::InvalidData if error.to_string().contains("certificate") => {
            " (`sslrootcert` has to name the authority that signed the server's certificate for this host)"
        }
        io::ErrorKind::InvalidData => " (is this PostgreSQL?)",
        _ => "",
    }
}

fn list(errors: &[ServerError]) -> String {
    errors.iter().map(ServerError::to_string).collect::<Vec<_>>().join("; ")
}

fn longest_use(longest: &Option<ConnectionUse>) -> String {
    longest.as_ref().map(|longest| format!("; the longest {longest}")).unwrap_or_default()
}
