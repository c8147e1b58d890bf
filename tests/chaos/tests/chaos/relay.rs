//! Forwards TCP connections on loopback, with delays and cuts.

use std::{
    net::SocketAddr,
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpSocket, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::{mpsc, watch},
    task::AbortHandle,
    time::{Instant, sleep, sleep_until},
};

use crate::schedule::Answer;

const CHUNK_BYTES: usize = 64 << 10;
/// The chunks on their way in one direction, before the sender waits.
const CHUNKS_MAX: usize = 256;

/// The delay of a direction that is cut: data is held back until the delay changes.
pub(crate) const CUT: Duration = Duration::MAX;

/// The delays of one connection: towards the node of the relay, and back.
pub(crate) type Delays = [watch::Receiver<Duration>; 2];

/// The chunks that all relays have held back.
pub(crate) static DELAYED_CHUNKS: AtomicUsize = AtomicUsize::new(0);

/// Refuses new connections when it is dropped, as its node does. Data that is on its way still arrives.
pub(crate) struct Relay(AbortHandle);

impl Relay {
    pub(crate) fn open(
        from: SocketAddr,
        to: SocketAddr,
        answer: Answer,
        delay: watch::Receiver<Duration>,
    ) -> Relay {
        Relay::open_with(from, to, answer, move |_| Some([delay.clone(), delay.clone()]))
    }

    /// `delays_of` gets the address of each client. A client without delays is disconnected.
    pub(crate) fn open_with(
        from: SocketAddr,
        to: SocketAddr,
        answer: Answer,
        delays_of: impl Fn(SocketAddr) -> Option<Delays> + Send + 'static,
    ) -> Relay {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        socket.bind(from).unwrap();
        let accept = tokio::spawn(async move {
            if let Answer::Late(time) = answer {
                sleep(time).await;
            }
            let listener = socket.listen(128).unwrap();
            if let Answer::Slow(time) = answer {
                sleep(time).await;
            }
            loop {
                if let Ok((stream, client)) = listener.accept().await
                    && let Some(delays) = delays_of(client)
                {
                    tokio::spawn(connect(stream, to, delays));
                }
            }
        });
        Relay(accept.abort_handle())
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.0.abort();
    }
}

async fn connect(client: TcpStream, to: SocketAddr, [there, back]: Delays) {
    let Ok(server) = TcpStream::connect(to).await else { return };
    // This fails only for a connection that has ended.
    let _ = (client.set_nodelay(true), server.set_nodelay(true));
    let ((from_client, to_client), (from_server, to_server)) = (client.into_split(), server.into_split());
    tokio::join!(forward(from_client, to_server, &there), forward(from_server, to_client, &back));
}

async fn forward(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, delay: &watch::Receiver<Duration>) {
    let (sender, mut chunks) = mpsc::channel(CHUNKS_MAX);
    let read = async move {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let Ok(bytes @ 1..) = from.read(&mut chunk).await {
            let arrival =
                Instant::now() + Some(*delay.borrow()).filter(|delay| *delay != CUT).unwrap_or_default();
            if sender.send((arrival, chunk[..bytes].to_vec())).await.is_err() {
                break;
            }
        }
    };
    let write = async move {
        while let Some((arrival, chunk)) = chunks.recv().await {
            if arrival > Instant::now() {
                DELAYED_CHUNKS.fetch_add(1, Ordering::Relaxed);
                sleep_until(arrival).await;
            }
            let is_still_cut = delay.clone().wait_for(|delay| *delay != CUT).await.is_err();
            if is_still_cut || to.write_all(&chunk).await.is_err() {
                break;
            }
        }
    };
    tokio::join!(read, write);
}
