//! Tests of servers that watch presences (§12.6).

use serde_json::{Value, json};
use throng_pubsub::{Meta, Presence, PresenceChange, PresenceDiff, PresenceOptions, PubSub};
use throng_runtime::{Address, Ctx, Exit, GenServer, Handled, Handler, Init, Node, Pid};
use tokio::sync::mpsc;

use crate::presence::member::{Member, within};

/// A server that logs the changes it receives.
struct ChangeLogger {
    log: mpsc::UnboundedSender<String>,
    presence: Presence,
}

impl GenServer for ChangeLogger {
    type Args = (Presence, Option<&'static str>, mpsc::UnboundedSender<String>);

    async fn init((presence, topic, log): Self::Args, ctx: &mut Ctx<Self>) -> Init<Self> {
        match topic {
            Some(topic) => presence.watch(ctx, topic),
            None => presence.watch_all(ctx),
        }
        Ok(ChangeLogger { log, presence })
    }
}

impl Handler<PresenceDiff> for ChangeLogger {
    async fn handle(&mut self, diff: PresenceDiff, ctx: &mut Ctx<Self>) -> Handled<PresenceDiff> {
        let n = |meta: &Meta| meta.parse::<Value>().unwrap()["n"].clone();
        for change in diff.changes() {
            self.log.send(match change {
                PresenceChange::Joined { key, meta } => format!("{} +{key} {}", diff.topic(), n(meta)),
                PresenceChange::Updated { key, old, new } => {
                    format!("{} {key} {} to {}", diff.topic(), n(old), n(new))
                }
                PresenceChange::Left { key, meta } => format!("{} -{key} {}", diff.topic(), n(meta)),
                other => panic!("{other:?}"),
            })?;
        }
        let keys: Vec<_> = diff.presences().keys().collect();
        self.log.send(format!("{} has {}", diff.topic(), keys.join(" ")))?;
        if keys == ["enough"] {
            self.presence.unwatch(ctx, diff.topic());
        }
        Ok(())
    }
}

struct Fixture {
    node: Node,
    presence: Presence,
    log: mpsc::UnboundedReceiver<String>,
    member: Pid<Member>,
}

impl Fixture {
    async fn watched(topic: Option<&'static str>) -> Fixture {
        let (node, pubsub) = (Node::new("test"), PubSub::new());
        let options = PresenceOptions::default().with(|options| options.quiet_topics = vec!["quiet".into()]);
        let presence = Presence::with_options("lobby", &pubsub, options);
        node.start(&presence).await.unwrap();
        let (tell, log) = mpsc::unbounded_channel();
        node.start(ChangeLogger::child((presence.clone(), topic, tell))).await.unwrap();
        let member = Member::start(&node).await;
        Fixture { node, presence, log, member }
    }

    async fn act(&self, act: impl FnOnce(&Presence, &Ctx<Member>) + Send + 'static) {
        let presence = self.presence.clone();
        within(self.member, move |ctx| act(&presence, ctx)).await;
    }

    /// The next lines of the log.
    async fn expect(&mut self, lines: &[&str]) {
        for line in lines {
            assert_eq!(self.log.recv().await.unwrap(), *line);
        }
    }
}

#[tokio::test]
async fn c12_6_watchers_receive_joins_updates_and_leaves_with_the_resulting_presences() {
    let mut fixture = Fixture::watched(Some("t")).await;
    fixture.act(|presence, ctx| drop(presence.track(ctx, "t", "ann", json!({ "n": 1 })).unwrap())).await;
    fixture.expect(&["t +ann 1", "t has ann"]).await;
    fixture.act(|presence, ctx| drop(presence.update(ctx, "t", "ann", json!({ "n": 2 })).unwrap())).await;
    fixture.expect(&["t ann 1 to 2", "t has ann"]).await;
    fixture.act(|presence, ctx| drop(presence.track(ctx, "u", "ann", json!({ "n": 3 })).unwrap())).await;
    fixture.act(|presence, ctx| presence.untrack(ctx, "t", "ann")).await;
    fixture.expect(&["t -ann 2", "t has "]).await;
}

#[tokio::test]
async fn c12_6_changes_within_one_diff_are_combined() {
    // The changes of one handler call are one diff: the tracker runs after it.
    let mut fixture = Fixture::watched(Some("t")).await;
    fixture
        .act(|presence, ctx| {
            presence.track(ctx, "t", "ann", json!({ "n": 1 })).unwrap();
            presence.update(ctx, "t", "ann", json!({ "n": 2 })).unwrap();
            presence.track(ctx, "t", "bob", json!({ "n": 1 })).unwrap();
            presence.untrack(ctx, "t", "bob");
        })
        .await;
    fixture.expect(&["t +ann 2", "t has ann"]).await;
    fixture
        .act(|presence, ctx| {
            for n in 3..6 {
                presence.update(ctx, "t", "ann", json!({ "n": n })).unwrap();
            }
        })
        .await;
    fixture.expect(&["t ann 2 to 5", "t has ann"]).await;
    fixture
        .act(|presence, ctx| {
            presence.update(ctx, "t", "ann", json!({ "n": 6 })).unwrap();
            presence.untrack(ctx, "t", "ann");
        })
        .await;
    fixture.expect(&["t -ann 5", "t has "]).await;
}

#[tokio::test]
async fn c12_6_a_server_may_watch_all_topics_including_quiet_ones() {
    let mut fixture = Fixture::watched(None).await;
    fixture.act(|presence, ctx| drop(presence.track(ctx, "quiet", "ann", json!({ "n": 1 })).unwrap())).await;
    fixture.expect(&["quiet +ann 1", "quiet has ann"]).await;
    fixture.act(|presence, ctx| drop(presence.track(ctx, "u", "ann", json!({ "n": 2 })).unwrap())).await;
    fixture.expect(&["u +ann 2", "u has ann"]).await;
    fixture.member.exit(Exit::Kill);
    fixture.node.wait(fixture.member).await;
    let mut left = Vec::new();
    while left.len() < 4 {
        left.push(fixture.log.recv().await.unwrap());
    }
    left.sort();
    assert_eq!(left, ["quiet -ann 1", "quiet has ", "u -ann 2", "u has "]);
}

#[tokio::test]
async fn c12_6_unwatch_stops_the_notifications() {
    let mut fixture = Fixture::watched(Some("t")).await;
    fixture.act(|presence, ctx| drop(presence.track(ctx, "t", "enough", json!({ "n": 1 })).unwrap())).await;
    fixture.expect(&["t +enough 1", "t has enough"]).await;
    fixture.act(|presence, ctx| presence.untrack_all(ctx)).await;
    let (tell, mut log) = mpsc::unbounded_channel();
    fixture.node.start(ChangeLogger::child((fixture.presence.clone(), Some("t"), tell))).await.unwrap();
    fixture.act(|presence, ctx| drop(presence.track(ctx, "t", "ann", json!({ "n": 2 })).unwrap())).await;
    while log.recv().await.unwrap() != "t has ann" {}
    assert!(fixture.log.try_recv().is_err());
}
