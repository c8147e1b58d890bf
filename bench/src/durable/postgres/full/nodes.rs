//! The programs of one store. The first hosts the processes and their callers, and the others only vote.

use std::{env, fs, process::Command, time::Duration};

use serde::de::DeserializeOwned;

use super::node::Request;
use crate::{
    durable::{Failure, cli::Storage},
    folder::Folder,
    memory::WITHOUT_HUGE_PAGES,
    program::Program,
    usage,
};

pub(super) const NAMES: [&str; 3] = ["node-0", "node-1", "node-2"];
/// Filling the largest store takes longest.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Dropping it kills the programs.
pub(super) struct Nodes(Vec<Program>);

impl Nodes {
    pub(super) fn start(folder: &Folder, storage: Storage) -> Result<Nodes, Failure> {
        let mut programs = Vec::new();
        for name in &NAMES[..storage.voters().max(1)] {
            let mut command = Command::new(env::current_exe()?);
            command.args(["durable", "full-node", name, storage.word()]).arg(folder.path().join(name));
            // The nodes find each other there, and no other nodes.
            command.env("XDG_RUNTIME_DIR", folder.path()).envs([WITHOUT_HUGE_PAGES]);
            programs.push(Program::start(command)?);
        }
        Ok(Nodes(programs))
    }

    pub(super) fn fill(folder: &Folder, storage: Storage, keys: u64) -> Result<(), Failure> {
        let mut nodes = Nodes::start(folder, storage)?;
        nodes.ask::<()>(&Request::Fill { keys })?;
        nodes.stop().map(drop)
    }

    pub(super) fn ask<A: DeserializeOwned>(&mut self, request: &Request) -> Result<A, Failure> {
        ask(&mut self.0[0], request)
    }

    /// Closes the store, and returns the bytes that the first program has written.
    pub(super) fn stop(mut self) -> Result<f64, Failure> {
        for program in &mut self.0 {
            ask::<()>(program, &Request::Close)?;
        }
        let counters = fs::read_to_string(format!("/proc/{}/io", self.0[0].id()))?;
        let written = counters.lines().find_map(|line| line.strip_prefix("wchar: "));
        Ok(written.ok_or("the system counts no writes")?.parse()?)
    }

    pub(super) fn process_ids(&self) -> Vec<u32> {
        self.0.iter().map(Program::id).collect()
    }

    pub(super) fn peak_bytes(&self) -> Result<f64, String> {
        usage::peak_resident_bytes(self.0[0].id())
    }
}

fn ask<A: DeserializeOwned>(program: &mut Program, request: &Request) -> Result<A, Failure> {
    program.send(&serde_json::to_string(request)?)?;
    Ok(serde_json::from_str::<Result<A, String>>(&program.answer_within(ANSWER_TIMEOUT)?)??)
}
