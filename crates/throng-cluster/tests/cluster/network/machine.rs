//! Nodes of Throng and of Erlang on machines that are network namespaces.

use std::{
    collections::VecDeque,
    env, fs,
    path::PathBuf,
    process::Command,
    sync::mpsc::{Receiver, channel},
    thread,
    time::{Duration, Instant},
};

use throng_cluster::Authority;
use throng_test_support::{
    network::{Switch, address},
    program::Program,
    signal,
};

const DAY: Duration = Duration::from_secs(24 * 3_600);
/// It only ends a test that hangs.
const DEADLINE: Duration = Duration::from_secs(60);

/// Machines, each with the certificate of a node.
pub(crate) struct Network {
    pub(crate) switch: Switch,
    certificates: PathBuf,
}

impl Network {
    pub(crate) fn new(machines: u8) -> Network {
        let certificates = env::temp_dir().join(format!("throng-network-{}", std::process::id()));
        let authority = Authority::open(&certificates, DAY).unwrap();
        for machine in 1..=machines {
            authority.write(&certificates, &format!("node-{machine}"), DAY).unwrap();
        }
        Network { switch: Switch::new(machines), certificates }
    }

    /// Starts a node on a machine.
    pub(crate) fn start(&self, machine: u8) -> Machine {
        let mut command = self.switch.on(machine, env::current_exe().unwrap().to_str().unwrap());
        command.args(["--exact", "network::run_as_child", "--ignored", "--nocapture"]);
        command.env("THRONG_NODE", machine.to_string()).env("CERTIFICATES", &self.certificates);
        let mut node = Machine::of(&mut command);
        node.tell("start");
        node
    }

    pub(crate) fn limit_to_10_megabytes_per_second(&self, machine: u8) {
        let mut limit = self.switch.on(machine, "tc");
        limit.args("qdisc add dev eth0 root tbf rate 80mbit burst 64kb latency 50ms".split(' '));
        assert!(limit.status().unwrap().success());
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.certificates);
    }
}

/// A line that a program has printed.
pub(crate) struct Line {
    pub(crate) text: String,
    pub(crate) at: Instant,
}

/// A program on a machine.
pub(crate) struct Machine {
    program: Program,
    lines: Receiver<Line>,
    /// All lines that were received.
    seen: VecDeque<String>,
}

impl Machine {
    fn of(command: &mut Command) -> Machine {
        let program = Program::start(command);
        let (sender, lines) = channel();
        let output = program.lines();
        thread::spawn(move || {
            for text in output.into_blocking_iter() {
                let _ = sender.send(Line { text, at: Instant::now() });
            }
        });
        Machine { program, lines, seen: VecDeque::new() }
    }

    pub(crate) fn tell(&mut self, line: &str) {
        self.program.send_line(line);
    }

    pub(crate) fn next(&mut self) -> Line {
        let line = self.lines.recv_timeout(DEADLINE).unwrap();
        self.seen.push_back(line.text.clone());
        line
    }

    /// Waits for a new line, and returns when it came.
    pub(crate) fn wait_for(&mut self, text: &str) -> Instant {
        loop {
            let line = self.next();
            if line.text == text {
                return line.at;
            }
        }
    }

    /// Sends a command, and returns the words of its answer, which begins with the command's name.
    pub(crate) fn ask(&mut self, command: &str) -> Vec<String> {
        self.tell(command);
        let name = command.split(' ').next();
        loop {
            let line = self.next().text;
            let mut words = line.split_whitespace();
            if words.next() == name {
                return words.map(str::to_owned).collect();
            }
        }
    }

    /// Waits until the node of this number is up, if the last event does not say so.
    pub(crate) fn wait_until_up(&mut self, node: usize) {
        let (up, down) = (format!("up node-{node}"), format!("down node-{node}"));
        while self.seen().iter().rfind(|line| **line == up || **line == down) != Some(&up) {
            self.next();
        }
    }

    /// The lines that have arrived since the last look.
    pub(crate) fn new_lines(&mut self) -> impl Iterator<Item = Line> {
        self.lines.try_iter().inspect(|line| self.seen.push_back(line.text.clone()))
    }

    /// All lines until now.
    pub(crate) fn seen(&mut self) -> Vec<String> {
        self.seen.extend(self.lines.try_iter().map(|line| line.text));
        self.seen.iter().cloned().collect()
    }

    /// Kills the program, which is gone afterwards.
    pub(crate) fn kill(&mut self) {
        assert!(self.program.kill().code().is_none(), "it was killed by a signal");
    }

    pub(crate) fn freeze(&self) {
        signal("STOP", self.program.id());
    }

    pub(crate) fn thaw(&self) {
        signal("CONT", self.program.id());
    }

    /// Bytes in memory.
    pub(crate) fn memory(&self) -> usize {
        self.status("VmRSS:")
    }

    pub(crate) fn peak_memory(&self) -> usize {
        self.status("VmHWM:")
    }

    fn status(&self, field: &str) -> usize {
        let status = fs::read_to_string(format!("/proc/{}/status", self.program.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(field)).unwrap();
        line.trim().trim_end_matches(" kB").parse::<usize>().unwrap() << 10
    }
}

/// A node of Erlang, with the daemon that tells its port.
pub(crate) struct Erlang {
    node: Machine,
    _ports: Option<Machine>,
}

impl Erlang {
    pub(crate) fn start(network: &Network, machine: u8) -> Erlang {
        // The daemon of the second machine is restarted with each node, because it belongs to it.
        let ports = Machine::of(&mut network.switch.on(machine, "epmd"));
        thread::sleep(Duration::from_millis(200));
        let (own, other) = (address(machine), address(3 - machine));
        let code = format!(
            "ok = net_kernel:monitor_nodes(true), net_adm:ping('n@{other}'), \
             F = fun F() -> receive {{nodeup, _}} -> io:format(\"up~n\"); {{nodedown, _}} -> io:format(\"down~n\") end, F() end, F()."
        );
        let mut command = network.switch.on(machine, "erl");
        command.args([
            "-noshell",
            "-start_epmd",
            "false",
            "-name",
            &format!("n@{own}"),
            "-setcookie",
            "test",
            "-eval",
            &code,
        ]);
        // The cookie is also in a file of the home folder.
        command.env("HOME", &network.certificates).env("ERL_CRASH_DUMP_SECONDS", "0");
        Erlang { node: Machine::of(&mut command), _ports: Some(ports) }
    }

    /// Starts a node on the second machine and kills it. Returns how long this one takes to notice.
    pub(crate) fn time_to_notice_a_kill(&mut self, network: &Network) -> Duration {
        let mut other = Erlang::start(network, 2);
        self.node.wait_for("up");
        let killed = Instant::now();
        other.node.kill();
        self.node.wait_for("down") - killed
    }
}

/// A process that uses a processor until it is dropped.
pub(crate) fn busy() -> Program {
    // The limit, in seconds of processor time, ends it if the test cannot.
    Program::spawn(Command::new("sh").args(["-c", "ulimit -t 4000; while :; do :; done"]))
}
