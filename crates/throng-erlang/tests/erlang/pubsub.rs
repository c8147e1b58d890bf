//! Broadcasts between Throng and Phoenix.PubSub.

use std::{collections::BTreeMap, future::pending, time::Instant};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    erlang::PhoenixPubSub,
    prelude::*,
    pubsub::{History, HistoryOptions, Network, OtherProcess, Payload, Subscription},
};
use throng_test_support::{Log, eventually, soon, variable};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::cluster::{Cluster, Elixir, SHOP, Throng, assert_has};

/// A Throng node with a bridge.
pub(crate) struct Bridged {
    pub(crate) throng: Throng,
    pub(crate) pubsub: PubSub,
    pub(crate) bridge: PhoenixPubSub,
    /// It owns subscriptions and presences.
    pub(crate) owner: OtherProcess,
}

struct Subscriber {
    _subscription: Subscription,
    broadcasts: UnboundedReceiver<Broadcast>,
}

/// Starts an Elixir node with a `pool_size` of 3, and connects it to `shop`.
pub(crate) async fn phoenix(cluster: &Cluster, name: &str) -> Elixir {
    let mut elixir = cluster.elixir(name, "").await;
    elixir.run(r#"Code.require_file("phoenix.exs")"#).await;
    elixir.run(&format!(r#"Bus.start(3); true = Node.connect(:"{SHOP}")"#)).await;
    elixir
}

/// Waits until each group of a node has this many members.
pub(crate) async fn has_members(elixir: &mut Elixir, count: usize) {
    let members =
        "for group <- :pg.which_groups(Phoenix.PubSub), do: length(:pg.get_members(Phoenix.PubSub, group))";
    elixir.until(members, &format!("{:?}", [count; 3])).await;
}

impl Bridged {
    pub(crate) async fn start(cluster: &Cluster, name: &str, pubsub: PubSub) -> Bridged {
        let throng = cluster.throng(name).await;
        let bridge = throng.erlang.phoenix_pubsub("Shop.PubSub", &pubsub);
        throng.node.start(&bridge).await.unwrap();
        let owner = OtherProcess::new(&throng.node, throng.node.spawn(|_| pending::<()>()));
        let bridged = Bridged { throng, pubsub, bridge, owner };
        bridged.reaches(1).await;
        bridged
    }

    async fn reaches(&self, nodes: usize) {
        eventually("the bridge reaches the Elixir nodes", || self.bridge.nodes().len() >= nodes).await;
    }

    /// Kills all processes of the node, so that none says goodbye.
    pub(crate) async fn kill(self) {
        let node = &self.throng.node;
        eventually("all processes have ended", || {
            node.processes().inspect(|process| node.exit(*process, Exit::Kill)).count() == 0
        })
        .await;
    }

    fn subscribe(&self, topic: &str) -> Subscriber {
        let (sender, broadcasts) = unbounded_channel();
        Subscriber {
            _subscription: self
                .pubsub
                .subscribe_with(&self.owner, topic, move |broadcast| _ = sender.send(broadcast.clone())),
            broadcasts,
        }
    }
}

impl Subscriber {
    async fn next(&mut self) -> Broadcast {
        soon("a broadcast", self.broadcasts.recv()).await.unwrap()
    }

    async fn json(&mut self) -> Value {
        self.next().await.parse().unwrap()
    }
}

pub(crate) async fn bridged_pair(name: &str, pubsub: PubSub) -> (Cluster, Elixir, Bridged) {
    let cluster = Cluster::start().await;
    let mut shop = phoenix(&cluster, "shop").await;
    let bridged = Bridged::start(&cluster, name, pubsub).await;
    has_members(&mut shop, 2).await;
    (cluster, shop, bridged)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e25_it_receives_in_all_groups_and_under_their_names_and_warns_of_a_wrong_name() {
    let log = Log::global();
    let (_cluster, mut shop, bridged) = bridged_pair("throng", PubSub::new()).await;
    let mut room = bridged.subscribe("room");
    shop.run(r#"for n <- 1..30, do: Task.await(Task.async(fn -> Events.say("room", %{n: n}); Bus.publish(throng, "room", Events.event("room", "direct", %{n: -n})) end))"#).await;
    for number in 1..=30 {
        assert_eq!([room.json().await, room.json().await], [json!({ "n": number }), json!({ "n": -number })]);
    }
    bridged
        .throng
        .node
        .start(&bridged.throng.erlang.phoenix_pubsub("Shopp.PubSub", &bridged.pubsub))
        .await
        .unwrap();
    eventually("a warning", || !log.lines_with("Shopp.PubSub.Adapter").is_empty()).await;
    assert_has(&log.lines_with("Shopp.PubSub.Adapter")[0], "the pg groups [Shop.PubSub.Adapter,");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e26_the_dispatcher_is_that_of_channels_where_phoenix_is_installed() {
    let (cluster, mut shop, before) = bridged_pair("before", PubSub::new()).await;
    shop.run(r#"Bus.subscribe("user:1"); expected = Events.event("user:1", "disconnect", %{})"#).await;
    before.pubsub.local_broadcast("user:1", "presence_diff", json!({})).unwrap();
    before.pubsub.broadcast("user:1", "disconnect", json!({})).unwrap();
    shop.gives("next.() == expected", "true").await;
    shop.run(
        "Code.put_compiler_option(:ignore_module_conflict, true); defmodule Phoenix.Channel.Server, do: nil",
    )
    .await;
    let without = Bridged::start(&cluster, "without", PubSub::new()).await;
    without.pubsub.broadcast("user:1", "disconnect", json!({})).unwrap();
    shop.gives("next.() == expected", "true").await;
    shop.run("defmodule Phoenix.Channel.Server, do: def(dispatch([{pid, _}], _, event), do: send(pid, {:to_socket, event}))").await;
    let after = Bridged::start(&cluster, "after", PubSub::new()).await;
    after.pubsub.broadcast("user:1", "disconnect", json!({})).unwrap();
    shop.gives("next.() == {:to_socket, expected}", "true").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e27_broadcasts_of_four_nodes_arrive_once_and_in_order_and_resume_after_kills() {
    // Each side has two senders.
    let count = if variable("THRONG_SOAK").is_some() { 50_000 } else { 5_000 };
    let network = Network::new();
    let (cluster, mut shop, one) = bridged_pair("one", PubSub::over(network.join("one"))).await;
    let mut mail = phoenix(&cluster, "mail").await;
    let two = Bridged::start(&cluster, "two", PubSub::over(network.join("two"))).await;
    tokio::join!(one.reaches(2), two.reaches(2), has_members(&mut shop, 4), has_members(&mut mail, 4));
    let mut subscribers = [&one, &two].map(|bridged| bridged.subscribe("flood"));
    for code in [
        "Events.start_counting(); :net_kernel.monitor_nodes(true)",
        &format!("spawn_link(fn -> Events.flood({count}) end)"),
    ] {
        tokio::join!(shop.run(code), mail.run(code));
    }
    for number in 1..=count {
        one.pubsub.broadcast("flood", "one", json!({ "n": number })).unwrap();
        two.pubsub.broadcast("flood", "two", json!({ "n": number })).unwrap();
    }
    for subscriber in &mut subscribers {
        let mut counts = BTreeMap::new();
        for _ in 0..4 * count {
            let broadcast = subscriber.next().await;
            let expected =
                *counts.entry(broadcast.event().to_owned()).and_modify(|last| *last += 1).or_insert(1);
            assert_eq!(broadcast.payload().as_json(), format!(r#"{{"n":{expected}}}"#));
        }
    }
    for elixir in [&mut shop, &mut mail] {
        elixir
            .until("Map.values(Map.delete(Events.counts(), to_string(node())))", &format!("{:?}", [count; 3]))
            .await;
    }
    assert!(subscribers.iter().all(|subscriber| subscriber.broadcasts.is_empty()));

    two.kill().await;
    has_members(&mut shop, 3).await;
    let restarted = Instant::now();
    let two = Bridged::start(&cluster, "two", PubSub::new()).await;
    exchange(&mut mail, &two).await;
    println!(
        "{count} broadcasts of each node arrived; they resumed {:.1?} after the restart of a Throng node",
        restarted.elapsed()
    );
    shop.gives("Process.info(self(), :messages)", "{:messages, []}").await;

    mail.kill();
    eventually("the node is gone", || one.bridge.nodes() == [SHOP]).await;
    let restarted = Instant::now();
    exchange(&mut phoenix(&cluster, "mail").await, &one).await;
    println!("they resumed {:.1?} after the restart of an Elixir node", restarted.elapsed());
}

async fn exchange(elixir: &mut Elixir, bridged: &Bridged) {
    tokio::join!(bridged.reaches(2), has_members(elixir, 4));
    let mut room = bridged.subscribe("room");
    elixir.run(r#"Bus.subscribe("room"); Events.say("room", %{})"#).await;
    room.next().await;
    bridged.pubsub.broadcast("room", "answer", json!({})).unwrap();
    elixir.gives("next.().event", r#""answer""#).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e27_a_history_reports_a_gap_after_a_dropped_broadcast_and_after_a_lost_connection() {
    let history = History::builder().topics("room", HistoryOptions::default()).build();
    let (_cluster, mut shop, bridged) = bridged_pair("throng", PubSub::new().with_history(&history)).await;
    let mut room = bridged.subscribe("room");
    shop.run(r#"Events.say("room", %{}); Node.ping(throng); Events.say("room", %{})"#).await;
    let epoch = room.next().await.position().unwrap().epoch;
    assert_eq!(room.next().await.position().unwrap().epoch, epoch);
    shop.run(r#"Events.say("room", %{pair: {1, 2}}); Events.say("room", %{})"#).await;
    let (earlier, epoch) = (epoch, room.next().await.position().unwrap().epoch);
    assert_ne!(epoch, earlier);
    shop.run("Node.disconnect(throng)").await;
    throng_test_support::until("a new epoch", async || {
        bridged.pubsub.local_broadcast("room", "probe", json!({})).unwrap();
        room.next().await.position().unwrap().epoch != epoch
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e28_payloads_become_json_and_other_structs_are_dropped() {
    let log = Log::global();
    let (_cluster, mut shop, bridged) = bridged_pair("json", PubSub::new()).await;
    let mut room = bridged.subscribe("room");
    shop.run(r#"Events.say("room", %{user: %{__struct__: Shop.User, password: "hunter2"}}); Events.say("room", %{pair: {1, 2}})"#).await;
    shop.run(r#"Events.say("room", %{1 => [nil, true, :open, 1.5, "ä"], price: %{__struct__: Decimal, sign: -1, coef: 50, exp: -3}})"#).await;
    assert_eq!(room.json().await, json!({ "1": [null, true, "open", 1.5, "ä"], "price": "-0.050" }));
    assert_eq!(bridged.throng.status(SHOP).unwrap().values[2].unwrap(), 2.0);
    assert!(log.text().contains("the struct Shop.User") && !log.text().contains("hunter2"));

    shop.run(r#"Events.say("room", %{all: for({coef, exp} <- [{1, 2}, {0, -8}, {123, -9}, {1, -6}, {7, 0}], do: %{__struct__: Decimal, sign: 1, coef: coef, exp: exp})})"#).await;
    assert_eq!(room.json().await["all"], json!(["100", "0.00000000", "0.000000123", "0.000001", "7"]));

    shop.run(r#"utc = ~U[2026-01-02 03:04:05.060Z]; times = [~D[-0001-01-02], ~T[03:04:05], ~N[2026-01-02 03:04:05.000006], utc, %{utc | utc_offset: -12_600, std_offset: 3_600, time_zone: "America/St_Johns"}]"#).await;
    shop.run(
        r#"Events.say("room", %{ours: times, theirs: Enum.map(times, & &1.__struct__.to_iso8601(&1))})"#,
    )
    .await;
    let times = room.json().await;
    assert_eq!(times["ours"], times["theirs"]);

    shop.run(r#"Events.say("room", {:binary, <<0, 255>>}); Bus.subscribe("room")"#).await;
    assert_eq!(room.next().await.payload().as_wire(), [0, 255]);
    let _bridge = bridged.bridge.clone().atom_keys(["id"]);
    bridged.pubsub.broadcast("room", "a", json!({ "id": 1, "key": [null, u64::MAX, "nil"] })).unwrap();
    bridged.pubsub.broadcast("room", "b", Payload::bytes(vec![0, 255])).unwrap();
    shop.gives(
        "{next.().payload, next.().payload}",
        r#"{%{:id => 1, "key" => [nil, 18446744073709551615, "nil"]}, {:binary, <<0, 255>>}}"#,
    )
    .await;
}

#[derive(Debug, PartialEq, Message, Serialize, Deserialize)]
enum OrderEvent {
    OrderPaid(u64),
}

struct Listener {
    _subscription: Subscription,
    events: UnboundedSender<OrderEvent>,
}

impl GenServer for Listener {
    type Args = (PhoenixPubSub, UnboundedSender<OrderEvent>);

    async fn init((bridge, events): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Listener { _subscription: bridge.subscribe::<OrderEvent>(ctx, "orders"), events })
    }
}

impl Handler<OrderEvent> for Listener {
    async fn handle(&mut self, event: OrderEvent, _: &mut Ctx<Self>) -> Handled<OrderEvent> {
        Ok(self.events.send(event)?)
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e29_other_messages_reach_the_processes_that_ask_for_them_and_no_client() {
    let network = Network::new();
    let (cluster, mut shop, one) = bridged_pair("one", PubSub::over(network.join("one"))).await;
    let two = Bridged::start(&cluster, "two", PubSub::over(network.join("two"))).await;
    has_members(&mut shop, 3).await;
    let (sender, mut events) = unbounded_channel();
    for bridged in [&one, &two] {
        bridged.throng.node.start(Listener::child((bridged.bridge.clone(), sender.clone()))).await.unwrap();
    }
    let clients = [&one, &two].map(|bridged| bridged.subscribe("orders"));
    let mut both_get = async |order| {
        for _ in 0..2 {
            assert_eq!(soon("an event", events.recv()).await, Some(OrderEvent::OrderPaid(order)));
        }
    };
    shop.run(
        r#"Bus.subscribe("orders"); Bus.publish("orders", :other); Bus.publish("orders", {:order_paid, 7})"#,
    )
    .await;
    both_get(7).await;
    one.bridge.broadcast("orders", OrderEvent::OrderPaid(8)).unwrap();
    both_get(8).await;
    shop.gives("next.()", "{:order_paid, 8}").await;
    assert!(clients.iter().all(|client| client.broadcasts.is_empty()));
}

/// Finding a new node took up to 5 s, in which its broadcasts were lost.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e2_the_bridge_reaches_each_node_that_joins_a_peer() {
    let (cluster, _shop, bridged) = bridged_pair("throng", PubSub::new()).await;
    let mut nodes = Vec::new();
    for name in ["mail", "search", "billing"] {
        nodes.push(phoenix(&cluster, name).await);
        let joined = Instant::now();
        bridged.reaches(1 + nodes.len()).await;
        println!("the bridge reached a new node after {:.2?}", joined.elapsed());
    }
}
