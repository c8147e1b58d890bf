//! Certificates: who signs them, and what a node needs to prove its name.

mod authority;
mod contents;
mod expiry;
mod files;
mod identity;
mod node_name;
mod trust;

use std::{error::Error, fmt, io, path::PathBuf};

pub(crate) use self::node_name::{check_name, names};
pub use self::{
    authority::{Authority, NodeCertificate},
    identity::Identity,
};

/// Why a certificate could not be made or used.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// A file cannot be read or written.
    #[error("{}: {error}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// Why.
        error: io::Error,
    },
    /// The name of a node has other characters than a certificate can contain, or is `authority`.
    #[error(
        "{0:?} is not a valid node name: use lower-case letters, digits, `-`, `_` and `.`, and not `authority`"
    )]
    NodeName(String),
    /// The text is no PEM, or has no certificate or key.
    #[error("{0} is missing, or is no PEM")]
    Pem(&'static str),
    /// The certificate has no such name.
    #[error("the certificate is not for the node {node:?}, but for {names:?}")]
    OtherName {
        /// The name of the node.
        node: String,
        /// The names in the certificate.
        names: Vec<String>,
    },
    /// Another authority has signed the certificate.
    #[error("the certificate of the node {0:?} was signed by another authority")]
    OtherAuthority(String),
    /// The certificate is expired, or does not fit its key.
    #[error("the certificate cannot be used: {0}")]
    Invalid(Box<dyn Error + Send + Sync>),
}

impl CertificateError {
    fn invalid(cause: impl Into<Box<dyn Error + Send + Sync>>) -> CertificateError {
        CertificateError::Invalid(cause.into())
    }
}

/// The text of [`Display`](fmt::Display): `main` prints an error with `Debug`.
impl fmt::Debug for CertificateError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl From<rcgen::Error> for CertificateError {
    fn from(error: rcgen::Error) -> Self {
        CertificateError::Invalid(error.into())
    }
}
