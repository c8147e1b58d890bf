//! The settings: the files of `config/`, overridden by environment variables.

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf};

use serde::Deserialize;
use throng::config::{Secret, Sources, include_folder};
use throng::{cluster::ClusterOptions, store::replicated::RaftOptions};

#[derive(Deserialize)]
pub struct Settings {
    pub node: String,
    pub log: String,
    /// The email addresses of cooks and couriers.
    pub staff: Vec<String>,
    pub books: PathBuf,
    pub folder: PathBuf,
    pub cluster: ClusterOptions,
    pub store: StoreSettings,
    pub shards: BTreeMap<String, StoreSettings>,
    pub web: WebSettings,
}

#[derive(Deserialize)]
pub struct StoreSettings {
    pub voters: Vec<String>,
    #[serde(default)]
    pub options: RaftOptions,
}

#[derive(Deserialize)]
pub struct WebSettings {
    pub address: SocketAddr,
    pub url: String,
    pub trusted_proxies: Vec<String>,
    pub secret_key: Secret,
    pub dashboard: Option<SocketAddr>,
    pub drain: throng::web::Drain,
}

pub fn sources() -> Sources {
    Sources::of("delivery")
        .embedded(include_folder!("../config"))
        .secret_in_prod("web.secret_key")
        .secret_in_prod("cluster.secrets")
        .required_in_prod("cluster.seeds")
}
