//! A RabbitMQ or NATS server, on free ports of loopback, or a cluster of them in network namespaces.
//!
//! `THRONG_RABBITMQ` and `THRONG_NATS` name the program that starts another version.

use std::{
    env,
    fs::{self, File},
    io::{BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, TcpStream},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use crate::{
    HANG, free_port,
    network::{Switch, address},
    signal,
};

/// Debian's `/usr/sbin/rabbitmq-server` would change the user, and ignore the test's settings.
const DEBIAN_RABBITMQ: &str = "/usr/lib/rabbitmq/bin/rabbitmq-server";

/// It runs a server, prints the server's process id, and kills it when its input ends. So a server also ends
/// if it is in a static variable, or if the test program is killed.
const GUARD: &str = r#""$@" >&2 </dev/null & echo $!; read -r _; kill -9 $!; wait"#;

/// It removes a folder when its input ends, after the servers have been killed.
const CLEANER: &str = r#"read -r _; sleep 1; rm -rf "$1""#;

/// A product of message brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerKind {
    /// RabbitMQ.
    RabbitMq,
    /// NATS with JetStream.
    Nats,
}

/// A server with the user `ada` and the password `secret`. Dropping it kills it, and removes its files.
#[derive(Debug)]
pub struct BrokerServer {
    /// Its product.
    pub kind: BrokerKind,
    /// The port for clients, which stays the same over restarts.
    pub port: u16,
    host: Ipv4Addr,
    /// The words that run a command on its machine.
    launcher: Vec<String>,
    erlang_ports: [u16; 2],
    folder: PathBuf,
    server: Option<Guarded>,
    port_mapper: Option<Guarded>,
    _cleaner: Child,
}

#[derive(Debug)]
struct Guarded {
    shell: Child,
    process: u32,
}

impl BrokerServer {
    /// Starts a server, and waits until it answers.
    pub fn start(kind: BrokerKind) -> Self {
        let mut server = Self::stopped(kind, "");
        server.restart();
        server
    }

    /// A server that does not run before [`restart`](Self::restart). `settings` are added to its
    /// configuration file.
    pub fn stopped(kind: BrokerKind, settings: &str) -> Self {
        Self::stopped_at(Ipv4Addr::LOCALHOST, kind, settings)
    }

    /// Starts a cluster on the first three machines of a switch.
    pub fn cluster(kind: BrokerKind, switch: &Switch) -> [Self; 3] {
        [1, 2, 3].map(|machine| {
            let mut server = Self::stopped_at(address(machine), kind, &cluster_settings(kind, machine));
            server.launcher = switch.launcher(machine).into();
            // Erlang nodes find each other at one port of the port mapper.
            server.erlang_ports = [4369, 25672];
            server.restart();
            server
        })
    }

    fn stopped_at(host: Ipv4Addr, kind: BrokerKind, settings: &str) -> Self {
        let port = free_port();
        let folder = env::temp_dir().join(format!("throng-broker-{}-{port}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        let common = match kind {
            BrokerKind::RabbitMq => {
                format!("listeners.tcp.1 = {host}:{port}\ndefault_user = ada\ndefault_pass = secret")
            }
            BrokerKind::Nats => format!(
                "listen: {host}:{port}\nauthorization {{ user: ada, password: secret }}\njetstream {{ store_dir: {folder:?} }}"
            ),
        };
        fs::write(folder.join("server.conf"), format!("{common}\n{settings}\n")).unwrap();
        let mut cleaner = Command::new("sh");
        cleaner.args(["-c", CLEANER, "sh"]).arg(&folder).stdin(Stdio::piped());
        let _cleaner = cleaner.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let erlang_ports = [free_port(), free_port()];
        Self {
            kind,
            port,
            host,
            launcher: Vec::new(),
            erlang_ports,
            folder,
            server: None,
            port_mapper: None,
            _cleaner,
        }
    }

    /// The URL, with the login.
    pub fn url(&self) -> String {
        let scheme = if self.kind == BrokerKind::Nats { "nats" } else { "amqp" };
        format!("{scheme}://ada:secret@{}:{}", self.host, self.port)
    }

    /// The folder of the server's files.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Kills the server if it runs, starts it with its files, and waits until it answers.
    pub fn restart(&mut self) {
        self.kill();
        let log = self.folder.join("output.log");
        let mut command = guarded(&log);
        command.args(&self.launcher);
        match self.kind {
            BrokerKind::Nats => {
                command.arg(env::var("THRONG_NATS").unwrap_or("nats-server".into()));
                command.arg("-c").arg(self.folder.join("server.conf"));
            }
            BrokerKind::RabbitMq => self.prepare_rabbitmq(&mut command),
        }
        self.server = Some(Guarded::spawn(&mut command));
        let began = Instant::now();
        while !self.answers() {
            // RabbitMQ loads hundreds of modules, which is slow on a busy machine.
            assert!(
                began.elapsed() < 3 * HANG,
                "the broker has not started:\n{}",
                fs::read_to_string(&log).unwrap()
            );
            thread::sleep(Duration::from_millis(50));
        }
    }

    /// Kills the server, if it runs.
    pub fn kill(&mut self) {
        self.server = None;
    }

    /// Sends a signal. `STOP` freezes the server without closing its connections, and `CONT` thaws it.
    pub fn signal(&self, name: &str) {
        signal(name, self.server.as_ref().unwrap().process);
    }

    /// Calls a function of Erlang within RabbitMQ. `arguments` is a list in Erlang's syntax.
    pub fn call_erlang(&self, module: &str, function: &str, arguments: &str) {
        let node = format!("test{}@localhost", self.port);
        let mut erlang = Command::new("erl");
        erlang.env("HOME", &self.folder).env("ERL_EPMD_PORT", self.erlang_ports[0].to_string());
        erlang.args("-noshell -sname caller@localhost -start_epmd false -dist_listen false".split(' '));
        let call = format!("ok = rpc:call('{node}', {module}, {function}, {arguments}), halt().");
        let output = erlang.current_dir(&self.folder).args(["-eval", &call]).output().unwrap();
        assert!(output.status.success(), "{call} has failed: {output:?}");
    }

    fn prepare_rabbitmq(&mut self, command: &mut Command) {
        let [mapper_port, distribution_port] = self.erlang_ports.map(|port| port.to_string());
        // Otherwise Erlang would start a port mapper that outlives the test.
        self.port_mapper.get_or_insert_with(|| {
            let mut mapper = guarded(&self.folder.join("epmd.log"));
            mapper.args(&self.launcher);
            Guarded::spawn(mapper.args(["epmd", "-address", &self.host.to_string(), "-port", &mapper_port]))
        });
        let installed = if Path::new(DEBIAN_RABBITMQ).exists() { DEBIAN_RABBITMQ } else { "rabbitmq-server" };
        command.arg(env::var("THRONG_RABBITMQ").unwrap_or(installed.into())).env("HOME", &self.folder);
        for (name, file) in [
            ("RABBITMQ_CONFIG_FILE", "server.conf"),
            ("RABBITMQ_CONF_ENV_FILE", "no-environment"),
            ("RABBITMQ_ENABLED_PLUGINS_FILE", "no-plugins"),
            ("RABBITMQ_MNESIA_BASE", "data"),
            ("RABBITMQ_LOG_BASE", "log"),
        ] {
            command.env(name, self.folder.join(file));
        }
        command.env("ERL_EPMD_PORT", mapper_port).env("RABBITMQ_DIST_PORT", distribution_port);
        // With it the script replaces itself by Erlang, so that a signal reaches the server.
        command.env("RUNNING_UNDER_SYSTEMD", "true");
        let interface = self.host.to_string().replace('.', ",");
        let mut arguments = format!("-start_epmd false -kernel inet_dist_use_interface {{{interface}}}");
        arguments += " -rabbit channel_tick_interval 500";
        if self.host.is_loopback() {
            command.env("RABBITMQ_NODENAME", format!("test{}@localhost", self.port));
        } else {
            command
                .env("RABBITMQ_NODENAME", format!("test@{}", self.host))
                .env("RABBITMQ_USE_LONGNAME", "true");
            arguments += " -setcookie test";
        }
        command.env("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", arguments);
    }

    /// RabbitMQ answers the greeting of AMQP, and NATS greets first.
    fn answers(&self) -> bool {
        TcpStream::connect((self.host, self.port)).is_ok_and(|mut stream| {
            stream.set_read_timeout(Some(HANG)).unwrap();
            stream.write_all(b"AMQP\0\0\x09\x01").and_then(|()| stream.read_exact(&mut [0])).is_ok()
        })
    }
}

fn cluster_settings(kind: BrokerKind, machine: u8) -> String {
    let own = address(machine);
    match kind {
        BrokerKind::Nats => {
            let routes = [1, 2, 3].map(|other| format!("nats://{}:6222", address(other))).join(", ");
            format!(
                "server_name: server-{machine}\ncluster {{ name: shop, listen: {own}:6222, routes: [{routes}] }}"
            )
        }
        // Each node joins those that have started before it.
        BrokerKind::RabbitMq => (1..=machine)
            .map(|other| {
                format!("cluster_formation.classic_config.nodes.{other} = test@{}\n", address(other))
            })
            .collect(),
    }
}

fn guarded(log: &Path) -> Command {
    let mut shell = Command::new("sh");
    shell.args(["-c", GUARD, "sh"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    shell.stderr(File::options().create(true).append(true).open(log).unwrap());
    shell
}

impl Guarded {
    fn spawn(command: &mut Command) -> Self {
        let mut shell = command.spawn().unwrap();
        let mut line = String::new();
        BufReader::new(shell.stdout.take().unwrap()).read_line(&mut line).unwrap();
        Self { shell, process: line.trim().parse().unwrap() }
    }
}

impl Drop for Guarded {
    fn drop(&mut self) {
        // The wait closes the shell's input.
        self.shell.wait().unwrap();
    }
}
