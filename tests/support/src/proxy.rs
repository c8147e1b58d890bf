//! A TCP proxy on loopback, which can delay, freeze, cut and redirect its connections.

use std::{
    fmt, io,
    net::{Ipv4Addr, SocketAddr},
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional},
    net::{
        TcpSocket, TcpStream,
        tcp::{ReadHalf, WriteHalf},
    },
    sync::{mpsc, watch},
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};

use crate::free_port;

const BACKLOG: u32 = 1_024;
const PACKET_BYTES: usize = 1_500;
/// The most bytes of one turn on a [`Line`].
const TURN_BYTES: usize = 32 << 10;
const CHUNK_BYTES: usize = 64 << 10;
/// The delayed chunks on their way in one direction, before the sender waits.
const CHUNKS_MAX: usize = 256;

/// The delay of a direction that is cut: data is held back until the delay changes.
pub const CUT: Duration = Duration::MAX;

/// The number of chunks that all proxies of this program have delayed.
pub static DELAYED_CHUNKS: AtomicUsize = AtomicUsize::new(0);

/// The delays of one connection: towards the server, and back.
pub type Delays = [watch::Receiver<Duration>; 2];

/// One direction of a slow link, with the time of one byte. Connections take turns on it.
type Line = tokio::sync::Mutex<Duration>;
type DelayHook = dyn Fn(SocketAddr) -> Option<Delays> + Send + Sync;
type PacketHook = dyn Fn(Direction, &mut [u8]) -> Option<Instant> + Send + Sync;

/// Dropping it has the effect of [`close`](Proxy::close).
#[derive(Debug)]
pub struct Proxy {
    /// The port on which it listens.
    pub port: u16,
    settings: Arc<ProxyBuilder>,
    acceptor: JoinSet<()>,
}

/// What a proxy does with its connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Forwards all connections.
    Open,
    /// Closes new connections only.
    OldOnly,
    /// Closes all connections, also new ones.
    Cut,
    /// Accepts connections, and passes nothing on. They are closed when the mode ends.
    Silent,
}

/// The direction of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// From the client to the server.
    ToServer,
    /// From the server to the client.
    FromServer,
}

/// The settings of a [`Proxy`].
#[must_use]
pub struct ProxyBuilder {
    address: SocketAddr,
    server: Mutex<SocketAddr>,
    mode: watch::Sender<Mode>,
    listen_delay: Option<Duration>,
    accept_delay: Option<Duration>,
    delays_of: Option<Box<DelayHook>>,
    on_packet: Option<Box<PacketHook>>,
    lines: Option<[Line; 2]>,
}

impl Proxy {
    /// Forwards a port of its own to a port of 127.0.0.1.
    pub fn start(server_port: u16) -> Proxy {
        Proxy::builder(loopback(server_port)).start()
    }

    /// Makes a proxy that refuses connections until it is [opened](Proxy::open).
    pub fn closed(server_port: u16) -> Proxy {
        Proxy::builder(loopback(server_port)).listen(loopback(free_port())).build()
    }

    /// Prepares a proxy in front of a server.
    pub fn builder(server: SocketAddr) -> ProxyBuilder {
        ProxyBuilder {
            address: loopback(0),
            server: Mutex::new(server),
            mode: watch::Sender::new(Mode::Open),
            listen_delay: None,
            accept_delay: None,
            delays_of: None,
            on_packet: None,
            lines: None,
        }
    }

    /// Makes a closed proxy listen.
    pub fn open(&mut self) {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        socket.bind(self.address()).unwrap();
        self.port = socket.local_addr().unwrap().port();
        let settings = self.settings.clone();
        if let Some(delay) = settings.listen_delay {
            self.acceptor.spawn(async move {
                sleep(delay).await;
                accept(socket, settings).await;
            });
        } else {
            self.acceptor.spawn(accept(socket, settings));
        }
    }

    /// Refuses new connections, and ends those that have no [delays](ProxyBuilder::delays).
    pub async fn close(&mut self) {
        self.acceptor.shutdown().await;
    }

    /// Lets the proxy run until the test's runtime ends, and returns its port.
    pub fn detach(mut self) -> u16 {
        self.acceptor.detach_all();
        self.port
    }

    /// The address on which it listens.
    pub fn address(&self) -> SocketAddr {
        SocketAddr::new(self.settings.address.ip(), self.port)
    }

    /// The URL of the PostgreSQL server behind it.
    #[cfg(all(feature = "postgres", unix))]
    pub fn postgres_url(&self) -> String {
        crate::Postgres::url_at(self.port)
    }

    /// Leads new connections to another port, as a changed DNS name does. Open ones stay where they are.
    pub fn move_to(&self, server_port: u16) {
        self.settings.server.lock().unwrap().set_port(server_port);
    }

    /// Changes the mode of open and of new connections.
    pub fn set(&self, mode: Mode) {
        self.settings.mode.send_replace(mode);
    }
}

impl ProxyBuilder {
    /// Listens on this IPv4 address, instead of any port of 127.0.0.1.
    pub fn listen(self, address: SocketAddr) -> ProxyBuilder {
        ProxyBuilder { address, ..self }
    }

    /// Refuses connections for this time at first.
    pub fn listen_after(self, delay: Duration) -> ProxyBuilder {
        ProxyBuilder { listen_delay: Some(delay), ..self }
    }

    /// Leaves connections unanswered for this time at first.
    pub fn accept_after(self, delay: Duration) -> ProxyBuilder {
        ProxyBuilder { accept_delay: Some(delay), ..self }
    }

    /// Gives all connections the same [delays](ProxyBuilder::delays) in both directions.
    pub fn delay(self, delay: watch::Receiver<Duration>) -> ProxyBuilder {
        self.delays(move |_| Some([delay.clone(), delay.clone()]))
    }

    /// Chooses the delays of each connection by its client's address, or disconnects the client with `None`.
    ///
    /// Such a connection outlives the proxy, so that data on its way still arrives.
    pub fn delays(self, hook: impl Fn(SocketAddr) -> Option<Delays> + Send + Sync + 'static) -> ProxyBuilder {
        ProxyBuilder { delays_of: Some(Box::new(hook)), ..self }
    }

    /// Shows a hook each packet of the connections without delays. The hook may change the packet, and may
    /// return a time until which its direction is blocked.
    pub fn on_packet(
        self,
        hook: impl Fn(Direction, &mut [u8]) -> Option<Instant> + Send + Sync + 'static,
    ) -> ProxyBuilder {
        ProxyBuilder { on_packet: Some(Box::new(hook)), ..self }
    }

    /// Limits each direction to this speed, for all connections together. Senders never wait, because the
    /// buffer has no limit. It does not combine with delays or a packet hook.
    pub fn megabits_per_second(self, speed: u32) -> ProxyBuilder {
        let byte_time = Duration::from_micros(8) / speed;
        ProxyBuilder { lines: Some([byte_time; 2].map(Line::new)), ..self }
    }

    /// Starts the proxy on the current runtime.
    pub fn start(self) -> Proxy {
        let mut proxy = self.build();
        proxy.open();
        proxy
    }

    fn build(self) -> Proxy {
        Proxy { port: self.address.port(), settings: Arc::new(self), acceptor: JoinSet::new() }
    }
}

impl fmt::Debug for ProxyBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProxyBuilder").field("server", &self.server).finish_non_exhaustive()
    }
}

/// The address of a port of 127.0.0.1.
pub fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

/// Listens before the future is polled.
fn accept(socket: TcpSocket, settings: Arc<ProxyBuilder>) -> impl Future<Output = ()> {
    let listener = socket.listen(BACKLOG).unwrap();
    async move {
        if let Some(delay) = settings.accept_delay {
            sleep(delay).await;
        }
        let mut connections = JoinSet::new();
        loop {
            let Ok((client, address)) = listener.accept().await else { continue };
            let Some(delays_of) = &settings.delays_of else {
                connections.spawn(serve(client, None, settings.clone()));
                continue;
            };
            if let Some(delays) = delays_of(address) {
                tokio::spawn(serve(client, Some(delays), settings.clone()));
            }
        }
    }
}

async fn serve(mut client: TcpStream, delays: Option<Delays>, settings: Arc<ProxyBuilder>) {
    let mut modes = settings.mode.subscribe();
    if *modes.borrow() == Mode::OldOnly {
        return;
    }
    let address = *settings.server.lock().unwrap();
    let Ok(mut server) = TcpStream::connect(address).await else { return };
    // This fails only for a connection that has ended.
    let _ = (client.set_nodelay(true), server.set_nodelay(true));
    tokio::select! {
        biased;
        _ = modes.wait_for(|mode| matches!(mode, Mode::Cut | Mode::Silent)) => {}
        _ = forward(&mut client, &mut server, delays, &settings) => return,
    }
    let _ = modes.wait_for(|mode| *mode != Mode::Silent).await;
}

async fn forward(
    client: &mut TcpStream,
    server: &mut TcpStream,
    delays: Option<Delays>,
    settings: &ProxyBuilder,
) -> io::Result<()> {
    let (from_client, to_client) = client.split();
    let (from_server, to_server) = server.split();
    if let Some([there, back]) = &delays {
        tokio::join!(copy_delayed(from_client, to_server, there), copy_delayed(from_server, to_client, back));
    } else if let Some(hook) = settings.on_packet.as_deref() {
        tokio::try_join!(
            copy_packets(from_client, to_server, Direction::ToServer, hook),
            copy_packets(from_server, to_client, Direction::FromServer, hook),
        )?;
    } else if let Some([there, back]) = &settings.lines {
        tokio::join!(copy_slowly(from_client, to_server, there), copy_slowly(from_server, to_client, back));
    } else {
        copy_bidirectional(client, server).await?;
    }
    Ok(())
}

async fn copy_packets(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    direction: Direction,
    hook: &PacketHook,
) -> io::Result<()> {
    let mut packet = vec![0; PACKET_BYTES];
    while let bytes @ 1.. = from.read(&mut packet).await? {
        if let Some(arrival) = hook(direction, &mut packet[..bytes]) {
            sleep_until(arrival).await;
        }
        to.write_all(&packet[..bytes]).await?;
    }
    to.shutdown().await
}

async fn copy_slowly(mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, line: &Line) {
    let (sender, mut chunks) = mpsc::unbounded_channel();
    let read = async move {
        let mut chunk = vec![0; TURN_BYTES];
        while let Ok(bytes @ 1..) = from.read(&mut chunk).await {
            if sender.send(chunk[..bytes].to_vec()).is_err() {
                break;
            }
        }
    };
    let write = async move {
        while let Some(chunk) = chunks.recv().await {
            let byte_time = line.lock().await;
            sleep(*byte_time * chunk.len() as u32).await;
            drop(byte_time);
            if to.write_all(&chunk).await.is_err() {
                break;
            }
        }
        let _ = to.shutdown().await;
    };
    tokio::join!(read, write);
}

async fn copy_delayed(mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, delay: &watch::Receiver<Duration>) {
    let (sender, mut chunks) = mpsc::channel(CHUNKS_MAX);
    let read = async move {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let Ok(bytes @ 1..) = from.read(&mut chunk).await {
            let arrival = match *delay.borrow() {
                CUT => Instant::now(),
                delay => Instant::now() + delay,
            };
            if sender.send((arrival, chunk[..bytes].to_vec())).await.is_err() {
                break;
            }
        }
    };
    let write = async move {
        while let Some((arrival, chunk)) = chunks.recv().await {
            if arrival > Instant::now() {
                DELAYED_CHUNKS.fetch_add(1, Relaxed);
                sleep_until(arrival).await;
            }
            let is_still_cut = delay.clone().wait_for(|delay| *delay != CUT).await.is_err();
            if is_still_cut || to.write_all(&chunk).await.is_err() {
                break;
            }
        }
        let _ = to.shutdown().await;
    };
    tokio::join!(read, write);
}
