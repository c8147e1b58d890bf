//! A node of the chaos test: `chaos-node NAME RUN OPTIONS`, with its `ClusterOptions` as JSON.
//!
//! It reads requests from its input, writes events to its output, and logs to its error output.
#![forbid(unsafe_code)]

use std::{
    env,
    error::Error,
    io::{self, Write},
    process, thread,
};

use throng::prelude::*;
use throng_chaos::{Application, Event};
use throng_cluster::Cluster;
use tokio::runtime::Handle;
use tracing_subscriber::EnvFilter;

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<(), Box<dyn Error>> {
    let [name, run, options] = &env::args().skip(1).collect::<Vec<_>>()[..] else {
        return Err("usage: chaos-node NAME RUN OPTIONS".into());
    };
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    tracing_subscriber::fmt().with_env_filter(filter).with_ansi(false).with_writer(io::stderr).init();

    let node = Node::new(name);
    let cluster = Cluster::new(&node, serde_json::from_str(options)?)?;
    let application = Application::new(&node, &cluster, run.parse()?, print);
    let tree = Supervisor::rest_for_one("chaos").child(&cluster).child(application.tree());
    let runtime = Handle::current();
    thread::spawn(move || {
        let _runtime = runtime.enter();
        for line in io::stdin().lines().map_while(Result::ok) {
            application.handle(serde_json::from_str(&line).expect("the test sends requests"));
        }
        // The test has ended, and must leave no program behind.
        process::exit(1);
    });
    node.run(tree).await?;
    // The thread above must not start processes on a runtime that shuts down.
    process::exit(0)
}

/// Writes the event before the process goes on, so that the test gets it even if the program is killed next.
fn print(event: Event) {
    let line = serde_json::to_string(&event).expect("events are JSON") + "\n";
    // After an error the input ends too.
    let _ = io::stdout().write_all(line.as_bytes());
}
