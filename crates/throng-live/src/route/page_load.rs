//! Answers the GET of a view with its whole page (LV3).

use axum::{
    http::{StatusCode, request::Parts},
    response::{IntoResponse, Response},
};
use futures_util::future::BoxFuture;
use throng_web::{Cookies, HttpError};

use super::{
    Layout, SocketId, error_page,
    layout::set_cookie,
    page_token::{self, PageToken},
};
use crate::{
    client,
    language::translate,
    server::{self, FirstRender},
    token,
    view::{AnyArgs, Declined, PageState},
};

/// Boxed, so that applications do not compile it for each view.
pub(super) fn serve(request: Parts, args: AnyArgs) -> BoxFuture<'static, Response> {
    Box::pin(async move {
        let layout = match Layout::of(&request) {
            Ok(layout) => layout,
            Err(status) => return status.into_response(),
        };
        let id = token::random_id();
        let page = PageState::new(&layout.shared, &id, layout.target.clone(), layout.flashes());
        match server::load(page, args, request.extensions.get().cloned()).await {
            Some(Ok(render)) => document(layout, &request, id, render),
            Some(Err(Declined::Response(response))) => show_error(&layout, *response),
            Some(Err(Declined::Navigation(navigation, flashes))) => {
                layout.redirect_with(&navigation.to, &flashes)
            }
            // The runtime has logged the crash.
            None => {
                let content = crate::html! {
                    <h1>{translate("Something went wrong")}</h1>
                    <p>{translate("Please try again.")}</p>
                };
                (StatusCode::INTERNAL_SERVER_ERROR, layout.page(&translate("Error"), content)).into_response()
            }
        }
    })
}

/// Puts the message of an `HttpError` into the layout. Other responses stay as they are.
fn show_error(layout: &Layout, mut response: Response) -> Response {
    let Some(error) = response.extensions_mut().remove::<HttpError>() else { return response };
    error_page::show(layout, response, &error.to_string())
}

fn document(mut layout: Layout, request: &Parts, page: String, render: FirstRender) -> Response {
    let known_browser = page_token::browser_id(Cookies::new(&request.headers));
    let browser = known_browser.map_or_else(token::random_id, str::to_owned);
    let socket_id = request.extensions.get::<SocketId>().map(|id| id.as_str().to_owned());
    let token = PageToken { page, browser, socket_id };
    let session = token.seal(&layout.shared);
    // For a join that has to mount again.
    let flash = layout.flashes().to_token(&layout.shared.tokens).unwrap_or_default();
    let FirstRender { title, description, content } = render;
    layout.description = description;
    let head = crate::html! {
        <title data-default="">{title}</title>
        <script defer src="/live/client.js"></script>
    };
    let body = crate::html! {
        <div id={&token.page} data-phx-main data-phx-session={session} data-phx-static={flash}
            data-texts={client::translated_texts()}>{content}</div>
    };
    let mut response = layout.document(head, body);
    if known_browser.is_none() {
        let is_secure = request.headers.get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
        let attributes = if is_secure { "HttpOnly; Secure" } else { "HttpOnly" };
        set_cookie(&mut response, page_token::COOKIE, &token.browser, attributes);
        set_cookie(&mut response, &token.own_cookie(), &token.browser, attributes);
    }
    response
}
