//! Options and errors of a cluster.

use std::{fmt, io, net::SocketAddr, path::PathBuf};

use serde::Deserialize;

use crate::certificates::CertificateError;

/// Options of a [`Cluster`](crate::Cluster). They can be part of a program's settings.
///
/// ```
/// # use throng_cluster::ClusterOptions;
/// let options = ClusterOptions::default().with(|options| {
///     options.certificates = Some("/etc/shop/certificates".into());
///     options.listen = ([0, 0, 0, 0], 7400).into();
///     options.seeds = vec!["shop-1.internal:7400".to_owned(), "shop-2.internal:7400".to_owned()];
/// });
/// # let _ = options;
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ClusterOptions {
    /// The name of the cluster. Default: `throng`. Nodes of other clusters are refused.
    pub name: String,
    /// The folder with the certificate of the node, as `throng cluster certificates` makes it. When its files are replaced, the node uses the
    /// new ones within a minute. Without a folder, the cluster has the nodes of this user on this machine, which make their certificates
    /// themselves.
    pub certificates: Option<PathBuf>,
    /// Where the node accepts connections of other nodes. Default: a free port of 127.0.0.1.
    pub listen: SocketAddr,
    /// Host names or IP addresses, with a port, at which other nodes may be found. One node that runs is enough; it knows the others. A
    /// name may have several addresses, such as that of a headless service in Kubernetes.
    pub seeds: Vec<String>,
    /// The memory of the messages that wait for one node, in bytes. Default: 32 MiB. Further messages are
    /// dropped, and counted.
    pub queue_bytes_max: usize,
    /// The largest message that is accepted from other nodes, in bytes. Default: 64 MiB.
    pub message_bytes_max: usize,
    /// The number of nodes, including this one, that have to be up before this node is ready and places
    /// distributed processes. Default: 1.
    pub nodes_min: usize,
}

impl ClusterOptions {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut ClusterOptions)) -> ClusterOptions {
        change(&mut self);
        self
    }
}

impl Default for ClusterOptions {
    fn default() -> ClusterOptions {
        ClusterOptions {
            name: "throng".to_owned(),
            certificates: None,
            listen: ([127, 0, 0, 1], 0).into(),
            seeds: Vec::new(),
            queue_bytes_max: 32 << 20,
            message_bytes_max: 64 << 20,
            nodes_min: 1,
        }
    }
}

/// Why a [`Cluster`](crate::Cluster) could not be made.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ClusterError {
    /// The node's certificate cannot be made or used.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// The certificate is for another node.
    #[error("the identity is that of the node {identity:?}, and this is {node:?}")]
    OtherNode {
        /// The name of this node.
        node: String,
        /// The name in the certificate.
        identity: String,
    },
    /// A node that makes its certificates itself accepts connections from this machine only.
    #[error(
        "{0} can be reached from other machines, so the node needs `certificates`: `throng cluster certificates` makes them"
    )]
    NeedsCertificates(SocketAddr),
    /// A seed is no host with a port.
    #[error("the seed {0:?} has no port: write it as \"{0}:7400\"")]
    Seed(String),
    /// Seeds are for clusters with certificates.
    #[error("the cluster has `seeds`, so it needs `certificates`: `throng cluster certificates` makes them")]
    SeedsWithoutCertificates,
    /// The name of the cluster is empty, or is no name for a folder.
    #[error("{0:?} is not a valid cluster name: use letters, digits, `-` and `_`")]
    ClusterName(String),
    /// The folder in which the nodes of this machine find each other cannot be used.
    #[error("the folder for the nodes of this machine cannot be used: {0}")]
    Folder(io::Error),
}

/// The text of [`Display`](fmt::Display): `main` prints an error with `Debug`.
impl fmt::Debug for ClusterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
