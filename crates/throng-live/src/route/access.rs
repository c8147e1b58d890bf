//! Checks the access of a connected page, by a GET through the application's router (LV13).
//!
//! So the same layers and extractors decide as for a page load. The route of a view recognises the request by
//! an extension, and hands over the view's arguments instead of mounting it.

use std::{sync::Arc, time::Duration};

use axum::{
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use parking_lot::Mutex;
use throng_web::{__private::OverloadMark, TokenError};

use super::{Browser, SocketId};
use crate::view::AnyArgs;

/// The client gives up a join after this time.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Why a page may not join or navigate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Denial {
    #[error("the join is malformed")]
    InvalidJoin,
    #[error("the page token is invalid: all nodes need the same secret, and clocks within a minute")]
    InvalidToken,
    #[error("the page token has expired")]
    ExpiredToken,
    #[error("the browser sent no cookie `throng_live`: it blocks cookies, or a proxy removes them")]
    NoCookie,
    #[error("the page was served to another browser")]
    OtherBrowser,
    #[error("the join belongs to another page than its socket")]
    OtherPage,
    #[error("the request has another `SocketId` than the page load")]
    OtherUser,
    #[error("the page's URL has a plain route in `Live::endpoint`, and no view")]
    NoView,
    #[error("the routes of `Live::endpoint` answered the page's URL with {0}, and not with its view")]
    Response(StatusCode),
    #[error("the server is overloaded")]
    Overloaded,
}

impl Denial {
    /// The denial for a response that a route or a mount gave instead of a view.
    pub(crate) fn of(response: &Response) -> Denial {
        match response.extensions().get() {
            Some(OverloadMark) => Denial::Overloaded,
            None => Denial::Response(response.status()),
        }
    }

    /// The reason for the client, which loads the page at once for `stale` and `unauthorized`. After others,
    /// a view that was joined before tries again for two minutes (`boot/rejoins.js`). A new one loads the
    /// page after 5 to 10 s, which avoids a fast loop. After `overloaded` each view only tries again.
    pub(crate) fn reason(self, is_new_page: bool) -> &'static str {
        match self {
            Denial::Overloaded => "overloaded",
            _ if self.is_temporary() => "unavailable",
            Denial::ExpiredToken | Denial::OtherBrowser => "stale",
            _ if is_new_page => "refused",
            _ => "unauthorized",
        }
    }

    pub(crate) fn is_temporary(self) -> bool {
        match self {
            Denial::Overloaded
            | Denial::Response(StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS) => true,
            Denial::Response(status) => status.is_server_error(),
            _ => false,
        }
    }
}

impl From<TokenError> for Denial {
    fn from(error: TokenError) -> Denial {
        if error == TokenError::Expired { Denial::ExpiredToken } else { Denial::InvalidToken }
    }
}

/// The extension that marks a request as an access check, and receives its result.
#[derive(Clone, Default)]
pub(super) struct AccessCheck(Arc<Mutex<Option<Passed>>>);

struct Passed {
    args: AnyArgs,
    socket_id: Option<SocketId>,
}

impl AccessCheck {
    pub(super) fn pass(self, args: AnyArgs, socket_id: Option<SocketId>) -> Response {
        *self.0.lock() = Some(Passed { args, socket_id });
        (StatusCode::NO_CONTENT, [(header::CACHE_CONTROL, "no-store")]).into_response()
    }
}

impl Browser {
    /// The view of a path and query with its arguments, if this browser may see it.
    pub(crate) async fn check_access(&self, target: &str) -> Result<AnyArgs, Denial> {
        let check = AccessCheck::default();
        let mut request = self.request(target)?;
        if !self.routes.may_be_view(request.uri().clone()).await {
            return Err(Denial::NoView);
        }
        request.extensions_mut().insert(check.clone());
        let answer = tokio::time::timeout(TIMEOUT, self.routes.call(request)).await;
        let response = answer.map_err(|_| Denial::Response(StatusCode::GATEWAY_TIMEOUT))?;
        // A layer may also refuse after the route has run.
        let passed = if response.status().is_success() { check.0.lock().take() } else { None };
        let Passed { args, socket_id } = passed.ok_or_else(|| Denial::of(&response))?;
        if socket_id.as_ref().map(SocketId::as_str) != self.socket_id() {
            return Err(Denial::OtherUser);
        }
        Ok(args)
    }
}
