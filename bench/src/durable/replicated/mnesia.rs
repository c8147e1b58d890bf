//! Three nodes of Mnesia, each a program with its own callers.

use std::{
    fs::OpenOptions, io::Write, os::unix::fs::OpenOptionsExt, path::Path, process::Command, time::Duration,
};

use serde::de::DeserializeOwned;

use super::{
    NODES,
    transactions::{Tables, callers_of},
};
use crate::{
    durable::{
        Failure,
        servers::{free_addresses, random_secret},
    },
    folder::Folder,
    program::Program,
};

/// Dropping it kills the nodes.
#[derive(Debug)]
pub(super) struct MnesiaNodes {
    programs: Vec<Program>,
}

impl MnesiaNodes {
    pub(super) fn start(folder: &Folder) -> Result<MnesiaNodes, Failure> {
        let cookie = folder.path().join(".erlang.cookie");
        let mut cookie = OpenOptions::new().write(true).create_new(true).mode(0o400).open(cookie)?;
        cookie.write_all(random_secret().as_bytes())?;
        let port = free_addresses(1)?[0].port();
        let programs = (0..NODES).map(|node| Program::start(command(node, port, folder)));
        Ok(MnesiaNodes { programs: programs.collect::<Result<_, _>>()? })
    }

    /// Sends each node its line, and then waits for all answers.
    fn ask_all<A: DeserializeOwned>(&mut self, line: impl Fn(usize) -> String) -> Result<Vec<A>, Failure> {
        for (node, program) in self.programs.iter_mut().enumerate() {
            program.send(&line(node))?;
        }
        self.programs.iter().map(|program| parse(&program.answer()?)).collect()
    }
}

impl Tables for MnesiaNodes {
    fn fill(&mut self, rows: u32) -> Result<(), Failure> {
        parse(&self.programs[0].ask(&format!("fill {rows}"))?)
    }

    fn transfer(&mut self, time: Duration) -> Result<u64, Failure> {
        let line = |node| format!("transfer {} {}", callers_of(node), time.as_millis());
        Ok(self.ask_all::<u64>(line)?.into_iter().sum())
    }

    fn sums(&mut self) -> Result<Vec<[i64; 2]>, Failure> {
        self.ask_all(|_| "sums".to_owned())
    }
}

/// Without a port mapper (`epmd`), all nodes have the same port. So each has its own address of loopback.
fn command(node: usize, port: u16, folder: &Folder) -> Command {
    let host = node + 1;
    let flags = format!(
        "-name mnesia@127.0.0.{host} -start_epmd false -erl_epmd_port {port} \
         -kernel inet_dist_use_interface {{127,0,0,{host}}}"
    );
    let mut command = Command::new("escript");
    command
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/durable/replicated/mnesia.escript"))
        .env("ERL_FLAGS", flags)
        // Erlang reads the cookie there.
        .env("HOME", folder.path())
        // Mnesia creates a folder with the node's name there.
        .current_dir(folder.path());
    command
}

/// An answer that is not JSON is an error of Erlang.
fn parse<A: DeserializeOwned>(answer: &str) -> Result<A, Failure> {
    Ok(serde_json::from_str(answer).map_err(|_| format!("a node printed `{answer}`"))?)
}
