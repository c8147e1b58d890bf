//! Calls a server 1,000 times a second, from a thread of its own.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use throng_runtime::{Address, Ctx, GenServer, Handled, Handler, Init, Message, Node};
use tokio::runtime::Handle;

use crate::statistics::quantile;

const INTERVAL: Duration = Duration::from_millis(1);

struct Echo;

struct Ping;

impl Message for Ping {
    type Reply = ();
}

impl GenServer for Echo {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Echo)
    }
}

impl Handler<Ping> for Echo {
    async fn handle(&mut self, _: Ping, _: &mut Ctx<Self>) -> Handled<Ping> {
        Ok(())
    }
}

pub(super) struct Caller {
    is_over: Arc<AtomicBool>,
    thread: JoinHandle<Result<Vec<f64>, String>>,
}

impl Caller {
    pub(super) async fn start(node: &Node) -> Result<Self, String> {
        let server = node.start(Echo::child(())).await.map_err(|error| error.to_string())?;
        let (is_over, runtime) = (Arc::new(AtomicBool::new(false)), Handle::current());
        let should_stop = is_over.clone();
        let thread = thread::spawn(move || {
            let (mut seconds, mut due) = (Vec::new(), Instant::now());
            while !should_stop.load(Ordering::Relaxed) {
                // After a slow call the next one follows at once, but no more are made up for.
                due = (due + INTERVAL).max(Instant::now());
                thread::sleep(due.saturating_duration_since(Instant::now()));
                let sent = Instant::now();
                runtime.block_on(async { server.call(Ping).await }).map_err(|error| error.to_string())?;
                seconds.push(sent.elapsed().as_secs_f64());
            }
            Ok(seconds)
        });
        Ok(Self { is_over, thread })
    }

    /// Stops calling, and returns the 99th percentile in seconds.
    pub(super) fn p99(self) -> Result<f64, String> {
        self.is_over.store(true, Ordering::Relaxed);
        let seconds = self.thread.join().map_err(|_| "the caller panicked")??;
        quantile(&seconds, 0.99).ok_or_else(|| "no call was made".to_owned())
    }
}
