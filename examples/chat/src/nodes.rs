//! `chat --cluster 3`: starts several nodes that are one chat, each a program of its own.

use std::{env, fmt::Write, io, process::ExitStatus};

use rustix::process::{Pid, Signal, kill_process};
use tokio::{
    process::{Child, Command},
    signal::unix::{SignalKind, signal},
    task::JoinSet,
};

use crate::config::Config;

/// Starts the nodes on the configured port and those after it, and waits until all of them have ended.
///
/// # Errors
///
/// A node cannot be started, or the system has no random numbers.
pub(crate) async fn run(count: u16, config: &Config) -> io::Result<()> {
    let cluster = format!("chat-{}", std::process::id());
    let secret = match &config.secret_key_base {
        Some(secret) => secret.expose().to_owned(),
        None => random_key()?,
    };
    let mut nodes = JoinSet::new();
    let mut processes = Vec::new();
    for number in 1..=count {
        let name = format!("chat-{number}");
        let port = if config.port == 0 { 0 } else { config.port.saturating_add(number - 1) };
        let mut command = Command::new(env::current_exe()?);
        command
            .env("PORT", port.to_string())
            .env("NODE_NAME", &name)
            .env("SECRET_KEY_BASE", &secret)
            .env("CHAT__CLUSTER__NAME", &cluster)
            .kill_on_drop(true);
        if let Some(file) = &config.state_file {
            command.env("STATE_FILE", format!("{}-{number}", file.display()));
        }
        let node = command.spawn()?;
        if let Some(id) = node.id() {
            eprintln!("{name} is started. To make it fail: kill -9 {id}");
        }
        processes.extend(process_id(&node));
        nodes.spawn(ended(name, node));
    }
    // Ctrl-C reaches the nodes by itself: they belong to the same terminal.
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    loop {
        tokio::select! {
            ended = nodes.join_next() => match ended {
                Some(Ok((name, status))) => eprintln!("{name} has ended: {}", status?),
                Some(Err(_)) => {}
                None => return Ok(()),
            },
            _ = terminate.recv() => {
                for process in &processes {
                    // It may have ended.
                    let _ = kill_process(*process, Signal::TERM);
                }
            }
            _ = interrupt.recv() => {}
        }
    }
}

async fn ended(name: String, mut node: Child) -> (String, io::Result<ExitStatus>) {
    (name, node.wait().await)
}

fn process_id(node: &Child) -> Option<Pid> {
    Pid::from_raw(node.id()?.try_into().ok()?)
}

/// A key with which all nodes sign their tokens.
fn random_key() -> io::Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(bytes.iter().fold(String::new(), |mut key, byte| {
        let _ = write!(key, "{byte:02x}");
        key
    }))
}
