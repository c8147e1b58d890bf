//! A host of release 0.1.2 sends no heartbeats, and depends on repeated announcements.

use std::{mem, sync::Arc};

use parking_lot::Mutex;
use throng_cluster::__private::{Listener, Port, Responder};
use throng_scale::node_name;
use tokio::time::sleep;

use super::{SECOND, durables::Nodes};

const ANNOUNCED: &[u8] =
    b"\x01\x81\xa9Announced\x89\xabincarnation\x07\xa8sequence\x01\xa6weight\x01\xa7version\x01\
    \xa9is_moving\xc2\xa5store\xc0\xa6outage\xc0\xa5links\x90\xa5clock\x00";

/// Keeps the messages of the first node.
#[derive(Default)]
struct ReleasedHost(Mutex<Vec<String>>);

impl Listener for ReleasedHost {
    fn receive(self: Arc<Self>, body: &[u8], responder: Responder) {
        if **responder.node() == *node_name(0) {
            self.0.lock().push(body.escape_ascii().to_string());
        }
        responder.respond(ANNOUNCED);
    }
}

#[tokio::test(start_paused = true)]
async fn k39_a_released_host_gets_an_announcement_with_all_links_each_second() {
    let mut nodes = Nodes::start(0, 1).await;
    let port = Port::new(nodes.cluster.start("released").await.cluster(), "durable counters-0");
    let released = Arc::new(ReleasedHost::default());
    port.listen(Arc::<ReleasedHost>::downgrade(&released));
    nodes.join(0).await;
    nodes.join(1).await;
    sleep(5 * SECOND).await;

    released.0.lock().clear();
    sleep(10 * SECOND).await;
    let messages = mem::take(&mut *released.0.lock());
    assert!(messages.len() >= 9, "{messages:?}");
    for message in messages {
        assert!(message.starts_with(r"\x01\x81\xa8Announce"), "{message}");
        assert!(message.contains(r"links\x92\xa8node-001\xa8released"), "{message}");
    }
    assert!(nodes.owners(0).contains("released"));

    drop(released);
    sleep(2 * SECOND).await;
    assert!(!nodes.owners(0).contains("released"));
}
