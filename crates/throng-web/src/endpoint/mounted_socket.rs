//! A mounted socket type: what its routes and connections share.

use std::{panic::AssertUnwindSafe, sync::Arc};

use axum::{
    http::Extensions,
    response::{IntoResponse, Response},
};

use super::{
    Limits, Mount, Refusal, Shared, mount::ErrorHandler, router::SocketType, session_cookie::SessionReader,
};
use crate::{http::TrustedOrigins, origin::CheckOrigin, telemetry::Redact};

/// A mounted socket type.
pub(crate) struct MountedSocket {
    /// The mount's path, with its `{name}` segments.
    pub(super) path: String,
    pub(crate) sockets: Arc<dyn SocketType>,
    /// The endpoint's limits, with the changes of the mount.
    pub(crate) limits: Limits,
    pub(crate) shared: Arc<Shared>,
    pub(super) check_origin: CheckOrigin,
    /// They pass besides `check_origin`, unless that is the socket's own.
    pub(super) trusted_origins: Option<Arc<TrustedOrigins>>,
    pub(super) auth_token: bool,
    /// Subprotocols that may be selected, in order of preference.
    pub(super) subprotocols: Vec<String>,
    pub(super) constants: Extensions,
    pub(super) session: Option<SessionReader>,
    pub(crate) redact_join: Redact,
    error_handler: Option<ErrorHandler>,
}

/// The subprotocol that phoenix.js offers beside its token.
const PHOENIX: &str = "phoenix";

impl MountedSocket {
    /// Options of the mount take precedence over those of the socket type, and these over the endpoint's.
    pub(super) fn new(
        mount: Mount,
        sockets: Arc<dyn SocketType>,
        check_origin: CheckOrigin,
        trusted_origins: Option<Arc<TrustedOrigins>>,
        error_handler: Option<ErrorHandler>,
        shared: &Arc<Shared>,
    ) -> Arc<MountedSocket> {
        let mut limits = shared.limits.clone();
        for change in mount.limits {
            change(&mut limits);
        }
        let auth_token = mount.auth_token || sockets.options().auth_token;
        let phoenix = auth_token.then(|| PHOENIX.to_owned());
        Arc::new(MountedSocket {
            path: mount.path,
            sockets,
            limits,
            shared: shared.clone(),
            check_origin,
            trusted_origins,
            auth_token,
            subprotocols: phoenix.into_iter().chain(mount.subprotocols).collect(),
            constants: mount.constants,
            session: mount.session,
            redact_join: mount.redact_join,
            error_handler: mount.error_handler.or(error_handler),
        })
    }

    /// The response to a refused client: the error handler's if there is a reason.
    pub(crate) fn answer(&self, refusal: Refusal) -> Response {
        let Some(handler) = self.error_handler.as_ref().filter(|_| refusal.reason().is_some()) else {
            return refusal.into_response();
        };
        // If the error handler panics, the client is refused with the default response.
        let answer = std::panic::catch_unwind(AssertUnwindSafe(|| handler(&refusal)));
        answer.unwrap_or_else(|_| refusal.into_response())
    }
}
