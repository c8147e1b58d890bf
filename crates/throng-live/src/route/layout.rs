//! The document around a page, for views and for plain routes.

use std::{fmt, sync::Arc};

use axum::{
    extract::{FromRequestParts, OriginalUri},
    http::{HeaderValue, StatusCode, header, request::Parts},
    response::{IntoResponse, Redirect, Response},
};
use throng_runtime::__private::warn_limited;
use throng_web::Cookies;

use crate::{
    Flash, Html, client,
    flash::{self, Flashes},
    language::language,
    url,
    view::Shared,
};

/// The parts of a document that the [layout](crate::LiveBuilder::layout) places.
#[non_exhaustive]
pub struct Page {
    /// For `<head>`: the title, the description, and on a live page the client's script.
    pub head: Html,
    /// For `<body>`: the flash messages and the content.
    pub body: Html,
    /// The request, with the extensions that layers and earlier extractors have added, such as its user. The
    /// page for an error of a plain route lacks those.
    pub request: Parts,
}

pub(crate) fn default_layout(page: Page) -> Html {
    crate::html! {
        <!DOCTYPE html>
        <html lang={language()}>
            <head>
                <meta charset="utf-8" />
                <meta name="viewport" content="width=device-width, initial-scale=1" />
                <meta name="color-scheme" content="light dark" />
                {page.head}
            </head>
            <body>{page.body}</body>
        </html>
    }
}

/// An extractor that gives plain routes the layout and the flash messages of the views.
///
/// ```
/// # use axum::response::Response;
/// # use throng_live::{Flash, Layout, html};
/// async fn about(layout: Layout) -> Response {
///     layout.page("About", html! { <h1>"About us"</h1> })
/// }
///
/// async fn subscribe(layout: Layout) -> Response {
///     layout.redirect("/about", Flash::info("Thank you."))
/// }
/// ```
pub struct Layout {
    pub(super) shared: Arc<Shared>,
    /// The path and query of the request.
    pub(super) target: String,
    flash_token: Option<String>,
    request: Parts,
    pub(super) description: Option<String>,
}

impl Layout {
    pub(super) fn of(request: &Parts) -> Result<Layout, StatusCode> {
        // A nested router removes its prefix from `request.uri`.
        let uri = request.extensions.get::<OriginalUri>().map_or(&request.uri, |uri| &uri.0);
        let Some(shared) = request.extensions.get::<Arc<Shared>>() else {
            let advice = format!("pass the router of {} to `Live::endpoint`", uri.path());
            warn_limited("live views", "a route has no layout", &advice);
            return Err(StatusCode::INTERNAL_SERVER_ERROR);
        };
        let target = uri.path_and_query().and_then(|target| url::target(target.as_str()));
        Ok(Layout {
            shared: shared.clone(),
            request: Parts::clone(request),
            description: None,
            target: target.ok_or(StatusCode::BAD_REQUEST)?,
            flash_token: Cookies::new(&request.headers).get(flash::COOKIE).map(str::to_owned),
        })
    }

    /// Sets the description of the [`page`](Layout::page), for search engines and previews.
    #[must_use]
    pub fn description(self, description: impl Into<String>) -> Layout {
        Layout { description: Some(description.into()), ..self }
    }

    /// A page without a process. It shows the flash messages of the redirect that led to it.
    pub fn page(&self, title: &str, content: Html) -> Response {
        let head = crate::html! { <title>{title}</title> };
        self.document(head, self.flashes().render_above(content, false))
    }

    /// Redirects to a path of this site, whose page shows the message. Another destination becomes `/`.
    pub fn redirect(&self, to: &str, flash: Flash) -> Response {
        let mut flashes = Flashes::default();
        flashes.insert(flash);
        self.redirect_with(&url::local(to, &self.target), &flashes)
    }

    pub(super) fn flashes(&self) -> Flashes {
        Flashes::from_token(&self.shared.tokens, self.flash_token.as_deref())
    }

    pub(super) fn document(&self, head: Html, body: Html) -> Response {
        let head = crate::html! {
            {head}
            <meta if={let Some(text) = &self.description} name="description" content={text} />
        };
        let mut request = self.request.clone();
        if let Some(OriginalUri(uri)) = self.request.extensions.get() {
            request.uri = uri.clone();
        }
        let mut document = (self.shared.layout)(Page { head, body, request }).to_string();
        client::add_confirm_script(&mut document);
        let headers = [
            (header::CACHE_CONTROL, "no-store"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::CONTENT_SECURITY_POLICY, "base-uri 'self'; frame-ancestors 'self'"),
        ];
        let mut response = (headers, axum::response::Html(document)).into_response();
        if self.flash_token.is_some() {
            set_cookie(&mut response, flash::COOKIE, "", "Max-Age=0");
        }
        response
    }

    pub(super) fn redirect_with(&self, to: &str, flashes: &Flashes) -> Response {
        let mut response = Redirect::to(to).into_response();
        if let Some(token) = flashes.to_token(&self.shared.tokens) {
            // Not `HttpOnly`, because the client has to be able to replace it.
            let attributes = format!("Max-Age={}", flash::MAX_AGE.as_secs());
            set_cookie(&mut response, flash::COOKIE, &token, &attributes);
        }
        response
    }
}

pub(super) fn set_cookie(response: &mut Response, name: &str, value: &str, attributes: &str) {
    let cookie = format!("{name}={value}; Path=/; SameSite=Lax; {attributes}");
    let cookie = HeaderValue::try_from(cookie).expect("ids and tokens are ASCII");
    response.headers_mut().append(header::SET_COOKIE, cookie);
}

impl<S: Sync> FromRequestParts<S> for Layout {
    type Rejection = StatusCode;

    async fn from_request_parts(request: &mut Parts, _: &S) -> Result<Layout, StatusCode> {
        Layout::of(request)
    }
}

/// Leaves out the request, which has cookies.
impl fmt::Debug for Page {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Page").field("head", &self.head).field("body", &self.body).finish_non_exhaustive()
    }
}

impl fmt::Debug for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Layout").finish_non_exhaustive()
    }
}
