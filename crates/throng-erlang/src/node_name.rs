//! The names of nodes, and seeds (pure).

use std::{fmt, net::IpAddr};

use throng_etf::ATOM_CHARS_MAX;

/// A name of the form `shop@10.0.0.5`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NodeName {
    text: String,
    at: usize,
}

/// Where the node looks for its first peers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Seed {
    Node(NodeName),
    /// A node with this base name runs at each address of this host.
    Dns(NodeName),
}

impl NodeName {
    pub(crate) fn parse(text: &str) -> Option<NodeName> {
        let (base, host) = text.split_once('@')?;
        let has_only = |part: &str, signs: &str| {
            !part.is_empty()
                && part.chars().all(|character| character.is_alphanumeric() || signs.contains(character))
        };
        let is_host = has_only(host, "_-.") || host.parse::<IpAddr>().is_ok();
        let is_valid = has_only(base, "_-.") && is_host && text.len() <= ATOM_CHARS_MAX;
        is_valid.then(|| NodeName { text: text.to_owned(), at: base.len() })
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.text
    }

    /// The part before the `@`, by which EPMD knows the node.
    pub(crate) fn base(&self) -> &str {
        &self.text[..self.at]
    }

    pub(crate) fn host(&self) -> &str {
        &self.text[self.at + 1..]
    }

    /// Whether it is a name for `--name`, and not for `--sname`.
    pub(crate) fn is_long(&self) -> bool {
        self.host().contains(['.', ':'])
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Seed {
    pub(crate) fn parse(text: &str) -> Option<Seed> {
        match text.split_once("@dns:") {
            Some((base, host)) => NodeName::parse(&format!("{base}@{host}")).map(Seed::Dns),
            None => NodeName::parse(text).map(Seed::Node),
        }
    }

    /// Whether its nodes have long names.
    pub(crate) fn is_long(&self) -> bool {
        !matches!(self, Seed::Node(name) if !name.is_long())
    }
}
