//! §18.6: clients that stay connected are told when their node has missed broadcasts of another node.

use serde_json::json;
use throng_pubsub::{HistoryOptions, Network, PubSub};
use throng_runtime::Node;

use crate::sockets::support::{RecoveryServer, history_builder, history_entries, history_of};

#[tokio::test]
async fn c18_6_connected_clients_are_notified_of_a_gap_after_a_partition() {
    let (network, node) = (Network::new(), Node::new("a"));
    let fixture = RecoveryServer::on(
        PubSub::over(network.join("a")),
        history_builder(HistoryOptions::default()),
        |it| it,
    )
    .await;
    node.start(&fixture.history).await.unwrap();
    let other = PubSub::over(network.join("b"));
    let say = |n: u64| other.broadcast("hall:1", "said", json!({ "n": n })).unwrap();
    let (mut recovering, mut plain) = (fixture.client("ada").await, fixture.client("bob").await);
    recovering.join_with("hall:1", json!({ "since": null })).await;
    plain.join("hall:1").await;

    network.split(&["a"], &["b"]);
    say(1);
    network.heal();
    say(2);

    for (client, notice) in [(&mut recovering, "phx_error"), (&mut plain, "history_gap")] {
        let since = client.receive().await[4]["_since"].clone();
        assert_eq!(client.receive().await[3], notice);
        let (_, reply) = client.try_join("hall:1", json!({ "since": since })).await;
        assert_eq!(
            (&history_of(&reply)["gap"], history_entries(history_of(&reply))),
            (&json!(true), vec![(1, 2)])
        );
    }
}
