//! Asks all nodes about their stores and folders, and answers for this node.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use throng_cluster::__private::{Lane, PortError, Responder};
use throng_durable::__private::{NodeAnswer, NodeReport};
use throng_store::__private::DiskSpace;
use tokio::time::timeout;

use crate::{
    format::{self, Message, Reply},
    member::Member,
    requester::respond,
    storage::Copies,
};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

impl Member {
    /// Answers in a process of its own, because it looks at the disk.
    pub(crate) fn report_node(self: Arc<Self>, responder: Responder) {
        self.node().clone().spawn(async move |_| {
            let member = self.clone();
            if let Some(report) = self.folder.run(move || member.node_report()).await {
                respond(responder, &Reply::Node(report));
            }
        });
    }

    /// It blocks.
    fn node_report(&self) -> NodeReport {
        let zone = self.options.zone.as_ref().map(|zone| zone.trim().to_lowercase());
        let Copies { of_voters, others } = Copies::find(&self.folder);
        NodeReport {
            store: self.view.borrow().store(),
            zone: zone.filter(|zone| !zone.is_empty()),
            is_eligible: self.options.eligible,
            following: self.role.following(),
            last_store: self.folder.last_store().map(|last| last.id),
            start: Some(self.start),
            room: self.folder.space().map(DiskSpace::room),
            copies: of_voters,
            other_copies: others,
        }
    }

    /// Asks each node that is up and has opened the store, including this node.
    pub(crate) async fn survey(&self) -> BTreeMap<String, NodeAnswer> {
        let mut nodes = Vec::from_iter(self.cluster.nodes().into_iter().map(|node| node.name));
        nodes.push(self.name().to_owned());
        join_all(nodes.into_iter().map(|node| self.ask_node(node))).await.into_iter().flatten().collect()
    }

    async fn ask_node(&self, node: String) -> Option<(String, NodeAnswer)> {
        let response = self.port.request(&node, Lane::Urgent, &format::encode_message(&Message::AskNode));
        let answer = match timeout(ANSWER_TIMEOUT, response).await {
            Ok(Ok(reply)) => match format::decode_message(&reply) {
                Ok(Reply::Node(report)) => NodeAnswer::Report(report),
                _ => NodeAnswer::EarlierRelease,
            },
            Ok(Err(PortError::NoListener | PortError::NotConnected)) => return None,
            _ => NodeAnswer::Silent,
        };
        Some((node, answer))
    }
}
