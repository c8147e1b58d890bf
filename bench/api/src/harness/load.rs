//! A closed loop of clients: each sends its next request when it has a response.

use std::{
    cell::{Cell, RefCell},
    net::SocketAddr,
    time::{Duration, Instant},
};

use futures_util::{TryStreamExt, stream::FuturesUnordered};
use tokio::time::sleep;

use crate::{
    Result,
    connection::Connection,
    route::{Contents, Route},
};

/// The run fails if no response arrives for this long.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Load<'a> {
    pub(crate) route: Route,
    pub(crate) contents: &'a Contents,
    /// The number of the first request.
    pub(crate) first: u64,
    pub(crate) end: End,
}

#[derive(Clone, Copy)]
pub(crate) enum End {
    Requests(u64),
    After(Duration),
}

pub(crate) struct Outcome {
    pub(crate) elapsed: Duration,
    /// The latency of each request, in milliseconds.
    pub(crate) latencies: Vec<f64>,
}

impl Load<'_> {
    /// Spreads the clients over the addresses, and passes the number and the body of each response to
    /// `inspect`. Each request that was sent has succeeded when it returns.
    pub(crate) async fn run(
        &self,
        addresses: &[SocketAddr],
        clients: u16,
        inspect: impl Fn(u64, &[u8]) -> Result<()>,
    ) -> Result<Outcome> {
        let mut connections = Vec::new();
        for address in addresses.iter().cycle().take(clients.into()) {
            connections.push(Connection::open(*address).await?);
        }
        let began = Instant::now();
        let sent = Cell::new(0);
        let latencies = RefCell::new(Vec::new());
        let client = async |mut connection: Connection| -> Result<()> {
            while !self.end.is_reached(sent.get(), began) {
                let number = self.first + sent.replace(sent.get() + 1);
                let sent_at = Instant::now();
                inspect(number, connection.send(&self.route.request(number, self.contents)).await?)?;
                latencies.borrow_mut().push(sent_at.elapsed().as_secs_f64() * 1e3);
            }
            Ok(())
        };
        let clients = FuturesUnordered::from_iter(connections.into_iter().map(client));
        tokio::select! {
            result = tokio::task::unconstrained(clients.try_collect::<()>()) => result?,
            () = self.watch(&latencies) => return Err(format!("{} timed out", self.route).into()),
        }
        Ok(Outcome { elapsed: began.elapsed(), latencies: latencies.take() })
    }

    /// Shows the progress of a long run, and returns if the server has fallen silent.
    async fn watch(&self, latencies: &RefCell<Vec<f64>>) {
        let mut answered = 0;
        loop {
            sleep(SILENCE_TIMEOUT).await;
            if latencies.borrow().len() == answered {
                return;
            }
            answered = latencies.borrow().len();
            eprintln!("  {answered} requests so far");
        }
    }
}

impl End {
    fn is_reached(self, sent: u64, began: Instant) -> bool {
        match self {
            Self::Requests(count) => sent >= count,
            Self::After(length) => began.elapsed() >= length,
        }
    }
}
