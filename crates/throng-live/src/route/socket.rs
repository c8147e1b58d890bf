//! The socket of live views.

use std::sync::Arc;

use axum::Router;
use serde_json::Value;
use throng_web::{LongPoll, Mount, SocketRouter};

use super::{Browser, routes::Routes, upload_channel::UploadChannel};
use crate::{server, view::Shared};

/// The largest form, and the rest of its message.
const FRAME_BYTES_MAX: usize = (1 << 20) + (64 << 10);

pub(crate) fn mount() -> Mount {
    Mount::at("/live")
        .limits(|limits| limits.frame_bytes_max = limits.frame_bytes_max.max(FRAME_BYTES_MAX))
        // The client posts up to 100 messages at once, which are decoded one by one.
        .longpoll(LongPoll::default().with(|longpoll| longpoll.body_bytes_max = 101 * FRAME_BYTES_MAX))
        // `Browser::connect` verifies the token.
        .session(|cookies| Some(cookies.headers().clone()), |_, _| true)
        .redact_joins(redact_join)
}

/// Hides the tokens of a join, and the queries and fragments of its URLs.
fn redact_join(join: &mut Value) {
    for field in ["session", "static", "flash"] {
        if let Some(token) = join.get_mut(field) {
            *token = "[FILTERED]".into();
        }
    }
    for field in ["/url", "/redirect", "/params/_live_referer"] {
        if let Some(Value::String(url)) = join.pointer_mut(field)
            && let Some(end) = url.find(['?', '#'])
        {
            url.truncate(end);
        }
    }
}

/// A page with an invalid token may connect: only a refused join makes its client load it again.
pub(crate) fn sockets(shared: &Arc<Shared>, routes: &Router) -> SocketRouter<Arc<Browser>> {
    SocketRouter::with_state((shared.clone(), Routes::new(routes.clone())), async |(shared, routes), info| {
        Ok(Arc::new(Browser::connect(shared, routes, &info)))
    })
    .id(|browser| browser.socket_id().map(str::to_owned))
    .adopting("lv:*", server::find_or_start)
    .channel::<UploadChannel>("lvu:*")
}
