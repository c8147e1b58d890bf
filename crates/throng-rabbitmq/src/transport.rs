//! Opens connections whose incoming frames pass a [`FrameRepairer`] before lapin parses them, and that end
//! when they are dropped.
//!
//! lapin takes the type of its socket from its runtime, so a wrapped socket needs a reactor of its own.

use std::{
    io::{self, Read},
    net::SocketAddr,
    ops::Deref,
    pin::Pin,
    task::{Context, Poll, ready},
    time::{Duration, Instant},
};

use async_rs::{Runtime, Tokio, traits::Reactor, util::RuntimeParts};
use futures_util::{
    AsyncRead, AsyncWrite, FutureExt, Stream,
    future::{self, Either, Shared, select},
};
use lapin::{
    AsyncTcpStream, ConnectionProperties,
    tcp::{AMQPUriTcpExt, OwnedTLSConfig},
    uri::AMQPUri,
};
use tokio::{runtime::Handle, sync::oneshot, time::sleep};

use crate::malformed::FrameRepairer;

/// A connection with or without TLS.
type Socket = AsyncTcpStream<<Tokio as Reactor>::TcpStream>;

/// The time that lapin has to close a dropped connection in order.
const CLOSE_TIME: Duration = Duration::from_secs(2);

/// A connection whose socket is closed soon after it is dropped.
///
/// lapin keeps a connection open while one of its requests is unanswered. If the request starts a consumer,
/// that consumer would later take messages and never settle them.
pub(crate) struct Connection {
    inner: lapin::Connection,
    /// Dropping it makes the socket fail.
    keep_open: Option<oneshot::Sender<()>>,
    runtime: Handle,
}

impl Deref for Connection {
    type Target = lapin::Connection;

    fn deref(&self) -> &lapin::Connection {
        &self.inner
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let keep_open = self.keep_open.take();
        self.runtime.spawn(async move {
            sleep(CLOSE_TIME).await;
            drop(keep_open);
        });
    }
}

pub(crate) async fn connect(
    uri: AMQPUri,
    properties: ConnectionProperties,
    tls: OwnedTLSConfig,
) -> lapin::Result<Connection> {
    let (keep_open, abandoned) = oneshot::channel();
    let abandoned = abandoned.shared();
    let tokio = Runtime::tokio_current();
    let runtime = Runtime::new(RuntimeParts::new(Tokio::current(), RepairingReactor(Tokio::current())));
    // It runs on lapin's thread, where Tokio's own timers are not available.
    let open = async move |uri: AMQPUri, _| {
        let opened = Box::pin(uri.connect_with_config_async(tls.as_ref(), &tokio));
        let timed_out = Box::pin(tokio.sleep(uri.query.connection_timeout().unwrap_or(Duration::MAX)));
        match select(opened, timed_out).await {
            Either::Left((socket, _)) => {
                Ok(AsyncTcpStream::Plain(RepairingSocket::new(socket?, abandoned.clone())))
            }
            Either::Right(_) => Err(io::Error::from(io::ErrorKind::TimedOut).into()),
        }
    };
    let inner = lapin::Connection::connector(uri, runtime, open, properties).await?;
    Ok(Connection { inner, keep_open: Some(keep_open), runtime: Handle::current() })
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

    /// lapin does not call it, because [`connect`] opens the socket.
    fn tcp_connect_addr(
        &self,
        _: SocketAddr,
    ) -> impl Future<Output = io::Result<RepairingSocket>> + Send + 'static {
        future::err(io::ErrorKind::Unsupported.into())
    }
}

struct RepairingSocket {
    socket: Socket,
    repairer: FrameRepairer,
    /// It is `None` once the connection was abandoned.
    abandoned: Option<Shared<oneshot::Receiver<()>>>,
}

impl RepairingSocket {
    fn new(socket: Socket, abandoned: Shared<oneshot::Receiver<()>>) -> Self {
        Self { socket, repairer: FrameRepairer::default(), abandoned: Some(abandoned) }
    }
}

impl AsyncRead for RepairingSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        if self.abandoned.as_mut().is_none_or(|abandoned| abandoned.poll_unpin(cx).is_ready()) {
            self.abandoned = None;
            return Poll::Ready(Err(io::Error::other("the connection was abandoned")));
        }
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
