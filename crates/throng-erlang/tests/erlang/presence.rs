//! Presences between Throng and Phoenix.Tracker.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use throng::{prelude::*, pubsub::Network};
use throng_test_support::{Log, eventually, variable};

use crate::{
    cluster::Elixir,
    pubsub::{Bridged, bridged_pair, phoenix},
};

/// The soak has the period of Phoenix.
fn period() -> Duration {
    Duration::from_millis(if variable("THRONG_SOAK").is_some() { 1_500 } else { 200 })
}

/// Tracks a key on a Throng node, and then shares its presence.
async fn share(bridged: &Bridged, key: &str) -> (Presence, ProcessId) {
    let presence = Presence::new("lobby", &bridged.pubsub);
    bridged.throng.node.start(&presence).await.unwrap();
    presence.track(&bridged.owner, "room", key, json!({ "on": "throng" })).unwrap();
    let shared = bridged.bridge.presence("Shop.Presence", &presence).broadcast_period(period());
    (presence, bridged.throng.node.start(&shared).await.unwrap().id())
}

async fn start_roster(elixir: &mut Elixir, key: &str) {
    elixir
        .run(&format!("Roster.start({}); Roster.track({key:?}, %{{on: :elixir}})", period().as_millis()))
        .await;
}

/// Waits until each node lists each of these keys once.
async fn agree(elixirs: &mut [&mut Elixir], presences: &[&Presence], keys: &[&str]) {
    for elixir in elixirs {
        elixir.until("for {key, _} <- Roster.list(), do: key", &format!("{keys:?}")).await;
    }
    for presence in presences {
        let agrees = || {
            presence.count("room") == keys.len()
                && keys.iter().all(|key| presence.get_by_key("room", key).len() == 1)
        };
        eventually(&format!("Throng lists {keys:?}"), agrees).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e30_four_nodes_list_each_presence_once_also_after_kills() {
    let network = Network::new();
    let (cluster, mut shop, one) = bridged_pair("one", PubSub::over(network.join("one"))).await;
    let mut mail = phoenix(&cluster, "mail").await;
    let two = Bridged::start(&cluster, "two", PubSub::over(network.join("two"))).await;
    tokio::join!(start_roster(&mut shop, "a"), start_roster(&mut mail, "b"));
    let ((on_one, _), (on_two, _)) = (share(&one, "c").await, share(&two, "d").await);
    agree(&mut [&mut shop, &mut mail], &[&on_one, &on_two], &["a", "b", "c", "d"]).await;

    let [theirs, ours] = ["a", "c"].map(|key| on_one.get_by_key("room", key).remove(0));
    assert_eq!(theirs.parse::<Value>().unwrap()["on"], "elixir");
    shop.gives(r#"Map.new(Roster.list())["a"].phx_ref"#, &format!("{:?}", theirs.phx_ref())).await;
    shop.gives(
        r#"Map.new(Roster.list())["c"]"#,
        &format!(r#"%{{:phx_ref => {:?}, "on" => "throng"}}"#, ours.phx_ref()),
    )
    .await;

    tokio::join!(two.kill(), async { mail.kill() });
    let killed = Instant::now();
    let mut mail = phoenix(&cluster, "mail").await;
    start_roster(&mut mail, "e").await;
    let two = Bridged::start(&cluster, "two", PubSub::over(network.join("two"))).await;
    let (on_two, _) = share(&two, "f").await;
    agree(&mut [&mut shop, &mut mail], &[&on_one, &on_two], &["a", "c", "e", "f"]).await;
    println!(
        "the presences agreed {:.1?} after two kills, with a period of {:?}",
        killed.elapsed(),
        period()
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e31_deltas_transfers_after_a_gap_and_the_goodbye_keep_the_lists_equal() {
    let (_cluster, mut shop, bridged) = bridged_pair("throng", PubSub::new()).await;
    start_roster(&mut shop, "a").await;
    let (presence, process) = share(&bridged, "b").await;
    agree(&mut [&mut shop], &[&presence], &["a", "b"]).await;
    presence.update(&bridged.owner, "room", "b", json!({ "on": "a walk" })).unwrap();
    shop.until(
        r#"for {"b", %{:phx_ref_prev => _, "on" => place}} <- Roster.list(), do: place"#,
        r#"["a walk"]"#,
    )
    .await;

    // The other cookie keeps the nodes apart until both have sent their deltas.
    shop.run(r#"Node.set_cookie(throng, :other); Node.disconnect(throng); Roster.untrack("a"); Roster.track("c", %{})"#).await;
    presence.untrack(&bridged.owner, "room", "b");
    presence.track(&bridged.owner, "room", "d", json!({})).unwrap();
    shop.run(&format!(
        "Process.sleep({}); Node.set_cookie(throng, Node.get_cookie())",
        3 * period().as_millis()
    ))
    .await;
    agree(&mut [&mut shop], &[&presence], &["c", "d"]).await;

    shop.run(r#"Bus.subscribe("phx_presence:Elixir.Shop.Presence_shard0")"#).await;
    shop.run("receive do: ({:pub, :heartbeat, {^throng, _}, :empty, _} -> :ok)").await;
    bridged.throng.node.stop(process, Exit::Shutdown, None).await.unwrap();
    shop.run("receive do: ({:pub, :graceful_permdown, {^throng, _}} -> :ok)").await;
    agree(&mut [&mut shop], &[], &["c"]).await;
    agree(&mut [], &[&presence], &["d"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e32_a_silent_replica_is_hidden_and_other_shards_and_messages_are_errors() {
    let log = Log::global();
    let (_cluster, mut shop, bridged) = bridged_pair("throng", PubSub::new()).await;
    start_roster(&mut shop, "a").await;
    let (presence, _) = share(&bridged, "b").await;
    for (keys, signal) in [(&["a", "b"][..], "STOP"), (&["b"], "CONT")] {
        agree(&mut [], &[&presence], keys).await;
        shop.signal(signal);
    }
    agree(&mut [&mut shop], &[&presence], &["a", "b"]).await;
    shop.run(r#"for shard <- 0..1, do: Bus.publish(throng, "phx_presence:Elixir.Shop.Presence_shard#{shard}", {:pub, :news})"#).await;
    for cause in ["several shards", "an unknown message"] {
        eventually(cause, || log.lines_with(cause).iter().any(|line| line.contains("ERROR"))).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e30_listed_keys_are_atoms_and_a_deep_meta_hides_only_its_own_presence() {
    let log = Log::global();
    let (_cluster, mut shop, bridged) = bridged_pair("throng", PubSub::new()).await;
    start_roster(&mut shop, "a").await;
    shop.run(r#"Roster.track("deep", Enum.reduce(1..200, %{}, &%{&1 => [&2]}))"#).await;
    let presence = Presence::new("lobby", &bridged.pubsub);
    bridged.throng.node.start(&presence).await.unwrap();
    presence.track(&bridged.owner, "room", "b", json!({ "users": [{ "id": 7, "name": "x" }] })).unwrap();
    for (module, period) in [("Shop.Presence", period()), ("Shopp.Presence", Duration::from_millis(10))] {
        let shared =
            bridged.bridge.presence(module, &presence).broadcast_period(period).atom_keys(["users", "id"]);
        bridged.throng.node.start(&shared).await.unwrap();
    }
    agree(&mut [], &[&presence], &["a", "b"]).await;
    shop.until(r#"for {"b", meta} <- Roster.list(), do: meta.users"#, r#"[[%{:id => 7, "name" => "x"}]]"#)
        .await;
    eventually("an error names the mistyped tracker", || {
        log.lines_with("no Phoenix tracker").iter().any(|line| line.contains("Shopp"))
    })
    .await;
}

/// With a higher `max_silent_periods` in Elixir, its users vanished between two heartbeats, without a log
/// line.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e32_a_tracker_with_rare_heartbeats_needs_the_option_that_the_log_names() {
    let log = Log::global();
    let (cluster, mut shop, patient) = bridged_pair("patient", PubSub::new()).await;
    let hasty = Bridged::start(&cluster, "hasty", PubSub::new()).await;
    shop.run(r#"Roster.start(60_000); Roster.track("a", %{})"#).await;
    let period = Duration::from_millis(30);

    let kept = Presence::new("lobby", &patient.pubsub);
    patient.throng.node.start(&kept).await.unwrap();
    let shared = patient.bridge.presence("Shop.Presence", &kept).broadcast_period(period);
    patient.throng.node.start(&shared.max_silent_periods(20_000)).await.unwrap();
    agree(&mut [], &[&kept], &["a"]).await;

    let hidden = Presence::new("lobby", &hasty.pubsub);
    hasty.throng.node.start(&hidden).await.unwrap();
    let shared = hasty.bridge.presence("Shop.Presence", &hidden).broadcast_period(period);
    hasty.throng.node.start(&shared).await.unwrap();
    let is_logged =
        || log.lines_with("20 periods of 30ms").iter().any(|line| line.contains("`max_silent_periods`"));
    eventually("a warning names the option", is_logged).await;
    agree(&mut [], &[&hidden], &[]).await;
    assert_eq!(kept.count("room"), 1);
}
