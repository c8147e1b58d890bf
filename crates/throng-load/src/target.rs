//! The server under test, which is on this machine unless the user has named its host.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use url::{Host, Url};

/// The address and path of the server's socket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Target {
    pub(crate) addr: SocketAddr,
    /// The host and the port, as the header `Host` has them.
    pub(crate) authority: String,
    path: String,
    query: Vec<(String, String)>,
}

/// Why a URL was refused. No error has its query, which may be secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TargetError {
    #[error("the URL has to be like ws://127.0.0.1:4000/socket/websocket")]
    Form,
    #[error("wss:// is not supported; use the server's own port, behind the proxy that terminates TLS")]
    Tls,
    #[error("the URL must not have a user or a password; a scenario has `token` and `params` for that")]
    Credentials,
    #[error("{0} is not a loopback address; if you may put load on that host, add `--allow-host {0}`")]
    NotLoopback(String),
    #[error("cannot resolve the host {0}; check its spelling, or use its IP address")]
    Unresolved(String),
}

impl Target {
    /// Looks up a name only after it was allowed.
    pub(crate) fn parse(url: &str, allowed_host: Option<&str>) -> Result<Target, TargetError> {
        let url = Url::parse(url).map_err(|_| TargetError::Form)?;
        let (host, port) = match (url.scheme(), url.host(), url.port_or_known_default()) {
            ("wss", ..) => return Err(TargetError::Tls),
            _ if !url.username().is_empty() || url.password().is_some() => {
                return Err(TargetError::Credentials);
            }
            ("ws", Some(host), Some(port)) => (host, port),
            _ => return Err(TargetError::Form),
        };
        let ip = match host {
            Host::Domain("localhost") => Some(IpAddr::V4(Ipv4Addr::LOCALHOST)),
            // Other names could resolve to another machine.
            Host::Domain(_) => None,
            Host::Ipv4(ip) => Some(ip.into()),
            Host::Ipv6(ip) => Some(ip.into()),
        };
        let is_named = |name: &str| {
            Host::parse(name).or_else(|_| Host::parse(&format!("[{name}]"))).is_ok_and(|named| named == host)
        };
        if !ip.is_some_and(|ip| ip.is_loopback()) && !allowed_host.is_some_and(is_named) {
            return Err(TargetError::NotLoopback(host.to_string()));
        }
        let resolve = || url.socket_addrs(|| None).ok()?.into_iter().min_by_key(SocketAddr::is_ipv6);
        let addr = ip.map(|ip| SocketAddr::new(ip, port)).or_else(resolve);
        Ok(Target {
            addr: addr.ok_or_else(|| TargetError::Unresolved(host.to_string()))?,
            authority: url.port().map_or_else(|| host.to_string(), |port| format!("{host}:{port}")),
            path: if url.path() == "/" { "/socket/websocket" } else { url.path() }.to_owned(),
            query: url.query_pairs().into_owned().filter(|(name, _)| name != "vsn").collect(),
        })
    }

    /// The path and the query, as the request line has them.
    pub(crate) fn path_with(&self, params: &[(&str, String)]) -> String {
        let mut query = url::form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(&self.query).extend_pairs(params).append_pair("vsn", "2.0.0");
        format!("{}?{}", self.path, query.finish())
    }

    /// The URL of a page on this server. No path can change the host.
    pub(crate) fn page_url(&self, path: &str) -> Url {
        let url = format!("http://{}/{}", self.authority, path.trim_start_matches('/'));
        Url::parse(&url).expect("the authority is that of a URL, and any text is a path")
    }

    /// The URL without its query.
    pub(crate) fn public_url(&self) -> String {
        format!("ws://{}{}", self.authority, self.path)
    }

    pub(crate) fn query_values(&self) -> impl Iterator<Item = &String> {
        self.query.iter().map(|(_, value)| value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_urls_are_accepted() {
        let target =
            Target::parse(" ws://127.0.0.1:4000/socket/websocket?user=ada&vsn=1.0.0\n", None).unwrap();
        assert_eq!(target.addr, SocketAddr::from(([127, 0, 0, 1], 4000)));
        assert_eq!(
            target.path_with(&[("a", "b &\r\n".to_owned())]),
            "/socket/websocket?user=ada&a=b+%26%0D%0A&vsn=2.0.0"
        );
        assert_eq!(target.public_url(), "ws://127.0.0.1:4000/socket/websocket");
        let short = Target::parse("WS://LocalHost", None).unwrap();
        assert_eq!(
            (short.addr.port(), short.public_url()),
            (80, "ws://localhost/socket/websocket".to_owned())
        );
        assert!(Target::parse("ws://[::1]:4000/x", None).unwrap().addr.is_ipv6());
    }

    #[test]
    fn j34_another_host_has_to_be_named() {
        for host in [
            "192.0.2.1",
            "shop.invalid",
            "0.0.0.0",
            "127.0.0.1.invalid",
            "localhost.invalid",
            "[2001:db8::1]",
        ] {
            for allowed in [None, Some("192.0.2.2"), Some("invalid"), Some("*"), Some("")] {
                let target = Target::parse(&format!("ws://{host}:80/"), allowed);
                assert_eq!(target, Err(TargetError::NotLoopback(host.to_owned())));
            }
        }
        for (host, allowed) in [("192.0.2.1", "192.0.2.1"), ("[2001:db8::1]", "2001:db8::1")] {
            let target = Target::parse(&format!("ws://{host}:81"), Some(allowed)).unwrap();
            assert_eq!(target.addr.to_string(), format!("{host}:81"));
        }
        assert_eq!(Target::parse("ws://127.0.0.1@192.0.2.1/", None), Err(TargetError::Credentials));
    }

    #[test]
    fn malformed_urls_are_refused() {
        for url in ["", "http://127.0.0.1:1/", "localhost:4000", "ws://127.0.0.1:x/"] {
            assert_eq!(Target::parse(url, None), Err(TargetError::Form), "{url}");
        }
        assert_eq!(Target::parse("wss://localhost/", None), Err(TargetError::Tls));
    }
}
