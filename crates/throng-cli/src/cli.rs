//! The command line: its arguments, and the request that each command sends.

use std::path::PathBuf;

use clap::{
    Parser, Subcommand,
    builder::{PossibleValuesParser, RangedU64ValueParser, TypedValueParser},
};
use throng_console::{BreakerOrder, FOUND_MAX, Request};
use throng_observer::SortBy;

use crate::{
    dev::DevArgs,
    generate::{self, Generator},
    jobs::{self, JobsArgs},
    load::{self, LoadArgs},
    new::{self, NewArgs},
    sql::{self, SqlArgs},
    store::{self, StoreArgs},
};

const FOR_NODES: &str = "Options for running nodes";

/// Creates Throng projects, and inspects and controls running nodes: busy processes, the process tree, the
/// state of a server.
///
/// It finds every node on this machine that runs as your user, or as any user if you are root, and has a
/// `Console` in its supervision tree. A process is given by its id, <12.3> or 12.3 (which needs no quotes in
/// a shell), or by a name that only one process has.
#[derive(Debug, Parser)]
#[command(name = "throng", version, disable_help_subcommand = true)]
pub(crate) struct Cli {
    /// The node, if there are several: its name, or the process id of its program.
    #[arg(long, short, global = true, help_heading = FOR_NODES, value_name = "NODE")]
    pub(crate) node: Option<String>,
    /// The socket of the node's console, if the program has chosen its path.
    #[arg(long, global = true, help_heading = FOR_NODES, value_name = "PATH", conflicts_with = "node")]
    pub(crate) socket: Option<PathBuf>,
    /// Prints each reply as a line of JSON.
    #[arg(long, global = true, help_heading = FOR_NODES)]
    pub(crate) json: bool,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Creates a project, with tests, settings, a Dockerfile, systemd units and Kubernetes manifests.
    ///
    /// Without options it is a supervised application with one server. The command asks no questions and
    /// overwrites nothing.
    #[command(after_help = new::EXAMPLES)]
    New(NewArgs),
    /// Adds accounts, a durable process, a job, a workflow or a live view to the current project.
    ///
    /// It writes new files with their tests, and adds their lines to the others. It shows each edit, and
    /// leaves to you those of a file that it does not recognise.
    #[command(subcommand, after_help = generate::EXAMPLES)]
    Generate(Generator),
    /// Builds and runs the current project, and does so again after each change.
    ///
    /// It installs the npm packages first. While the code does not compile, the previous program keeps
    /// running. Open live pages follow each change, and keep their state.
    Dev(DevArgs),
    /// Tests a server under load: simulates the clients of a scenario, and checks its thresholds.
    ///
    /// The clients speak the channel protocol of Throng and Phoenix, and keep their schedule whatever the
    /// server does. With --json it prints its figures as JSON.
    #[command(after_help = load::EXAMPLE)]
    Load(LoadArgs),
    /// Prints a random secret, for a cluster or for signing tokens.
    Secret,
    /// Lists the running nodes of this machine.
    Nodes,
    /// Lists the processes with the highest load, or those that match a text.
    Ps {
        /// Lists only processes with this text in their name, label, type or id.
        text: Option<String>,
        /// The measure of the load: processor time, growth of the message queue, or length of the message
        /// queue.
        #[arg(long, default_value = SortBy::Busy.word(), value_parser = sort_by())]
        by: SortBy,
        /// The maximum number of processes to list. Without a search text, at most 50 are listed.
        #[arg(long, value_name = "PROCESSES", default_value_t = 20, value_parser = found_max())]
        max: usize,
    },
    /// Shows the processes with the highest load, live: arrow keys select, Enter opens one, q quits.
    Top,
    /// Shows the process tree: which process started which.
    Tree,
    /// Shows the details of a process, even if it is stuck.
    Info {
        /// The id or name of the process.
        process: String,
    },
    /// Shows the state of a server. A busy server replies after its current message.
    State {
        /// The id or name of the process.
        process: String,
    },
    /// Traces the messages of a server, up to a limit.
    Trace {
        /// The id or name of the process.
        process: String,
        /// Ends after this many events.
        #[arg(long, value_name = "EVENTS", default_value_t = 100)]
        max: usize,
        /// Ends after this time, at most an hour: 90, 90s, 10m or 1h.
        #[arg(long = "for", value_name = "TIME", value_parser = seconds, default_value = "10s")]
        seconds: u64,
    },
    /// Shows where a process is: the `.await`s at which it waits, or the functions that it runs.
    ///
    /// If it waits for a call, the command follows the callees, and reports a cycle. It also counts the types
    /// of the waiting messages. It shows no values, and does not pause the node.
    Stack {
        /// The id or name of the process. A durable process is named by its key: 'carts[alice]'.
        process: String,
    },
    /// Shows which processes and functions hold the heap, and what has grown since the previous look.
    ///
    /// It also lists caches, buffers and the longest mailboxes. The sizes of the heap are estimates, and need
    /// `throng::Allocator`, as in a new project.
    Memory {
        /// Only the heap of these: the id or name of a process, a type, or the name of durable processes.
        processes: Option<String>,
        /// Looks twice, this time apart, at most an hour: 90, 90s, 10m or 1h.
        #[arg(long = "for", value_name = "TIME", value_parser = seconds)]
        seconds: Option<u64>,
    },
    /// Profiles the node: which processes use the time, for which messages, and in which functions.
    Flame {
        /// Only these: the id or name of a process, a type, or the name of durable processes.
        processes: Option<String>,
        /// Samples for this time, at most a minute.
        #[arg(long = "for", value_name = "TIME", value_parser = seconds, default_value = "5s")]
        seconds: u64,
        /// Prints folded stacks for tools that draw flame graphs: inferno, flamegraph.pl, speedscope.
        #[arg(long)]
        folded: bool,
    },
    /// Kills a process: its `terminate` does not run, and its supervisor may restart it.
    Kill {
        /// The id or name of the process.
        process: String,
    },
    /// Lists the circuit breakers of the program, or changes one.
    ///
    /// An open breaker refuses calls to a service that has failed too often. It admits calls again by itself.
    Breaker {
        #[command(subcommand)]
        change: Option<BreakerChange>,
    },
    /// Shows or changes the program's log filter.
    ///
    /// In most programs a filter is a level, optionally with other levels for some modules: `info`, or
    /// `warn,shop::orders=debug`.
    LogLevel {
        /// The new filter.
        filter: Option<String>,
        /// Restores the previous filter after this time, at most a day: 90, 90s, 10m or 1h.
        #[arg(long = "for", value_name = "TIME", value_parser = seconds, requires = "filter")]
        seconds: Option<u64>,
    },
    /// Shows the distributed processes of the cluster: how many each node has, which are moving, and which
    /// duplicates were merged.
    Distributed {
        /// The page of the list of nodes. --json prints all pages.
        #[arg(long, value_name = "NUMBER", default_value_t = 1)]
        page: usize,
    },
    /// Shows the status tables: current values of breakers and other registered sources.
    Status,
    /// Backs up, restores and inspects the store of durable processes, and changes its voters.
    ///
    /// It asks the running program, or with --folder opens a store that no program has open.
    #[command(after_help = store::EXAMPLES)]
    Store(StoreArgs),
    /// Shows queues, schedules, jobs and workflows; retries, cancels and signals jobs, and pauses queues.
    ///
    /// It asks any running node of the store, or with --folder opens a store that no program has open. A job
    /// is given by the name of its type and its id.
    #[command(after_help = jobs::EXAMPLES)]
    Jobs(JobsArgs),
    /// Runs a read-only query on the mirror of a running node, and prints a table, CSV or JSON.
    ///
    /// The query sees all calls that were answered before it. Without a query, it prints the mirror's schema.
    #[command(after_help = sql::EXAMPLES)]
    Sql(SqlArgs),
    /// Lists the nodes of a cluster, or creates their certificates.
    Cluster {
        #[command(subcommand)]
        command: ClusterCommand,
    },
    /// Stops the program gracefully, like SIGTERM: clients are told to reconnect to another node, and running
    /// requests complete.
    ///
    /// The command does not wait for the program to exit.
    Drain,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Lists the other nodes of a running node's cluster, those with problems first.
    ///
    /// A node is congested if at least 1 MB waits to be sent to it. A failed node is listed for an hour.
    Nodes {
        /// Lists only nodes with this text in their name or address.
        text: Option<String>,
        /// The page of the list of nodes. --json prints all pages.
        #[arg(long, value_name = "NUMBER", default_value_t = 1)]
        page: usize,
    },
    /// Creates the TLS certificates with which nodes authenticate each other.
    ///
    /// The first run creates a certificate authority, and later runs reuse it. To renew a node's certificate,
    /// run the command again: the node keeps its key. No key is overwritten.
    Certificates {
        /// The folder for the files.
        folder: PathBuf,
        /// The names of the nodes, as in `Node::new`.
        #[arg(required = true, value_name = "NODE")]
        nodes: Vec<String>,
        /// How long the certificates of the nodes are valid.
        #[arg(long, value_name = "DAYS", default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3_650))]
        days: u32,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum BreakerChange {
    /// Closes a breaker and forgets its failures. A disabled breaker stays disabled.
    Reset {
        /// The name of the breaker.
        name: String,
    },
    /// Disables a breaker: it refuses all calls until it is enabled.
    Disable {
        /// The name of the breaker.
        name: String,
    },
    /// Enables a disabled breaker.
    Enable {
        /// The name of the breaker.
        name: String,
    },
}

fn sort_by() -> impl TypedValueParser<Value = SortBy> {
    PossibleValuesParser::new(SortBy::ALL.map(SortBy::word))
        .try_map(|word| SortBy::parse(&word).ok_or("unknown sort order"))
}

/// Less than the limit of the node, because a search asks for one process more than it lists.
fn found_max() -> impl TypedValueParser<Value = usize> {
    RangedU64ValueParser::new().range(..FOUND_MAX as u64)
}

impl Command {
    /// The request that this command sends; `None` for the commands that send none or many.
    pub(crate) fn request(&self) -> Option<Request> {
        let process = |process: &String| process.clone();
        Some(match self {
            Command::New(_)
            | Command::Generate(_)
            | Command::Dev(_)
            | Command::Load(_)
            | Command::Secret
            | Command::Nodes
            | Command::Top
            | Command::Store(_)
            | Command::Jobs(_)
            | Command::Sql(_)
            | Command::Cluster { command: ClusterCommand::Certificates { .. } } => return None,
            Command::Cluster { command: ClusterCommand::Nodes { .. } } => Request::Members,
            // If one process more than the limit is found, the list says that there are more.
            Command::Ps { text: Some(text), max, .. } => Request::Search { text: text.clone(), max: max + 1 },
            Command::Ps { text: None, by, .. } => Request::Top { by: *by },
            Command::Tree => Request::Tree,
            Command::Info { process: id } => Request::Process { process: process(id) },
            Command::State { process: id } => Request::State { process: process(id) },
            Command::Trace { process: id, max, seconds } => {
                Request::Follow { process: process(id), events: *max, seconds: *seconds }
            }
            Command::Stack { process: id } => Request::Stack { process: process(id) },
            Command::Memory { processes, seconds } => {
                Request::Memory { processes: processes.clone(), seconds: *seconds }
            }
            Command::Flame { processes: None, seconds, .. } => Request::Profile { seconds: *seconds },
            Command::Flame { processes: Some(processes), seconds, .. } => {
                Request::Functions { processes: processes.clone(), seconds: *seconds }
            }
            Command::Kill { process: id } => Request::Kill { process: process(id) },
            Command::Breaker { change: None } => Request::Breakers,
            Command::Breaker { change: Some(change) } => change.request(),
            Command::LogLevel { filter, seconds } => {
                Request::LogFilter { filter: filter.clone(), seconds: *seconds }
            }
            Command::Distributed { .. } => Request::Distributions,
            Command::Status => Request::StatusTables,
            Command::Drain => Request::Drain,
        })
    }
}

impl BreakerChange {
    fn request(&self) -> Request {
        let (name, order) = match self {
            BreakerChange::Reset { name } => (name, BreakerOrder::Reset),
            BreakerChange::Disable { name } => (name, BreakerOrder::Disable),
            BreakerChange::Enable { name } => (name, BreakerOrder::Enable),
        };
        Request::ChangeBreaker { name: name.clone(), order }
    }
}

/// Parses a duration with an optional unit.
pub(crate) fn seconds(written: &str) -> Result<u64, &'static str> {
    let units = [("s", 1), ("m", 60), ("h", 3_600)];
    let with_unit = units.iter().find_map(|(unit, seconds)| Some((written.strip_suffix(unit)?, *seconds)));
    let (number, unit) = with_unit.unwrap_or((written, 1));
    let seconds = number.parse::<u64>().ok().and_then(|number| number.checked_mul(unit));
    seconds.ok_or("expected a duration such as 90, 90s, 10m or 1h")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn every_command_has_a_help_text() {
        Cli::command().debug_assert();
        let help = Cli::command().render_long_help().to_string();
        for command in Cli::command().get_subcommands() {
            assert!(help.contains(&format!("\n  {} ", command.get_name())), "{help}");
            assert!(command.get_about().is_some(), "{command:?}");
        }
    }

    #[test]
    fn a_time_may_have_a_unit() {
        assert_eq!(["90", "90s", "10m", "1h"].map(seconds), [Ok(90), Ok(90), Ok(600), Ok(3_600)]);
        assert!(["", "m", "-1", "1d", "99999999999999999h"].iter().all(|wrong| seconds(wrong).is_err()));
    }
}
