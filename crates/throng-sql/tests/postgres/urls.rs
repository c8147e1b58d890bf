//! URLs and TLS, compared with psql (Q15).

use std::{
    env, fs,
    os::unix::fs::{MetadataExt, chown},
    path::{Path, PathBuf},
    process,
};

use throng_runtime::Node;
use throng_sql::{Database, ServerOptions, SharedTable, sqlx::postgres::PgConnectOptions};
use throng_test_support::{HANG, Postgres, rerun, until};
use tokio::process::Command;

/// The folder with the certificates, in the program that runs a test.
const FOLDER: &str = "THRONG_TEST_CERTIFICATES";
const IS_ENCRYPTED: &str = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
const GUIDE: &str = include_str!("../../../../docs/reference/database-urls.md");

/// `own` signs `good` and `client`. `public` signs `foreign`, and is the only authority of the system.
const MAKE_CERTIFICATES: &str = r#"set -e
key='-nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256'
for name in own public; do openssl req -x509 $key -keyout $name.key -out $name.crt -subj /CN=$name; done
openssl req -x509 $key -keyout self.key -out self.crt -subj /CN=localhost -addext subjectAltName=DNS:localhost
sign() {
    openssl req -new $key -keyout $1.key -subj /CN=$3 |
        openssl x509 -req -CA $2.crt -CAkey $2.key -CAcreateserial -out $1.crt -extfile <(echo subjectAltName=DNS:$3)
}
sign good own localhost; sign foreign public localhost; sign client own bearer
"#;

const LOGINS: &str = "
local all all trust
hostssl all encrypted 127.0.0.1/32 trust
hostnossl all plain 127.0.0.1/32 trust
hostssl all bearer 127.0.0.1/32 cert
host all guest 127.0.0.1/32 scram-sha-256
host all postgres 127.0.0.1/32 trust
";

/// `{}` stands for `postgres://postgres@localhost:PORT/postgres`. Relative paths are in the folder.
const LIKE_PSQL: &[&str] = &[
    "{}",
    "{}?sslmode=disable",
    "{}?sslmode=allow",
    "{}?sslmode=prefer",
    "{}?sslmode=require",
    "{}?ssl=true",
    "{}?requiressl=1",
    "{}?sslmode=disable&sslrootcert=own.crt",
    "{}?sslmode=allow&sslrootcert=own.crt",
    "{}?sslmode=require&sslrootcert=own.crt",
    "{}?sslmode=verify-ca&sslrootcert=own.crt",
    "{}?sslmode=verify-full&sslrootcert=own.crt",
    "{}?sslmode=verify-full&sslrootcert=public.crt",
    "{}?sslmode=verify-full&sslrootcert=self.crt",
    "{}?sslmode=verify-ca&sslrootcert=/nowhere",
    "{}?sslmode=verify-full&sslrootcert=own.key",
    "{}?sslmode=verify-ca&sslrootcert=own.crt&host=127.0.0.1",
    "{}?sslmode=verify-full&sslrootcert=own.crt&host=db.invalid&hostaddr=127.0.0.1",
    "{}?sslmode=verify-full&sslrootcert=own.crt&hostaddr=127.0.0.1",
    "{}?sslmode=verify_full",
    "{}?sslmode=allow&user=encrypted",
    "{}?sslmode=disable&user=encrypted",
    "{}?sslmode=prefer&user=plain",
    "{}?sslmode=require&user=plain",
    "{}?sslmode=require&user=bearer",
    "{}?sslmode=require&user=bearer&sslcert=client.crt&sslkey=client.key",
    "{}?sslmode=verify-full&sslrootcert=own.crt&user=bearer&sslcert=client.crt&sslkey=client.key",
    "{}?sslmode=verify-full&sslrootcert=own.crt&user=guest&password=a+b%26c#d?e",
    "{}?connect_timeout=600&channel_binding=prefer&gssencmode=disable&target_session_attrs=read-write",
    "{}?keepalives=1&keepalives_idle=30&tcp_user_timeout=9000&client_encoding=utf8&sslsni=1&sslcompression=0",
    "{}?options=-c%20search_path%3Dshop&application_name=shop&ssl_min_protocol_version=TLSv1.2",
    "{}?gssencmode=require",
    "{}?pgbouncer=true",
    "postgresql://guest:a+b&c#d?e@localhost:PORT/postgres",
    "postgres://guest:wrong@localhost:PORT/postgres",
    "postgres://postgres@/postgres?host=SOCKETS&port=PORT",
    "postgres://postgres@:PORT?host=SOCKETS&sslmode=verify-full",
    "host=localhost port=PORT user=guest password='a+b&c#d?e' dbname=postgres sslmode=require",
];

/// A URL, the certificates with which Throng connects to it, and the words with which the guide lists the
/// difference.
const UNLIKE_PSQL: &[(&str, &[&str], &str)] = &[
    ("{}?sslmode=verify-full", &["foreign"], "without `sslrootcert`"),
    ("{}?sslmode=verify-ca", &["foreign"], "without `sslrootcert`"),
    ("{}?sslmode=verify-ca&host=127.0.0.1", &[], "without `sslrootcert`"),
    ("{}?sslrootcert=system", &["foreign"], "`sslrootcert=system`"),
    ("{}?sslmode=require&sslrootcert=/nowhere", &[], "a `sslrootcert` that does not exist"),
    ("{}?sslmode=prefer&sslrootcert=own.crt", &["good", "foreign", "self", "none"], "`prefer` and `allow`"),
    ("{}?user=guest&password=a+b%26c#d?e&channel_binding=require", &[], "`channel_binding=require`"),
    ("postgres://postgres@localhost:PORT,127.0.0.1:PORT/postgres", &[], "several hosts"),
];

/// Runs the test again in a program whose home, working folder and authorities are in a new folder of
/// certificates. Returns the server in that program only.
async fn server_in_own_program(test: &str) -> Option<Server> {
    if env::var_os(FOLDER).is_some() {
        return Some(Server::start().await);
    }
    let folder = env::temp_dir().join(format!("throng-{}-{}", test.replace(':', "-"), process::id()));
    fs::create_dir(&folder).unwrap();
    let made =
        Command::new("bash").args(["-c", MAKE_CERTIFICATES]).current_dir(&folder).output().await.unwrap();
    let mut command = Command::from(rerun(test));
    command.current_dir(&folder).env(FOLDER, &folder).env("HOME", &folder);
    let ran = command.env("SSL_CERT_FILE", "public.crt").env_remove("SSL_CERT_DIR").output().await.unwrap();
    fs::remove_dir_all(&folder).unwrap();
    for output in [made, ran] {
        print!("{}", String::from_utf8_lossy(&output.stdout));
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
    None
}

struct Server {
    postgres: Postgres,
    data: PathBuf,
}

impl Server {
    async fn start() -> Server {
        let postgres = Postgres::start().await;
        let users = "CREATE USER encrypted; CREATE USER plain; CREATE USER bearer; CREATE USER guest PASSWORD 'a+b&c#d?e'";
        postgres.execute(users).await;
        let data = sqlx::query_scalar::<_, String>("SHOW data_directory");
        let data = data.fetch_one(&mut postgres.connect().await).await.unwrap().into();
        Server { postgres, data }
    }

    /// Restarts it with the certificate of this name, or with `none`.
    async fn present(&mut self, name: &str) {
        self.postgres.kill();
        let mut settings = format!("unix_socket_directories = '{}'\n", self.data.display());
        if name != "none" {
            settings += "ssl = on\nssl_ca_file = 'own.crt'\n";
            self.install(&format!("{name}.crt"), "server.crt");
            self.install(&format!("{name}.key"), "server.key");
            self.install("own.crt", "own.crt");
        }
        fs::write(self.data.join("postgresql.auto.conf"), settings).unwrap();
        fs::write(self.data.join("pg_hba.conf"), LOGINS).unwrap();
        self.postgres.restart().await;
    }

    fn install(&self, file: &str, name: &str) {
        fs::copy(file, self.data.join(name)).unwrap();
        chown(self.data.join(name), Some(fs::metadata(&self.data).unwrap().uid()), None).unwrap();
    }

    fn url(&self, pattern: &str) -> String {
        pattern
            .replace("{}", "postgres://postgres@localhost:PORT/postgres")
            .replace("PORT", &self.postgres.port.to_string())
            .replace("SOCKETS", self.data.to_str().unwrap())
    }
}

/// Whether the connection of psql is encrypted; `None` if it fails.
async fn with_psql(url: &str) -> Option<bool> {
    let output = Command::new("psql").args(["-wXtA", "-c", IS_ENCRYPTED, "-d", url]).output().await.unwrap();
    output.status.success().then(|| output.stdout.starts_with(b"t"))
}

async fn open(server: impl Into<ServerOptions>) -> Result<Database, String> {
    Database::builder(server)
        .connect_timeout(HANG)
        .open(&Node::new("test"))
        .await
        .map_err(|error| error.to_string())
}

/// Whether Throng's connection is encrypted.
async fn with_throng(server: impl Into<ServerOptions>) -> Result<bool, String> {
    let db = open(server).await?;
    Ok(sqlx::query_scalar(IS_ENCRYPTED).fetch_one(&mut *db.write().await.unwrap()).await.unwrap())
}

#[tokio::test]
#[ignore = "needs PostgreSQL and OpenSSL"]
async fn q15_throng_connects_where_psql_does_or_the_guide_lists_the_difference() {
    let test = "urls::q15_throng_connects_where_psql_does_or_the_guide_lists_the_difference";
    let Some(mut server) = server_in_own_program(test).await else { return };
    let (mut wrong, mut connected) = (Vec::new(), 0);
    let certificates = ["good", "foreign", "self", "none"];
    for certificate in certificates {
        server.present(certificate).await;
        for pattern in LIKE_PSQL {
            let url = server.url(pattern);
            let (psql, throng) = tokio::join!(with_psql(&url), with_throng(&url));
            connected += usize::from(psql.is_some());
            if psql != throng.clone().ok() {
                wrong.push(format!("{pattern} with {certificate}: psql {psql:?}, Throng {throng:?}"));
            }
        }
        for (pattern, accepted, words) in UNLIKE_PSQL {
            assert!(GUIDE.contains(words), "the guide lacks {words}");
            let throng = with_throng(server.url(pattern)).await;
            if throng.is_ok() != accepted.contains(&certificate) {
                wrong.push(format!("{pattern} with {certificate}: Throng {throng:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let (like, unlike, tried) = (LIKE_PSQL.len(), UNLIKE_PSQL.len(), LIKE_PSQL.len() * certificates.len());
    println!("{like} URLs as in psql ({connected} of {tried} attempts connect), {unlike} as the guide lists");
    assert!(connected > tried / 3 && connected < tried);
}

#[tokio::test]
#[ignore = "needs PostgreSQL and OpenSSL"]
async fn q15_every_way_to_name_an_authority_is_obeyed_and_errors_say_what_to_write() {
    let test = "urls::q15_every_way_to_name_an_authority_is_obeyed_and_errors_say_what_to_write";
    let Some(mut server) = server_in_own_program(test).await else { return };
    server.present("foreign").await;
    let required = server.url("{}?sslmode=require");
    let options: PgConnectOptions = required.parse().unwrap();
    let inline = |file| options.clone().ssl_root_cert_from_pem(fs::read(file).unwrap());
    assert_eq!(with_throng(inline("public.crt")).await, Ok(true));
    assert!(
        with_throng(inline("own.crt")).await.unwrap_err().contains("`sslrootcert` has to name the authority")
    );
    for (pattern, advice) in [
        ("{}?sslmode=require&sslrootcert=/nowhere", "\"/nowhere\" of `sslrootcert` cannot be read"),
        ("{}?sslmode=verify-full&sslrootcert=public.crt&host=127.0.0.1", "subject alternative name"),
    ] {
        let error = with_throng(server.url(pattern)).await.unwrap_err();
        assert!(error.contains(advice), "{error}");
    }

    fs::create_dir(".postgresql").unwrap();
    fs::copy("own.crt", Path::new(".postgresql").join("root.crt")).unwrap();
    assert_eq!((with_psql(&required).await, with_throng(&required).await.ok()), (None, None));

    // Large messages and notifications pass a verified connection, too.
    server.present("good").await;
    let db = open(&required).await.unwrap();
    let table = SharedTable::<u8, String>::builder("large").open(&db).await.unwrap();
    table.put(1, "x".repeat(1_000_000)).await.unwrap();
    let other = SharedTable::<u8, String>::builder("large").open(&db).await.unwrap();
    assert_eq!(other.get(&1), table.get(&1));
    let listens = "SELECT count(*) FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE ssl AND query LIKE 'LISTEN%'";
    until("the listener has connected", async || crate::number(&db, listens).await == 1).await;

    // OpenSSL makes version 1 without extensions, until its version 3.2.
    let request =
        "openssl req -new -key good.key -subj /CN=localhost | openssl x509 -req -CA own.crt -CAkey own.key";
    let script = format!("cp good.key old.key; {request} -out old.crt; openssl x509 -in old.crt -text");
    let made = Command::new("bash").args(["-c", &script]).output().await.unwrap();
    if String::from_utf8_lossy(&made.stdout).contains("Version: 1") {
        server.present("old").await;
        for url in [required, server.url("{}")] {
            let error = with_throng(url).await.unwrap_err();
            assert!(error.contains("has version 1; issue it again"), "{error}");
        }
    }
}
