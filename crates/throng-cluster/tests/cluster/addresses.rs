//! Nodes on several addresses of loopback, and behind mapped ports.

use std::net::SocketAddr;

use throng_cluster::{Authority, Cluster, ClusterOptions};
use throng_runtime::{Node, readiness};
use throng_test_support::{Log, eventually, free_port, proxy::Proxy, soon};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::node::{DAY, identity};

async fn start(
    authority: &Authority,
    name: &str,
    seed: Option<&Cluster>,
    change: impl FnOnce(&mut ClusterOptions),
) -> Cluster {
    let node = Node::new(name);
    let seeds = seed.iter().map(|seed| seed.address().unwrap().to_string()).collect();
    let options = ClusterOptions::default().with(|options| options.seeds = seeds).with(change);
    let cluster = Cluster::with_identity(&node, identity(authority, name), options).unwrap();
    node.start(&cluster).await.unwrap();
    cluster
}

async fn address_of(node: &str, observer: &Cluster) -> SocketAddr {
    soon("the node is up", observer.wait_for(node)).await;
    observer.nodes().into_iter().find(|other| other.name == node).unwrap().address
}

/// Only Linux has all of 127.0.0.0/8 on loopback.
#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn a_node_is_announced_at_the_address_on_which_it_listens() {
    let authority = Authority::new(DAY).unwrap();
    let a = start(&authority, "a", None, |_| {}).await;
    let b = start(&authority, "b", Some(&a), |options| options.listen = ([127, 0, 0, 9], 0).into()).await;
    let c = start(&authority, "c", Some(&a), |options| options.listen = ([127, 0, 0, 10], 0).into()).await;
    assert_eq!(Some(address_of("b", &a).await), b.address());
    assert_eq!(Some(address_of("b", &c).await), b.address());
    assert_eq!(Some(address_of("c", &b).await), c.address());
}

/// It served alone, with a process of its own for every key, whose writes could never be merged.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_name_a_later_program_has_taken_is_not_ready() {
    let authority = Authority::new(DAY).unwrap();
    let a = start(&authority, "a", None, |_| {}).await;
    let options =
        ClusterOptions::default().with(|options| options.seeds = vec![a.address().unwrap().to_string()]);
    let old = Node::new("b");
    old.start(&Cluster::with_identity(&old, identity(&authority, "b"), options).unwrap()).await.unwrap();
    address_of("b", &a).await;
    eventually("the first is ready", || readiness::failing(&old).is_empty()).await;
    let _new = start(&authority, "b", Some(&a), |_| {}).await;
    eventually("the first is not ready", || !readiness::failing(&old).is_empty()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_behind_mapped_ports_meet_at_their_advertised_addresses() {
    let authority = Authority::new(DAY).unwrap();
    let a = start(&authority, "a", None, |_| {}).await;
    let mut nodes = Vec::new();
    for (name, host) in [("b", "127.0.0.1"), ("c", "localhost")] {
        let listen = SocketAddr::from(([127, 0, 0, 1], free_port()));
        // The proxy maps a port, as Docker does.
        let port = Proxy::builder(listen).start().detach();
        let mapped = |options: &mut ClusterOptions| {
            (options.listen, options.advertise) = (listen, Some(format!("{host}:{port}")));
        };
        nodes.push((start(&authority, name, Some(&a), mapped).await, SocketAddr::new(listen.ip(), port)));
    }
    assert_eq!(address_of("b", &a).await, nodes[0].1);
    assert_eq!(address_of("b", &nodes[1].0).await, nodes[0].1);
    assert_eq!(address_of("c", &nodes[0].0).await, nodes[1].1);
}

#[tokio::test]
async fn each_of_two_clusters_logs_the_name_of_the_other_and_a_health_check_is_no_warning() {
    let (log, _guard) = Log::capture();
    let authority = Authority::new(DAY).unwrap();
    let shop = start(&authority, "a", None, |options| options.name = "shop".to_owned()).await;
    let mut check = TcpStream::connect(shop.address().unwrap()).await.unwrap();
    check.shutdown().await.unwrap();
    assert_eq!(soon("the node closes the connection", check.read(&mut [0])).await.unwrap(), 0);
    assert_eq!(log.lines_with("an incoming cluster connection failed"), [""; 0]);

    let _bank = start(&authority, "b", Some(&shop), |options| options.name = "bank".to_owned()).await;
    let is_logged = |what, name| log.lines_with(what).iter().any(|line| line.contains(name));
    let are_logged = || {
        is_logged("an incoming cluster connection failed", "cluster \"bank\"")
            && is_logged("failed to connect to a cluster node", "cluster \"shop\"")
    };
    eventually("both nodes have logged", are_logged).await;
}

#[tokio::test]
async fn addresses_without_a_port_are_refused_with_their_correct_form() {
    let authority = Authority::new(DAY).unwrap();
    let refused = |change: fn(&mut ClusterOptions)| {
        let options = ClusterOptions::default().with(change);
        Cluster::with_identity(&Node::new("a"), identity(&authority, "a"), options).unwrap_err().to_string()
    };
    let seed = refused(|options| options.seeds = vec!["fdaa:0:1::3\n".to_owned()]);
    assert!(seed.contains("\"[fdaa:0:1::3]:7400\""), "{seed}");
    let advertise = refused(|options| options.advertise = Some("shop-1".to_owned()));
    assert!(advertise.contains("`advertise`") && advertise.contains("\"shop-1:7400\""), "{advertise}");
}
