//! The reasons of errors, as reports show them (pure).

use std::io::{self, ErrorKind};

use rustix::io::Errno;
use serde_json::Value;

use crate::{
    net::{Ended, Message},
    outcome::Invalid,
    scenario::Scenario,
};

/// Only the reason of a reply is quoted, because its other fields may be anything.
pub(super) fn refusal(scenario: &Scenario, client: usize, reply: &Message<'_>) -> String {
    let reply: Value = serde_json::from_slice(reply.payload).unwrap_or_default();
    let response = &reply["response"];
    match [&response["reason"], &response["refused"], response].into_iter().find_map(Value::as_str) {
        Some(reason) => format!("refused: {}", scenario.quote(client, reason)),
        None => "refused".to_owned(),
    }
}

pub(super) fn end(how: &Ended) -> String {
    match how {
        Ended::Refused(status @ (401 | 403)) => format!("HTTP status {status}; check `token` and `params`"),
        Ended::Refused(status @ (200 | 404)) => {
            format!("HTTP status {status}; check the path, which usually ends with /websocket")
        }
        Ended::Refused(status) => format!("HTTP status {status}"),
        Ended::Closed(1013) => "the server closed it with code 1013, as it does under overload".to_owned(),
        Ended::Closed(code) => format!("the server closed it with code {code}"),
        Ended::Lost(cause) => cause.clone(),
    }
}

/// Whether a failure to connect shows a limit of the generator's machine (J32).
pub(crate) fn exhaustion(error: &io::Error, clients: usize) -> Option<Invalid> {
    let is = |errno: Errno| error.raw_os_error() == Some(errno.raw_os_error());
    match error.kind() {
        ErrorKind::AddrNotAvailable | ErrorKind::AddrInUse => Some(Invalid::NoPorts),
        _ if is(Errno::MFILE) || is(Errno::NFILE) => Some(Invalid::NoDescriptors { clients }),
        _ if is(Errno::NOBUFS) || is(Errno::NOMEM) || is(Errno::NOSPC) => {
            Some(Invalid::System(error.to_string()))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn j32_a_lack_of_ports_or_descriptors_is_no_error_of_the_server() {
        let advice = |errno: Errno| {
            exhaustion(&io::Error::from_raw_os_error(errno.raw_os_error()), 10)
                .map(|invalid| invalid.to_string())
        };
        assert!(advice(Errno::ADDRNOTAVAIL).unwrap().contains("ip_local_port_range"));
        assert!(advice(Errno::MFILE).unwrap().contains("ulimit -n"));
        assert_eq!(advice(Errno::CONNREFUSED), None);
    }
}
