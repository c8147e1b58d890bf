//! Channels that get messages and signals from Elixir.

use serde::Deserialize;
use serde_json::{Value, json};
use throng::{
    Down,
    erlang::{ErlangAddress, PhoenixPubSub},
    prelude::*,
    pubsub::Subscription,
    web::ChannelHandler,
};
use throng_test::{TestSocket, assert_push};

use crate::{cluster::SHOP, pubsub::bridged_pair};

#[derive(Message, Deserialize)]
enum OrderEvent {
    OrderPaid(u64),
}

struct Orders {
    _events: Subscription,
}

impl Channel for Orders {
    type Assigns = (PhoenixPubSub, ErlangAddress);
    type Params = Value;
    type Event = Value;

    async fn join(_: Value, socket: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        let (bridge, till) = socket.assigns().clone();
        till.monitor(socket.ctx());
        let channel = socket.address();
        Ok(Orders {
            _events: bridge.subscribe_with(socket, "orders", move |event: OrderEvent| channel.cast(event)),
        })
    }

    async fn handle_in(&mut self, _: Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(Reply::ack())
    }
}

impl ChannelHandler<OrderEvent> for Orders {
    async fn handle(&mut self, event: OrderEvent, socket: &mut Socket<'_, Self>) -> Handled<OrderEvent> {
        let OrderEvent::OrderPaid(order) = event;
        Ok(socket.push("paid", json!({ "order": order }))?)
    }
}

impl ChannelHandler<Down> for Orders {
    async fn handle(&mut self, _: Down, socket: &mut Socket<'_, Self>) -> Handled<Down> {
        Ok(socket.push("till", json!({ "open": false }))?)
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e29_a_channel_subscribes_to_other_messages_and_monitors_an_elixir_process() {
    let (_cluster, mut shop, bridged) = bridged_pair("throng", PubSub::new()).await;
    shop.run("Agent.start(fn -> 0 end, name: :till)").await;
    let assigns = (bridged.bridge.clone(), bridged.throng.erlang.server(SHOP, "till"));
    let sockets =
        SocketRouter::with_state(assigns, async |assigns, _| Ok(assigns)).channel::<Orders>("orders");
    let endpoint = Endpoint::builder(&bridged.throng.node, &bridged.pubsub).socket("/socket", sockets);
    let client = TestSocket::connect(&endpoint.build().unwrap(), "/socket", json!({})).await.unwrap();
    let mut orders = client.join("orders", json!({})).await.unwrap();
    shop.run(r#"Bus.publish("orders", {:order_paid, 7})"#).await;
    assert_push!(orders, "paid", { "order": 7 });
    shop.run("Agent.stop(:till)").await;
    assert_push!(orders, "till", { "open": false });
}
