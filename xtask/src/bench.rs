//! `cargo xtask bench`: builds the benchmarks and hands the words over to them.

mod applications;
mod baseline;

use std::process::{Command, ExitCode};

use self::applications::{API, CHAT};
use crate::{
    e2e, npm,
    process::{self, Failure},
    tools::{self, Tool},
    workspace,
};

/// Cargo's arguments for `bench scale`. It counts frames, so it needs no link-time optimisation.
pub(crate) const RUN_SCALE: &str = "run --profile optimized --package throng-scale --bin bench-scale --";
const RUN_SHARDS: &str = "run --profile optimized --package throng-shard-tests --bin bench-shards --";
const RUN_LIVE: &str = "run --profile optimized --package throng-live-bench --";
pub(crate) const RUN_OTHERS: &str =
    "run --quiet --profile bench --package throng-bench --target-dir target/bench --";

/// Runs the benchmarks.
pub(crate) fn run(arguments: &[String]) -> ExitCode {
    let mut command = match command(arguments) {
        Ok(command) => command,
        Err(reason) => {
            eprintln!("error: {reason}");
            return ExitCode::FAILURE;
        }
    };
    let chromium = Tool::Chromium.find().map(|chromium| ("CHROMIUM", chromium));
    match process::run(command.envs(chromium), |line| println!("{line}")) {
        Ok(()) => ExitCode::SUCCESS,
        // It has said why itself.
        Err(Failure::Status(_)) => ExitCode::FAILURE,
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// Prepares the benchmark that the first argument names, and returns its command.
fn command(arguments: &[String]) -> Result<Command, String> {
    if !asks_for_help(arguments) {
        prepare(arguments)?;
    }
    let (words, arguments) = match arguments {
        [first, rest @ ..] if first == "api" => return API.command(rest),
        [first, rest @ ..] if first == "chat" => return CHAT.command(rest),
        [first, sizes @ ..] if first == "scale" => (RUN_SCALE, sizes),
        [first, rows @ ..] if first == "shards" => (RUN_SHARDS, rows),
        [first, rows @ ..] if first == "live" => (RUN_LIVE, rows),
        _ => (RUN_OTHERS, arguments),
    };
    let mut command = workspace::cargo(words);
    command.args(arguments);
    Ok(command)
}

fn asks_for_help(arguments: &[String]) -> bool {
    arguments.iter().any(|argument| argument == "--help" || argument == "-h")
}

/// Installs what a comparison needs. The first argument may name one.
fn prepare(arguments: &[String]) -> Result<(), String> {
    match arguments.first().map(String::as_str) {
        Some("channels") => prepare_channels(),
        Some("cluster" | "erlang" | "tables") => return require(&[Tool::Erlang]),
        Some("durable" | "events" | "mirrors" | "queries") => return require(&peers_of_durable(arguments)),
        Some("flows" | "scale") => {}
        Some("ingest") => return require(&[Tool::RabbitMq]),
        Some("instructions") => return require(&[Tool::Valgrind]),
        Some("jobs") => return prepare_jobs(arguments),
        Some("live") => {
            return require(&[Tool::Node, Tool::Npm, Tool::Chromium]).and_then(|()| e2e::install_packages());
        }
        Some("overload") => return prepare_overload(arguments),
        Some("api") => {
            require(&[Tool::Postgres, Tool::Node, Tool::Npm])?;
            return npm::install(&workspace::root().join("bench/api"));
        }
        Some("chat" | "shards") => return require(&[Tool::Postgres]),
        _ => prepare_processes(),
    }
    Ok(())
}

fn prepare_processes() {
    tools::install_missing(&[Tool::Erlang, Tool::Elixir]);
    if let Some(reason) = tools::missing(&[Tool::Erlang]) {
        eprintln!("note: no rows for the BEAM; {reason}");
    } else if let Some(reason) = tools::missing(&[Tool::Elixir]) {
        eprintln!("note: no registry rows for the BEAM; {reason}");
    }
}

/// The server of Node needs its package; without it the table has no column for it.
fn prepare_channels() {
    let needs = [Tool::Node, Tool::Npm];
    tools::install_missing(&needs);
    let installed = match tools::missing(&needs) {
        Some(reason) => Err(reason),
        None => npm::install(&workspace::root().join("bench/src/channels/node")),
    };
    if let Err(reason) = installed {
        eprintln!("note: no column for Node; {reason}");
    }
}

/// Installs and builds the peers of the parts that the arguments name, or of all parts.
fn prepare_jobs(arguments: &[String]) -> Result<(), String> {
    let named = Vec::from_iter(arguments[1..].iter().filter(|word| word.starts_with(char::is_alphabetic)));
    let runs = |parts: &[&str]| named.is_empty() || named.iter().any(|word| parts.contains(&word.as_str()));
    let needs_postgres = runs(&["rate", "delay", "postgres"]);
    let needs_restate = runs(&["one-node", "three-nodes"]);
    if needs_postgres {
        require(&[Tool::Postgres])?;
    }
    if needs_restate {
        require(&[Tool::Node, Tool::Npm, Tool::Iproute])?;
        npm::install(&workspace::root().join("bench/job-peers"))?;
    }
    if needs_postgres || needs_restate {
        let build = "build --release --manifest-path bench/job-peers/Cargo.toml --target-dir target/bench";
        process::run(&mut workspace::cargo(build), |line| eprintln!("{line}"))
            .map_err(|failure| format!("cannot build the peers: {failure}"))?;
    }
    Ok(())
}

/// Installs PostgreSQL, unless the arguments name only other parts.
fn prepare_overload(arguments: &[String]) -> Result<(), String> {
    let is_named = |part: &str| arguments.iter().any(|argument| argument == part);
    let names_others = ["folder", "voters", "http", "processors", "simulated"].into_iter().any(is_named);
    if is_named("postgres") || !names_others { require(&[Tool::Postgres]) } else { Ok(()) }
}

/// The peers of the parts that the arguments name, or of all parts.
fn peers_of_durable(arguments: &[String]) -> Vec<Tool> {
    const PARTS: [(&str, &[Tool]); 14] = [
        ("one-node", &[Tool::Erlang, Tool::Mnesia]),
        ("three-nodes", &[Tool::Etcd]),
        ("failures", &[Tool::Etcd]),
        ("postgres", &[Tool::Postgres]),
        ("events", &[Tool::Postgres]),
        ("queries", &[Tool::Postgres]),
        ("singleton", &[Tool::Etcd]),
        ("transactions", &[Tool::Erlang, Tool::Mnesia]),
        ("large", &[]),
        ("full", &[Tool::Postgres]),
        ("growth", &[]),
        ("backups", &[]),
        ("files", &[]),
        ("mirrors", &[Tool::Postgres]),
    ];
    let is_named = |part: &str| arguments.iter().any(|argument| argument == part);
    let runs_all = !PARTS.iter().any(|(part, _)| is_named(part));
    PARTS
        .iter()
        .filter(|(part, _)| runs_all || is_named(part))
        .flat_map(|(_, peers)| peers.to_vec())
        .collect()
}

/// Without these peers there is nothing to compare with.
fn require(peers: &[Tool]) -> Result<(), String> {
    tools::install_missing(peers);
    tools::missing(peers).map_or(Ok(()), Err)
}
