//! Entry points for fuzzers. Each panics if a decoder breaks its contract.

use std::io::Cursor;

use throng_runtime::Node;
use tokio::io::{join, sink};

use crate::{
    ErlangOptions,
    connection::frame,
    network::handshake::{Handshake, Status},
    shared::Shared,
};

/// Decodes a frame and a term. Returns whether the bytes are a frame.
///
/// # Panics
///
/// A term changes when it is encoded and decoded again.
pub fn frame(bytes: &[u8]) -> bool {
    if let Ok((term, _)) = throng_etf::decode(bytes)
        && throng_etf::check(&term).is_ok()
    {
        let mut again = Vec::new();
        throng_etf::encode(&term, &mut again);
        assert_eq!(throng_etf::decode(&again), Ok((term, &[][..])));
    }
    frame::decode(bytes).is_ok()
}

/// Plays the bytes as the peer's side of a handshake, in both directions.
///
/// # Panics
///
/// A handshake succeeds, although the bytes cannot know the challenge.
///
/// # Cancel safety
///
/// Dropping the future has no effect.
pub async fn handshake(node: &Node, bytes: &[u8]) {
    let shared = &Shared::new(node, ErlangOptions::new("a@b", "cookie")).expect("the options are valid");
    let handshake = || Handshake { shared, stream: Box::new(join(Cursor::new(bytes.to_vec()), sink())) };
    assert!(!matches!(handshake().initiate(&shared.name, || false).await, Ok(Some(_))));
    for status in [Status::Ok, Status::Alive] {
        let mut handshake = handshake();
        assert!(
            handshake.read_name().await.is_err() || !matches!(handshake.accept(status).await, Ok(Some(_)))
        );
    }
}
