//! A replicated store in the status tables, the dashboard, the metrics and the health endpoint.

use std::{net::SocketAddr, process::Command};

use serde_json::{Value, json};
use throng::{
    dashboard::Dashboard,
    metrics::{Prometheus, of_throng},
    pubsub::PubSub,
    web::Endpoint,
};
use throng_test_support::{
    eventually,
    http::{Request, Response},
};
use tokio::task::block_in_place;

use crate::store_command::nodes::{Nodes, warns};

const LOOPBACK: ([u8; 4], u16) = ([127, 0, 0, 1], 0);

fn get(address: SocketAddr, path: &str) -> Response {
    block_in_place(|| Request::get(address, path).header("host", "localhost").send_blocking())
}

/// The rows that `throng status` has in a table.
fn status_rows(nodes: &Nodes, table: &str) -> Vec<Value> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_throng"));
    command.current_dir(&nodes.place.0).args(["status", "--json", "--socket", "a.sock"]);
    let reply: Value = serde_json::from_slice(&block_in_place(|| command.output()).unwrap().stdout).unwrap();
    let table = reply["status_tables"].as_array().unwrap().iter().find(|seen| seen["name"] == table).unwrap();
    table["rows"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_voter_is_in_the_status_tables_the_dashboard_and_the_metrics() {
    let (prometheus, mut nodes) = (Prometheus::install(of_throng()).unwrap(), Nodes::new("monitored"));
    nodes.start("a", "a").await;
    nodes.wait_for_votes("a", "a").await;
    nodes.start("bz", "abz").await;
    nodes.wait_until_connected("abz").await;
    nodes.place.answer("voters a b z --socket a.sock").await;
    nodes.stop("z").await;
    nodes
        .wait_for_status("a", |status| status["serves"] == true && warns(status, "z is not responding"))
        .await;
    let (node, store) = (&nodes.get("a").node, nodes.get("a").store.location());

    let row = status_rows(&nodes, "store_voter")
        .into_iter()
        .find(|row| row["labels"] == json!([store, "z"]))
        .unwrap();
    assert!(
        row["warning"] == "z is not responding" && row["values"][1] == 0.0 && row["values"][3].is_null(),
        "{row}"
    );

    let dashboard = Dashboard::builder(node).build().unwrap();
    node.start(dashboard.listen(LOOPBACK).unwrap()).await.unwrap();
    let (address, url) = (dashboard.local_addr().unwrap(), dashboard.url().unwrap());
    let key = url.strip_prefix(&format!("http://{address}")).unwrap();
    let page = get(address, &format!("{key}/status")).body;
    assert!(page.contains("Voters of replicated stores") && page.contains("z is not responding"), "{page}");

    for line in [
        format!(r#"throng_status_store_voter_votes{{store="{store}",voter="a"}} 1"#),
        format!(r#"throng_status_store_voter_votes{{store="{store}",voter="z"}} 0"#),
        format!(
            r#"throng_status_store_voter_warning{{store="{store}",voter="z",warning="z is not responding"}} 1"#
        ),
        format!(r#"throng_store_voter_changes_total{{store="{store}",change="promoted"}} 2"#),
    ] {
        eventually(&line, || prometheus.render().lines().any(|written| written == line)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn u33_the_health_endpoint_names_the_store_until_its_voter_has_caught_up() {
    let mut nodes = Nodes::new("ready");
    nodes.start("abc", "abc").await;
    for name in ["a", "b"] {
        nodes.wait_for_votes(name, "abc").await;
    }
    nodes.lose("c").await;
    // Without a leader, the empty folder stays behind.
    nodes.stop("b").await;
    nodes.start("c", "abc").await;
    let endpoint = Endpoint::builder(&nodes.get("c").node, &PubSub::new()).build().unwrap();
    nodes.get("c").node.start(endpoint.listen(LOOPBACK)).await.unwrap();
    let readiness = || get(endpoint.local_addr().unwrap(), "/health/ready");
    eventually("only the store is not ready", || readiness().body.ends_with("not ready: store")).await;
    assert_eq!(readiness().status, 503);

    nodes.start("b", "abc").await;
    eventually("the voter is ready", || readiness().status == 200).await;
    let own = nodes.get("c").store.replication().unwrap().voters.pop().unwrap();
    assert!(["follower", "leader"].contains(&own.role.as_str()), "{own:?}");
}
