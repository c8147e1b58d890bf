//! One side's server on a filled store, and the load on it.

use std::{net::SocketAddr, path::Path, process::Command};

use tempfile::tempdir;
use throng_load::{Trial, TrialStage};
use throng_test_support::{Postgres, free_port};

use crate::{
    Result,
    bench::Bench,
    client::{history_page, socket_url},
    console,
    node::{self, Node},
    options::{Side, USERS_PER_ROOM},
    store,
};

const SCENARIO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/rooms/load/chat.toml");
/// The users join within 3 s, and begin to post 1 s later, as in the scenario.
const JOIN_SECONDS: [u64; 2] = [3, 1];

/// The seconds and the pace of a part of a load.
pub(crate) type Period = (u64, f64);

pub(crate) struct Server {
    pub(crate) nodes: Vec<Node>,
    pub(crate) postgres: Option<Postgres>,
    messages_per_room: usize,
    /// The number of rooms that the server has loaded.
    warm_rooms: usize,
}

impl Server {
    pub(crate) fn start(bench: &Bench, side: Side) -> Result<Server> {
        if side != Side::Peer {
            return Server::start_rooms(bench, side, 1);
        }
        let mut command = Command::new(bench.program(side)?);
        let postgres = bench.runtime.block_on(store::filled_postgres(bench.options.messages_per_room()))?;
        command.env("DATABASE_URL", postgres.direct_url());
        Server::when_ready(bench, vec![Node::start(command, tempdir()?)?], Some(postgres))
    }

    /// The first node has the filled store, and the others copy it, as when a user adds machines.
    pub(crate) fn start_three_voters(bench: &Bench) -> Result<Server> {
        let server = Server::start_rooms(bench, Side::Throng, 3)?;
        eprintln!("copying the store to three voters");
        console::set_voters(&server.nodes[0], &[0, 1, 2].map(node::name))?;
        Ok(server)
    }

    fn start_rooms(bench: &Bench, side: Side, count: usize) -> Result<Server> {
        let links = Vec::from_iter((0..count).map(|_| free_port()));
        let mut nodes = Vec::new();
        for index in 0..count {
            let folder = tempdir()?;
            if index == 0 {
                store::copy_filled(bench, side, folder.path())?;
            }
            nodes.push(Node::start(node::rooms_command(&bench.program(side)?, index, &links), folder)?);
        }
        Server::when_ready(bench, nodes, None)
    }

    fn when_ready(bench: &Bench, mut nodes: Vec<Node>, postgres: Option<Postgres>) -> Result<Server> {
        for node in &mut nodes {
            node.wait_until_ready()?;
        }
        Ok(Server { nodes, postgres, messages_per_room: bench.options.messages_per_room(), warm_rooms: 0 })
    }

    /// Lets the users join, and then runs the periods. `each_second` gets the seconds since the first period
    /// began, from 0.
    pub(crate) fn load(
        &mut self,
        users: usize,
        periods: &[Period],
        mut each_second: impl FnMut(&mut Server, u64),
    ) -> Result<Trial> {
        self.warm_up(users)?;
        let urls = Vec::from_iter(self.addresses().into_iter().map(socket_url));
        let joins = JOIN_SECONDS.map(|seconds| (seconds, 0.0));
        let stages: Vec<TrialStage> =
            joins.iter().chain(periods).map(|(seconds, pace)| (users, *seconds, *pace)).collect();
        let start: u64 = JOIN_SECONDS.iter().sum();
        let mut trial = Trial::run(Path::new(SCENARIO), &urls, &stages, &mut |second| {
            if let Some(second) = second.checked_sub(start) {
                each_second(self, second);
            }
        })?;
        trial.seconds.drain(..trial.seconds.len().min(start as usize));
        for node in &mut self.nodes {
            node.check_running()?;
        }
        Ok(trial)
    }

    /// Reads each new room once, so that no run begins with all its rooms on disk.
    fn warm_up(&mut self, users: usize) -> Result<()> {
        while self.warm_rooms < users.div_ceil(USERS_PER_ROOM) {
            self.warm_rooms += 1;
            let page = history_page(self.nodes[0].address, self.warm_rooms, None)?;
            if page.last().map_or(0, |message| message.number) < self.messages_per_room as u64 {
                return Err(format!("room {} lacks its first messages", self.warm_rooms).into());
            }
        }
        Ok(())
    }

    pub(crate) fn addresses(&self) -> Vec<SocketAddr> {
        self.nodes.iter().map(|node| node.address).collect()
    }
}
