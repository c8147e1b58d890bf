//! Locks out the programs that know no shards, unless one of them is connected (Z4).
//!
//! The question to the nodes only prevents an outage. The log entry also stops a node that was not asked.

use std::{sync::Arc, time::Duration};

use futures_util::future::join_all;
use throng_cluster::__private::{Lane, PortError};
use throng_durable::StoreError;
use tokio::time::timeout;

use super::{Proposer, Request};
use crate::{
    decide::list,
    format::{self, Action, Message, Operation, Reply},
    member::Member,
};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) async fn require_shards(member: &Arc<Member>, proposer: &Proposer) -> Result<(), StoreError> {
    match Request::new(member, Operation::IsShard, true).send().await {
        Ok((_, Reply::IsShard(true))) => return Ok(()),
        // A leader of an earlier release is named below.
        Ok(_) | Err(StoreError::Invalid(_)) => {}
        Err(error) => return Err(error),
    }
    let nodes = member.cluster.nodes();
    let answers = join_all(nodes.iter().map(|node| would_be_locked_out(member, &node.name))).await;
    let mut locked_out = Vec::new();
    for (node, answer) in nodes.iter().zip(answers) {
        if answer? {
            locked_out.push(&node.name);
        }
    }
    if !locked_out.is_empty() {
        return Err(StoreError::invalid(format_args!(
            "cannot shard the store yet: that would lock out {}; first upgrade Throng there and name the \
             shards in the settings (`Store::sharded`), or stop those programs",
            list(locked_out)
        )));
    }
    proposer.turn().await.propose(Action::RequireShards).await.map(drop)
}

async fn would_be_locked_out(member: &Member, node: &str) -> Result<bool, StoreError> {
    let is_voter = member.view.borrow().standings.contains_key(node);
    let answer = member.port.request(node, Lane::Urgent, &format::encode_message(&Message::AskShards));
    match timeout(ANSWER_TIMEOUT, answer).await {
        Ok(Ok(reply)) => Ok(format::decode_message(&reply) != Ok(Reply::Done)),
        Ok(Err(PortError::NoListener)) => Ok(false),
        // The majority may depend on it, and it may be unable to decode the entry.
        _ if is_voter => Err(StoreError::unavailable(format_args!(
            "the voter {node} has not said whether it knows shards; try again"
        ))),
        // Release 0.1.1 never answers, and has no store.
        _ => Ok(false),
    }
}
