//! Stands in for TLS in a build without that feature: options with `tls` are refused.

use tokio::net::TcpStream;

use crate::{ConnectError, TlsFiles, connection::Stream};

const MISSING: &str = "this program was built without TLS; enable the feature `erlang-tls` of throng";

pub(crate) fn check(_: &TlsFiles) -> Result<(), String> {
    Err(MISSING.to_owned())
}

pub(super) async fn connect(_: &TlsFiles, _: &str, _: TcpStream) -> Result<Stream, ConnectError> {
    Err(ConnectError::Tls(MISSING.to_owned()))
}

pub(super) async fn accept(_: &TlsFiles, _: TcpStream) -> Result<Stream, ConnectError> {
    Err(ConnectError::Tls(MISSING.to_owned()))
}
