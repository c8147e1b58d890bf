//! Sockets and listeners: TCP, or in memory for simulations.

use std::{
    io::{self, IoSlice},
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll},
};

#[cfg(feature = "simulation")]
use tokio::io::DuplexStream;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpListener, TcpSocket, TcpStream, lookup_host},
};

use crate::planted_fault::PlantedFault;
#[cfg(feature = "simulation")]
use crate::simulated_network::{SimulatedListener, SimulatedNetwork};

/// How a node reaches the others.
#[derive(Clone, Debug)]
pub(crate) enum Network {
    Tcp,
    #[cfg(feature = "simulation")]
    Simulated(SimulatedNetwork),
}

/// Accepts connections.
#[derive(Debug)]
pub(crate) enum Listener {
    Tcp(TcpListener),
    #[cfg(feature = "simulation")]
    Simulated(SimulatedListener),
}

/// A connection before TLS.
#[derive(Debug)]
pub(crate) enum Socket {
    Tcp(TcpStream),
    #[cfg(feature = "simulation")]
    Simulated(DuplexStream),
}

impl Network {
    pub(crate) async fn listen(&self, address: SocketAddr) -> io::Result<Listener> {
        match self {
            Network::Tcp => TcpListener::bind(address).await.map(Listener::Tcp),
            #[cfg(feature = "simulation")]
            Network::Simulated(network) => Ok(Listener::Simulated(network.listen(address))),
        }
    }

    /// The addresses of a host with a port.
    pub(crate) async fn resolve(&self, host: &str) -> io::Result<Vec<SocketAddr>> {
        match self {
            Network::Tcp => Ok(lookup_host(host).await?.collect()),
            #[cfg(feature = "simulation")]
            Network::Simulated(network) => network.resolve(host).await,
        }
    }

    /// A random number for the membership protocol.
    pub(crate) fn random(&self) -> Option<u64> {
        match self {
            Network::Tcp => getrandom::u64().ok(),
            #[cfg(feature = "simulation")]
            Network::Simulated(network) => Some(network.random()),
        }
    }

    /// Connects the node that listens at `own` with the one at `address`.
    pub(crate) async fn connect(&self, own: SocketAddr, address: SocketAddr) -> io::Result<Socket> {
        match self {
            Network::Tcp => connect_from(own, address).await.map(Socket::Tcp),
            #[cfg(feature = "simulation")]
            Network::Simulated(network) => network.connect(own.ip(), address).await.map(Socket::Simulated),
        }
    }
}

/// After this time without an answer, a connection from any address of this machine is tried as well.
const BOUND_CONNECT_TIME: std::time::Duration = std::time::Duration::from_secs(1);

/// Connects from the IP address on which this node listens: nodes of version 1 look for it there.
async fn connect_from(mut own: SocketAddr, address: SocketAddr) -> io::Result<TcpStream> {
    let is_same_kind =
        own.is_ipv4() == address.is_ipv4() && own.ip().is_loopback() == address.ip().is_loopback();
    if own.ip().is_unspecified() || !is_same_kind {
        return TcpStream::connect(address).await;
    }
    let socket = if own.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    own.set_port(0);
    let bound = async {
        socket.bind(own)?;
        socket.connect(address).await
    };
    // On a machine with several networks, the other node may have no route back to that address.
    let unbound = async {
        tokio::time::sleep(BOUND_CONNECT_TIME).await;
        TcpStream::connect(address).await
    };
    tokio::select! {
        connected = bound => match connected {
            Err(error) if error.kind() != io::ErrorKind::ConnectionRefused => TcpStream::connect(address).await,
            connected => connected,
        },
        Ok(stream) = unbound => Ok(stream),
    }
}

/// An IPv4 address as such: a socket on `[::]` reports it as `::ffff:a.b.c.d`.
fn canonical(mut address: SocketAddr) -> SocketAddr {
    address.set_ip(address.ip().to_canonical());
    address
}

impl Socket {
    /// This end of the connection, if a node that listens on `listen` accepts links at its IP address.
    pub(crate) fn source(&self, listen: SocketAddr) -> Option<SocketAddr> {
        let source = match self {
            Socket::Tcp(stream) => canonical(stream.local_addr().ok()?),
            #[cfg(feature = "simulation")]
            Socket::Simulated(_) => SocketAddr::new(listen.ip(), 0),
        };
        let is_any = listen.ip().is_unspecified() && (listen.is_ipv6() || source.is_ipv4());
        (is_any || source.ip() == listen.ip()).then_some(source)
    }
}

impl Listener {
    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        match self {
            Listener::Tcp(listener) => listener.local_addr(),
            #[cfg(feature = "simulation")]
            Listener::Simulated(listener) => Ok(listener.address()),
        }
    }

    pub(crate) async fn accept(&mut self) -> io::Result<(Socket, SocketAddr)> {
        match self {
            Listener::Tcp(listener) => {
                listener.accept().await.map(|(stream, address)| (Socket::Tcp(stream), canonical(address)))
            }
            #[cfg(feature = "simulation")]
            Listener::Simulated(listener) => {
                let (stream, address) = listener.accept().await;
                Ok((Socket::Simulated(stream), address))
            }
        }
    }
}

/// Calls a method of the stream inside.
macro_rules! delegate {
    ($socket:expr, $method:ident($($argument:expr),*)) => {
        match $socket.get_mut() {
            Socket::Tcp(stream) => Pin::new(stream).$method($($argument),*),
            #[cfg(feature = "simulation")]
            Socket::Simulated(stream) => Pin::new(stream).$method($($argument),*),
        }
    };
}

impl AsyncRead for Socket {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, free: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        delegate!(self, poll_read(cx, free))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        delegate!(self, poll_write(cx, bytes))
    }

    // Otherwise each encrypted record would take a system call.
    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        delegate!(self, poll_write_vectored(cx, buffers))
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Socket::Tcp(stream) => stream.is_write_vectored(),
            #[cfg(feature = "simulation")]
            Socket::Simulated(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        delegate!(self, poll_flush(cx))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        delegate!(self, poll_shutdown(cx))
    }
}

impl PlantedFault {
    /// Whether a test has planted this fault. One that happens once is used up.
    pub(crate) fn is_in(self, network: &Network) -> bool {
        match network {
            Network::Tcp => false,
            #[cfg(feature = "simulation")]
            Network::Simulated(network) => network.has_fault(self),
        }
    }
}
