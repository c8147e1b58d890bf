//! The poller: asks the voters for their standings on a client, and answers on a voter (K32).
//!
//! Polls have their own port. Release 0.1.2 does not listen there, so it drops them without a warning.

use std::sync::Arc;

use throng_cluster::{
    __private::{Lane, Listener, Port, Responder},
    ClusterNode,
};
use tokio::time::Instant;

use crate::{
    decide::Polls,
    format::{self, Poll, Standing},
    member::Member,
    options::Names,
};

pub(crate) struct Poller {
    member: Arc<Member>,
    port: Port,
}

impl Poller {
    /// It listens until it is dropped.
    pub(crate) fn start(member: &Arc<Member>) -> Arc<Poller> {
        *member.polls.lock() = Polls::default();
        *member.announced.lock() = None;
        let port = port_of(member);
        let poller = Arc::new(Poller { member: member.clone(), port });
        // A link may still hold the poller of the previous start.
        poller.port.stop_listening();
        poller.port.listen(Arc::<Poller>::downgrade(&poller));
        poller
    }

    /// Sends the polls that are due.
    pub(crate) fn poll(&self, up: &[ClusterNode], now: Instant) {
        let Member { view, polls, .. } = &*self.member;
        let due = polls.lock().due(&view.borrow(), up.iter().map(|node| &node.name), now);
        for node in due {
            let known = view.borrow().standings.get(&node).map(Standing::digest);
            view.modify(|view| view.note_poll(&node, now));
            self.send(&node, &Poll::Ask(known));
        }
    }

    fn answer(&self, node: &str, known: Option<u64>) {
        // A client needs the checksums to report a voter with other data (U61).
        let is_sound = self.member.view.borrow().weakness(self.member.name()).is_none();
        // Under the lock, so that the answer does not follow a later standing.
        match &*self.member.announced.lock() {
            Some(standing) if is_sound && known == Some(standing.digest()) => {
                self.send(node, &Poll::Same(standing.progress()))
            }
            Some(standing) => self.send(node, &Poll::Changed(Box::new(standing.clone()))),
            None => {}
        }
    }

    /// A poll without an answer is repeated.
    fn send(&self, node: &str, poll: &Poll) {
        let _ = self.port.notify(node, Lane::Urgent, &format::encode_message(poll));
    }
}

impl Listener for Poller {
    fn receive(self: Arc<Self>, body: &[u8], responder: Responder) {
        let node = responder.node();
        let view = &self.member.view;
        match format::decode_message(body) {
            Ok(Poll::Ask(known)) => self.answer(node, known),
            Ok(Poll::Same(progress)) => view.modify(|view| view.confirm(node, progress, Instant::now())),
            Ok(Poll::Changed(standing)) => view.modify(|view| view.hear(node, *standing, Instant::now())),
            Ok(Poll::Recruit) => view.modify(|view| view.note_recruitment(Instant::now())),
            // It belongs to a later release.
            Err(_) => {}
        }
    }
}

/// Asks these nodes to run voters. The request may be lost, and holds only while it is repeated.
pub(crate) fn recruit(member: &Member, nodes: &Names) {
    let port = port_of(member);
    let request = format::encode_message(&Poll::Recruit);
    for node in nodes {
        let _ = port.notify(node, Lane::Urgent, &request);
    }
}

fn port_of(member: &Member) -> Port {
    Port::new(&member.cluster, &format!("poll/{}", member.options.name))
}
