//! The addresses of a broker, and connections to it.

use std::{fmt, time::Duration};

use lapin::{
    ConnectionProperties, ErrorKind,
    protocol::{AMQPErrorKind, AMQPHardError, AMQPSoftError},
    tcp::{OwnedIdentity, OwnedTLSConfig},
    types::ShortString,
    uri::{AMQPScheme, AMQPUri},
};
use throng_flow::{
    __private::{Servers, invalid_url, split_urls},
    BrokerError,
};
use tokio::time::timeout;

use crate::{
    RabbitSink, RabbitSource,
    transport::{self, Connection},
};

const EXAMPLE_URL: &str = "amqp://user:password@host:5672/vhost";
/// A silent broker is noticed after twice this time. The broker would propose 60 s.
const HEARTBEAT_SECONDS: u16 = 10;
/// The time that a connected broker has for one request.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// The addresses and the login of a RabbitMQ broker. Each source and sink has a connection of its own.
#[derive(Clone)]
pub struct RabbitMq {
    pub(crate) servers: Servers<AMQPUri>,
    tls: OwnedTLSConfig,
}

impl RabbitMq {
    /// Parses a URL such as `amqp://user:password@host:5672/vhost`, or several with commas between them,
    /// which are tried in order. After a failure, the next server is tried first. It does not connect.
    ///
    /// # Errors
    ///
    /// [`BrokerError::Invalid`] for an invalid URL, and for `amqps://` without the feature for TLS.
    pub fn new(urls: &str) -> Result<Self, BrokerError> {
        let servers = split_urls(urls).iter().map(|url| parse_url(url)).collect::<Result<_, _>>()?;
        Ok(Self { servers: Servers::new(servers), tls: OwnedTLSConfig::default() })
    }

    /// Trusts these authorities for `amqps://`, besides those of the system. They are text in PEM format.
    #[must_use]
    pub fn root_certificates(mut self, pem: impl Into<String>) -> Self {
        self.tls.cert_chain = Some(pem.into());
        self
    }

    /// Presents this certificate for `amqps://`. It and its PKCS #8 key are text in PEM format.
    #[must_use]
    pub fn client_certificate(mut self, certificate: impl Into<String>, key: impl Into<String>) -> Self {
        let (pem, key) = (certificate.into().into_bytes(), key.into().into_bytes());
        self.tls.identity = Some(OwnedIdentity::PKCS8 { pem, key });
        self
    }

    /// Makes a source of the messages of a queue.
    pub fn queue(&self, name: impl Into<String>) -> RabbitSource {
        RabbitSource::new(self.clone(), name.into())
    }

    /// Makes a sink that publishes to the default exchange, where the subject of a message is the name of its
    /// queue.
    pub fn sink(&self) -> RabbitSink {
        self.exchange("")
    }

    /// Makes a sink that publishes to an existing exchange, with the subject of each message as its routing
    /// key.
    pub fn exchange(&self, name: impl Into<String>) -> RabbitSink {
        RabbitSink::new(self.clone(), name.into())
    }

    /// Connects to the first server on which `prepare` succeeds.
    pub(crate) async fn connect<T, F: Future<Output = Result<T, BrokerError>>>(
        &mut self,
        purpose: &str,
        prepare: impl Fn(Connection) -> F,
    ) -> Result<T, BrokerError> {
        let tls = &self.tls;
        let open = |address: String, uri: AMQPUri| async move {
            let properties =
                ConnectionProperties::default().with_connection_name(format!("throng: {purpose}").into());
            let connected = transport::connect(uri.clone(), properties, tls.clone());
            connected.await.map_err(|error| connect_error(&address, &uri, &error))
        };
        self.servers.connect(open, prepare).await
    }
}

impl fmt::Debug for RabbitMq {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RabbitMq").field(&self.servers).finish()
    }
}

fn parse_url(url: &str) -> Result<(String, AMQPUri), BrokerError> {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    if !["amqp", "amqps"].contains(&&*scheme.to_ascii_lowercase()) {
        return Err(invalid_url("it does not begin with `amqp://` or `amqps://`", EXAMPLE_URL));
    }
    // Otherwise a part of the password would be taken for the host, and appear in errors.
    if rest.split_once(['/', '?', '#']).is_some_and(|(_, path)| path.contains('@')) {
        return Err(invalid_url("it has an `@` after the host", EXAMPLE_URL));
    }
    let mut uri: AMQPUri = url.parse().map_err(|reason| invalid_url(reason, EXAMPLE_URL))?;
    if uri.scheme == AMQPScheme::AMQPS && !cfg!(feature = "tls") {
        return Err(BrokerError::Invalid("`amqps://` needs the feature `rabbitmq-tls` of throng".to_owned()));
    }
    // A slash at the end means the default to people. RabbitMQ has no virtual host without a name.
    if uri.vhost.is_empty() {
        uri.vhost = "/".to_owned();
    }
    uri.query.heartbeat.get_or_insert(HEARTBEAT_SECONDS);
    // The connection's thread must not outlive the attempt for long.
    uri.query.connection_timeout.get_or_insert(10_000);
    Ok((format!("{}:{}", uri.authority.host, uri.authority.port), uri))
}

fn connect_error(address: &str, uri: &AMQPUri, error: &lapin::Error) -> BrokerError {
    match error.kind() {
        ErrorKind::ProtocolError(answer) => match answer.kind() {
            // RabbitMQ has the same code for a limit of connections, and for a missing virtual host.
            AMQPErrorKind::Hard(_) if answer.get_message().as_str().contains("connection limit") => {
                BrokerError::unreachable(address, answer.get_message())
            }
            AMQPErrorKind::Hard(AMQPHardError::NOTALLOWED) => BrokerError::Refused(format!(
                "cannot open the virtual host `{}`: {}",
                uri.vhost,
                answer.get_message()
            )),
            AMQPErrorKind::Soft(_) => BrokerError::login(address, answer.get_message()),
            AMQPErrorKind::Hard(_) => BrokerError::unreachable(address, answer.get_message()),
        },
        _ => BrokerError::unreachable(address, error),
    }
}

/// Converts the error of an open connection.
pub(crate) fn lost(error: lapin::Error) -> BrokerError {
    let ErrorKind::ProtocolError(answer) = error.kind() else {
        return BrokerError::Disconnected(error.to_string());
    };
    let text = format!("RabbitMQ answered: {}", answer.get_message());
    match answer.kind() {
        AMQPErrorKind::Soft(AMQPSoftError::NOTFOUND) if text.contains("NOT_FOUND - no ") => {
            BrokerError::NotFound(text)
        }
        // RabbitMQ has the same code for a queue whose server is down, or that has no leader.
        AMQPErrorKind::Soft(AMQPSoftError::NOTFOUND) => BrokerError::Disconnected(text),
        AMQPErrorKind::Soft(_) => BrokerError::Refused(text),
        AMQPErrorKind::Hard(_) => BrokerError::Disconnected(text),
    }
}

/// Limits the wait for a broker that sends heartbeats but no answer, as it does for a queue without a quorum.
pub(crate) async fn answered<T>(
    request: impl Future<Output = Result<T, BrokerError>>,
) -> Result<T, BrokerError> {
    timeout(ANSWER_TIMEOUT, request).await.unwrap_or_else(|_| Err(unanswered(ANSWER_TIMEOUT)))
}

pub(crate) fn unanswered(time: Duration) -> BrokerError {
    BrokerError::Disconnected(format!(
        "the request to RabbitMQ timed out after {time:?}; check for memory or disk alarms, and \
         that the queue has a quorum"
    ))
}

/// Converts a name into AMQP's form. `what` describes it in the error.
pub(crate) fn short(what: &str, text: &str) -> Result<ShortString, BrokerError> {
    if text.len() > 255 || text.contains('\0') {
        return Err(BrokerError::Invalid(format!(
            "{what} exceeds the limit of 255 bytes or contains a zero byte"
        )));
    }
    Ok(text.into())
}

#[cfg(test)]
mod tests {
    use lapin::protocol::AMQPError;

    use super::*;

    #[test]
    fn a_queue_whose_server_is_down_is_not_reported_as_missing() {
        let error = |text: &str| {
            lost(ErrorKind::ProtocolError(AMQPError::new(AMQPSoftError::NOTFOUND.into(), text.into())).into())
        };
        assert!(matches!(error("NOT_FOUND - no queue 'orders'"), BrokerError::NotFound(_)));
        assert!(matches!(error("NOT_FOUND - home node 'a' is down"), BrokerError::Disconnected(_)));
    }

    #[test]
    fn urls_are_read_as_people_type_them() {
        for url in ["amqp://ada:s%2Fe@mq", " AMQP://ada:s%2Fe@mq/\n", "'amqp://ada:s%2Fe@mq:5672/%2f'"] {
            let (address, uri) = &parse_url(&split_urls(url)[0]).unwrap();
            assert_eq!((&**address, &*uri.vhost, &*uri.authority.userinfo.password), ("mq:5672", "/", "s/e"));
        }
    }

    #[test]
    fn the_error_of_an_invalid_url_does_not_show_the_password() {
        for url in
            ["", "ada:secret@mq", "http://ada:secret@mq", "amqp://ada:12/secret@mq", "amqp://ada:secret@mq:x"]
        {
            let error = RabbitMq::new(url).unwrap_err().to_string();
            assert!(error.contains("is invalid") && !error.contains("secret"), "{error}");
        }
    }
}
