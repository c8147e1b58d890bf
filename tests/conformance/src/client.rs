//! The state of a client's connection.

use std::{net::IpAddr, sync::Arc};

use serde::Serialize;
use serde_json::{Map, Value};
use throng::{
    prelude::*,
    web::{ConnectInfo, Tokens},
};

/// The assigns of a client's channels.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    pub(crate) connect_data: Arc<ConnectData>,
    pub(crate) services: Arc<Services>,
}

/// Data from the request that opened the connection.
#[derive(Debug, Serialize)]
pub(crate) struct ConnectData {
    /// Usually a string; null for anonymous clients.
    pub(crate) user_id: Value,
    pub(crate) params: Map<String, Value>,
    pub(crate) auth_token: Option<String>,
    pub(crate) user_agent: Option<String>,
    pub(crate) x_headers: Map<String, Value>,
    pub(crate) uri_path: String,
    pub(crate) peer: Option<IpAddr>,
}

/// The parts of the application that channels use.
#[derive(Debug)]
pub(crate) struct Services {
    pub(crate) tokens: Tokens,
    pub(crate) presence: Presence,
}

impl Client {
    /// The socket id of the client's connections, if the client has a name.
    pub(crate) fn socket_id(&self) -> Option<String> {
        self.connect_data.user_id.as_str().map(socket_id)
    }

    pub(crate) fn user_id(&self) -> &Value {
        &self.connect_data.user_id
    }
}

/// The socket id of a user's connections, which is also the topic that can disconnect them.
pub(crate) fn socket_id(user_id: &str) -> String {
    format!("users_socket:{user_id}")
}

impl ConnectData {
    pub(crate) fn new(user_id: Value, info: ConnectInfo) -> ConnectData {
        ConnectData {
            user_id,
            x_headers: x_headers(&info),
            params: info.params.into_map(),
            auth_token: info.auth_token,
            user_agent: info.user_agent,
            uri_path: info.uri.path().to_owned(),
            peer: info.peer.map(|peer| peer.ip()),
        }
    }
}

fn x_headers(info: &ConnectInfo) -> Map<String, Value> {
    info.x_headers()
        .filter_map(|(name, value)| Some((name.to_owned(), value.to_str().ok()?.into())))
        .collect()
}
