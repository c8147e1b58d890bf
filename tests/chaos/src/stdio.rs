//! Runs a node as a program that reads requests from its input, and writes events to its output.

use std::{
    error::Error,
    io::{self, Write},
    process, thread,
};

use serde::{Serialize, de::DeserializeOwned};
use throng::prelude::*;
use tokio::runtime::Handle;
use tracing_subscriber::EnvFilter;

/// Logs what `RUST_LOG` selects, or from the level `info` on.
pub fn log_to_error_output() {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    tracing_subscriber::fmt().with_env_filter(filter).with_ansi(false).with_writer(io::stderr).init();
}

/// Runs a tree until a signal stops it or the input ends, and then ends the program.
///
/// # Errors
///
/// If the tree does not start, or fails.
///
/// # Panics
///
/// If a line of the input is no request.
///
/// # Cancel safety
///
/// If the future is dropped, requests are still handled.
pub async fn run_with_requests<R: DeserializeOwned>(
    node: &Node,
    tree: ChildSpec<Supervisor>,
    handle: impl Fn(R) + Send + 'static,
) -> Result<(), Box<dyn Error>> {
    let runtime = Handle::current();
    thread::spawn(move || {
        let _runtime = runtime.enter();
        for line in io::stdin().lines().map_while(Result::ok) {
            handle(serde_json::from_str(&line).expect("the test sends requests"));
        }
        // The test has ended, and must leave no program behind.
        process::exit(1);
    });
    node.run(tree).await?;
    // The thread above must not start processes on a runtime that shuts down.
    process::exit(0)
}

/// Writes the event before the process goes on, so that the test gets it even if the program is killed next.
///
/// # Panics
///
/// If the event is no JSON.
pub fn print_event(event: impl Serialize) {
    let line = serde_json::to_string(&event).expect("events are JSON") + "\n";
    // After an error the input ends too.
    let _ = io::stdout().write_all(line.as_bytes());
}
