//! Node names in certificates: which are valid, and which a certificate proves.
//!
//! The handshake compares them with the name that a peer claims (`Connection::check_name`).

use rustls::pki_types::CertificateDer;
use webpki::EndEntityCert;

use super::CertificateError;

/// The longest name of a node, as certificates limit it.
const NAME_BYTES_MAX: usize = 253;

/// The names in a certificate. Patterns such as `*.shop` are left out: with them, a node could speak for others.
pub(crate) fn names(certificate: &CertificateDer<'_>) -> Vec<String> {
    let Ok(certificate) = EndEntityCert::try_from(certificate) else { return Vec::new() };
    certificate.valid_dns_names().filter(|name| !name.contains('*')).map(str::to_owned).collect()
}

/// Checks that a certificate can contain a node's name exactly as it is.
pub(crate) fn check_name(node: &str) -> Result<(), CertificateError> {
    let is_allowed =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'-' | b'_' | b'.');
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(is_allowed)
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    // The files of the authority have its name, so those of a node would replace them. A name of digits alone would be read as an IP
    // address.
    let is_name = node != "authority"
        && node.len() <= NAME_BYTES_MAX
        && node.split('.').all(is_label)
        && !node.rsplit('.').next().is_some_and(|last| last.bytes().all(|byte| byte.is_ascii_digit()));
    if is_name { Ok(()) } else { Err(CertificateError::NodeName(node.to_owned())) }
}
