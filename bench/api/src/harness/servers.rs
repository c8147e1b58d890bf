//! Starts the programs of one side, in a temporary folder and on free ports of loopback.

use std::{
    fmt::Display,
    fs::{self, File},
    net::SocketAddr,
    path::Path,
    process::{Command, Stdio},
};

use tempfile::TempDir;
use throng_test_support::{Postgres, free_port, http::Request, program::Program, until};

use crate::Result;

const SECRET_KEY: &str = "7c1f4be09a6d43e2b85f0c97d3a1e6485b2d9f70c4e8a3165d7b0f92e4c6a813";

const SHOWN_LOG_LINES: usize = 20;

/// Dropping it kills the programs, and removes their files.
pub(crate) struct Servers {
    pub(crate) name: &'static str,
    pub(crate) addresses: Vec<SocketAddr>,
    programs: Vec<Program>,
    postgres: Option<Postgres>,
    folder: TempDir,
}

impl Servers {
    /// Nodes of an `App` in the mode `prod`. All are voters.
    pub(crate) async fn throng(name: &'static str, program: &Path, nodes: usize) -> Result<Self> {
        let mut servers = Self::new(name)?;
        let names = Vec::from_iter((1..=nodes).map(|number| format!("blog-{number}")));
        let links = Vec::from_iter(names.iter().map(|_| free_address().to_string()));
        for (node, link) in names.iter().zip(&links) {
            let mut command = Command::new(program);
            command.env("THRONG_ENV", "prod");
            command.env("XDG_RUNTIME_DIR", servers.folder.path());
            command.env("BLOG__NODE", node);
            command.env("BLOG__WEB__URL", "https://blog.example.com");
            command.env("BLOG__WEB__SECRET_KEY", SECRET_KEY);
            command.env("BLOG__WEB__METRICS_ADDRESS", "127.0.0.1:0");
            command.env("BLOG__STORE__FOLDER", servers.folder.path().join(node));
            command.env("BLOG__STORE__VOTERS", names.join(","));
            command.env("BLOG__CLUSTER__LISTEN", link);
            if nodes > 1 {
                command.env("BLOG__CLUSTER__SEEDS", links.join(","));
            }
            // Accounts need a mail server, but no mail is sent.
            command.env("BLOG__MAIL_URL", format!("smtp://localhost:{}?from=blog@example.com", free_port()));
            servers.spawn(&mut command)?;
        }
        servers.ready().await
    }

    /// The blog in axum, with a PostgreSQL that has its default settings.
    pub(crate) async fn peer(program: &Path) -> Result<Self> {
        let mut servers = Self::new("axum and PostgreSQL")?;
        let postgres = servers.postgres.insert(Postgres::start_with_defaults().await);
        let url = postgres.direct_url();
        servers.spawn(Command::new(program).env("DATABASE_URL", url))?;
        servers.ready().await
    }

    pub(crate) async fn bare_axum(program: &Path) -> Result<Self> {
        let mut servers = Self::new("bare axum")?;
        servers.spawn(Command::new(program).env_remove("DATABASE_URL"))?;
        servers.ready().await
    }

    /// Gives PostgreSQL's planner the statistics that autovacuum would gather within a minute.
    pub(crate) async fn analyze(&self) {
        if let Some(postgres) = &self.postgres {
            postgres.execute("VACUUM ANALYZE").await;
        }
    }

    /// The ids of all processes, with those of PostgreSQL.
    pub(crate) fn processes(&self) -> Vec<u32> {
        let database = self.postgres.iter().flat_map(Postgres::processes);
        self.programs.iter().map(Program::id).chain(database).collect()
    }

    /// Adds the end of the log to an error.
    pub(crate) fn explain(&self, error: &dyn Display) -> String {
        let log = fs::read_to_string(self.folder.path().join("log")).unwrap_or_default();
        let lines = Vec::from_iter(log.lines());
        let end = lines[lines.len().saturating_sub(SHOWN_LOG_LINES)..].join("\n");
        format!("{}: {error}\nThe end of its log:\n{end}", self.name)
    }

    fn new(name: &'static str) -> Result<Self> {
        let folder = TempDir::with_prefix("bench-api-")?;
        Ok(Self { name, addresses: Vec::new(), programs: Vec::new(), postgres: None, folder })
    }

    fn spawn(&mut self, command: &mut Command) -> Result<()> {
        let address = free_address();
        let log = File::options().create(true).append(true).open(self.folder.path().join("log"))?;
        command.env("PORT", address.port().to_string()).current_dir(&self.folder);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let program = Program::spawn(command);
        eprintln!("{}: process {} in {}", self.name, program.id(), self.folder.path().display());
        self.programs.push(program);
        self.addresses.push(address);
        Ok(())
    }

    async fn ready(mut self) -> Result<Self> {
        for address in self.addresses.clone() {
            let request = Request::get(address, "/health/ready");
            let is_ready = async || request.try_send().await.is_ok_and(|response| response.status == 200);
            until("the server is ready", async || self.has_ended() || is_ready().await).await;
        }
        if self.has_ended() {
            return Err(self.explain(&"a program has ended at its start").into());
        }
        Ok(self)
    }

    fn has_ended(&mut self) -> bool {
        self.programs.iter_mut().any(|program| program.status().is_some())
    }
}

fn free_address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], free_port()))
}
