//! A counter that all open browsers share: a process, a channel, a page and a test in one file.

use serde::Deserialize;
use serde_json::{Value, json};
use throng::{
    prelude::*,
    web::{Asset, JS_CLIENT, serve_assets},
};

const COUNTER: Name<Counter> = Name::new("counter");
const TOPIC: &str = "counter";

struct Counter {
    count: u64,
    pubsub: PubSub,
}

impl GenServer for Counter {
    type Args = PubSub;

    async fn init(pubsub: PubSub, _: &mut Ctx<Self>) -> Init<Self> {
        pubsub.broadcast(TOPIC, "count", json!({ "count": 0 }))?; // clients may show the count of before a crash
        Ok(Counter { count: 0, pubsub })
    }
}

#[server]
impl Counter {
    #[call]
    fn count(&self) -> u64 {
        self.count
    }

    #[call]
    fn add(&mut self, amount: u64) -> Result<u64, Halt> {
        self.count += amount;
        self.pubsub.broadcast(TOPIC, "count", json!({ "count": self.count }))?;
        Ok(self.count)
    }

    #[cast]
    fn crash(&mut self) {
        panic!("the count was {}", self.count);
    }
}

/// What a browser may send.
#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
enum ClientEvent {
    Add { amount: u64 },
    Crash {},
}

/// Serves one browser.
struct CounterChannel;

impl Channel for CounterChannel {
    type Assigns = Via<Counter>; // the address of the counter
    type Params = Value;
    type Event = ClientEvent;

    async fn join(_: Value, _: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        Ok(CounterChannel)
    }

    async fn joined(&mut self, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        let count = socket.assigns().count().await?;
        socket.push("count", json!({ "count": count }))?;
        Ok(())
    }

    async fn handle_in(&mut self, event: ClientEvent, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        match event {
            ClientEvent::Add { amount } => {
                let count = socket.assigns().add(amount).await?;
                Ok(Reply::ok(json!({ "count": count })))
            }
            ClientEvent::Crash {} => {
                socket.assigns().crash()?;
                Ok(Reply::ack())
            }
        }
    }
}

const PAGE: &[Asset] = &[
    Asset::new(
        "/",
        r#"<!doctype html>
<title>Counter</title>
<h1>…</h1>
<button id="add">Add 1</button>
<button id="crash">Crash</button>
<script type="module" src="/page.js"></script>"#,
    ),
    Asset::new(
        "/page.js",
        r##"import { Socket } from "/client/index.js";

const socket = new Socket("/socket");
const channel = socket.channel("counter");
channel.on("count", ({ count }) => { document.querySelector("h1").textContent = count; });
document.querySelector("#add").onclick = () => channel.push("add", { amount: 1 });
document.querySelector("#crash").onclick = () => channel.push("crash", {});
socket.connect();
channel.join();"##,
    ),
];

fn endpoint(node: &Node, pubsub: &PubSub) -> Result<Endpoint, Box<dyn std::error::Error>> {
    let sockets = SocketRouter::with_state(node.via(COUNTER), async |counter, _| Ok(counter))
        .channel::<CounterChannel>(TOPIC);
    let pages = serve_assets(PAGE).merge(serve_assets(JS_CLIENT));
    Ok(Endpoint::builder(node, pubsub).socket("/socket", sockets).routes(pages).build()?)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (node, pubsub) = (Node::new("counter"), PubSub::new());
    let endpoint = endpoint(&node, &pubsub)?;
    let tree = Supervisor::one_for_one("app")
        .child(Counter::child(pubsub).name(COUNTER))
        .child(endpoint.listen(([127, 0, 0, 1], 4000)));
    println!("open http://127.0.0.1:4000 in two windows");
    node.run(tree).await?; // until Ctrl-C
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use throng_test::{TestNode, TestSocket, assert_push};

    #[tokio::test]
    async fn a_crash_resets_the_count_for_all() -> Result<(), Box<dyn std::error::Error>> {
        let (node, pubsub) = (TestNode::new(), PubSub::new());
        let endpoint = endpoint(&node, &pubsub)?;
        node.supervise(Supervisor::one_for_one("app").child(Counter::child(pubsub).name(COUNTER))).await;

        let browser = TestSocket::connect(&endpoint, "/socket", json!({})).await?;
        let mut channel = browser.join(TOPIC, json!({})).await?;
        assert_push!(channel, "count", { "count": 0 });
        channel.push("add", json!({ "amount": 2 })).await.assert_ok(json!({ "count": 2 }));
        assert_push!(channel, "count", { "count": 2 });
        channel.push("crash", json!({})).await.assert_ok(json!({}));
        assert_push!(channel, "count", { "count": 0 }); // from the next process

        drop((browser, channel));
        node.finish().await; // fails the test if a process is left
        Ok(())
    }
}
