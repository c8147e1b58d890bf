//! The process of one watch: runs the handler, sends its result, and waits for a reason to run it again.

use std::{
    hash::{BuildHasher, RandomState},
    sync::Arc,
    time::Duration,
};

use futures_util::{StreamExt, stream};
use serde::Serialize;
use serde_json::value::RawValue;
use throng_runtime::{Ctx, Exit};
use throng_web::{CustomSocket, axum::http::Uri};
use tokio::{sync::Notify, time::sleep};

use super::{
    client::{Client, Outcome},
    watcher::Run,
};

/// Access can end without a change of anything that the handler follows.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The least time between two runs.
const PAUSE: Duration = Duration::from_millis(50);
const RETRY_DELAY_MIN: Duration = Duration::from_millis(500);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(15);

/// The payload of an event has to be an object.
#[derive(Serialize)]
struct Pushed<'a> {
    value: &'a RawValue,
}

/// Ends the channel's server too, by its link.
pub(super) async fn run(ctx: Ctx, client: Arc<Client>, url: Uri, socket: CustomSocket) -> Result<(), Exit> {
    let hasher = RandomState::new();
    let mut sent = None;
    let mut retry_delay = RETRY_DELAY_MIN;
    // Equal watches share their reads, so the earlier ones stay until the handler has followed them again.
    let mut followed = None;
    let logout = Arc::new(Notify::new());
    let mut login = None;
    loop {
        let (outcome, Run { socket_id, changes, .. }) = client.get(&url).await;
        if let Some(id) = socket_id.filter(|id| login.as_ref().is_none_or(|(known, _)| known != id)) {
            let logout = logout.clone();
            let subscription =
                socket.pubsub().subscribe_with(&ctx, id.as_str(), move |_| logout.notify_one());
            login = Some((id, subscription));
        }
        let delay = match outcome {
            Outcome::Result(value) => {
                let hash = Some(hasher.hash_one(value.get()));
                if std::mem::replace(&mut sent, hash) != hash {
                    let _turn = client.sending.lock().await;
                    socket.flushed().await;
                    socket.push("result", Pushed { value: &value })?;
                }
                retry_delay = RETRY_DELAY_MIN;
                CHECK_INTERVAL
            }
            Outcome::Failed(problem) => {
                socket.push("stale", problem)?;
                sent = None;
                retry_delay = RETRY_DELAY_MAX.min(retry_delay * 2);
                retry_delay
            }
            Outcome::Refused(problem) => {
                socket.push("ended", problem)?;
                socket.close();
                return Err(Exit::Shutdown);
            }
        };
        let changes = followed.insert(stream::select_all(changes).chain(stream::pending()));
        sleep(PAUSE).await;
        tokio::select! {
            _ = changes.next() => {}
            () = logout.notified() => {}
            () = sleep(delay) => {}
        }
        // Nothing queues for a slow client: it gets the result of the time at which it is ready.
        socket.flushed().await;
    }
}
