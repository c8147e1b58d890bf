//! The arguments of `throng load`, which the crate `throng-load` runs.

use std::{path::PathBuf, process::ExitCode};

use clap::{Args, CommandFactory, error::ErrorKind};

use crate::cli::Cli;

pub(crate) const EXAMPLE: &str = r##"A scenario:

  url = "ws://127.0.0.1:4000/socket/websocket"
  stages = [{ clients = 1000, over = "10s" }, { clients = 1000, over = "30s" }]
  thresholds = ["post.p99 < 50ms", "post.delivery.p99 < 100ms", "errors < 0.1%", "lost <= 0%"]

  [[client]]
  params.name = "user-{client}"
  join.topic = "room:{client % 10}"

  [[client.push]]
  name = "post"
  event = "new_message"
  payload.body = "{stamp}"
  every = "5s"
  broadcast = "new_message"

  [[client.request]]
  name = "history"
  path = "/rooms/{client % 10}/messages"
  every = "30s"

A scenario for a live view. Each client loads the page, and joins its view:

  url = "ws://127.0.0.1:4000/live/websocket"
  stages = [{ clients = 1000, over = "10s" }, { clients = 1000, over = "30s" }]

  [[client]]
  login = { path = "/login", form = { email = "user-{client}@example.com", password = "{env.KEY}" } }
  page = "/counter"
  push = [
    { name = "add", click = "#add", every = "2s" },
    { event = "Set", payload.count = 0, every = "10s" },
  ]

`throng new --web` creates a scenario in load/room.toml. The manual lists all keys: reference/load-testing.md.

Exit codes: 0 all thresholds passed; 1 a threshold failed; 2 invalid command or scenario; 3 invalid run."##;

#[derive(Debug, Args)]
pub(crate) struct LoadArgs {
    /// The scenario, a TOML file.
    #[arg(value_name = "FILE")]
    scenario: PathBuf,
    /// Writes a page with plots to this file, also after Ctrl-C.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Replaces the `url` of the scenario.
    #[arg(long)]
    url: Option<String>,
    /// Permits load on this host of the URL. Without it, the URL has to have a loopback address.
    #[arg(long, value_name = "HOST")]
    allow_host: Option<String>,
    /// Repeats the scenario with more or fewer clients, and prints the most at which it passes.
    #[arg(long)]
    find_limit: bool,
}

pub(crate) fn run(cli: &Cli, args: &LoadArgs) -> ExitCode {
    if cli.node.is_some() || cli.socket.is_some() {
        let message = "--node and --socket do not apply to `throng load`; set the server with --url or the \
            scenario's `url`";
        Cli::command().error(ErrorKind::ArgumentConflict, message).exit();
    }
    let mut options = throng_load::Options::default();
    options.scenario.clone_from(&args.scenario);
    options.report.clone_from(&args.report);
    options.url.clone_from(&args.url);
    options.allowed_host.clone_from(&args.allow_host);
    options.finds_limit = args.find_limit;
    options.is_json = cli.json;
    throng_load::run(&options)
}
