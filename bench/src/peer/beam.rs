//! The BEAM: an escript of our own that carries out the same workloads in Erlang.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use crate::workload::Workload;

/// A measurement as a command; it prints its figure as this program's own measurements do.
pub(crate) fn measurement(workload: Workload, count: u64) -> Command {
    let mut command = script();
    let workload = match workload {
        Workload::ServerWithoutWait => Workload::Server,
        Workload::FloodAll => Workload::Flood,
        other => other,
    };
    command.args([workload.id(), &count.to_string()]);
    command
}

/// The server of an echo as a command; it tells where it listens, and ends with its standard input.
pub(crate) fn server() -> Command {
    let mut command = script();
    command.arg("serve");
    command
}

fn script() -> Command {
    let mut command = Command::new("escript");
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/peer/beam.escript"));
    command
}

/// Whether this machine can run it.
pub(crate) fn is_installed() -> bool {
    let mut probe = Command::new("erl");
    probe.args(["-noshell", "-eval", "halt()"]).stdout(Stdio::null()).stderr(Stdio::null());
    probe.status().is_ok_and(|status| status.success())
}
