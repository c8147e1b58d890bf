//! Opens connections whose incoming frames pass a [`FrameRepairer`] before lapin parses them.
//!
//! lapin takes the type of its socket from its runtime, so a wrapped socket needs a reactor of its own.

use std::{
    io::{self, Read},
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll, ready},
    time::{Duration, Instant},
};

use async_rs::{Runtime, Tokio, traits::Reactor, util::RuntimeParts};
use futures_util::{
    AsyncRead, AsyncWrite, Stream,
    future::{Either, select},
};
use lapin::{
    AsyncTcpStream, Connection, ConnectionProperties,
    tcp::{AMQPUriTcpExt, OwnedTLSConfig},
    uri::AMQPUri,
};

use crate::malformed::FrameRepairer;

/// A connection with or without TLS.
type Socket = AsyncTcpStream<<Tokio as Reactor>::TcpStream>;

pub(crate) async fn connect(
    uri: AMQPUri,
    properties: ConnectionProperties,
    tls: OwnedTLSConfig,
) -> lapin::Result<Connection> {
    let tokio = Runtime::tokio_current();
    let runtime = Runtime::new(RuntimeParts::new(Tokio::current(), RepairingReactor(Tokio::current())));
    // It runs on lapin's thread, where Tokio's own timers are not available.
    let open = async move |uri: AMQPUri, _| {
        let opened = Box::pin(uri.connect_with_config_async(tls.as_ref(), &tokio));
        let timed_out = Box::pin(tokio.sleep(uri.query.connection_timeout().unwrap_or(Duration::MAX)));
        match select(opened, timed_out).await {
            Either::Left((socket, _)) => Ok(AsyncTcpStream::Plain(RepairingSocket::new(socket?))),
            Either::Right(_) => Err(io::Error::from(io::ErrorKind::TimedOut).into()),
        }
    };
    Connection::connector(uri, runtime, open, properties).await
}

#[derive(Clone, Debug)]
struct RepairingReactor(Tokio);

impl Reactor for RepairingReactor {
    type TcpStream = RepairingSocket;
    type Sleep = <Tokio as Reactor>::Sleep;

    /// lapin does not call it, and its bounds are private to `async_rs`.
    fn register<H>(&self, _: H) -> io::Result<impl AsyncRead + AsyncWrite + Send + Unpin + 'static> {
        Err::<RepairingSocket, _>(io::ErrorKind::Unsupported.into())
    }

    fn sleep(&self, time: Duration) -> Self::Sleep {
        self.0.sleep(time)
    }

    fn interval(&self, period: Duration) -> impl Stream<Item = Instant> + Send + 'static {
        self.0.interval(period)
    }

    fn tcp_connect_addr(
        &self,
        address: SocketAddr,
    ) -> impl Future<Output = io::Result<RepairingSocket>> + Send + 'static {
        let opened = self.0.tcp_connect_addr(address);
        async { Ok(RepairingSocket::new(AsyncTcpStream::Plain(opened.await?))) }
    }
}

struct RepairingSocket {
    socket: Socket,
    repairer: FrameRepairer,
}

impl RepairingSocket {
    fn new(socket: Socket) -> Self {
        Self { socket, repairer: FrameRepairer::default() }
    }
}

impl AsyncRead for RepairingSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        while self.repairer.output.is_empty() {
            let length = ready!(Pin::new(&mut self.socket).poll_read(cx, buffer))?;
            if length == 0 {
                break;
            }
            self.repairer.push(&buffer[..length]);
        }
        Poll::Ready(self.repairer.output.read(buffer))
    }
}

impl AsyncWrite for RepairingSocket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_close(cx)
    }
}
