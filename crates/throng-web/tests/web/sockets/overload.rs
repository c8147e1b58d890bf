//! O11: an overloaded node refuses joins and pushes until it has recovered.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use throng_runtime::{
    Address, Ctx, GenServer, Handled, Handler, Init, Message, Node,
    overload::LoadShedder,
    telemetry::{self, events::OVERLOAD_SHEDDING},
};
use tokio::sync::mpsc::{self, UnboundedReceiver};

use crate::sockets::support::{Client, Server, soon};

/// The scheduling delay at which the node is overloaded. [`BusyServer`]s make the node exceed it.
const LATENESS: Duration = Duration::from_millis(10);

/// Spins for a millisecond per message, and sends itself the next message.
struct BusyServer(Arc<AtomicBool>);

struct Spin;

impl Message for Spin {
    type Reply = ();
}

impl GenServer for BusyServer {
    type Args = Arc<AtomicBool>;

    async fn init(is_late: Arc<AtomicBool>, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.me().cast(Spin)?;
        Ok(BusyServer(is_late))
    }
}

impl Handler<Spin> for BusyServer {
    async fn handle(&mut self, _: Spin, ctx: &mut Ctx<Self>) -> Handled<Spin> {
        if self.0.load(Ordering::Relaxed) {
            ctx.me().cast(Spin)?;
            let began = Instant::now();
            while began.elapsed() < Duration::from_millis(1) {
                std::hint::spin_loop();
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

/// Keeps the worker busy, so that all processes are late.
async fn delay(node: &Node) -> Arc<AtomicBool> {
    let is_late = Arc::new(AtomicBool::new(true));
    for _ in 0..6 * LATENESS.as_millis() {
        node.start(BusyServer::child(is_late.clone())).await.unwrap();
    }
    is_late
}

/// The statistics of the load shedder with this name.
fn states(shedder: &'static str) -> UnboundedReceiver<String> {
    let (sender, states) = mpsc::unbounded_channel();
    telemetry::attach(shedder, &[&OVERLOAD_SHEDDING], move |event| {
        if event.tag("limit").is_some_and(|limit| limit.to_string() == shedder) {
            drop(sender.send(event.tag("state").unwrap().to_string()));
        }
    })
    .unwrap();
    states
}

/// Resends the event until its reply has this status, and returns the response.
async fn ask_until(client: &mut Client, topic: &str, event: &str, status: &str) -> Value {
    let answered = async {
        loop {
            let (answered, response) = client.ask(topic, event, json!({})).await;
            if answered == status {
                return response;
            }
        }
    };
    soon("another answer", answered).await
}

// In one thread: with more of them, those that are held would be relieved by others.
#[tokio::test]
async fn o11_an_overloaded_node_sheds_load_until_it_recovers() {
    let mut states = states("late sockets");
    // Processes of all nodes of a runtime are as late.
    let shedder = LoadShedder::new(&Node::new("watch"), "late sockets").lateness(LATENESS);
    let server = Server::with(|builder| builder.load_shedder(shedder.clone())).await;
    let mut client = server.client("ada").await;
    ask_until(&mut client, "room:1", "phx_join", "ok").await;
    ask_until(&mut client, "room:2", "phx_join", "ok").await;
    ask_until(&mut client, "room:1", "echo", "ok").await;

    let is_late = delay(&server.node).await;
    let overloaded = json!({"reason": "overloaded"});
    assert_eq!(ask_until(&mut client, "room:1", "echo", "error").await, overloaded);
    assert_eq!(soon("news", states.recv()).await.as_deref(), Some("begun"));
    assert_eq!(ask_until(&mut client, "room:3", "phx_join", "error").await, overloaded);
    assert_eq!(client.ask("phoenix", "heartbeat", json!({})).await.0, "ok");
    assert_eq!(client.ask("room:2", "phx_leave", json!({})).await.0, "ok");

    is_late.store(false, Ordering::Relaxed);
    assert_eq!(soon("the end", states.recv()).await.as_deref(), Some("over"));
    ask_until(&mut client, "room:1", "echo", "ok").await;
    ask_until(&mut client, "room:3", "phx_join", "ok").await;
    client.hang_up().await;
    assert!(telemetry::detach("late sockets"));
}
