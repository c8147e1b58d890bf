//! `Browser`: what a connection knows of its page.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    body::Body,
    extract::{self, Request},
    http::{HeaderMap, HeaderName, header},
};
use throng_web::{ConnectInfo, Cookies};

use super::{
    Denial,
    page_token::{self, PageToken},
    routes::Routes,
};
use crate::{upload::Transfers, view::Shared, visitor::Visitor};

/// The assigns of the socket of live views.
pub(crate) struct Browser {
    pub(crate) shared: Arc<Shared>,
    pub(crate) transfers: Transfers,
    pub(super) routes: Routes,
    token: Result<PageToken, Denial>,
    /// Copies, because the values of a `HeaderMap` would keep the request's whole buffer.
    headers: Box<[(HeaderName, Box<[u8]>)]>,
    peer: Option<SocketAddr>,
}

impl Browser {
    pub(super) fn connect(shared: Arc<Shared>, routes: Routes, info: &ConnectInfo) -> Browser {
        Browser {
            token: verify(&shared, info),
            headers: page_headers(info).into(),
            peer: info.peer,
            transfers: Transfers::default(),
            shared,
            routes,
        }
    }

    pub(crate) fn socket_id(&self) -> Option<&str> {
        self.token.as_ref().ok()?.socket_id.as_deref()
    }

    pub(crate) fn visitor(&self) -> Visitor {
        let browser = self.token.as_ref().map_or("", |token| &token.browser);
        Visitor::new(self.socket_id().unwrap_or(browser), self.peer.map(|peer| peer.ip()))
    }

    /// The id of the page, if a join has its topic and its token, and that has not expired.
    pub(crate) fn page(&self, topic: &str, session: &str) -> Result<&str, Denial> {
        let token = self.token.as_ref().map_err(|denial| *denial)?;
        let sent = PageToken::open(&self.shared, session)?;
        if sent != *token || topic.strip_prefix("lv:") != Some(&token.page) {
            return Err(Denial::OtherPage);
        }
        Ok(&token.page)
    }

    /// The GET that this browser would have sent for a path and query, when it connected.
    pub(super) fn request(&self, target: &str) -> Result<Request, Denial> {
        let mut request = Request::get(target).header(header::ACCEPT, "text/html");
        for (name, value) in &self.headers {
            request = request.header(name, &**value);
        }
        if let Some(peer) = self.peer {
            request = request.extension(extract::ConnectInfo(peer));
        }
        request.body(Body::empty()).map_err(|_| Denial::InvalidJoin)
    }
}

/// Browsers send cookies for any site's sockets. Only a page of this site has the matching token.
fn verify(shared: &Shared, info: &ConnectInfo) -> Result<PageToken, Denial> {
    let token = PageToken::open(shared, info.params.text("_csrf_token").unwrap_or_default())?;
    let cookies = info.session::<HeaderMap>().map(Cookies::new);
    let browser = cookies.and_then(page_token::browser_id).ok_or(Denial::NoCookie)?;
    let earlier = cookies.and_then(|cookies| cookies.get(&token.own_cookie()));
    if token.is_for(browser) || earlier.is_some_and(|id| token.is_for(id)) {
        Ok(token)
    } else {
        Err(Denial::OtherBrowser)
    }
}

/// The headers of a handshake, without those of its transport.
fn page_headers(info: &ConnectInfo) -> Vec<(HeaderName, Box<[u8]>)> {
    const TRANSPORT: [&str; 7] =
        ["accept", "accept-encoding", "cache-control", "connection", "content-length", "pragma", "upgrade"];
    let Some(headers) = info.session::<HeaderMap>() else { return Vec::new() };
    let mut kept = Vec::new();
    for (name, value) in headers {
        if !TRANSPORT.contains(&name.as_str()) && !name.as_str().starts_with("sec-websocket-") {
            kept.push((name.clone(), value.as_bytes().into()));
        }
    }
    // HTTP/2 has the host in the URL alone.
    if !headers.contains_key(header::HOST)
        && let Some(host) = info.uri.authority()
    {
        kept.push((header::HOST, host.as_str().as_bytes().into()));
    }
    kept
}
