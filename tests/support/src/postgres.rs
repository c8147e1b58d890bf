//! A PostgreSQL server, on a free port of loopback, for one test.

use std::{
    cell::Cell,
    env, fs,
    hash::{DefaultHasher, Hash, Hasher},
    os::unix::{
        fs::{MetadataExt, chown},
        process::CommandExt,
    },
    path::{Path, PathBuf},
    process::{self, Child, Command, Stdio},
};

use sqlx::{Connection, Executor, PgConnection};

use crate::{PgBouncer, free_port, signal, system::try_signal, until};

/// PostgreSQL and PgBouncer do not run as root.
const UNPRIVILEGED_USER: u32 = 65_534;

const INITDB: &str = "--no-sync --username=postgres --locale=C --encoding=UTF8 --wal-segsize=1";
const INITDB_WITH_DEFAULTS: &str = "--username=postgres --locale=C --encoding=UTF8";

const LOOPBACK_ONLY: &str = "
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
";

const SETTINGS: &str = "
fsync = off
autovacuum = off
shared_buffers = 16MB
dynamic_shared_memory_type = mmap
wal_keep_size = 256MB
wal_retrieve_retry_interval = 100ms
max_standby_streaming_delay = -1
";

/// The user `guest` needs a password.
const LOGINS: &str = "
host all guest 127.0.0.1/32 scram-sha-256
host all all 127.0.0.1/32 trust
host replication all 127.0.0.1/32 trust
";

thread_local! {
    /// Whether the test on this thread has a server that began as a copy.
    static HAS_COPY: Cell<bool> = const { Cell::new(false) };
}

/// A server with an empty database. Dropping it stops it and removes its files.
///
/// If `THRONG_TEST_PGBOUNCER` is set, its port and URL are those of a [`PgBouncer`] that starts and stops
/// with it.
#[derive(Debug)]
pub struct Postgres {
    /// The port, which stays the same over restarts.
    pub port: u16,
    own_port: u16,
    pooler: Option<PgBouncer>,
    folder: PathBuf,
    process: Option<Child>,
}

impl Postgres {
    /// Creates a database, and starts its server.
    pub async fn start() -> Self {
        let mut server = Self::new();
        server.create_database().await;
        fs::write(server.folder.join("postgresql.conf"), [LOOPBACK_ONLY, SETTINGS].concat()).unwrap();
        fs::write(server.folder.join("pg_hba.conf"), LOGINS).unwrap();
        server.restart().await;
        server
    }

    /// Starts a server with PostgreSQL's own settings, for a benchmark. It syncs each commit.
    pub async fn start_with_defaults() -> Self {
        let mut server = Self::new();
        server.run("initdb", INITDB_WITH_DEFAULTS).await;
        fs::write(server.folder.join("postgresql.auto.conf"), LOOPBACK_ONLY).unwrap();
        server.restart().await;
        server
    }

    /// Starts a streaming replica of this server.
    pub async fn standby(&self) -> Self {
        let mut standby = Self::new();
        let arguments = format!(
            "--no-sync --no-manifest --checkpoint=fast --write-recovery-conf --dbname={}",
            self.direct_url()
        );
        standby.run("pg_basebackup", &arguments).await;
        standby.restart().await;
        standby
    }

    fn new() -> Self {
        let port = free_port();
        let folder = env::temp_dir().join(format!("throng-postgres-{}-{port}", process::id()));
        fs::create_dir(&folder).unwrap();
        fs::set_permissions(&folder, std::os::unix::fs::PermissionsExt::from_mode(0o700)).unwrap();
        if is_root() {
            chown(&folder, Some(UNPRIVILEGED_USER), Some(UNPRIVILEGED_USER)).unwrap();
        }
        let own_port = if Self::is_behind_pooler() { free_port() } else { port };
        Self { port, own_port, pooler: None, folder, process: None }
    }

    /// Whether servers of this program are behind PgBouncer.
    pub fn is_behind_pooler() -> bool {
        env::var_os("THRONG_TEST_PGBOUNCER").is_some()
    }

    /// The host and the port.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// The URL of the database.
    pub fn url(&self) -> String {
        Self::url_at(self.port)
    }

    /// The URL of the database, without a pooler.
    pub fn direct_url(&self) -> String {
        Self::url_at(self.own_port)
    }

    /// The URL of a database at another port, such as that of a proxy.
    pub fn url_at(port: u16) -> String {
        format!("postgres://postgres@127.0.0.1:{port}/postgres?sslmode=disable")
    }

    /// A connection that is not Throng's.
    pub async fn connect(&self) -> PgConnection {
        PgConnection::connect(&self.direct_url()).await.unwrap()
    }

    /// Runs statements on a connection of their own.
    pub async fn execute(&self, sql: &'static str) {
        self.connect().await.execute(sql).await.unwrap();
    }

    /// Starts the server, and waits until it accepts connections.
    pub async fn restart(&mut self) {
        let url = self.direct_url();
        // After a kill, it does not start until all earlier processes are gone.
        until("PostgreSQL has started", async || {
            if self.process.as_mut().is_none_or(|process| process.try_wait().unwrap().is_some()) {
                let mut command = self.command("postgres");
                self.process = Some(
                    command.args(["-p", &self.own_port.to_string()]).stderr(Stdio::null()).spawn().unwrap(),
                );
            }
            PgConnection::connect(&url).await.is_ok()
        })
        .await;
        if Self::is_behind_pooler() && self.pooler.is_none() {
            self.pooler = Some(PgBouncer::start_at(self.port, self.own_port, "").await);
        }
    }

    /// The ids of the main process and its children.
    pub fn processes(&self) -> Vec<u32> {
        let id = self.process.as_ref().unwrap().id();
        children_of(id).split_whitespace().map(|child| child.parse().unwrap()).chain([id]).collect()
    }

    /// Sends a signal to the main process.
    pub fn signal(&self, name: &str) {
        signal(name, self.process.as_ref().unwrap().id());
    }

    /// Stops the server in order, so that its standbys have all its commits.
    pub async fn stop(&mut self) {
        self.pooler = None;
        self.signal("INT");
        let mut process = self.process.take().unwrap();
        until("PostgreSQL has stopped", async || process.try_wait().unwrap().is_some()).await;
    }

    /// Starts a stopped server as a standby of another.
    pub async fn follow(&mut self, primary: &Self) {
        let source = format!("primary_conninfo = '{}'", primary.direct_url());
        fs::write(self.folder.join("postgresql.auto.conf"), source).unwrap();
        fs::write(self.folder.join("standby.signal"), "").unwrap();
        self.restart().await;
    }

    /// Sends SIGKILL to all its processes.
    pub fn kill(&mut self) {
        self.pooler = None;
        let mut process = self.process.take().unwrap();
        let id = process.id();
        signal("STOP", id);
        let children = children_of(id);
        // All at once, or a client would fail on one connection after the other. A child may have ended by
        // itself.
        let _ = Command::new("sh")
            .args(["-c", &format!("kill -s STOP {children}; kill -s KILL {children}")])
            .output();
        process.kill().unwrap();
        process.wait().unwrap();
    }

    /// A copy takes a tenth of the time of `initdb`. But copies have one system identifier, so the further
    /// servers of a test are none.
    async fn create_database(&self) {
        if HAS_COPY.replace(true) {
            return self.run("initdb", INITDB).await;
        }
        let template = template_folder();
        if template.exists() {
            return copy_files(&template, &self.folder);
        }
        self.run("initdb", INITDB).await;
        let partial = template.with_extension(format!("{}-{}", process::id(), self.port));
        copy_files(&self.folder, &partial);
        // It fails if another test was faster.
        if fs::rename(&partial, &template).is_err() {
            fs::remove_dir_all(partial).unwrap();
        }
    }

    async fn run(&self, program: &str, arguments: &str) {
        let mut command = tokio::process::Command::from(self.command(program));
        let output = command.args(arguments.split(' ')).output().await.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(path_of(program));
        unprivileged(&mut command).arg("-D").arg(&self.folder).current_dir(&self.folder);
        command
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        if let Some(mut process) = self.process.take() {
            try_signal("QUIT", process.id());
            process.wait().unwrap();
        } else if let Ok(lock_file) = fs::read_to_string(self.folder.join("postmaster.pid")) {
            // A killed server leaves a segment of shared memory, whose id is in line 7.
            let segment = lock_file.lines().nth(6).and_then(|line| line.split_whitespace().last());
            let _ = Command::new("ipcrm").arg("-m").args(segment).output();
        }
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// Their ids, with spaces between them.
fn children_of(id: u32) -> String {
    fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap()
}

fn path_of(program: &str) -> PathBuf {
    // Debian has a folder for each version. Other systems have the programs on the path.
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let installed =
        versions.map(|version| version.path().join("bin")).filter(|folder| folder.join("postgres").exists());
    installed.max().unwrap_or_default().join(program)
}

/// The place of an empty database, beside the test programs.
fn template_folder() -> PathBuf {
    let version = Command::new(path_of("initdb")).arg("--version").output().unwrap().stdout;
    let mut hasher = DefaultHasher::new();
    (version, INITDB, is_root()).hash(&mut hasher);
    env::current_exe().unwrap().with_file_name(format!("postgres-template-{:x}", hasher.finish()))
}

/// Keeps their owner and their permissions.
fn copy_files(from: &Path, to: &Path) {
    let status = Command::new("cp").arg("-Rp").arg(from.join(".")).arg(to).status().unwrap();
    assert!(status.success(), "cannot copy {}", from.display());
}

pub(crate) fn unprivileged(command: &mut Command) -> &mut Command {
    if is_root() { command.uid(UNPRIVILEGED_USER).gid(UNPRIVILEGED_USER) } else { command }
}

fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|entry| entry.uid() == 0)
}
