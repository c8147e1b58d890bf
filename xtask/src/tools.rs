//! Programs that are not Rust's own: where they are, and how to get them.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::{
    process::{self, HangLimit, Line},
    status_line, workspace,
};

/// The folder under `target` for programs that cargo, npm and pip install.
const INSTALLED: &str = "tools";

/// A program that a step needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tool {
    /// Checks the licences of dependencies.
    CargoDeny,
    /// Builds the manual as a site.
    MdBook,
    /// Decrypts backups.
    Age,
    /// An S3 server.
    SeaweedFs,
    /// A mail server.
    Mailpit,
    Curl,
    Node,
    Npm,
    Chromium,
    /// The BEAM, to compare with.
    Erlang,
    /// The library for TLS between Erlang nodes, which Debian packages apart.
    ErlangSsl,
    /// Installs other releases of Erlang/OTP from conda-forge.
    Micromamba,
    Elixir,
    /// The database of Erlang/OTP. It is a library, which Debian packages apart.
    Mnesia,
    /// The server, to compare the replicated store with.
    Etcd,
    Nginx,
    Haproxy,
    /// Connects network namespaces.
    Iproute,
    /// Makes certificates for tests.
    Openssl,
    /// A pooler of connections to PostgreSQL.
    PgBouncer,
    /// The server, with `initdb` and `pg_basebackup`.
    Postgres,
    Prometheus,
    RabbitMq,
    /// The server, with JetStream.
    Nats,
    Redis,
    /// A terminal that tests can read.
    Tmux,
    /// Counts instructions.
    Valgrind,
    /// Checks systemd units.
    SystemdAnalyze,
    /// Boots a container.
    SystemdNspawn,
    /// Installs Debian into a folder.
    Debootstrap,
    /// Checks the syntax of a Dockerfile.
    DockerfileUtils,
    /// Checks manifests against the schemas of Kubernetes.
    KubernetesValidate,
    /// Tests an API against its OpenAPI document.
    Schemathesis,
}

impl Tool {
    /// The names it goes by, the usual one first.
    fn commands(self) -> &'static [&'static str] {
        match self {
            Tool::CargoDeny => &["cargo-deny"],
            Tool::MdBook => &["mdbook"],
            Tool::Age => &["age"],
            Tool::SeaweedFs => &["weed"],
            Tool::Mailpit => &["mailpit"],
            Tool::Curl => &["curl"],
            Tool::Node => &["node"],
            Tool::Npm => &["npm"],
            // The first needs half as much processor time as a whole browser without a window.
            Tool::Chromium => &[
                "chromium-headless-shell",
                "chromium",
                "chromium-browser",
                "google-chrome",
                "google-chrome-stable",
            ],
            Tool::Erlang => &["erl"],
            Tool::ErlangSsl => &["erlang-ssl"],
            Tool::Micromamba => &["micromamba"],
            Tool::Elixir => &["elixir"],
            Tool::Mnesia => &["mnesia"],
            Tool::Etcd => &["etcd"],
            Tool::Nginx => &["nginx"],
            Tool::Haproxy => &["haproxy"],
            Tool::Iproute => &["ip"],
            Tool::Openssl => &["openssl"],
            Tool::PgBouncer => &["pgbouncer"],
            Tool::Postgres => &["initdb"],
            Tool::Prometheus => &["prometheus"],
            Tool::RabbitMq => &["rabbitmq-server"],
            Tool::Nats => &["nats-server"],
            Tool::Redis => &["redis-server"],
            Tool::Tmux => &["tmux"],
            Tool::Valgrind => &["valgrind"],
            Tool::SystemdAnalyze => &["systemd-analyze"],
            Tool::SystemdNspawn => &["systemd-nspawn"],
            Tool::Debootstrap => &["debootstrap"],
            Tool::DockerfileUtils => &["dockerfile-utils"],
            Tool::KubernetesValidate => &["kubernetes-validate"],
            Tool::Schemathesis => &["schemathesis"],
        }
    }

    fn debian_package(self) -> Option<&'static str> {
        Some(match self {
            Tool::CargoDeny | Tool::MdBook | Tool::Micromamba | Tool::SeaweedFs | Tool::Mailpit => {
                return None;
            }
            Tool::Age => "age",
            Tool::Curl => "curl",
            Tool::Node => "nodejs",
            Tool::Npm => "npm",
            Tool::Chromium => "chromium-headless-shell | chromium",
            Tool::Erlang => "erlang-base",
            Tool::ErlangSsl => "erlang-ssl",
            Tool::Elixir => "elixir",
            Tool::Mnesia => "erlang-mnesia",
            Tool::Etcd => "etcd-server",
            Tool::Nginx => "nginx-light",
            Tool::Haproxy => "haproxy",
            Tool::Iproute => "iproute2",
            Tool::Openssl => "openssl",
            Tool::PgBouncer => "pgbouncer",
            Tool::Postgres => "postgresql",
            Tool::Prometheus => "prometheus",
            Tool::RabbitMq => "rabbitmq-server",
            Tool::Nats => "nats-server",
            Tool::Redis => "redis-server",
            Tool::Tmux => "tmux",
            Tool::Valgrind => "valgrind",
            Tool::SystemdAnalyze => "systemd",
            Tool::SystemdNspawn => "systemd-container",
            Tool::Debootstrap => "debootstrap",
            // What installs them.
            Tool::DockerfileUtils if Tool::Npm.find().is_some() => return None,
            Tool::DockerfileUtils => "npm",
            Tool::KubernetesValidate | Tool::Schemathesis => "python3-venv",
        })
    }

    /// The words for someone who has to install it by hand.
    fn advice(self) -> &'static str {
        match self {
            Tool::CargoDeny => "run `cargo install --locked cargo-deny`",
            Tool::MdBook => "run `cargo install --locked mdbook`",
            Tool::Age => "install age (https://age-encryption.org)",
            Tool::Mailpit => "install Mailpit 1.30, or micromamba, which then gets it from conda-forge",
            Tool::SeaweedFs => "install SeaweedFS 4.18, or micromamba, which then gets it from conda-forge",
            Tool::Curl => "install curl (https://curl.se)",
            Tool::Node => "install Node.js 20 or later (https://nodejs.org)",
            Tool::Npm => "install npm (it comes with Node.js, https://nodejs.org)",
            Tool::Chromium => "install Chromium or Chrome and put it on the PATH as `chromium`",
            Tool::Erlang => "install Erlang/OTP (https://www.erlang.org/downloads)",
            Tool::ErlangSsl => "install Erlang/OTP with ssl (erlang-ssl on Debian)",
            Tool::Micromamba => "install micromamba (https://mamba.readthedocs.io)",
            Tool::Elixir => "install Elixir (https://elixir-lang.org/install.html)",
            Tool::Mnesia => "install Erlang/OTP with Mnesia (erlang-mnesia on Debian)",
            Tool::Etcd => "install etcd 3.4 or later (etcd-server on Debian, https://etcd.io)",
            Tool::Nginx => "install nginx with TLS (https://nginx.org)",
            Tool::Haproxy => "install HAProxy 2.4 or later (https://www.haproxy.org)",
            Tool::Iproute => "install iproute2, which has the commands ip and tc",
            Tool::Openssl => "install the command of OpenSSL (https://www.openssl.org)",
            Tool::PgBouncer => "install PgBouncer 1.18 or later (https://www.pgbouncer.org)",
            Tool::Postgres => "install PostgreSQL 14 or later (https://www.postgresql.org)",
            Tool::Prometheus => "install Prometheus with promtool (https://prometheus.io)",
            Tool::RabbitMq => "install RabbitMQ 3.10 or later (https://www.rabbitmq.com)",
            Tool::Nats => "install nats-server 2.9 or later (https://nats.io)",
            Tool::Redis => "install Redis (https://redis.io)",
            Tool::Tmux => "install tmux (https://github.com/tmux/tmux)",
            Tool::Valgrind => "install Valgrind (https://valgrind.org)",
            Tool::SystemdAnalyze => "install systemd 252 or later",
            Tool::SystemdNspawn => "install systemd-nspawn (systemd-container on Debian)",
            Tool::Debootstrap => "install debootstrap, on Debian",
            Tool::DockerfileUtils => "run `npm install --global dockerfile-utils`",
            Tool::KubernetesValidate => "run `pipx install kubernetes-validate`",
            Tool::Schemathesis => "run `pipx install schemathesis`",
        }
    }

    /// The commands that install it into a folder, if no package of Debian has it.
    fn installers(self, folder: &Path) -> Vec<Command> {
        let command = |program: &Path, words: &str| {
            let mut command = Command::new(program);
            command.args(words.split(' '));
            command
        };
        let from_conda_forge = |name: &str, version: &str| {
            let words = format!("create --yes --quiet --channel conda-forge {name}={version} --prefix");
            let mut micromamba = command(Path::new("micromamba"), &words);
            // micromamba refuses a folder that has other programs.
            micromamba.arg(folder.join(name));
            micromamba
        };
        let into_folder = |mut command: Command| {
            command.arg(folder);
            command
        };
        let from_pypi = |package: &str| {
            let install = command(&folder.join("bin/pip"), &format!("install --quiet {package}"));
            vec![into_folder(command(Path::new("python3"), "-m venv")), install]
        };
        match self {
            Tool::CargoDeny => {
                vec![into_folder(workspace::cargo("install --locked --debug cargo-deny@0.19.0 --root"))]
            }
            Tool::MdBook => vec![from_conda_forge("mdbook", "0.5.2")],
            Tool::Mailpit => vec![from_conda_forge("mailpit", "1.30")],
            Tool::SeaweedFs => vec![from_conda_forge("seaweedfs", "4.18")],
            Tool::DockerfileUtils => {
                vec![into_folder(command(
                    Path::new("npm"),
                    "install --global --ignore-scripts dockerfile-utils@0.16.3 --prefix",
                ))]
            }
            Tool::KubernetesValidate => from_pypi("kubernetes-validate==1.37.0"),
            Tool::Schemathesis => from_pypi("schemathesis==4.32.5"),
            _ => Vec::new(),
        }
    }

    /// Where the program is on this machine.
    pub(crate) fn find(self) -> Option<PathBuf> {
        match self {
            Tool::Mnesia => return find_erlang_module("mnesia"),
            Tool::ErlangSsl => return find_erlang_module("ssl"),
            _ => {}
        }
        let path = env::var_os("PATH")?;
        // Debian keeps proxies and PostgreSQL outside of an ordinary user's path.
        let postgres = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
        let debian = postgres.map(|version| version.path().join("bin")).chain([PathBuf::from("/usr/sbin")]);
        let installed = ["bin", "mailpit/bin", "mdbook/bin", "seaweedfs/bin"]
            .map(|bin| workspace::target().join(INSTALLED).join(bin));
        let folders: Vec<PathBuf> = env::split_paths(&path).chain(debian).chain(installed).collect();
        let mut candidates =
            self.commands().iter().flat_map(|name| folders.iter().map(move |folder| folder.join(name)));
        candidates.find(|candidate| candidate.is_file())
    }
}

/// Asks Erlang for the file of a module.
fn find_erlang_module(module: &str) -> Option<PathBuf> {
    let print = format!("io:format(\"~ts\", [code:which({module})]), halt().");
    let output = Command::new(Tool::Erlang.find()?).args(["-noshell", "-eval", &print]).output().ok()?;
    Some(PathBuf::from(String::from_utf8(output.stdout).ok()?)).filter(|file| file.is_file())
}

/// The first of `needs` that is missing, as the reason for which a step cannot run.
pub(crate) fn missing(needs: &[Tool]) -> Option<String> {
    let absent = needs.iter().find(|tool| tool.find().is_none())?;
    Some(format!("{} is missing: {}", absent.commands()[0], absent.advice()))
}

/// Lists the missing programs and installs them: those of Debian where this is root on Debian, and the others
/// into `target`.
pub(crate) fn install_missing(needs: &[Tool]) {
    let mut absent = BTreeSet::from_iter(needs.iter().copied());
    absent.retain(|tool| tool.find().is_none());
    if absent.is_empty() {
        return;
    }
    println!("{}", instructions(&absent));
    if may_install() {
        install_from_debian(&debian_packages(&absent));
    } else {
        println!("Only root on Debian gets these packages installed. Steps that lack a program do not run.");
    }
    for tool in absent {
        let mut installers = tool.installers(&workspace::target().join(INSTALLED));
        if !installers.is_empty() {
            status_line::print_above(format!("Installing {} into target/{INSTALLED}", tool.commands()[0]));
        }
        if let Err(output) = installers.iter_mut().try_for_each(run_installer) {
            status_line::print_above(output);
        }
    }
    status_line::print_above("");
}

/// Names the programs, and says how to install them.
fn instructions(absent: &BTreeSet<Tool>) -> String {
    let mut text = String::from("Missing programs:\n");
    for tool in absent {
        text += &format!("  {:<25}{}\n", tool.commands()[0], tool.advice());
    }
    let packages = debian_packages(absent);
    if !packages.is_empty() {
        text += &format!("On Debian:\n  sudo apt-get satisfy --no-install-recommends '{packages}'\n");
    }
    text
}

/// The argument of `apt-get satisfy`, which unlike `install` takes alternatives.
fn debian_packages(tools: &BTreeSet<Tool>) -> String {
    let packages = BTreeSet::from_iter(tools.iter().filter_map(|tool| tool.debian_package()));
    Vec::from_iter(packages).join(", ")
}

fn install_from_debian(packages: &str) {
    if packages.is_empty() {
        return;
    }
    println!("Installing the packages of Debian");
    let install = ["satisfy", "--yes", "--no-install-recommends", packages];
    if apt_get(&install).is_ok() {
        return;
    }
    // The lists of packages on a fresh machine are empty or old; only then are they fetched.
    for arguments in [&["update"][..], &install] {
        if let Err(output) = apt_get(arguments) {
            status_line::print_above(output);
        }
    }
}

fn may_install() -> bool {
    Path::new("/etc/debian_version").exists() && is_root()
}

/// Whether this process runs as root, by the owner of its own entry in `/proc`.
fn is_root() -> bool {
    use std::os::unix::fs::MetadataExt;
    fs::metadata("/proc/self").is_ok_and(|entry| entry.uid() == 0)
}

fn apt_get(arguments: &[&str]) -> Result<(), String> {
    let mut command = Command::new("apt-get");
    command.args(arguments).env("DEBIAN_FRONTEND", "noninteractive");
    run_installer(&mut command)
}

/// The error has the output of the command.
fn run_installer(command: &mut Command) -> Result<(), String> {
    let mut output = String::new();
    let ended = process::run_with_stderr(command.stderr(Stdio::piped()), HangLimit::NONE, |line| {
        let (Line::Stdout(line) | Line::Stderr(line)) = line;
        status_line::show("install", &line);
        output += &format!("  {line}\n");
    });
    ended.result.map_err(|failure| format!("{output}  {} failed: {failure}", command.get_program().display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn needing_nothing_misses_nothing() {
        assert_eq!(missing(&[]), None);
    }

    #[test]
    fn one_line_installs_all_missing_packages() {
        let text = instructions(&BTreeSet::from([Tool::Postgres, Tool::Chromium, Tool::CargoDeny]));
        assert!(text.contains("cargo install --locked cargo-deny"), "{text}");
        assert!(text.ends_with(" 'chromium-headless-shell | chromium, postgresql'\n"), "{text}");
    }
}
