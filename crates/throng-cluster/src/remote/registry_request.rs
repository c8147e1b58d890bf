//! Sends requests to the registry of distributed processes on a node.

use std::{sync::Arc, time::Duration};

use serde::{Serialize, de::DeserializeOwned};
use throng_runtime::CallError;

use super::{
    Destination,
    destination::NameOrId,
    values::append_plain,
    wire::{CallFrame, Receiver},
};
use crate::{link::frame::CALL, remote::Remoting};

/// The requests of all registries share a stream, so those to one node arrive in order.
fn destination(remoting: &Arc<Remoting>, node: &Arc<str>) -> Destination {
    Destination::new(remoting.clone(), node.clone(), NameOrId::Name("throng.registry"))
}

/// Sends a request to a registry of any node, and waits for the reply.
pub(crate) async fn call_registry<R: DeserializeOwned>(
    remoting: &Arc<Remoting>,
    node: &Arc<str>,
    registry: &str,
    request: impl Serialize,
    limit: Duration,
) -> Result<R, CallError> {
    let to = destination(remoting, node);
    let frame =
        append_plain(CallFrame::new(Receiver::Registry(registry), Some(limit), "").encode(), &request);
    drop(request);
    to.ask(limit, frame.map_err(|error| to.not_accepted(error))?).await
}

/// Sends a request without a reply to registries of other nodes. It is lost for those that are not reachable.
pub(crate) fn cast_registries(
    remoting: &Arc<Remoting>,
    nodes: &[Arc<str>],
    registry: &str,
    request: &impl Serialize,
) {
    let Ok(frame) = append_plain(CallFrame::new(Receiver::Registry(registry), None, "").encode(), request)
    else {
        return;
    };
    let frame = frame.into();
    for node in nodes {
        if let Some(outbox) = remoting.links.reachable(node) {
            // A message that finds no room is counted.
            let _ = outbox.send(destination(remoting, node).stream, CALL, &frame);
        }
    }
}
