//! The fixed workloads of the project's benchmarks, with their settings and the errors that they share.
//!
//! A run prints one line of JSON. It connects to loopback addresses only, and always ends by itself. If its
//! `generator.saturated` is true, the figures say nothing about the server.

mod arrivals;
pub(crate) mod cli;
mod delivery;
mod echo;
mod idle;
mod joins;
mod keys;
pub(crate) mod live;
mod overload;
mod presence;
mod report;
mod slow;
mod stamp;
mod steady;
mod storm;
pub(crate) mod trial;

use std::{io, time::Duration};

use crate::{
    net::Net,
    process::Process,
    workload::cli::{Plan, Setting},
    workload::report::Report,
};

/// A workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Workload {
    Idle,
    Joins,
    Fanout,
    Rooms,
    Echo,
    Presence,
    Rejoin,
    Slow,
    Overload,
}

/// Why a run failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError {
    #[error("{failed} clients could not join; the first error: {first}")]
    Arrival { failed: usize, first: String },
    #[error("a client lost its connection: {0}")]
    Ended(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Limit of the clients, as a process may have about 20,000 file descriptors.
const CONNECTIONS_MAX: f64 = 19_500.0;

const fn setting(name: &'static str, default: f64, (min, max): (f64, f64), about: &'static str) -> Setting {
    Setting { name, default, min, max, about }
}

const fn connections(default: f64) -> Setting {
    setting("connections", default, (1.0, CONNECTIONS_MAX), "clients, one connection and one channel each")
}

const fn rate(default: f64, about: &'static str) -> Setting {
    setting("rate", default, (0.1, 1e6), about)
}

const fn seconds(default: f64, about: &'static str) -> Setting {
    setting("seconds", default, (0.1, 600.0), about)
}

const WINDOW: Setting =
    setting("window", 200.0, (1.0, CONNECTIONS_MAX), "clients that join at the same time");
const BODY: Setting = setting("body", 64.0, (0.0, 60_000.0), "bytes of each message's body");
const BURST: Setting =
    setting("burst", 1.0, (1.0, 1e4), "messages that are due at the same time; does not change the rate");

impl Workload {
    pub(crate) const ALL: [Workload; 9] = [
        Workload::Idle,
        Workload::Joins,
        Workload::Fanout,
        Workload::Rooms,
        Workload::Echo,
        Workload::Presence,
        Workload::Rejoin,
        Workload::Slow,
        Workload::Overload,
    ];

    /// Its name on the command line.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Workload::Idle => "idle",
            Workload::Joins => "joins",
            Workload::Fanout => "fanout",
            Workload::Rooms => "rooms",
            Workload::Echo => "echo",
            Workload::Presence => "presence",
            Workload::Rejoin => "rejoin",
            Workload::Slow => "slow",
            Workload::Overload => "overload",
        }
    }

    pub(crate) fn about(self) -> &'static str {
        match self {
            Workload::Idle => "memory of an idle connection with one joined channel",
            Workload::Joins => "rate at which clients connect and join",
            Workload::Fanout => "broadcasts in one room with many subscribers",
            Workload::Rooms => "broadcasts in many small rooms, by all members",
            Workload::Echo => "requests and replies",
            Workload::Presence => "presence after all clients have joined one topic at once",
            Workload::Rejoin => "storms of reconnects during broadcasts",
            Workload::Slow => "broadcasts to subscribers of which some do not read",
            Workload::Overload => "several times as many messages as the server can deliver",
        }
    }

    /// What it does, and what its figures mean.
    pub(crate) fn details(self) -> &'static str {
        match self {
            Workload::Idle => idle::DETAILS,
            Workload::Joins => joins::DETAILS,
            Workload::Fanout => delivery::FANOUT_DETAILS,
            Workload::Rooms => delivery::ROOMS_DETAILS,
            Workload::Echo => echo::DETAILS,
            Workload::Presence => presence::DETAILS,
            Workload::Rejoin => storm::DETAILS,
            Workload::Slow => slow::DETAILS,
            Workload::Overload => overload::DETAILS,
        }
    }

    pub(crate) fn settings(self) -> &'static [Setting] {
        match self {
            Workload::Idle => {
                const { &[connections(1_000.0), WINDOW, seconds(2.0, "idle time before the memory is measured")] }
            }
            Workload::Joins => {
                const {
                    &[
                        connections(5_000.0),
                        WINDOW,
                        setting(
                            "rate",
                            0.0,
                            (0.0, 1e6),
                            "clients per second; 0: as many as the window allows",
                        ),
                    ]
                }
            }
            Workload::Fanout => {
                const {
                    &[
                        connections(1_000.0),
                        WINDOW,
                        rate(50.0, "broadcasts per second"),
                        BURST,
                        seconds(5.0, "how long messages are sent"),
                        setting("senders", 1.0, (1.0, 1_000.0), "subscribers that send, in turn"),
                        setting(
                            "patient",
                            0.0,
                            (0.0, 1.0),
                            "1: use a room whose server may batch broadcasts",
                        ),
                        BODY,
                    ]
                }
            }
            Workload::Rooms => {
                const {
                    &[
                        connections(5_000.0),
                        WINDOW,
                        setting("room", 10.0, (1.0, 1_000.0), "members of a room"),
                        setting("rate", 1.0, (0.001, 1e4), "messages per second from each client"),
                        seconds(5.0, "how long messages are sent"),
                        BODY,
                    ]
                }
            }
            Workload::Echo => {
                const {
                    &[
                        connections(100.0),
                        WINDOW,
                        rate(5_000.0, "requests per second from all clients together"),
                        seconds(5.0, "how long requests are sent"),
                        BODY,
                    ]
                }
            }
            Workload::Presence => const { &[connections(1_000.0), WINDOW, seconds(120.0, "time limit")] },
            Workload::Rejoin => {
                const {
                    &[
                        connections(1_000.0),
                        WINDOW,
                        setting("room", 50.0, (1.0, 1_000.0), "members of a room"),
                        setting(
                            "senders",
                            20.0,
                            (1.0, 1_000.0),
                            "additional clients, which stay connected and send in turn, each to its room",
                        ),
                        rate(200.0, "messages per second from all senders together"),
                        setting(
                            "storms",
                            3.0,
                            (0.0, 100.0),
                            "how many times all connections except the senders' are reset",
                        ),
                        setting("calm", 3.0, (0.1, 60.0), "seconds between two storms"),
                        setting(
                            "recover",
                            1.0,
                            (0.0, 1.0),
                            "1: rejoin with `since`, so that no message may be lost; 0: without",
                        ),
                        BODY,
                    ]
                }
            }
            Workload::Slow => {
                const {
                    &[
                        connections(100.0),
                        setting("slow", 10.0, (1.0, 10_000.0), "additional subscribers, which do not read"),
                        rate(200.0, "broadcasts per second"),
                        seconds(10.0, "how long messages are sent"),
                        setting("body", 4_096.0, (0.0, 60_000.0), "bytes of each message's body"),
                    ]
                }
            }
            Workload::Overload => {
                const {
                    &[
                        connections(400.0),
                        WINDOW,
                        setting("room", 20.0, (1.0, 1_000.0), "members of a room"),
                        rate(
                            500.0,
                            "messages per second at the start of the search for the server's capacity",
                        ),
                        setting(
                            "times",
                            3.0,
                            (1.0, 100.0),
                            "load during the overload, as a multiple of the capacity",
                        ),
                        seconds(60.0, "length of the overload"),
                        BODY,
                    ]
                }
            }
        }
    }
}

/// The state that all workloads use.
pub(crate) struct Run<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) net: Net,
    pub(crate) server: Option<Process>,
    pub(crate) report: Report,
}

/// Runs a workload to its end.
///
/// # Errors
///
/// [`LoadError`]: the run has no figures.
pub(crate) fn run(plan: &Plan) -> Result<Report, LoadError> {
    // This fails on systems without such a limit.
    let _ = rlimit::increase_nofile_limit(u64::MAX);
    let server = (!plan.pids.is_empty()).then(|| Process::of(&plan.pids));
    let report = Report::new(plan.workload.word(), plan.settings());
    let net = Net::new(&plan.targets[0])?.with_targets(&plan.targets[1..]);
    let mut run = Run { plan, net, server, report };
    match plan.workload {
        Workload::Idle => idle::run(&mut run),
        Workload::Joins => joins::run(&mut run),
        Workload::Fanout => delivery::fanout(&mut run),
        Workload::Rooms => delivery::rooms(&mut run),
        Workload::Echo => echo::run(&mut run),
        Workload::Presence => presence::run(&mut run),
        Workload::Rejoin => storm::run(&mut run),
        Workload::Slow => slow::run(&mut run),
        Workload::Overload => overload::run(&mut run),
    }?;
    run.report_memory()?;
    Ok(run.report)
}

impl Run<'_> {
    /// A setting in seconds.
    fn duration(&self, name: &str) -> Duration {
        Duration::from_secs_f64(self.plan.number(name))
    }

    /// The body of every message.
    fn body(&self) -> String {
        "x".repeat(self.plan.count("body"))
    }

    fn report_memory(&mut self) -> Result<(), LoadError> {
        if let Some(server) = &self.server {
            let memory = server.memory()?;
            self.report.figure("server_rss_bytes", memory.resident);
            self.report.figure("server_peak_bytes", memory.peak);
        }
        Ok(())
    }
}
