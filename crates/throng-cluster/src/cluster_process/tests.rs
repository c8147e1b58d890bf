//! Nodes whose process ends and starts again.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use throng_pubsub::{Receiver, Transport};
use throng_runtime::{Exit, Node, Pid, Raw, Supervisor};
use tokio::{sync::mpsc, time::timeout};

use crate::{
    Authority, Cluster, ClusterOptions, DownReason, Identity, NodeEvent,
    link::{
        connection::Connection,
        frame::{ADDRESSES, CONFIRM, HELLO, WELCOME},
        hello::{self, Hello, NodeAddress},
        network::Network,
    },
};

const DAY: Duration = Duration::from_secs(24 * 3_600);

/// Passes on what other nodes send.
struct Inbox(mpsc::UnboundedSender<Vec<u8>>);

impl Receiver for Inbox {
    fn receive(&self, _: &str, message: &[u8]) {
        let _ = self.0.send(message.to_vec());
    }
}

struct TestNode {
    node: Node,
    supervisor: Pid<Supervisor>,
    cluster: Cluster,
    events: mpsc::UnboundedReceiver<NodeEvent>,
    received: mpsc::UnboundedReceiver<Vec<u8>>,
    _inbox: Arc<dyn Receiver>,
}

fn identity(authority: &Authority, name: &str) -> Identity {
    let issued = authority.issue(name, DAY).unwrap();
    Identity::from_pem(name, authority.certificate(), &issued.certificate, &issued.key).unwrap()
}

impl TestNode {
    async fn start(authority: &Authority, name: &str, seeds: &[&TestNode]) -> TestNode {
        Self::start_with(authority, name, seeds, |_| {}).await
    }

    async fn start_with(
        authority: &Authority,
        name: &str,
        seeds: &[&TestNode],
        change: fn(&mut ClusterOptions),
    ) -> TestNode {
        let node = Node::new(name);
        let seeds = seeds.iter().map(|seed| seed.cluster.address().unwrap().to_string()).collect();
        let options = ClusterOptions::default().with(|options| options.seeds = seeds).with(change);
        let cluster = Cluster::with_identity(&node, identity(authority, name), options).unwrap();
        Self::run(cluster, node).await
    }

    async fn run(cluster: Cluster, node: Node) -> TestNode {
        let (sender, events) = mpsc::unbounded_channel();
        let subscriber: Pid<Raw<NodeEvent>> =
            node.spawn_receiver(async move |mut mailbox| while sender.send(mailbox.recv().await).is_ok() {});
        cluster.subscribe(subscriber);
        let (sender, received) = mpsc::unbounded_channel();
        let inbox: Arc<dyn Receiver> = Arc::new(Inbox(sender));
        cluster.attach(Arc::downgrade(&inbox));
        let supervisor = node.start(Supervisor::one_for_one("test").child(&cluster)).await.unwrap();
        TestNode { node, supervisor, cluster, events, received, _inbox: inbox }
    }

    async fn event(&mut self) -> NodeEvent {
        timeout(Duration::from_secs(10), self.events.recv()).await.expect("no event").unwrap()
    }

    /// Ends the process. Its supervisor starts it again at once.
    fn crash(&self) {
        let process = self.cluster.links.process.lock().as_ref().unwrap().resolve().unwrap();
        self.node.exit(process, Exit::Kill);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_process_gets_its_address_back() {
    let authority = Authority::new(DAY).unwrap();
    let mut a = TestNode::start(&authority, "a", &[]).await;
    let b = TestNode::start(&authority, "b", &[&a]).await;
    let NodeEvent::Up { address: before, .. } = a.event().await else { panic!("not up") };
    b.crash();
    assert!(matches!(a.event().await, NodeEvent::Down { .. }));
    let NodeEvent::Up { address, .. } = a.event().await else { panic!("not up again") };
    assert_eq!(address, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn k1_a_node_that_was_restarted_before_its_end_was_noticed_gets_messages() {
    let authority = Authority::new(DAY).unwrap();
    let mut a = TestNode::start(&authority, "a", &[]).await;
    let _before = TestNode::start(&authority, "b", &[&a]).await;
    assert!(matches!(a.event().await, NodeEvent::Up { .. }));
    let mut b = TestNode::start(&authority, "b", &[&a]).await;
    assert!(matches!(a.event().await, NodeEvent::Down { reason: DownReason::Restarted, .. }));
    assert!(matches!(a.event().await, NodeEvent::Up { .. }));
    a.cluster.broadcast(Bytes::from_static(b"hello")).unwrap();
    let received = timeout(Duration::from_secs(10), b.received.recv()).await;
    assert_eq!(received.expect("the message was lost").unwrap(), b"hello");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_node_learns_the_addresses_of_the_others() {
    let authority = Authority::new(DAY).unwrap();
    let mut a = TestNode::start(&authority, "a", &[]).await;
    let _b = TestNode::start(&authority, "b", &[&a]).await;
    let NodeEvent::Up { address: b, .. } = a.event().await else { panic!("not up") };
    let (address, identity) = (a.cluster.address().unwrap(), identity(&authority, "c"));
    let mut c = Connection::open(&Network::Tcp, address, address, &identity).await.unwrap();
    let hello = Hello::new("throng".to_owned(), "c".to_owned(), 1, 1);
    c.send(HELLO, &hello::encode(&hello)).await.unwrap();
    assert_eq!(c.receive().await.unwrap().0, WELCOME);
    c.send(CONFIRM, &[]).await.unwrap();
    let addresses = async {
        loop {
            if let (ADDRESSES, message) = c.receive().await.unwrap() {
                return hello::decode::<Vec<NodeAddress>>(&message).unwrap();
            }
        }
    };
    let addresses = timeout(Duration::from_secs(2), addresses).await.expect("no addresses");
    assert_eq!(addresses, [NodeAddress { node: "b".to_owned(), address: b }]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_process_knows_which_nodes_were_up() {
    let authority = Authority::new(DAY).unwrap();
    let mut a = TestNode::start(&authority, "a", &[]).await;
    let mut b = TestNode::start(&authority, "b", &[&a]).await;
    assert!(matches!(b.event().await, NodeEvent::Up { .. }));
    assert!(matches!(a.event().await, NodeEvent::Up { .. }));
    b.crash();
    assert!(matches!(a.event().await, NodeEvent::Down { .. }));
    assert!(matches!(a.event().await, NodeEvent::Up { .. }));
    assert!(b.events.try_recv().is_err(), "the other node was up all the time");
    // Both end, and only one starts again.
    let supervisor = a.supervisor;
    a.node.exit(supervisor, Exit::Kill);
    b.crash();
    let event = b.event().await;
    assert!(matches!(event, NodeEvent::Down { reason: DownReason::Failed, .. }), "{event:?}");
    assert!(b.cluster.nodes().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_another_node_does_not_accept_does_not_hold_up_the_next() {
    let authority = Authority::new(DAY).unwrap();
    let mut a = TestNode::start(&authority, "a", &[]).await;
    let small = |options: &mut ClusterOptions| options.message_bytes_max = 100_000;
    let mut b = TestNode::start_with(&authority, "b", &[&a], small).await;
    assert!(matches!(a.event().await, NodeEvent::Up { .. }));
    a.cluster.broadcast(Bytes::from(vec![0; 200_000])).unwrap();
    a.cluster.broadcast(Bytes::from_static(b"next")).unwrap();
    let received = timeout(Duration::from_secs(5), b.received.recv()).await;
    assert_eq!(received.expect("nothing arrives").unwrap(), b"next");
}

#[tokio::test(flavor = "multi_thread")]
async fn j22_a_certificate_from_a_secret_is_renewed_without_losing_a_message() {
    let secret: crate::ClusterSecret = "a-secret-that-has-enough-characters".parse().unwrap();
    let start = async |name, seeds: &[&TestNode]| {
        let node = Node::new(name);
        let options = ClusterOptions::default().with(|options| {
            options.secrets = vec![secret.clone()];
            options.seeds = seeds.iter().map(|seed| seed.cluster.address().unwrap().to_string()).collect();
        });
        TestNode::run(Cluster::new(&node, options).unwrap(), node).await
    };
    let mut a = start("a", &[]).await;
    let mut b = start("b", &[&a]).await;
    assert!(matches!([a.event().await, b.event().await], [NodeEvent::Up { .. }, NodeEvent::Up { .. }]));

    // As if 13 hours had passed.
    let authority = secret.authority("throng").unwrap();
    let issued = authority.issue("a", DAY * 11 / 24).unwrap();
    let aged = Identity::from_pem("a", authority.certificate(), &issued.certificate, &issued.key).unwrap();
    let expires_at = aged.expires_at();
    a.cluster.links.replace_identity(aged);
    let mut after_renewal = 0;
    for number in 0_u64.. {
        a.cluster.broadcast(Bytes::copy_from_slice(&number.to_be_bytes())).unwrap();
        let received = throng_test_support::soon("the next message", b.received.recv()).await;
        assert_eq!(received.unwrap(), number.to_be_bytes());
        after_renewal += u32::from(a.cluster.links.identity().expires_at() > expires_at + DAY / 2);
        if after_renewal == 2_000 {
            break;
        }
    }
    assert!(a.events.is_empty() && b.events.is_empty(), "a node was down");
}
