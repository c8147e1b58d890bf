//! The settings: `defaults/`, overridden by the application's files and by environment variables.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    path::PathBuf,
};

use serde::{
    Deserialize, Deserializer,
    de::{self, DeserializeOwned},
};
use sha2::{Digest, Sha256};
use throng_cluster::{ClusterOptions, check_node_name};
use throng_config::{Mistake, Secret, Sources, include_folder};
use throng_dashboard::Dashboard;
use throng_durable::shards::check_shard_name;
use throng_pubsub::PubSub;
use throng_raft::RaftOptions;
use throng_runtime::{__private::warn_of_earlier_default, Node};
use throng_web::{Drain, Endpoint, Limits};
use tracing_subscriber::filter::{EnvFilter, LevelFilter};

use crate::{
    backups::BackupSettings,
    part::{AppError, Config, NO_STORE, Values},
    store::{StoreSettings, check_named_voters, has_store},
};

/// What a node consists of. It decides which settings are needed.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    /// Without a store, it has no cluster either.
    pub(crate) has_store: bool,
    pub(crate) has_listener: bool,
    pub(crate) has_store_in_database: bool,
}

pub(crate) struct Settings {
    pub(crate) name: &'static str,
    pub(crate) is_production: bool,
    /// Whether this is a test or a check, which needs no server.
    #[cfg_attr(not(feature = "sql"), expect(dead_code, reason = "only a database is a server"))]
    pub(crate) is_in_memory: bool,
    pub(crate) node: String,
    pub(crate) log: String,
    pub(crate) cluster: ClusterOptions,
    /// The folder of this node.
    pub(crate) folder: PathBuf,
    /// The folder for its large temporary files.
    pub(crate) scratch: PathBuf,
    pub(crate) store: StoreSettings,
    pub(crate) shards: BTreeMap<String, StoreSettings>,
    pub(crate) backup: Option<BackupSettings>,
    #[cfg(feature = "files")]
    pub(crate) files: throng_files::FileOptions,
    pub(crate) database: DatabaseSettings,
    pub(crate) jobs: JobSettings,
    pub(crate) mail_url: Option<Secret>,
    pub(crate) web: WebSettings,
    /// The variables that were meant as settings, and set nothing.
    pub(crate) misspelt: Vec<Mistake>,
}

/// The settings as they are written.
#[derive(Deserialize)]
struct Written<T> {
    production: bool,
    node: String,
    log: String,
    cluster: ClusterOptions,
    store: StoreSettings,
    #[serde(default)]
    shards: BTreeMap<String, StoreSettings>,
    backup: Option<BackupSettings>,
    #[cfg(feature = "files")]
    #[serde(default)]
    files: throng_files::FileOptions,
    #[serde(default)]
    database: DatabaseSettings,
    jobs: JobSettings,
    mail_url: Option<Secret>,
    web: WebSettings,
    app: T,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct DatabaseSettings {
    pub(crate) url: Option<Secret>,
    #[cfg(feature = "sql")]
    pub(crate) options: throng_sql::DatabaseOptions,
}

#[derive(Deserialize)]
pub(crate) struct JobSettings {
    /// Whether this node runs jobs. It can enqueue them in any case.
    pub(crate) worker: bool,
}

#[derive(Deserialize)]
pub(crate) struct NoAppSettings {}

#[derive(Deserialize)]
pub(crate) struct WebSettings {
    #[serde(deserialize_with = "host")]
    host: IpAddr,
    port: u16,
    pub(crate) url: Option<String>,
    pub(crate) trusted_proxies: Vec<String>,
    #[serde(default)]
    pub(crate) origins: Vec<String>,
    pub(crate) secret_key: Option<Secret>,
    pub(crate) metrics_address: Option<SocketAddr>,
    pub(crate) dashboard: DashboardSettings,
    #[serde(default)]
    pub(crate) limits: Limits,
    #[serde(default)]
    pub(crate) drain: Drain,
}

#[derive(Deserialize)]
pub(crate) struct DashboardSettings {
    pub(crate) address: SocketAddr,
    pub(crate) password: Option<Secret>,
}

fn host<'de, D: Deserializer<'de>>(setting: D) -> Result<IpAddr, D::Error> {
    match String::deserialize(setting)?.trim() {
        "localhost" => Ok([127, 0, 0, 1].into()),
        text => {
            text.parse().map_err(|_| de::Error::custom("expected an IP address, such as 0.0.0.0 for all"))
        }
    }
}

impl Settings {
    /// With the new defaults, these variables have ended the start.
    pub(crate) fn warn_of_misspelt(&self, node: &Node) {
        for mistake in &self.misspelt {
            let text = mistake.to_string();
            let (variable, advice) = text.split_once(": ").unwrap_or(("", &text));
            warn_of_earlier_default(node, &format!("the ignored variable {variable}"), &advice);
        }
    }
}

impl WebSettings {
    pub(crate) fn address(&self) -> SocketAddr {
        (self.host, self.port).into()
    }

    pub(crate) fn public_url(&self) -> String {
        match &self.url {
            Some(url) => url.trim().trim_end_matches('/').to_owned(),
            None => format!("http://{}", self.address()),
        }
    }
}

/// The defaults and the checks. The application's own files follow them.
pub(crate) fn sources(name: &str, shape: Shape) -> Sources {
    let by_name =
        format!("node = {:?}\ncluster.name = {:?}\n[store]\n[app]\n", first_node(name), label(name));
    let endpoint = || Endpoint::builder(&Node::new("check"), &PubSub::new());
    let mut sources =
        Sources::of(name).text("the application's name", by_name).embedded(include_folder!("defaults"));
    if shape.has_listener {
        sources =
            sources.variable("PORT", "web.port").secret_in_prod("web.secret_key").required_in_prod("web.url");
    }
    if cfg!(feature = "sql") {
        sources = sources.variable("DATABASE_URL", "database.url");
    }
    sources
        .check("node", |name: String| check_node_name(&name))
        .check("log", |filter: String| check_log_filter(&filter))
        .check("cluster", check_cluster)
        .check("store", |store: StoreSettings| store.check_location())
        .check("store.voters", |voters: Vec<String>| check_named_voters(&voters))
        .check("store.options", |options: RaftOptions| options.check())
        .check("shards", check_shards)
        .check("backup", |backup: BackupSettings| backup.check())
        .check("web.url", move |url: String| endpoint().url(&url).build())
        .check("web.trusted_proxies", move |networks: Vec<String>| {
            endpoint().trusted_proxies(networks.iter().map(String::as_str)).build()
        })
        .check("web.origins", move |origins: Vec<String>| {
            endpoint().origins(origins.iter().map(String::as_str)).build()
        })
        .check("web.dashboard.password", |password: String| {
            Dashboard::builder(&Node::new("check")).password(password).build()
        })
}

/// Reads the settings, and adds the section `[app]` to the parts unless a test has provided it.
pub(crate) fn load<T>(
    name: &'static str,
    shape: Shape,
    sources: Sources,
    values: &mut Values,
) -> Result<Settings, AppError>
where
    T: DeserializeOwned + Send + Sync + 'static,
{
    let (written, misspelt) = sources.load_with_misspelt()?;
    let Written::<T> {
        production,
        node,
        log,
        cluster,
        store,
        shards,
        backup,
        #[cfg(feature = "files")]
        files,
        database,
        jobs,
        mail_url,
        web,
        app,
    } = written;
    if values.get::<Config<T>>().is_none() {
        values.insert(Config::new(app));
    }
    let folder = store.folder.clone().unwrap_or_else(|| PathBuf::from("/var/lib").join(name)).join(&node);
    let settings = Settings {
        name,
        is_production: production,
        is_in_memory: false,
        node,
        log,
        cluster,
        scratch: folder.join("scratch"),
        folder,
        store,
        shards,
        backup,
        #[cfg(feature = "files")]
        files,
        database,
        jobs,
        mail_url,
        web,
        misspelt,
    };
    if shape.has_store { complete(settings, shape) } else { refuse_store_settings(settings) }
}

/// Such a setting would promise a safety that the application does not have.
fn refuse_store_settings(settings: Settings) -> Result<Settings, AppError> {
    let keys = [
        ("store.url", settings.store.url.is_some()),
        ("store.voters", !settings.store.voters.is_empty()),
        ("shards", !settings.shards.is_empty()),
        ("backup", settings.backup.is_some()),
        ("cluster.seeds", !settings.cluster.seeds.is_empty()),
    ];
    match keys.into_iter().find(|(_, is_set)| *is_set) {
        Some((key, _)) => Err(format!("`{key}` is set, but {NO_STORE}").into()),
        None => Ok(settings),
    }
}

/// Fills in the defaults of the store and the cluster that depend on other settings.
fn complete(mut settings: Settings, shape: Shape) -> Result<Settings, AppError> {
    let Settings { name, is_production, node, cluster, folder, store, database, web, .. } = &mut settings;
    if *is_production && cluster.secrets.is_empty() && cluster.certificates.is_none() {
        // Only the key of a listener was checked for being a secret.
        let (true, Some(key)) = (shape.has_listener, &web.secret_key) else {
            return Err("set `cluster.secrets` to a result of `throng secret`, the same on all nodes".into());
        };
        cluster.secrets.push(cluster_secret(key).parse()?);
    }
    if shape.has_store_in_database && store.url.is_none() {
        store.url = Some(database.url.clone().ok_or("set `database.url`, or the variable DATABASE_URL")?);
        store.check().map_err(|error| format!("the store is in the database at `database.url`: {error}"))?;
    }
    cluster.check()?;
    if store.url.is_none() && store.voters.is_empty() {
        // Not this node's name, with which each further node would begin a store of its own.
        let voter = first_node(name);
        if *is_production && *node != voter && cluster.seeds.is_empty() && !has_store(folder) {
            return Err(format!(
                "{node:?} has no store in {folder:?}, and cannot find one: mount its disk, or set \
                 `cluster.seeds` to join the store of {voter:?}, or `store.voters` to {node:?} to begin a new \
                 store here"
            )
            .into());
        }
        store.voters.push(voter);
    }
    Ok(settings)
}

/// Nodes of all releases have to derive the same text.
fn cluster_secret(key: &Secret) -> String {
    let digest = Sha256::digest(format!("throng cluster secret 1:{}", key.expose()));
    digest.iter().map(|byte| format!("{byte:02x}")).collect()
}

pub(crate) fn label(name: &str) -> String {
    name.to_lowercase().replace('_', "-")
}

fn first_node(name: &str) -> String {
    label(name) + "-1"
}

/// Lists the mistakes of the cluster beside the others. Its secret may be derived later.
fn check_cluster(mut options: ClusterOptions) -> Result<(), AppError> {
    if options.secrets.is_empty() && options.certificates.is_none() {
        options.secrets.push(cluster_secret(&Secret::new("not yet known")).parse()?);
    }
    Ok(options.check()?)
}

fn check_shards(shards: BTreeMap<String, StoreSettings>) -> Result<(), AppError> {
    for (name, shard) in shards {
        check_shard_name(&name)?;
        if shard.voters.is_empty() && shard.url.is_none() {
            return Err(format!("{name}: set `voters` or `url`").into());
        }
        if shard.folder.is_some() {
            return Err(format!("{name}: remove `folder`, because shards are within `store.folder`").into());
        }
        shard.check().map_err(|error| format!("{name}: {error}"))?;
    }
    Ok(())
}

/// A filter has to begin with a level. Otherwise a misspelled level would turn the log off.
fn check_log_filter(filter: &str) -> Result<EnvFilter, AppError> {
    let _: LevelFilter = filter.split(',').next().unwrap_or_default().parse()?;
    Ok(EnvFilter::try_new(filter)?)
}
