//! Logs to standard error. `throng log-level` changes the filter at run time.

use std::{
    env,
    error::Error,
    io::{self, IsTerminal},
};

use throng::{Node, console::ConsoleArgs};
use tracing_subscriber::EnvFilter;

const USUAL: &str = "warn";

/// Installs the log, and returns a console that can change its filter.
pub(crate) fn install(node: &Node) -> Result<ConsoleArgs, Box<dyn Error>> {
    let usual = env::var("RUST_LOG").unwrap_or_else(|_| USUAL.to_owned());
    let logs = tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::try_new(&usual)?)
        .with_ansi(io::stderr().is_terminal())
        .with_writer(io::stderr)
        .with_filter_reloading();
    let filter = logs.reload_handle();
    logs.init();
    let console = ConsoleArgs::new(node);
    Ok(console.log_filter(usual, move |wanted| Ok(filter.reload(EnvFilter::try_new(wanted)?)?)))
}
