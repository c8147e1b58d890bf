//! A client's connection: requests and replies as lines of JSON.

use std::{future::pending, io, sync::Arc, time::Duration};

use rustix::process::geteuid;
use throng_runtime::sys::Following;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::UnixStream,
    time::timeout,
};

use crate::{
    handler::RequestHandler,
    protocol::{Reply, Request},
};

const REQUEST_BYTES_MAX: u64 = 64 << 10;
/// A connection is closed when its client sends nothing, or does not read a reply, for this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
const FOLLOW_MAX: Duration = Duration::from_secs(3_600);

/// Whether the peer is the user that this program runs as, or root.
pub(crate) fn is_trusted(stream: &UnixStream) -> bool {
    stream.peer_cred().is_ok_and(|peer| [0, geteuid().as_raw()].contains(&peer.uid()))
}

/// Answers until there are no more questions.
pub(crate) async fn serve(stream: UnixStream, handler: Arc<RequestHandler>) {
    let mut stream = BufReader::new(stream);
    // An error means that the client is gone.
    while let Ok(Ok(Some(line))) = timeout(IDLE_TIMEOUT, next_line(&mut stream)).await {
        if answer(&line, &mut stream, &handler).await.is_err() {
            return;
        }
    }
}

async fn next_line(stream: &mut BufReader<UnixStream>) -> io::Result<Option<String>> {
    let mut line = String::new();
    let read = stream.take(REQUEST_BYTES_MAX).read_line(&mut line).await?;
    Ok(line.ends_with('\n').then_some(line).filter(|_| read > 0))
}

async fn answer(line: &str, stream: &mut BufReader<UnixStream>, handler: &RequestHandler) -> io::Result<()> {
    let request = match serde_json::from_str(line) {
        Ok(request) => request,
        Err(error) => {
            return send(stream, &Reply::Refused(format!("this node does not know that: {error}"))).await;
        }
    };
    if let Request::Follow { process, events, seconds } = &request {
        let time = Duration::from_secs(*seconds).min(FOLLOW_MAX);
        return match handler.follow(process, *events, time).await {
            Ok(following) => send_events(following, stream).await,
            Err(why) => send(stream, &Reply::Refused(why)).await,
        };
    }
    #[cfg(feature = "durable")]
    if let Request::Store { store, request } = request {
        return match handler.store(store.as_deref()) {
            Ok(store) => send_replies(crate::StoreAnswer::new(store, request), stream).await,
            Err(why) => send(stream, &Reply::Refused(why)).await,
        };
    }
    let is_drain = request == Request::Drain;
    let takes_long = request.seconds().is_some();
    let reply = tokio::select! {
        reply = handler.answer(request) => reply.unwrap_or_else(Reply::Refused),
        () = disconnected(stream), if takes_long => return Err(io::ErrorKind::BrokenPipe.into()),
    };
    send(stream, &reply).await?;
    if is_drain && reply == Reply::Done {
        handler.drain();
    }
    Ok(())
}

/// Resolves when the client disconnects; never, once it has sent another request.
async fn disconnected(stream: &mut BufReader<UnixStream>) {
    if stream.fill_buf().await.is_ok_and(|received| !received.is_empty()) {
        pending().await
    }
}

/// Sends trace events until the trace ends or the client disconnects or sends something.
///
/// It watches the client because the trace of an idle server would otherwise hold the connection until its
/// time is over.
async fn send_events(mut following: Following, stream: &mut BufReader<UnixStream>) -> io::Result<()> {
    loop {
        let event = tokio::select! {
            event = following.next() => event,
            received = stream.fill_buf() => received.map(|_| None)?,
        };
        match event {
            Some(event) => send(stream, &RequestHandler::event(&event)).await?,
            None => return send(stream, &Reply::Done).await,
        }
    }
}

/// There is a reply each second, so the work is cancelled soon after the client has disconnected.
#[cfg(feature = "durable")]
async fn send_replies(mut answer: crate::StoreAnswer, stream: &mut BufReader<UnixStream>) -> io::Result<()> {
    loop {
        let reply = answer.next_reply().await;
        send(stream, &reply).await?;
        if matches!(reply, Reply::Done | Reply::Refused(_)) {
            return Ok(());
        }
    }
}

async fn send(stream: &mut BufReader<UnixStream>, reply: &Reply) -> io::Result<()> {
    let mut line = serde_json::to_vec(reply)?;
    line.push(b'\n');
    timeout(IDLE_TIMEOUT, stream.get_mut().write_all(&line)).await?
}
