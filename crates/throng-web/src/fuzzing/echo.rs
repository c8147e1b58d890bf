//! WebSocket echo server, on the codec of the WebSocket transport.

use std::{future::poll_fn, ops::ControlFlow, time::Duration};

use axum::{
    extract::Request,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use hyper::upgrade::{OnUpgrade, Upgraded};

use crate::{
    close::CloseReason,
    endpoint::handshake,
    websocket::{
        CloseFrame, Compress, Compression, Decoder, Incoming, Io, Outgoing, ReadError, Stream, linger,
    },
};

/// How long a client may take to disconnect after a protocol violation.
const LINGERS_FOR: Duration = Duration::from_secs(2);

/// Answers a handshake, and then echoes every message until the client closes or violates the protocol.
///
/// # Cancel safety
///
/// The future is ready at once. The echo server runs in a task of its own.
pub async fn echo(request: Request, message_bytes_max: usize, compress: Option<Compress>) -> Response {
    let (mut parts, _body) = request.into_parts();
    let accepted = handshake::accept_key(&parts);
    let (Ok(key), Some(upgrade)) = (accepted, parts.extensions.remove::<OnUpgrade>()) else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let compression = compress.and_then(|options| Compression::negotiate(&parts.headers, &options));
    tokio::spawn(async move {
        if let Ok(upgraded) = upgrade.await {
            serve(upgraded, message_bytes_max, compression).await;
        }
    });
    handshake::switching_protocols(key, None, compression.map(|compression| compression.header()))
}

async fn serve(upgraded: Upgraded, message_bytes_max: usize, compression: Option<Compression>) {
    let (io, unread) = Io::of(upgraded);
    let decoder = Decoder::new(message_bytes_max, compression.map(|compression| compression.inflate()));
    let mut stream = Stream::new(io, unread, decoder);
    loop {
        let mut answers = Vec::new();
        let read = poll_fn(|cx| stream.poll_read(cx, |incoming| answer(incoming, compression, &mut answers)));
        let read = read.await;
        for answer in answers {
            stream.queue(answer);
        }
        if let Err(ReadError::Violation(violation)) = &read {
            let reason = CloseReason::from(*violation);
            stream.queue_close(CloseFrame::new(reason.code(), &reason.text()));
        }
        if poll_fn(|cx| stream.poll_write(cx)).await.is_err() {
            return;
        }
        match read {
            Ok(ControlFlow::Continue(())) => {}
            Ok(ControlFlow::Break(())) | Err(ReadError::Gone) => return,
            Err(ReadError::Violation(_)) => {
                return drop(tokio::time::timeout(LINGERS_FOR, linger(stream)).await);
            }
        }
    }
}

fn answer(
    incoming: Incoming<'_>,
    compression: Option<Compression>,
    answers: &mut Vec<Outgoing>,
) -> ControlFlow<()> {
    let (is_binary, payload) = match incoming {
        Incoming::Text(text) => (false, text.as_bytes()),
        Incoming::Binary(bytes) => (true, bytes),
        Incoming::Ping(_) | Incoming::Pong => return ControlFlow::Continue(()),
        Incoming::Close(_) => return ControlFlow::Break(()),
    };
    answers.push(match compression {
        Some(compression) => {
            let payload = Bytes::from(compression.deflate().deflate(&[payload]));
            Outgoing::Flat { is_binary, is_compressed: true, payload }
        }
        None => Outgoing::Flat { is_binary, is_compressed: false, payload: Bytes::copy_from_slice(payload) },
    });
    ControlFlow::Continue(())
}
