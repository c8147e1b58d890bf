//! A TCP proxy in front of a server, which can cut or freeze its connections, and move as a DNS name does.

use std::sync::{
    Arc,
    atomic::{AtomicU16, Ordering::SeqCst},
};

use throng_test_support::Postgres;
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::watch,
};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Mode {
    Open,
    /// Closes new connections only.
    OldOnly,
    /// Closes all connections, also new ones.
    Cut,
    /// Accepts connections, and passes nothing on. They are closed when the mode ends.
    Silent,
}

pub(crate) struct Proxy {
    pub(crate) port: u16,
    mode: watch::Sender<Mode>,
    target: Arc<AtomicU16>,
}

impl Proxy {
    pub(crate) async fn start(server: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, (mode, modes)) = (listener.local_addr().unwrap().port(), watch::channel(Mode::Open));
        let target = Arc::new(AtomicU16::new(server));
        let server = target.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward(client, server.load(SeqCst), modes.clone()));
            }
        });
        Self { port, mode, target }
    }

    pub(crate) fn url(&self) -> String {
        Postgres::url_at(self.port)
    }

    pub(crate) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Leads new connections to another server. Open ones stay where they are.
    pub(crate) fn move_to(&self, server: &Postgres) {
        self.target.store(server.port, SeqCst);
    }

    pub(crate) fn set(&self, mode: Mode) {
        self.mode.send_replace(mode);
    }
}

async fn forward(mut client: TcpStream, server: u16, mut modes: watch::Receiver<Mode>) {
    if *modes.borrow() == Mode::OldOnly {
        return;
    }
    let Ok(mut server) = TcpStream::connect(("127.0.0.1", server)).await else { return };
    let _ = (client.set_nodelay(true), server.set_nodelay(true));
    tokio::select! {
        biased;
        _ = modes.wait_for(|mode| matches!(mode, Mode::Cut | Mode::Silent)) => {}
        _ = copy_bidirectional(&mut client, &mut server) => return,
    }
    let _ = modes.wait_for(|mode| *mode != Mode::Silent).await;
}
