//! The `throng` command: creates projects, and inspects and controls running nodes through their consoles.
//!
//! [`cli`] parses the command line, [`text`] formats replies, and [`mod@top`] is the full-screen view.
#![forbid(unsafe_code)]

mod certificates;
mod cli;
mod cluster;
mod dev;
mod generate;
mod jobs;
mod load;
mod new;
mod sanitize;
mod secret;
mod sql;
mod stacks;
mod store;
mod target;
mod text;
mod top;

use std::{
    env,
    error::Error,
    io::{self, IsTerminal, Write},
    process::{self, ExitCode},
};

use clap::Parser;
use serde_json::json;
use throng_console::{Client, Reply, Request};

use crate::cli::{Cli, ClusterCommand, Command};

fn main() -> ExitCode {
    let cli = parse_arguments();
    if let Command::Load(args) = &cli.command {
        return load::run(&cli, args);
    }
    match run(&cli) {
        Ok(()) => ExitCode::SUCCESS,
        // As with `throng … | head`.
        Err(error) if is_broken_pipe(&*error) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("throng: {error}");
            if error.is::<store::NotServing>() {
                store::NotServing::EXIT_CODE.into()
            } else if error.is::<store::Incomplete>() {
                store::Incomplete::EXIT_CODE.into()
            } else {
                ExitCode::FAILURE
            }
        }
    }
}

/// clap's errors repeat a wrong argument, and the URL of a database may have a password.
fn parse_arguments() -> Cli {
    Cli::try_parse().unwrap_or_else(|error| {
        let text = error.to_string();
        let urls = env::args_os().filter_map(|argument| argument.into_string().ok());
        let hidden = urls
            .filter(|argument| argument.split('=').any(store::is_database_url))
            .fold(text.clone(), |text, url| text.replace(&url, "postgres://…"));
        if hidden == text {
            error.exit();
        }
        eprint!("{hidden}");
        process::exit(error.exit_code())
    })
}

fn run(cli: &Cli) -> Result<(), Box<dyn Error>> {
    if let Command::New(args) = &cli.command {
        if cli.node.is_some() || cli.socket.is_some() || cli.json {
            return Err(
                "-n, --node, --socket and --json are for running nodes: name a project with --name".into()
            );
        }
        return Ok(io::stdout().write_all(new::run(args)?.as_bytes())?);
    }
    if let Command::Generate(generator) = &cli.command {
        // clap gives the `--json` of a record to the global option too.
        if cli.node.is_some() || cli.socket.is_some() || (cli.json && !generator.is_json()) {
            return Err("-n, --node, --socket and --json are for running nodes: leave them out".into());
        }
        return Ok(io::stdout().write_all(generate::run(generator, &env::current_dir()?)?.as_bytes())?);
    }
    if let Command::Dev(args) = &cli.command {
        if cli.node.is_some() || cli.socket.is_some() || cli.json {
            return Err("-n, --node, --socket and --json are for running nodes: leave them out".into());
        }
        return Ok(dev::run(args)?);
    }
    if let Command::Secret = cli.command {
        return Ok(writeln!(io::stdout(), "{}", secret::generate()?)?);
    }
    if let Command::Nodes = cli.command {
        let nodes = throng_console::nodes()?;
        let shown = if cli.json {
            sanitize::json(&json!({ "nodes": nodes }).to_string())
        } else {
            text::nodes(&nodes)
        };
        return Ok(io::stdout().write_all(shown.as_bytes())?);
    }
    if let Command::Cluster { command: ClusterCommand::Certificates { folder, nodes, days } } = &cli.command {
        let told = certificates::make(folder, nodes, *days)?;
        return Ok(io::stdout().write_all(told.as_bytes())?);
    }
    if let Command::Store(args) = &cli.command {
        return store::run(cli, args);
    }
    if let Command::Jobs(args) = &cli.command {
        return jobs::run(cli, args);
    }
    if let Command::Sql(args) = &cli.command {
        return sql::run(cli, args);
    }
    let socket = target::choose(cli)?;
    let mut client = Client::connect(&socket)?;
    let Some(request) = cli.command.request() else {
        if cli.json || !io::stdout().is_terminal() {
            return Err("`throng top` needs a terminal and does not support --json; use `throng ps`".into());
        }
        return Ok(top::run(client, socket)?);
    };
    let is_stream = matches!(request, Request::Follow { .. });
    if let Command::Flame { seconds, .. } | Command::Memory { seconds: Some(seconds), .. } = &cli.command
        && io::stderr().is_terminal()
    {
        eprintln!("sampling for {seconds} s");
    }
    let mut reply = client.ask(&request).map_err(sanitize::error)?;
    let mut is_cut = false;
    let mut events = 0;
    if let (Reply::Processes(processes), Command::Ps { max, .. }) = (&mut reply, &cli.command) {
        is_cut = processes.len() > *max;
        processes.truncate(*max);
    }
    if let Reply::Members(members) = &mut reply
        && let Command::Cluster { command: ClusterCommand::Nodes { text: Some(text), .. } } = &cli.command
    {
        members.retain(|member| member.matches(text));
    }
    loop {
        let is_last = !is_stream || reply == Reply::Done;
        let shown = match (&sanitize::reply(&reply)?, &cli.command) {
            _ if cli.json => sanitize::json(&serde_json::to_string(&reply)?),
            (Reply::Profile(profile), Command::Flame { folded: true, .. }) => profile.folded.clone(),
            (Reply::Functions(profile), Command::Flame { folded: true, .. }) => profile.folded.clone(),
            (Reply::Members(members), Command::Cluster { command: ClusterCommand::Nodes { text, page } }) => {
                cluster::members(members, text.as_deref(), *page)
            }
            (Reply::Distributions(all), Command::Distributed { page }) => cluster::distributions(all, *page),
            (Reply::Done, Command::Drain) => text::DRAIN_STARTED.to_owned(),
            (Reply::Done, Command::Trace { process, .. }) => {
                let is_alive = client.ask(&Request::Process { process: process.clone() }).is_ok();
                text::trace_end(is_alive, events).to_owned()
            }
            (reply, _) if is_cut => text::reply(reply) + text::MORE_HINT,
            (reply, _) => text::reply(reply),
        };
        io::stdout().write_all(shown.as_bytes())?;
        if is_last {
            return Ok(());
        }
        events += 1;
        reply = client.next_reply().map_err(sanitize::error)?;
    }
}

fn is_broken_pipe(error: &(dyn Error + 'static)) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
}
