//! What a member says about this node, and what this node believes.

use foca::{Header, Message};

use super::{Change, DOWN_NOTICES_MAX, Member, Membership, Timing, codec};
use crate::options::ClusterOptions;

fn member(node: &str) -> Member {
    Member { node: node.to_owned(), incarnation: 1 }
}

/// Whether `a` joins again after these messages of `b`.
fn is_renewed_by(messages: impl IntoIterator<Item = Message<Member>>) -> bool {
    let mut a = Membership::new(member("a"), Timing::new(&ClusterOptions::default()), 1);
    a.linked(member("b"));
    for message in messages {
        let header = Header { src: member("b"), src_incarnation: 0, dst: member("a"), message };
        a.receive("b", 0, &codec::packet(&header, None));
    }
    a.take_output().changes.contains(&Change::Renewed)
}

/// Nodes of link version 1 send `TurnUndead` after each suspicion, and then answer as before.
#[test]
fn k10_a_node_joins_again_only_if_a_member_keeps_saying_that_it_is_down() {
    assert!(!is_renewed_by((0..100).flat_map(|_| [Message::TurnUndead, Message::Ack(0)])));
    assert!(is_renewed_by((0..DOWN_NOTICES_MAX).flat_map(|_| [Message::TurnUndead, Message::Announce])));
}
