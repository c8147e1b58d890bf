//! Three members of etcd with their default timing. Their callers run in this program.

mod client;
mod grpc;
mod lease;
mod messages;

use std::{
    env,
    net::SocketAddr,
    process::{Child, Command, Stdio},
    time::Duration,
};

use rustix::process::Signal;
use tokio::{
    runtime::{Builder, Runtime},
    time::timeout,
};

use self::{
    client::EtcdClient,
    grpc::Connection,
    messages::{STATUS, StatusRequest, StatusResponse},
};
use super::{
    NODES,
    group::{FORMATION_TIMEOUT, Group},
    load::{Call, Load, Tally},
};
use crate::{
    durable::{
        CALLERS, Failure,
        servers::{free_addresses, send_signal, wait_until_clear},
    },
    folder::Folder,
};

const STATUS_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Members {
    members: Vec<Member>,
    connections: Vec<Connection>,
    load: Load,
    /// It has one thread, on which the client needs the least processor time.
    runtime: Runtime,
}

/// Dropping it kills the program.
#[derive(Debug)]
struct Member {
    program: Child,
    address: SocketAddr,
}

impl Members {
    pub(super) fn start(folder: &Folder) -> Result<Members, Failure> {
        let addresses = free_addresses(2 * NODES)?;
        let (clients, peers) = addresses.split_at(NODES);
        let members = (0..NODES).map(|number| Member::start(number, clients[number], peers, folder));
        let mut members = Members {
            members: members.collect::<Result<_, _>>()?,
            connections: Vec::new(),
            load: Load::default(),
            runtime: Builder::new_multi_thread().worker_threads(1).enable_all().build()?,
        };
        wait_until_clear(FORMATION_TIMEOUT, || members.connect())?;
        Ok(members)
    }

    /// Returns the obstacle, unless all members answer and one leads.
    fn connect(&mut self) -> Result<Option<String>, Failure> {
        self.connections.clear();
        for member in &mut self.members {
            if let Some(status) = member.program.try_wait()? {
                return Err(format!("a member of etcd has ended ({status})").into());
            }
            match self.runtime.block_on(Connection::open(member.address)) {
                Ok(connection) => self.connections.push(connection),
                Err(error) => return Ok(Some(format!("cannot connect to etcd: {error}"))),
            }
        }
        Ok(self.leader().err().map(|error| error.to_string()))
    }

    fn leads(&self, member: &Connection) -> Result<bool, Failure> {
        let status = async { timeout(STATUS_TIMEOUT, member.call(STATUS, &StatusRequest {})).await? };
        let StatusResponse { header, leader } = self.runtime.block_on(status)?;
        Ok(header.is_some_and(|header| header.member_id == leader))
    }
}

impl Group for Members {
    fn start_callers(&mut self, call: Call) -> Result<(), Failure> {
        let clients = Vec::from_iter((0..CALLERS).map(|key| EtcdClient::new(&self.connections, key)));
        self.load = self.runtime.block_on(Load::start(clients, call, |work| drop(tokio::spawn(work))))?;
        Ok(())
    }

    fn calls(&mut self) -> Result<u64, Failure> {
        Ok(self.load.calls())
    }

    fn stop_callers(&mut self) -> Result<Tally, Failure> {
        self.runtime.block_on(std::mem::take(&mut self.load).stop())
    }

    fn hold_singleton(&mut self, server: usize, time: Duration) -> Result<(), Failure> {
        let hold = lease::hold(&self.connections[server], time);
        self.runtime.block_on(async { timeout(FORMATION_TIMEOUT, hold).await? })
    }

    fn is_taken_over(&mut self, holder: usize) -> Result<bool, Failure> {
        Ok(self.runtime.block_on(lease::try_take_over(&self.connections[(holder + 1) % NODES])))
    }

    fn leader(&mut self) -> Result<usize, Failure> {
        let leads =
            self.connections.iter().map(|member| self.leads(member)).collect::<Result<Vec<_>, _>>()?;
        Ok(leads.iter().position(|leads| *leads).ok_or("etcd has no leader")?)
    }

    fn fail(&mut self, server: usize, signal: Signal) -> Result<(), Failure> {
        send_signal(self.members[server].program.id(), signal)
    }

    fn process_ids(&self) -> [u32; NODES] {
        std::array::from_fn(|number| self.members[number].program.id())
    }
}

impl Member {
    fn start(
        number: usize,
        address: SocketAddr,
        peers: &[SocketAddr],
        folder: &Folder,
    ) -> Result<Member, String> {
        let name = format!("etcd-{number}");
        let (client_url, peer_url) = (format!("http://{address}"), format!("http://{}", peers[number]));
        let cluster = peers.iter().enumerate().map(|(number, peer)| format!("etcd-{number}=http://{peer}"));
        let program = Command::new("etcd")
            // Variables such as `ETCD_HEARTBEAT_INTERVAL` would change its settings.
            .env_clear()
            .envs(env::var_os("PATH").map(|path| ("PATH", path)))
            .args(["--name", &name, "--initial-cluster", &Vec::from_iter(cluster).join(",")])
            .args(["--listen-client-urls", &client_url, "--advertise-client-urls", &client_url])
            .args(["--listen-peer-urls", &peer_url, "--initial-advertise-peer-urls", &peer_url])
            .args(["--logger", "zap", "--log-level", "error", "--data-dir"])
            .arg(folder.path().join(&name))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn();
        let program =
            program.map_err(|error| format!("cannot start etcd (etcd-server on Debian): {error}"))?;
        Ok(Member { program, address })
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.program.kill();
        let _ = self.program.wait();
    }
}
