//! Checks an address of the options: a host name or IP address, with a port (pure).

use std::net::Ipv6Addr;

/// Whether the text is a host with a port.
pub(crate) fn has_port(address: &str) -> bool {
    let Some((host, Ok(port))) = address.rsplit_once(':').map(|(host, port)| (host, port.parse::<u16>()))
    else {
        return false;
    };
    // Without brackets, the last group of an IPv6 address looks like a port.
    let is_last_group =
        address.parse::<Ipv6Addr>().is_ok() && (port < 1_024 || host.parse::<Ipv6Addr>().is_err());
    !is_last_group
}

/// How to write an address that has no port.
pub(crate) fn with_port(address: &str) -> String {
    if address.parse::<Ipv6Addr>().is_ok() {
        return format!("[{address}]:7400");
    }
    let host = address.rsplit_once(':').filter(|_| !address.ends_with(']')).map_or(address, |(host, _)| host);
    format!("{host}:7400")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_without_a_port_is_recognised_and_corrected() {
        for address in ["shop:7400", "10.0.0.1:80", "[fdaa::3]:7400", "fdaa::3:7400"] {
            assert!(has_port(address), "{address}");
        }
        let corrections = [
            ("shop", "shop:7400"),
            ("shop:", "shop:7400"),
            ("shop:74000", "shop:7400"),
            ("fdaa:0:1::3", "[fdaa:0:1::3]:7400"),
            ("fdaa::1:3", "[fdaa::1:3]:7400"),
            ("fdaa::7400", "[fdaa::7400]:7400"),
            ("[fdaa::3]", "[fdaa::3]:7400"),
        ];
        for (address, corrected) in corrections {
            assert!(!has_port(address), "{address}");
            assert_eq!(with_port(address), corrected);
        }
    }
}
