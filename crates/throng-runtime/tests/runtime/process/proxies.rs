//! Processes that represent those of other nodes.

use throng_runtime::{Exit, Node, ProxyProcess};

use crate::process::probe::{Probe, ProbeEvent, sync, within};

#[tokio::test]
async fn k8_links_and_monitors_of_a_proxy_get_its_reason_once() {
    let node = Node::new("test");
    let (observer, mut seen) = Probe::start_trapping(&node).await;
    let proxy = ProxyProcess::new();
    let id = proxy.id();
    assert!(!proxy.is_observed());
    let monitor = within(observer, move |ctx| ctx.monitor(id)).await;
    proxy.link(observer.id()).unwrap();
    assert!(proxy.is_observed());
    proxy.end(Exit::other("out of paper"));
    assert_eq!(seen.recv().await, Some(ProbeEvent::Exited(Some(id), "out of paper".into())));
    assert_eq!(seen.recv().await, Some(ProbeEvent::Down(monitor, id, "out of paper".into())));
    sync(observer).await;
    assert!(seen.try_recv().is_err(), "it was told twice");
    assert!(!node.is_alive(id));
}

#[tokio::test]
async fn k9_a_dropped_proxy_ends_with_no_connection() {
    let node = Node::new("test");
    let proxy = ProxyProcess::new();
    let process = node.spawn(async |_| std::future::pending::<()>().await);
    proxy.link(process).unwrap();
    let ended = node.wait(process);
    drop(proxy);
    assert!(matches!(ended.await, Exit::NoConnection));
    // A process that ends over a link of a proxy leaves nothing behind either.
    let proxy = ProxyProcess::new();
    assert!(proxy.link(process).is_err());
    proxy.exit(process, Exit::Kill);
}

#[tokio::test]
async fn k1_a_number_finds_only_a_live_process_of_its_node() {
    let (node, other) = (Node::new("a"), Node::new("b"));
    let process = node.spawn(async |_| std::future::pending::<()>().await);
    assert_eq!(node.find_process_by_bits(process.to_bits()), Some(process));
    assert_eq!(other.find_process_by_bits(process.to_bits()), None);
    node.exit(process, Exit::Kill);
    node.wait(process).await;
    for bits in [process.to_bits(), 0, u64::MAX, u64::from(u32::MAX)] {
        assert_eq!(node.find_process_by_bits(bits), None, "{bits}");
    }
}

#[tokio::test]
async fn a_proxy_forgets_linked_processes_that_have_ended() {
    let node = Node::new("test");
    let proxy = ProxyProcess::new();
    let process = node.spawn(async |_| std::future::pending::<()>().await);
    proxy.link(process).unwrap();
    assert!(proxy.is_observed());
    node.exit(process, Exit::Kill);
    node.wait(process).await;
    assert!(!proxy.is_observed());
}
