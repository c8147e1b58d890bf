//! The addresses of a broker, and connections to it.

use std::{fmt, path::PathBuf, time::Duration};

use async_nats::{Client, ConnectErrorKind, ConnectOptions, Event, jetstream};
use percent_encoding::percent_decode_str;
use throng_flow::{
    __private::{Servers, invalid_url, split_urls, warn_limited},
    BrokerError,
};
use tokio::sync::watch;
use url::Url;

use crate::{NatsSink, NatsSource};

const EXAMPLE_URL: &str = "nats://user:password@host:4222";
/// By default NATS buffers 64 MiB for a client, and then ends its connection. A stream buffers 128 MiB.
const BURST_BYTES_MAX: usize = 32 << 20;
/// async-nats does not tell these causes apart.
pub(crate) const CLOSED: &str =
    "the NATS server closed the connection, is not responding, or sent a malformed message";
/// A silent server is noticed after three times this interval.
const PING_INTERVAL: Duration = Duration::from_secs(10);
/// The time that a connected server has for a request or a confirm.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// A lookup that has no answer after this time is sent a second time.
const LOOKUP_REPEAT_DELAY: Duration = Duration::from_secs(2);

/// The addresses and the login of a NATS broker with JetStream. Each source and sink has a connection of its
/// own.
#[derive(Clone)]
pub struct Nats {
    pub(crate) servers: Servers<Server>,
    root_certificates: Option<PathBuf>,
    client_certificate: Option<(PathBuf, PathBuf)>,
}

#[derive(Clone)]
pub(crate) struct Server {
    /// It has no login.
    url: String,
    user: String,
    password: Option<String>,
}

/// A connection that ends at its first interruption. async-nats would connect again by itself, but without
/// the pull request, and without telling the pipeline.
#[derive(Clone)]
pub(crate) struct Connection {
    pub(crate) client: Client,
    pub(crate) jetstream: jetstream::Context,
    health: watch::Receiver<Health>,
}

/// What the events of async-nats have told about a connection.
#[derive(Default)]
struct Health {
    is_lost: bool,
    /// NATS reports a missing permission apart from the request, which only times out.
    last_error: Option<String>,
}

impl Health {
    fn note(&mut self, address: &str, event: Event) {
        match event {
            Event::Disconnected | Event::Closed => self.is_lost = true,
            Event::ServerError(error) => {
                warn_limited(address, "NATS has reported an error", &error);
                self.last_error = Some(error.to_string());
            }
            _ => {}
        }
    }
}

impl Nats {
    /// Parses a URL such as `nats://user:password@host:4222` or `nats://token@host`, or several with commas
    /// between them, which are tried in order. After a failure, the next server is tried first. `tls://`
    /// requires TLS. It does not connect.
    ///
    /// # Errors
    ///
    /// [`BrokerError::Invalid`] for an invalid URL.
    pub fn new(urls: &str) -> Result<Self, BrokerError> {
        let servers = split_urls(urls).iter().map(|url| parse_url(url)).collect::<Result<_, _>>()?;
        Ok(Self { servers: Servers::new(servers), root_certificates: None, client_certificate: None })
    }

    /// Requires TLS, and trusts the authorities of this PEM file instead of those of the system. Each
    /// connection reads it.
    #[must_use]
    pub fn root_certificates_file(self, file: impl Into<PathBuf>) -> Self {
        Self { root_certificates: Some(file.into()), ..self }
    }

    /// Requires TLS, and presents the certificate of these PEM files. Each connection reads them.
    #[must_use]
    pub fn client_certificate_files(self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        Self { client_certificate: Some((certificate.into(), key.into())), ..self }
    }

    /// Makes a source of the messages of a stream. It creates the durable pull consumer of this name if
    /// necessary.
    pub fn consumer(&self, stream: impl Into<String>, name: impl Into<String>) -> NatsSource {
        NatsSource::new(self.clone(), stream.into(), name.into())
    }

    /// Makes a sink that publishes each message to the stream that has its subject.
    pub fn sink(&self) -> NatsSink {
        NatsSink::new(self.clone())
    }

    /// Connects to the first server on which `prepare` succeeds.
    pub(crate) async fn connect<T, F: Future<Output = Result<T, BrokerError>>>(
        &mut self,
        purpose: &str,
        prepare: impl Fn(Connection) -> F,
    ) -> Result<T, BrokerError> {
        let broker = &self.clone();
        let open = |address: String, server| async move { broker.open(purpose, &address, &server).await };
        self.servers.connect(open, prepare).await
    }

    async fn open(&self, purpose: &str, address: &str, server: &Server) -> Result<Connection, BrokerError> {
        let (report, health) = watch::channel(Health::default());
        let name = address.to_owned();
        let options = self.options(server).name(format!("throng: {purpose}")).event_callback(move |event| {
            report.send_modify(|health| health.note(&name, event));
            async {}
        });
        let client = options.connect(&server.url).await.map_err(|error| match error.kind() {
            ConnectErrorKind::Authentication | ConnectErrorKind::AuthorizationViolation => {
                BrokerError::login(address, error)
            }
            _ => BrokerError::unreachable(address, error),
        })?;
        let mut jetstream = jetstream::new(client.clone());
        jetstream.set_timeout(ANSWER_TIMEOUT);
        Ok(Connection { client, jetstream, health })
    }

    fn options(&self, server: &Server) -> ConnectOptions {
        let mut options =
            ConnectOptions::new().ping_interval(PING_INTERVAL).request_timeout(Some(ANSWER_TIMEOUT));
        options = options.max_reconnects(1).ignore_discovered_servers();
        options = match &server.password {
            Some(password) => options.user_and_password(server.user.clone(), password.clone()),
            None if server.user.is_empty() => options,
            None => options.token(server.user.clone()),
        };
        if let Some(file) = &self.root_certificates {
            options = options.add_root_certificates(file.clone()).require_tls(true);
        }
        if let Some((certificate, key)) = &self.client_certificate {
            options = options.add_client_certificate(certificate.clone(), key.clone()).require_tls(true);
        }
        options
    }
}

impl fmt::Debug for Nats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Nats").field(&self.servers).finish()
    }
}

impl Connection {
    pub(crate) fn is_open(&self) -> bool {
        !self.health.borrow().is_lost
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.health.same_channel(&other.health)
    }

    /// Whether the last error of the server is that the user may not publish to this subject.
    pub(crate) fn was_denied(&self, subject: &str) -> bool {
        let is_denial = |error: &String| error.contains("Permissions Violation") && error.contains(subject);
        self.health.borrow().last_error.as_ref().is_some_and(is_denial)
    }

    /// Awaits a request, unless the connection is lost before. Its error includes the last one of the server.
    pub(crate) async fn while_open<T>(
        &self,
        request: impl Future<Output = Result<T, BrokerError>>,
    ) -> Result<T, BrokerError> {
        let mut health = self.health.clone();
        let result = tokio::select! {
            biased;
            _ = health.wait_for(|health| health.is_lost) => Err(lost(CLOSED)),
            result = request => result,
        };
        let Some(last_error) = self.health.borrow().last_error.clone() else { return result };
        let explained = |text| format!("{text}; the last error of the server was \"{last_error}\"");
        result.map_err(|error| match error {
            BrokerError::Disconnected(text) => BrokerError::Disconnected(explained(text)),
            BrokerError::Refused(text) => BrokerError::Refused(explained(text)),
            // A request without its permission times out, like one to a stream without a leader.
            BrokerError::Unavailable(text) if last_error.contains("Permissions Violation") => {
                BrokerError::Refused(explained(text))
            }
            other => other,
        })
    }
}

/// Sends a read-only request, repeats it once if the answer is late, and returns the first answer.
///
/// NATS can drop an answer when the first JetStream requests after its start overlap, as they do when several
/// programs reconnect.
pub(crate) async fn look_up<F: Future>(request: impl Fn() -> F) -> F::Output {
    let repeated = async {
        tokio::time::sleep(LOOKUP_REPEAT_DELAY).await;
        request().await
    };
    tokio::select! {
        answer = request() => answer,
        answer = repeated => answer,
    }
}

/// Converts the error of an open connection.
pub(crate) fn lost(error: impl ToString) -> BrokerError {
    BrokerError::Disconnected(error.to_string())
}

/// The most messages of this size that may be on their way at a time.
pub(crate) fn burst_max(message_bytes: usize) -> usize {
    (BURST_BYTES_MAX / message_bytes.max(1)).max(1)
}

fn parse_url(text: &str) -> Result<(String, Server), BrokerError> {
    // The tools of NATS accept an address without a scheme.
    let text = if text.contains("://") { text.to_owned() } else { format!("nats://{text}") };
    let url = Url::parse(&text).map_err(|reason| invalid_url(reason, EXAMPLE_URL))?;
    if !["nats", "tls"].contains(&url.scheme()) {
        return Err(invalid_url("it does not begin with `nats://` or `tls://`", EXAMPLE_URL));
    }
    let has_rest = url.path().len() > 1 || url.query().is_some() || url.fragment().is_some();
    let Some(host) = url.host_str().filter(|host| !host.is_empty() && !host.contains(',') && !has_rest)
    else {
        return Err(invalid_url(
            "expected a single host with an optional port, and no path, query or fragment",
            EXAMPLE_URL,
        ));
    };
    let address = format!("{host}:{}", url.port().unwrap_or(4222));
    let decode = |part: &str| percent_decode_str(part).decode_utf8_lossy().into_owned();
    let (user, password) = (decode(url.username()), url.password().map(decode));
    Ok((address.clone(), Server { url: format!("{}://{address}", url.scheme()), user, password }))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_late_lookup_is_repeated_and_the_first_answer_is_used() {
        for (seconds, answered, sent) in [([1, 1], 0, 1), ([30, 1], 1, 2), ([5, 5], 0, 2)] {
            let requests = Cell::new(0);
            let request = || async {
                let number = requests.replace(requests.get() + 1);
                tokio::time::sleep(Duration::from_secs(seconds[number])).await;
                number
            };
            assert_eq!((look_up(request).await, requests.get()), (answered, sent));
        }
    }

    #[test]
    fn urls_are_read_as_people_type_them() {
        for url in ["nats://ada:s%2Fe@mq", " NATS://ada:s%2Fe@mq/\n", "'ada:s%2Fe@mq:4222'"] {
            let (_, server) = &parse_url(&split_urls(url)[0]).unwrap();
            assert_eq!((&*server.url, server.password.as_deref()), ("nats://mq:4222", Some("s/e")));
        }
    }

    #[test]
    fn the_error_of_an_invalid_url_does_not_show_the_password() {
        for url in ["", "http://ada:secret@mq", "nats://ada:12/secret@mq", "nats://ada:secret@mq:x", "a,b"] {
            let error = Nats::new(url).unwrap_err().to_string();
            assert!(error.contains("is invalid") && !error.contains("secret"), "{error}");
        }
    }
}
