//! Opens the stream that sqlx would open for one attempt of [`connect`](super::connect).

use std::io;

use sqlx::postgres::{PgConnectOptions, PgSslMode};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpStream, UnixStream},
};

use super::hidden_option;

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

pub(crate) async fn open(attempt: &PgConnectOptions) -> sqlx::Result<Box<dyn Stream>> {
    match attempt.get_ssl_mode() {
        PgSslMode::Disable | PgSslMode::Allow => Ok(open_plain(attempt).await?),
        PgSslMode::Prefer => match open_encrypted(attempt).await {
            Err(sqlx::Error::Tls(_)) => Ok(open_plain(attempt).await?),
            opened => opened,
        },
        _ => open_encrypted(attempt).await,
    }
}

pub(crate) async fn open_plain(options: &PgConnectOptions) -> io::Result<Box<dyn Stream>> {
    let (host, port) = (options.get_host(), options.get_port());
    let socket = options.get_socket().map(|folder| folder.to_string_lossy());
    if let Some(folder) = socket.as_deref().or(host.starts_with('/').then_some(host)) {
        return Ok(Box::new(UnixStream::connect(format!("{folder}/.s.PGSQL.{port}")).await?));
    }
    let address = hidden_option(options, "hostaddr");
    let stream =
        TcpStream::connect((address.as_deref().unwrap_or(host.trim_matches(['[', ']'])), port)).await?;
    stream.set_nodelay(true)?;
    Ok(Box::new(stream))
}

/// An attempt with authorities of its own leads to the tunnel, so here a certificate is verified by the
/// system's or not at all.
#[cfg(feature = "tls")]
async fn open_encrypted(attempt: &PgConnectOptions) -> sqlx::Result<Box<dyn Stream>> {
    use std::sync::{Arc, LazyLock};

    use rustls::{client::danger::ServerCertVerifier, crypto::aws_lc_rs};

    use super::{tunnel, verifier::Verifier};

    static SYSTEM: LazyLock<Option<Arc<Verifier>>> = LazyLock::new(|| {
        let provider = Arc::new(aws_lc_rs::default_provider());
        Verifier::new(rustls_native_certs::load_native_certs().certs, true, provider).map(Arc::new)
    });
    let verifier: Arc<dyn ServerCertVerifier> = match attempt.get_ssl_mode() {
        PgSslMode::Prefer | PgSslMode::Require => {
            Arc::new(Verifier::accepting_any(&aws_lc_rs::default_provider()))
        }
        _ => SYSTEM
            .clone()
            .ok_or_else(|| sqlx::Error::Tls("no root CA certificates were found on this system".into()))?,
    };
    Ok(Box::new(tunnel::handshake(attempt, tunnel::config_with(attempt, verifier).await?).await?))
}

#[cfg(not(feature = "tls"))]
async fn open_encrypted(_: &PgConnectOptions) -> sqlx::Result<Box<dyn Stream>> {
    Err(sqlx::Error::Tls("TLS is not available".into()))
}
