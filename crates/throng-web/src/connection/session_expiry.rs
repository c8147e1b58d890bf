//! Session expiry: closes a connection when its token expires (§18.9).
//!
//! The client can prevent this by sending a new token in time.
//!
//! ```text
//!   connect ──────────────────────────► notice ──────────► expiry: closed with 4001, the client reconnects with a new token
//!            "access_token" {token} ─────────┴─► a new expiry, or an error and the old one
//! ```

use std::{
    panic::AssertUnwindSafe,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, SystemTime},
};

use futures_util::FutureExt;
use serde::Deserialize;
use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

use super::ConnectionHandle;
use crate::{
    close::CloseReason,
    protocol::{CONNECTION_TOPIC, Message, Payload, Ref, event},
};

/// When a client's session expires.
#[derive(Debug)]
pub(crate) struct SessionExpiry {
    /// `None` if the session does not expire.
    expires_at: watch::Sender<Option<Instant>>,
    /// Whether a new token is being verified. A client may renew one at a time.
    is_renewing: AtomicBool,
}

/// The payload of an `access_token` message.
#[derive(Deserialize)]
struct Renewal {
    token: String,
}

impl SessionExpiry {
    pub(super) fn new(expires_at: Option<SystemTime>) -> SessionExpiry {
        SessionExpiry {
            expires_at: watch::Sender::new(instant(expires_at)),
            is_renewing: AtomicBool::new(false),
        }
    }

    /// Notifies the client before the session expires, and closes the connection when it does.
    pub(super) async fn watch(&self, connection: &ConnectionHandle, notice: Duration) {
        let mut changes = self.expires_at.subscribe();
        loop {
            let expires_at = *changes.borrow_and_update();
            let Some(expires_at) = expires_at else {
                // This cannot fail, because `self` has the sender.
                drop(changes.changed().await);
                continue;
            };
            let expired = async {
                sleep_until(expires_at.checked_sub(notice).unwrap_or(expires_at)).await;
                if !notice.is_zero() {
                    notify_client(connection, expires_at.saturating_duration_since(Instant::now()));
                }
                sleep_until(expires_at).await;
            };
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = expired => {
                    connection.outbox.close(CloseReason::TokenExpired);
                    return;
                }
            }
        }
    }

    /// Verifies a new token. This runs in a process of its own, so that the connection can read the client's
    /// messages meanwhile.
    pub(super) fn renew(self: &Arc<Self>, connection: &Arc<ConnectionHandle>, message: Message) {
        let answer = |connection: &ConnectionHandle, reference: &Ref, status: &str, response: &Payload| {
            let topic = CONNECTION_TOPIC;
            let serializer = connection.serializer;
            connection.outbox.send(serializer.text_reply(&Ref::NULL, reference, topic, status, response));
        };
        let Ok(Renewal { token }) = message.payload.parse() else {
            return answer(connection, &message.reference, "error", &Payload::reason("token missing"));
        };
        if self.is_renewing.swap(true, Ordering::AcqRel) {
            return answer(
                connection,
                &message.reference,
                "error",
                &Payload::reason("another token is in hand"),
            );
        }
        let (expiry, connection, node) = (self.clone(), connection.clone(), connection.node());
        let timeout = connection.limits().upgrade_timeout;
        let reference = message.reference;
        node.spawn(async move |_| {
            let session = connection.session.clone();
            let refreshed = AssertUnwindSafe(async { session.refresh(token).await }).catch_unwind();
            let refreshed = tokio::time::timeout(timeout, refreshed).await;
            expiry.is_renewing.store(false, Ordering::Release);
            match refreshed {
                Ok(Ok(Ok(expires_at))) => {
                    expiry.expires_at.send_replace(instant(expires_at));
                    answer(&connection, &reference, "ok", &renewed(expires_at));
                }
                Ok(Ok(Err(refusal))) => {
                    let reason = refusal.reason().unwrap_or("token refused");
                    answer(&connection, &reference, "error", &Payload::reason(reason));
                }
                Ok(Err(_panic)) => {
                    answer(&connection, &reference, "error", &Payload::reason("refresh failed"))
                }
                Err(_elapsed) => {
                    answer(&connection, &reference, "error", &Payload::reason("refresh took too long"))
                }
            }
        });
    }
}

/// Tells a client that its session will expire.
fn notify_client(connection: &ConnectionHandle, left: Duration) {
    let notice =
        connection.serializer.push(&Ref::NULL, CONNECTION_TOPIC, event::TOKEN_EXPIRING, &expires_in(left));
    // Encoding cannot fail, because the payload is JSON.
    if let Ok(frame) = notice {
        connection.outbox.send(frame);
    }
}

fn renewed(expires_at: Option<SystemTime>) -> Payload {
    match expires_at {
        Some(time) => expires_in(time.duration_since(SystemTime::now()).unwrap_or_default()),
        None => Payload::empty(),
    }
}

fn expires_in(left: Duration) -> Payload {
    let millis = u64::try_from(left.as_millis()).unwrap_or(u64::MAX);
    Payload::from_fields(serde_json::Map::from_iter([("expires_in_ms".to_owned(), millis.into())]))
}

/// Converts to the monotonic clock, so that a change of the system's time does not change the length of a
/// session.
fn instant(time: Option<SystemTime>) -> Option<Instant> {
    let left = time?.duration_since(SystemTime::now()).unwrap_or_default();
    Instant::now().checked_add(left)
}
