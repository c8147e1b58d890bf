//! The address and login of one server, from a URL or from sqlx's options.

use std::fmt;

use sqlx::postgres::PgConnectOptions;

/// How to connect to one server: a URL such as `postgres://user:password@host/database`, or a [`PgConnectOptions`].
///
/// As in sqlx, the variables `PGHOST`, `PGUSER`, `PGPASSWORD` and so on supply what a URL leaves out.
#[derive(Clone)]
pub struct ServerOptions(pub(super) Result<PgConnectOptions, String>);

impl From<&str> for ServerOptions {
    fn from(url: &str) -> Self {
        Self(parse(url))
    }
}

impl From<String> for ServerOptions {
    fn from(url: String) -> Self {
        url.as_str().into()
    }
}

impl From<&String> for ServerOptions {
    fn from(url: &String) -> Self {
        url.as_str().into()
    }
}

impl From<PgConnectOptions> for ServerOptions {
    fn from(options: PgConnectOptions) -> Self {
        Self(Ok(options))
    }
}

/// Shows the address only: sqlx's options would show the password.
impl fmt::Debug for ServerOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ServerOptions").field(&self.0.as_ref().map(address)).finish()
    }
}

/// The name of a server in errors and status tables.
pub(super) fn address(options: &PgConnectOptions) -> String {
    let host = options.get_socket().map_or(options.get_host().into(), |folder| folder.to_string_lossy());
    format!("{host}:{}", options.get_port())
}

fn parse(url: &str) -> Result<PgConnectOptions, String> {
    let url = url.trim_start_matches('\u{feff}').trim();
    let rest = match url.split_once("://") {
        Some((scheme, rest)) if ["postgres", "postgresql"].contains(&&*scheme.to_lowercase()) => rest,
        _ if url.is_empty() => return Err("it is empty".into()),
        _ if url.starts_with(['"', '\'']) => return Err("it is in quotes; remove them".into()),
        _ => {
            return Err(
                "it has to begin with postgres://, as in postgres://user:password@host/database".into()
            );
        }
    };
    // These characters end the host, so a part of the password would be taken for the address, and be shown.
    let (authority, tail) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (path, query) = tail.split_once('?').unwrap_or((tail, ""));
    let mut parameter_names = query.split('&').filter_map(|parameter| parameter.split('=').next());
    if tail.contains('#') || path.contains('@') || parameter_names.any(|name| name.contains('@')) {
        return Err("in a password, write / as %2F, ? as %3F and # as %23".into());
    }
    if authority.rsplit('@').next().is_some_and(|hosts| hosts.contains(',')) {
        return Err("it has several hosts; add each further server with `replica`".into());
    }
    url.parse().map_err(|error| match error {
        sqlx::Error::Configuration(cause) => cause.to_string(),
        other => other.to_string(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_read_as_people_write_them() {
        for (url, expected) in [
            ("postgres://ann:secret@db:5433/shop", "db:5433"),
            ("\u{feff} PostgreSQL://db:5432/shop\r\n", "db:5432"),
            ("postgres://ann:se@cr,et%2F@db:1/shop?application_name=a@b", "db:1"),
            ("postgres://db:1/shop?user=ann@example.com", "db:1"),
            ("postgres:///shop?host=/run/postgresql&port=1", "/run/postgresql:1"),
        ] {
            assert_eq!(parse(url).map(|options| address(&options)).as_deref(), Ok(expected));
        }
    }

    #[test]
    fn q6_a_wrong_url_gives_its_cause_and_not_its_password() {
        for (url, expected) in [
            (" ", "empty"),
            ("\"postgres://ann:secret@db/shop\"", "in quotes"),
            ("mysql://ann:secret@db/shop", "begin with postgres://"),
            ("host=db password=secret", "begin with postgres://"),
            ("postgres://ann:12/secret@db/shop", "%2F"),
            ("postgres://ann:12/secret=@db/shop", "%2F"),
            ("postgres://ann:12#secret@db/shop", "%23"),
            ("postgres://ann:12?secret@db/shop", "%3F"),
            ("postgres://ann:secret@one,two/shop", "several hosts"),
            ("postgres://ann:secret@db:99999/shop", "port"),
            ("postgres://ann:secret@db/shop?sslmode=yes", "ssl_mode"),
        ] {
            let problem = parse(url).map(drop).unwrap_err();
            assert!(problem.contains(expected) && !problem.contains("secret"), "{url}: {problem}");
        }
        assert!(!format!("{:?}", ServerOptions::from("postgres://ann:secret@db/shop")).contains("secret"));
    }
}
