//! Nodes that share topics and presences over a real Redis, which is stopped, frozen and killed.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod access;
mod load;
mod nodes;
mod peer;
mod proxy;
mod server;
#[cfg(feature = "tls")]
mod tls;
mod topologies;

use std::time::Duration;

use serde_json::json;
use throng_redis::{RedisOptions, RedisTransport};
use throng_test_support::{Redis, soon};
use tokio::time::sleep;

use crate::{
    nodes::RedisNode,
    proxy::{Rates, slow_url},
};

async fn within_limit(test: impl Future<Output = ()>) {
    // The log tells why a test hangs: a lost connection, or missed messages.
    let _log = tracing::subscriber::set_default(tracing_subscriber::fmt().with_thread_names(true).finish());
    soon("the test", test).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn broadcasts_reach_each_node_once_and_in_order() {
    within_limit(async {
        let redis = Redis::start();
        let mut sites = RedisNode::start_all(&redis, ["a", "b", "c"]).await;
        for number in 0..10_000 {
            sites[number % 3].send(number);
        }
        for site in &mut sites {
            let seen = site.receive(10_000).await;
            for sender in 0..3 {
                let of_one: Vec<_> = seen.iter().filter(|number| *number % 3 == sender).collect();
                assert!(of_one.is_sorted_by(|one, next| one < next), "out of order or twice");
            }
            assert_eq!(site.rest(), [0_usize; 0]);
        }
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_direct_broadcast_reaches_one_node() {
    within_limit(async {
        let redis = Redis::start();
        let [a, mut b, mut c] = RedisNode::start_all(&redis, ["a", "b", "c"]).await;
        a.pubsub.direct_broadcast("b", "t", "said", json!({ "number": 1 })).unwrap();
        a.send(2);
        assert_eq!(b.receive(2).await, [1, 2]);
        assert_eq!(c.receive(1).await, [2]);
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn clusters_on_one_redis_are_separate() {
    within_limit(async {
        let redis = Redis::start();
        let mut a = RedisNode::start(&redis, "a", RedisOptions::default()).await;
        let other = RedisOptions::default().with(|options| options.cluster = "other".to_owned());
        let b = RedisNode::start(&redis, "b", other).await;
        let mut c = RedisNode::start(&redis, "c", RedisOptions::default()).await;
        b.send(1);
        c.send(2);
        assert_eq!(a.receive(1).await, [2]);
        assert_eq!(c.receive(1).await, [2]);
    })
    .await;
}

/// Messages of an outage arrive afterwards. One that Redis had accepted when it was killed may be lost, and
/// none comes twice.
#[tokio::test]
#[ignore = "needs Redis"]
async fn k5_nodes_go_on_alone_while_redis_is_down_and_catch_up_afterwards() {
    within_limit(async {
        let mut redis = Redis::start();
        let [mut a, mut b] = RedisNode::start_all(&redis, ["a", "b"]).await;
        let mut sent = 0;
        for _ in 0..3 {
            let before = sent;
            for _ in 0..1_000 {
                a.send(sent);
                sent += 1;
            }
            redis.kill();
            a.disconnected().await;
            b.disconnected().await;
            let during = sent;
            for _ in 0..1_000 {
                a.send(sent);
                sent += 1;
            }
            assert_eq!(
                a.receive(2_000).await.last(),
                Some(&(sent - 1)),
                "its own subscribers receive all at once"
            );
            redis.restart();
            let seen = b.receive_until(sent - 1).await;
            assert!(seen.is_sorted_by(|one, next| one < next), "out of order or twice");
            assert!(seen.iter().all(|number| *number >= before));
            let late = seen.iter().filter(|number| **number >= during).count();
            assert_eq!(late, 1_000, "what was sent without Redis arrives afterwards");
        }
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn presences_agree_again_after_redis_was_killed() {
    within_limit(async {
        let mut redis = Redis::start();
        let [a, b] = RedisNode::start_all(&redis, ["a", "b"]).await;
        let _ann = a.track("ann").await;
        let _bob = b.track("bob").await;
        for site in [&a, &b] {
            site.wait_for_presences(&["ann", "bob"]).await;
        }
        redis.kill();
        a.wait_for_presences(&["ann"]).await;
        b.wait_for_presences(&["bob"]).await;
        let _cid = b.track("cid").await;
        redis.restart();
        for site in [&a, &b] {
            site.wait_for_presences(&["ann", "bob", "cid"]).await;
        }
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_frozen_redis_is_noticed() {
    within_limit(async {
        let redis = Redis::start();
        let [a, mut b] = RedisNode::start_all(&redis, ["a", "b"]).await;
        redis.signal("STOP");
        a.send(1);
        a.disconnected().await;
        b.disconnected().await;
        redis.signal("CONT");
        assert_eq!(b.receive(1).await, [1]);
        assert_eq!(b.rest(), [0_usize; 0]);
        // The connections that were given up are closed.
        a.counts(2).await;
    })
    .await;
}

/// The first batch takes longer than a publish may. Repeated with the same timeout, it would never be
/// acknowledged.
#[tokio::test]
#[ignore = "needs Redis"]
async fn a_backlog_passes_a_slow_connection() {
    within_limit(async {
        let redis = Redis::start();
        let url = slow_url(redis.port, Rates { to_redis: Some(35_000), ..Rates::default() });
        let a = RedisNode::start_at(&url, "a", RedisOptions::default()).await;
        let mut b = RedisNode::start(&redis, "b", RedisOptions::default()).await;
        a.connected().await;
        a.counts(2).await;
        for number in 0..1_001 {
            a.send(number);
        }
        assert_eq!(b.receive(1_001).await, Vec::from_iter(0..1_001));
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_node_without_the_password_runs_alone() {
    within_limit(async {
        let mut redis = Redis::stopped(Some("secret"));
        redis.restart();
        let with_password = format!("redis://:secret@127.0.0.1:{}", redis.port);
        let mut a = RedisNode::start_at(&with_password, "a", RedisOptions::default()).await;
        a.connected().await;
        let mut b = RedisNode::start_at(&redis.url(), "b", RedisOptions::default()).await;
        b.send(1);
        assert_eq!(b.receive(1).await, [1]);
        a.send(2);
        assert_eq!(a.receive(1).await, [2]);
        assert!(a.is_connected() && !b.is_connected());
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_transport_starts_without_redis() {
    within_limit(async {
        let mut redis = Redis::stopped(None);
        let [a, mut b] = RedisNode::start_all_unconnected(&redis, ["a", "b"]).await;
        a.send(1);
        redis.restart();
        a.connected().await;
        b.connected().await;
        a.send(2);
        assert_eq!(b.receive_until(2).await.last(), Some(&2));
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_last_messages_are_sent_before_a_shutdown() {
    within_limit(async {
        let redis = Redis::start();
        let [a, mut b] = RedisNode::start_all(&redis, ["a", "b"]).await;
        // Redis holds up the first message until the shutdown has begun, so the others are still in the
        // outbox.
        redis.signal("STOP");
        a.send(0);
        sleep(Duration::from_millis(20)).await;
        (1..20).for_each(|number| a.send(number));
        let thaw = async {
            sleep(Duration::from_millis(50)).await;
            redis.signal("CONT");
        };
        tokio::join!(a.shut_down(), thaw);
        assert_eq!(b.receive(20).await, Vec::from_iter(0..20));
        b.counts(1).await;
    })
    .await;
}

#[test]
fn a_wrong_url_is_refused() {
    let refused = RedisTransport::new("localhost:6379", "a").unwrap_err();
    assert!(refused.to_string().contains("redis://"), "{refused}");
}
