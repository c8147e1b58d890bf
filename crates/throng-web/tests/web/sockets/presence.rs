//! §12: presence, as clients see it.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddr},
};

use serde::Deserialize;
use serde_json::{Value, json};
use throng_pubsub::{Broadcast, Extras, PayloadError, Presence, Presences, PubSub};
use throng_runtime::{Exit, Node};
use throng_web::{Channel, Endpoint, JoinError, Reply, Socket, SocketRouter, SocketTrackError};

use crate::sockets::support::{Client, eventually};

/// A channel that tracks its client's presence.
struct PresenceChannel;

/// The assigns of a client.
#[derive(Clone)]
struct Guest {
    name: String,
    presence: Presence,
}

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
enum PresenceEvent {
    Typing(bool),
    Hide,
    Again,
    Elsewhere,
    Crash,
}

impl Channel for PresenceChannel {
    type Assigns = Guest;
    type Params = ();
    type Event = PresenceEvent;

    async fn join(_: (), _: &mut Socket<'_, Self>) -> Result<PresenceChannel, JoinError> {
        Ok(PresenceChannel)
    }

    async fn joined(&mut self, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        let Guest { name, presence } = socket.assigns().clone();
        socket.track(&presence, name, json!({"typing": false}))?;
        Ok(socket.push_presence_state(&presence)?)
    }

    async fn handle_in(
        &mut self,
        event: PresenceEvent,
        socket: &mut Socket<'_, Self>,
    ) -> Result<Reply, Exit> {
        let Guest { name, presence } = socket.assigns().clone();
        Ok(match event {
            PresenceEvent::Typing(typing) => {
                Reply::ok(socket.update_presence(&presence, name, json!({ "typing": typing }))?)
            }
            PresenceEvent::Hide => {
                socket.untrack(&presence, name);
                Reply::ack()
            }
            PresenceEvent::Again => Reply::ok(socket.track(&presence, name, json!({})).is_err()),
            PresenceEvent::Elsewhere => {
                let elsewhere = Presence::new("lounge", &PubSub::new());
                let error = socket.track(&elsewhere, name, json!({})).unwrap_err();
                Reply::ok(matches!(error, SocketTrackError::OtherPubSub))
            }
            PresenceEvent::Crash => return Err(Exit::other("told to")),
        })
    }
}

/// A channel that intercepts, counts and forwards presence diffs.
struct DiffCounter {
    diffs: u32,
}

impl Channel for DiffCounter {
    type Assigns = Guest;
    type Params = ();
    type Event = Value;

    const INTERCEPTS: &'static [&'static str] = &["presence_diff"];

    async fn join(_: (), _: &mut Socket<'_, Self>) -> Result<DiffCounter, JoinError> {
        Ok(DiffCounter { diffs: 0 })
    }

    async fn joined(&mut self, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        let Guest { name, presence } = socket.assigns().clone();
        socket.track(&presence, name, json!({}))?;
        Ok(socket.push_presence_state(&presence)?)
    }

    async fn handle_in(&mut self, _: Value, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(Reply::ok(self.diffs))
    }

    async fn handle_out(&mut self, diff: &Broadcast, socket: &mut Socket<'_, Self>) -> Result<(), Exit> {
        self.diffs += 1;
        Ok(socket.push(diff.event(), diff.payload())?)
    }
}

struct PresenceServer {
    addr: SocketAddr,
    presence: Presence,
}

impl PresenceServer {
    async fn open() -> PresenceServer {
        PresenceServer::on(PubSub::new()).await
    }

    async fn on(pubsub: PubSub) -> PresenceServer {
        PresenceServer::with(Presence::new("lounge", &pubsub)).await
    }

    async fn with(presence: Presence) -> PresenceServer {
        let (node, pubsub) = (Node::new("test"), presence.pubsub().clone());
        node.start(&presence).await.unwrap();
        let shown = presence.clone();
        let sockets = SocketRouter::new(move |info| {
            let name = info.params.text("user").unwrap().to_owned();
            let guest = Guest { name, presence: shown.clone() };
            async move { Ok(guest) }
        })
        .channel::<PresenceChannel>("lounge:*")
        .channel::<DiffCounter>("counter");
        let endpoint = Endpoint::builder(&node, &pubsub).socket("/socket", sockets).build().unwrap();
        node.start(endpoint.listen((Ipv4Addr::LOCALHOST, 0))).await.unwrap();
        let addr = endpoint.local_addr().unwrap();
        PresenceServer { addr, presence }
    }

    async fn guest(&self, name: &str) -> Member {
        let path = format!("/socket/websocket?user={name}&vsn=2.0.0");
        let mut client = Client::connect(self.addr, &path).await;
        let join_ref = client.join("lounge:1").await;
        Member { client, join_ref, present: None, pending: Vec::new() }
    }
}

/// A client that syncs presences as phoenix.js does: diffs wait for the state, joins come before leaves, and
/// a presence is known by its `phx_ref`.
struct Member {
    client: Client,
    join_ref: Value,
    present: Option<BTreeMap<String, BTreeSet<String>>>,
    pending: Vec<Value>,
}

impl Member {
    /// Receives the next message, applies it and returns it.
    async fn receive_and_apply(&mut self) -> Value {
        let message = self.client.receive().await;
        match message[3].as_str().unwrap() {
            "presence_state" => {
                assert_eq!((&message[0], &message[1]), (&self.join_ref, &Value::Null), "it is a push");
                self.present = Some(references(&message[4]));
                for diff in std::mem::take(&mut self.pending) {
                    self.apply(&diff);
                }
            }
            "presence_diff" => {
                assert_eq!((&message[0], &message[1]), (&Value::Null, &Value::Null), "it is a broadcast");
                assert!(message[4]["joins"].is_object() && message[4]["leaves"].is_object(), "{message}");
                match self.present {
                    Some(_) => self.apply(&message[4]),
                    None => self.pending.push(message[4].clone()),
                }
            }
            _ => {}
        }
        message
    }

    /// Receives messages until each name has the expected number of presences.
    async fn wait_for_list(&mut self, expected: &[(&str, usize)]) {
        let expected: Vec<_> = expected.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect();
        while self.list() != expected {
            self.receive_and_apply().await;
        }
    }

    fn list(&self) -> Vec<(String, usize)> {
        let present = self.present.iter().flatten();
        present.map(|(name, references)| (name.clone(), references.len())).collect()
    }

    fn apply(&mut self, diff: &Value) {
        let Some(present) = &mut self.present else { return };
        for (name, joined) in references(&diff["joins"]) {
            present.entry(name).or_default().extend(joined);
        }
        for (name, left) in references(&diff["leaves"]) {
            let here = present.entry(name.clone()).or_default();
            here.retain(|reference| !left.contains(reference));
            if here.is_empty() {
                present.remove(&name);
            }
        }
    }

    /// The next diff.
    async fn diff(&mut self) -> Value {
        loop {
            let message = self.receive_and_apply().await;
            if message[3] == "presence_diff" {
                return message[4].clone();
            }
        }
    }
}

/// The `phx_ref`s of each key.
fn references(side: &Value) -> BTreeMap<String, BTreeSet<String>> {
    let of = |metas: &Value| {
        let metas = metas["metas"].as_array().unwrap().iter();
        metas.map(|meta| meta["phx_ref"].as_str().unwrap().to_owned()).collect()
    };
    side.as_object().unwrap().iter().map(|(key, metas)| (key.clone(), of(metas))).collect()
}

#[tokio::test]
async fn a_new_client_gets_the_presence_state_and_the_others_a_diff() {
    // §12.3
    let server = PresenceServer::open().await;
    let mut ada = server.guest("ada").await;
    ada.wait_for_list(&[("ada", 1)]).await;
    let mut bob = server.guest("bob").await;
    bob.wait_for_list(&[("ada", 1), ("bob", 1)]).await;
    ada.wait_for_list(&[("ada", 1), ("bob", 1)]).await;
    let present = serde_json::to_value(server.presence.list("lounge:1")).unwrap();
    assert_eq!(references(&present), ada.present.unwrap());
    assert_eq!(present["bob"]["metas"][0]["typing"], json!(false));
}

#[tokio::test]
async fn the_state_follows_the_reply_to_the_join() {
    // §12.3: the joiner's own diff may come before or after it.
    let server = PresenceServer::open().await;
    let mut client = Client::connect(server.addr, "/socket/websocket?user=ada&vsn=2.0.0").await;
    client.push(json!("1"), "lounge:1", "phx_join", json!({})).await;
    let events = [client.receive().await, client.receive().await, client.receive().await];
    let events: Vec<_> = events.iter().map(|message| message[3].as_str().unwrap()).collect();
    assert_eq!(events[0], "phx_reply");
    let rest: BTreeSet<_> = events[1..].iter().copied().collect();
    assert_eq!(rest, BTreeSet::from(["presence_diff", "presence_state"]));
}

#[tokio::test]
async fn a_presence_ends_however_its_client_leaves() {
    // §12.2: a presence ends with its channel.
    let server = PresenceServer::open().await;
    let mut ada = server.guest("ada").await;
    for way in ["disconnect", "vanish", "leave", "crash", "hide"] {
        let mut bob = server.guest("bob").await;
        ada.wait_for_list(&[("ada", 1), ("bob", 1)]).await;
        match way {
            "disconnect" => bob.client.hang_up().await,
            "vanish" => drop(bob),
            "leave" => drop(bob.client.push(Value::Null, "lounge:1", "phx_leave", json!({})).await),
            "crash" => drop(bob.client.push(Value::Null, "lounge:1", "crash", json!({})).await),
            _ => {
                assert_eq!(bob.client.ask("lounge:1", "again", json!({})).await.1, json!(true));
                bob.client.push(Value::Null, "lounge:1", "hide", json!({})).await;
            }
        }
        ada.wait_for_list(&[("ada", 1)]).await;
    }
    assert_eq!(server.presence.list("lounge:1").len(), 1);
}

#[tokio::test]
async fn tracking_a_presence_of_another_pubsub_fails() {
    // Otherwise the client would be tracked, and the topic would never be told.
    let server = PresenceServer::open().await;
    let mut ada = server.guest("ada").await;
    ada.wait_for_list(&[("ada", 1)]).await;
    assert_eq!(ada.client.ask("lounge:1", "elsewhere", json!({})).await, ("ok".into(), json!(true)));
}

#[tokio::test]
async fn an_update_is_one_diff_that_names_what_it_replaces() {
    // §12.4, §12.1
    let server = PresenceServer::open().await;
    let (mut ada, mut bob) = (server.guest("ada").await, server.guest("bob").await);
    ada.wait_for_list(&[("ada", 1), ("bob", 1)]).await;
    bob.wait_for_list(&[("ada", 1), ("bob", 1)]).await;
    let old = ada.present.as_ref().unwrap()["bob"].first().unwrap().clone();
    bob.client.push(Value::Null, "lounge:1", "typing", json!(true)).await;
    let diff = ada.diff().await;
    let joined = &diff["joins"]["bob"]["metas"];
    assert_eq!(joined.as_array().unwrap().len(), 1);
    assert_eq!((&joined[0]["typing"], &joined[0]["phx_ref_prev"]), (&json!(true), &json!(old)));
    assert_ne!(joined[0]["phx_ref"], json!(old));
    let left = json!([{"typing": false, "phx_ref": old}]);
    assert_eq!(diff["leaves"]["bob"]["metas"], left);
    assert_eq!(ada.list(), [("ada".to_owned(), 1), ("bob".to_owned(), 1)]);
}

#[tokio::test]
async fn c12_5_clients_receive_fetched_fields_with_the_metas() {
    let names = async |_: std::sync::Arc<str>, present: Presences| {
        let mut extras = Extras::new();
        for key in present.keys() {
            extras.insert(key, json!({ "user": format!("User {key}") }))?;
        }
        Ok::<_, PayloadError>(extras)
    };
    let server = PresenceServer::with(Presence::builder("lounge", &PubSub::new()).fetch(names).build()).await;
    let mut ada = server.guest("ada").await;
    let state = loop {
        let message = ada.receive_and_apply().await;
        if message[3] == "presence_state" {
            break message[4].clone();
        }
    };
    assert_eq!(state["ada"]["user"], "User ada");
    ada.wait_for_list(&[("ada", 1)]).await;
    let _bob = server.guest("bob").await;
    loop {
        let diff = ada.diff().await;
        if diff["joins"]["bob"].is_object() {
            assert_eq!(diff["joins"]["bob"]["user"], "User bob");
            break;
        }
    }
}

#[tokio::test]
async fn c6_3_a_channel_that_intercepts_diffs_sees_all_of_them_and_its_client_adds_them_up() {
    let server = PresenceServer::open().await;
    let mut crowd = Vec::new();
    for name in ["ada", "bob", "cid"] {
        let path = format!("/socket/websocket?user={name}&vsn=2.0.0");
        let mut client = Client::connect(server.addr, &path).await;
        let join_ref = client.join("counter").await;
        crowd.push(client);
        assert!(join_ref.is_string());
    }
    let mut last = crowd.pop().unwrap();
    let (mut state, mut own) = (None, false);
    while state.is_none() || !own {
        let message = last.receive().await;
        match message[3].as_str().unwrap() {
            "presence_state" => state = Some(references(&message[4])),
            "presence_diff" => own |= message[4]["joins"]["cid"].is_object(),
            _ => {}
        }
    }
    assert_eq!(state.unwrap().len(), 3, "it shows oneself");
    let (_, diffs) = last.ask("counter", "how_many", json!({})).await;
    assert!(diffs.as_u64().unwrap() >= 1, "the client's own diff passed the channel");
}

#[tokio::test]
async fn two_tabs_of_one_user_are_two_presences_under_one_key() {
    // §12.2
    let server = PresenceServer::open().await;
    let mut ada = server.guest("ada").await;
    let tab = server.guest("ada").await;
    ada.wait_for_list(&[("ada", 2)]).await;
    tab.client.hang_up().await;
    ada.wait_for_list(&[("ada", 1)]).await;
}

#[tokio::test]
async fn a_rejoin_gets_the_presence_state_again() {
    // §10: without it phoenix.js would wait for ever.
    let server = PresenceServer::open().await;
    let mut ada = server.guest("ada").await;
    ada.wait_for_list(&[("ada", 1)]).await;
    for _ in 0..5 {
        ada.present = None;
        ada.join_ref = ada.client.join("lounge:1").await;
        ada.wait_for_list(&[("ada", 1)]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_clients_that_join_and_leave_at_once_agree_on_the_presences() {
    // The clients that stay agree on the presences that are left.
    const CROWD: usize = 60;
    let server = PresenceServer::open().await;
    let names: Vec<_> = (0..CROWD).map(|n| format!("guest{n:02}")).collect();
    let joins = names.iter().map(|name| server.guest(name));
    let mut crowd = futures_util::future::join_all(joins).await;
    let everyone: Vec<_> = names.iter().map(|name| (name.as_str(), 1)).collect();
    futures_util::future::join_all(crowd.iter_mut().map(|member| member.wait_for_list(&everyone))).await;
    let mut stays = crowd.split_off(CROWD / 2);
    drop(crowd);
    let left = &everyone[CROWD / 2..];
    futures_util::future::join_all(stays.iter_mut().map(|member| member.wait_for_list(left))).await;
    drop(stays);
    eventually("the house to be empty", || server.presence.list("lounge:1").is_empty()).await;
}

/// A client that joined again at once applied a diff of its first join to the state of the second, and showed
/// itself twice.
#[tokio::test]
async fn c12_8_a_diff_of_an_earlier_join_does_not_change_the_presences_of_the_next() {
    let server = PresenceServer::open().await;
    for way in ["leave", "crash", "replace"] {
        let mut ada = server.guest("ada").await;
        ada.wait_for_list(&[("ada", 1)]).await;
        // The diff of the first join, as if it were still on its way when the client joins again.
        let late = json!({ "joins": server.presence.list("lounge:1"), "leaves": {} });
        match way {
            "leave" => drop(ada.client.ask("lounge:1", "phx_leave", json!({})).await),
            "crash" => {
                ada.client.push(Value::Null, "lounge:1", "crash", json!({})).await;
                while ada.client.receive().await[3] != "phx_error" {}
            }
            _ => {}
        }
        if way != "replace" {
            eventually("the presence to end", || server.presence.list("lounge:1").is_empty()).await;
        }
        ada.join_ref = ada.client.join("lounge:1").await;
        (ada.present, ada.pending) = (None, vec![late]);
        while ada.present.is_none() {
            ada.receive_and_apply().await;
        }
        // All earlier changes have arrived when this one has.
        ada.client.push(Value::Null, "lounge:1", "typing", json!(true)).await;
        while !ada.diff().await["joins"].to_string().contains("true") {}
        let listed = serde_json::to_value(server.presence.list("lounge:1")).unwrap();
        assert_eq!(ada.present, Some(references(&listed)), "{way}");
        ada.client.hang_up().await;
        eventually("the presence to end", || server.presence.list("lounge:1").is_empty()).await;
    }
}
