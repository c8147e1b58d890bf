//! Redis Cluster, and a master that sentinels replace.

use throng_test_support::{eventually, free_port};

use crate::{
    peer::Peer,
    server::{Server, command},
};

/// Starts a master for each range of slots, which may be empty.
async fn start_cluster<const N: usize>(ranges: [&str; N]) -> Vec<Server> {
    let buses = ranges.map(|_| free_port());
    let members = buses.map(|bus| Server::start(&format!("cluster-enabled yes\ncluster-port {bus}")));
    for (member, slots) in members.iter().zip(ranges) {
        if !slots.is_empty() {
            command::<()>(member.port, &format!("CLUSTER ADDSLOTSRANGE {slots}"));
        }
        command::<()>(member.port, &format!("CLUSTER MEET 127.0.0.1 {} {}", members[0].port, buses[0]));
    }
    let is_formed = |member: &Server| {
        command::<String>(member.port, "CLUSTER INFO").contains("cluster_state:ok")
            && !command::<String>(member.port, "CLUSTER NODES").contains("disconnected")
    };
    eventually("the cluster is formed", || members.iter().all(is_formed)).await;
    members.into()
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn on_a_redis_cluster_all_messages_arrive_in_order_and_all_nodes_are_counted() {
    let mut members = start_cluster(["0 5000", "5001 10000", "10001 16383"]).await;
    let urls: Vec<_> =
        members.iter().map(|member| format!("redis-cluster://127.0.0.1:{}", member.port)).collect();
    let a = Peer::start(&urls[0], "a").await;
    let b = Peer::start(&urls[1], "b").await;
    let c =
        Peer::start(&format!("redis-cluster://127.0.0.1:{}?node={}", free_port(), &urls[2][16..]), "c").await;
    Peer::wait_until_connected(&[&a, &b, &c]).await;
    for number in (0..2_000).step_by(2) {
        a.send("b", number);
        a.broadcast(number + 1);
    }
    assert_eq!(b.received("a", 1_999).await, Vec::from_iter(0..2_000));
    assert_eq!(c.received("a", 1_999).await.len(), 1_000);
    assert_eq!((b.losses(), c.losses()), (0, 0));

    // The only member that the URL of `a` names fails.
    drop(members.remove(0));
    eventually("it has subscribed on another member", || a.losses() >= 2).await;
    a.broadcast(2_000);
    b.broadcast(1);
    assert_eq!(b.received("a", 2_000).await.len(), 2_001);
    assert_eq!(a.received("b", 1).await, [1]);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn nodes_follow_the_master_that_the_sentinel_names() {
    let master = Server::start("repl-diskless-sync-delay 0");
    let replica = Server::start(&format!("replicaof 127.0.0.1 {}", master.port));
    eventually("it replicates", || {
        command::<String>(master.port, "INFO replication").contains("state=online")
    })
    .await;
    let sentinel = Server::start(&format!("sentinel monitor shop 127.0.0.1 {} 1", master.port));
    let url = format!(
        "redis-sentinel://127.0.0.1:{}?sentinelServiceName=shop&node=127.0.0.1:{}",
        free_port(),
        sentinel.port
    );
    let (a, b) = (Peer::start(&url, "a").await, Peer::start(&url, "b").await);
    Peer::wait_until_connected(&[&a, &b]).await;
    a.broadcast(1);
    b.received("a", 1).await;

    // The former master runs on and keeps its clients, as it does when the sentinel cannot reach it.
    command::<()>(replica.port, "REPLICAOF NO ONE");
    command::<()>(sentinel.port, "SENTINEL REMOVE shop");
    command::<()>(sentinel.port, &format!("SENTINEL MONITOR shop 127.0.0.1 {} 1", replica.port));
    eventually("both have moved", || {
        let clients: String = command(replica.port, "CLIENT LIST");
        [&a, &b].iter().all(|peer| peer.losses() >= 2) && clients.matches("cmd=pubsub").count() == 2
    })
    .await;
    a.broadcast(2);
    assert_eq!(b.received("a", 2).await, [1, 2]);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_sentinel_has_the_password_of_the_master_or_its_own_or_none() {
    let master = Server::start("requirepass first");
    for (setting, parameter) in
        [("requirepass first", ""), ("requirepass own", "&sentinelPassword=own"), ("", "")]
    {
        let monitor =
            format!("sentinel monitor shop 127.0.0.1 {} 1\nsentinel auth-pass shop first", master.port);
        let sentinel = Server::start(&format!("{setting}\n{monitor}"));
        let url = format!(
            "redis-sentinel://:first@127.0.0.1:{}/0?sentinelServiceName=shop{parameter}",
            sentinel.port
        );
        Peer::start(&url, &format!("a{}", sentinel.port)).await.is_connected(true).await;
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn messages_wait_while_an_outdated_sentinel_names_a_replica() {
    let master = Server::start("");
    let replica = Server::start(&format!("replicaof 127.0.0.1 {}", master.port));
    let sentinel = Server::start(&format!("sentinel monitor shop 127.0.0.1 {} 1", replica.port));
    let url = format!("redis-sentinel://127.0.0.1:{}?sentinelServiceName=shop", sentinel.port);
    let b = Peer::start(&format!("redis://127.0.0.1:{}", master.port), "b").await;
    b.is_connected(true).await;
    let a = Peer::start(&url, "a").await;
    a.broadcast(1);
    eventually("the replica is asked for its role", || {
        command::<String>(replica.port, "INFO commandstats").contains("cmdstat_role")
    })
    .await;
    command::<()>(sentinel.port, "SENTINEL REMOVE shop");
    command::<()>(sentinel.port, &format!("SENTINEL MONITOR shop 127.0.0.1 {} 1", master.port));
    assert_eq!(b.received("a", 1).await, [1]);
}

/// The nodes heard each other, but `node_count` left out those on another member.
#[tokio::test]
#[ignore = "needs Redis"]
async fn nodes_are_counted_on_a_member_without_slots_and_with_the_url_of_a_single_server() {
    for ranges in [["0 8000", "8001 16383"], ["0 16383", ""]] {
        for scheme in ["redis-cluster", "redis"] {
            println!("{scheme} with the slots {ranges:?}");
            let members = start_cluster(ranges).await;
            let a = Peer::start(&format!("{scheme}://127.0.0.1:{}", members[0].port), "a").await;
            let b = Peer::start(&format!("{scheme}://127.0.0.1:{}", members[1].port), "b").await;
            Peer::wait_until_connected(&[&a, &b]).await;
            a.broadcast(1);
            assert_eq!(b.received("a", 1).await, [1]);
        }
    }
}
