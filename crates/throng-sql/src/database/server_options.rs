//! The address and login of one server, from a URL or from sqlx's options.

use std::fmt;

use sqlx::postgres::PgConnectOptions;

/// The parameters of a URL that sqlx reads, besides `options`.
const PARAMETERS: [&str; 17] = [
    "application_name",
    "dbname",
    "host",
    "hostaddr",
    "password",
    "port",
    "ssl-ca",
    "ssl-cert",
    "ssl-key",
    "ssl-mode",
    "ssl-root-cert",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "statement-cache-capacity",
    "user",
];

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
    let names = query.split('&').filter_map(|parameter| parameter.split('=').next());
    let unknown = names
        .filter(|name| !name.is_empty() && !name.starts_with("options"))
        .find(|name| !PARAMETERS.contains(name));
    if tail.contains('#') || path.contains('@') || (unknown.is_some() && query.contains('@')) {
        return Err("in a password, write / as %2F, ? as %3F and # as %23".into());
    }
    // sqlx would ignore it, although it may ask for security, and would log its value.
    if let Some(name) = unknown {
        return Err(format!("sqlx does not know the parameter {name:?}; correct or remove it"));
    }
    if authority.rsplit('@').next().is_some_and(|hosts| hosts.contains(',')) {
        return Err("it has several hosts; add each further server with `replica`".into());
    }
    url.parse().map_err(|error| match error {
        sqlx::Error::Configuration(cause) => cause.to_string().replace("ssl_mode", "sslmode"),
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
            ("postgres://ann:se@cr,et%2F@db:1/shop?application_name=a@b&options[work_mem]=8MB", "db:1"),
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
            ("postgres://ann:12?secret=x@db/shop", "%3F"),
            ("postgres://db/shop?sslpassword=secret", "parameter \"sslpassword\""),
            ("postgres://ann:secret@one,two/shop", "several hosts"),
            ("postgres://ann:secret@db:99999/shop", "port"),
            ("postgres://ann:secret@db/shop?sslmode=yes", "`sslmode`"),
        ] {
            let problem = parse(url).map(drop).unwrap_err();
            assert!(problem.contains(expected) && !problem.contains("secret"), "{url}: {problem}");
        }
        assert!(!format!("{:?}", ServerOptions::from("postgres://ann:secret@db/shop")).contains("secret"));
    }
}
