//! The routes of accounts. No response says whether an address has an account.

mod links;
#[cfg(feature = "api")]
pub(crate) mod session;
mod sessions;
mod settings;
mod visit;

use throng_web::axum::{
    Router,
    extract::DefaultBodyLimit,
    http::header,
    middleware,
    response::{IntoResponse, Response},
    routing::{get, post},
};

use crate::{Auth, AuthOptions};

const FORM_BYTES_MAX: usize = 16 * 1024;

pub(crate) fn router(options: &AuthOptions) -> Router<Auth> {
    let mut router = Router::new();
    if options.public_sign_up {
        router = router.route("/sign-up", get(links::show_sign_up).post(links::sign_up));
    }
    router
        .route("/forgot-password", get(links::show_forgot_password).post(links::forgot_password))
        .route("/password", get(links::show_password).post(links::set_password))
        .route("/log-in", get(sessions::show_log_in).post(sessions::log_in))
        .route("/log-out", post(sessions::log_out))
        .route("/socket-token", get(sessions::socket_token))
        .route("/account", get(settings::show_account))
        .route("/account/log-out-everywhere", post(sessions::log_out_everywhere))
        .route("/account/email", get(settings::show_email).post(settings::change_email))
        .route("/account/email/confirm", get(settings::show_confirmation).post(settings::confirm_email))
        .route("/account/password", get(settings::show_password).post(settings::change_password))
        .route("/account/tokens", get(settings::show_tokens).post(settings::create_token))
        .route("/account/tokens/revoke", post(settings::revoke_token))
        .route_layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
        .route_layer(middleware::map_response(keep_private))
}

/// Keeps the pages out of caches, and the token of a link out of `Referer`.
async fn keep_private(response: Response) -> impl IntoResponse {
    ([(header::CACHE_CONTROL, "no-store"), (header::REFERRER_POLICY, "strict-origin")], response)
}
