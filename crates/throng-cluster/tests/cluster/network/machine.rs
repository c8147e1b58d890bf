//! Machines: network namespaces that are connected with each other, and with nothing else.

use std::{
    collections::VecDeque,
    env, fs,
    io::{BufRead, BufReader, Write},
    net::Ipv4Addr,
    path::PathBuf,
    process::{Child, Command, Stdio},
    sync::mpsc::{Receiver, channel},
    thread,
    time::{Duration, Instant},
};

use throng_cluster::Authority;
use throng_test_support::signal;

const DAY: Duration = Duration::from_secs(24 * 3_600);
/// It only ends a test that hangs.
const DEADLINE: Duration = Duration::from_secs(60);

pub(crate) fn address(machine: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, machine)
}

/// Machines on one switch, which is a bridge of this namespace.
pub(crate) struct Network {
    /// The process that keeps the namespace of each machine.
    keepers: Vec<Child>,
    certificates: PathBuf,
}

impl Network {
    pub(crate) fn new(machines: u8) -> Network {
        let certificates = env::temp_dir().join(format!("throng-network-{}", std::process::id()));
        let authority = Authority::open(&certificates, DAY).unwrap();
        run("ip link add switch type bridge");
        run("ip link set switch up");
        let keepers = (1..=machines)
            .map(|machine| {
                authority.write(&certificates, &format!("node-{machine}"), DAY).unwrap();
                let keeper = Command::new("unshare").args(["--net", "sleep", "infinity"]).spawn().unwrap();
                connect(machine, &keeper);
                keeper
            })
            .collect();
        Network { keepers, certificates }
    }

    /// Starts a node on a machine.
    pub(crate) fn start(&self, machine: u8) -> Machine {
        let mut command = self.on(machine, env::current_exe().unwrap().to_str().unwrap());
        command.args(["--exact", "network::node", "--nocapture"]);
        command.env("THRONG_NODE", machine.to_string()).env("CERTIFICATES", &self.certificates);
        let mut node = Machine::of(&mut command);
        node.tell("start");
        node
    }

    /// A command on a machine. It replaces `nsenter`, so that signals reach it.
    fn on(&self, machine: u8, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        let keeper = self.keepers[usize::from(machine) - 1].id();
        command.args([&format!("--net=/proc/{keeper}/ns/net"), "--", program]);
        command
    }

    /// Nothing arrives at the machine or leaves it, and nothing says so.
    pub(crate) fn cut(&self, machine: u8) {
        run(&format!("ip link set port{machine} nomaster"));
    }

    pub(crate) fn restore(&self, machine: u8) {
        run(&format!("ip link set port{machine} master switch"));
    }

    /// Drops the packets from some machines to others, or no longer.
    pub(crate) fn set_blackholes(&self, directions: &[(u8, u8)], is_cut: bool) {
        for (from, to) in directions {
            let route = format!("route {} blackhole {}", if is_cut { "add" } else { "del" }, address(*to));
            assert!(self.on(*from, "ip").args(route.split(' ')).status().unwrap().success());
        }
    }

    pub(crate) fn limit_to_10_megabytes_per_second(&self, machine: u8) {
        let mut limit = self.on(machine, "tc");
        limit.args("qdisc add dev eth0 root tbf rate 80mbit burst 64kb latency 50ms".split(' '));
        assert!(limit.status().unwrap().success());
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for keeper in &mut self.keepers {
            let _ = keeper.kill();
            let _ = keeper.wait();
        }
        let _ = fs::remove_dir_all(&self.certificates);
    }
}

fn connect(machine: u8, keeper: &Child) {
    let namespace = format!("/proc/{}/ns/net", keeper.id());
    let own = fs::read_link("/proc/self/ns/net").unwrap();
    // Until `unshare` has made the namespace.
    while fs::read_link(&namespace).unwrap() == own {
        thread::sleep(Duration::from_millis(1));
    }
    let (process, address) = (keeper.id(), address(machine));
    run(&format!("ip link add port{machine} type veth peer name eth0 netns {process}"));
    run(&format!("ip link set port{machine} master switch"));
    run(&format!("ip link set port{machine} up"));
    for command in [&*format!("addr add {address}/24 dev eth0"), "link set eth0 up", "link set lo up"] {
        run(&format!("nsenter --net={namespace} ip {command}"));
    }
}

fn run(line: &str) {
    let mut words = line.split(' ');
    let status = Command::new(words.next().unwrap()).args(words).status().unwrap();
    assert!(status.success(), "{line}: {status}");
}

/// A line that a program has printed.
pub(crate) struct Line {
    pub(crate) text: String,
    pub(crate) at: Instant,
}

/// A program on a machine.
pub(crate) struct Machine {
    child: Child,
    lines: Receiver<Line>,
    /// All lines that were received.
    seen: VecDeque<String>,
}

impl Machine {
    fn of(command: &mut Command) -> Machine {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (sender, lines) = channel();
        let output = BufReader::new(child.stdout.take().unwrap());
        thread::spawn(move || {
            for text in output.lines().map_while(Result::ok) {
                let _ = sender.send(Line { text, at: Instant::now() });
            }
        });
        Machine { child, lines, seen: VecDeque::new() }
    }

    pub(crate) fn tell(&mut self, line: &str) {
        writeln!(self.child.stdin.as_mut().unwrap(), "{line}").unwrap();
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
        self.child.kill().unwrap();
        assert!(self.child.wait().unwrap().code().is_none(), "it was killed by a signal");
    }

    pub(crate) fn freeze(&self) {
        signal("STOP", self.child.id());
    }

    pub(crate) fn thaw(&self) {
        signal("CONT", self.child.id());
    }

    /// Bytes in memory.
    pub(crate) fn memory(&self) -> usize {
        self.status("VmRSS:")
    }

    pub(crate) fn peak_memory(&self) -> usize {
        self.status("VmHWM:")
    }

    fn status(&self, field: &str) -> usize {
        let status = fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(field)).unwrap();
        line.trim().trim_end_matches(" kB").parse::<usize>().unwrap() << 10
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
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
        let ports = Machine::of(&mut network.on(machine, "epmd"));
        thread::sleep(Duration::from_millis(200));
        let (own, other) = (address(machine), address(3 - machine));
        let code = format!(
            "ok = net_kernel:monitor_nodes(true), net_adm:ping('n@{other}'), \
             F = fun F() -> receive {{nodeup, _}} -> io:format(\"up~n\"); {{nodedown, _}} -> io:format(\"down~n\") end, F() end, F()."
        );
        let mut command = network.on(machine, "erl");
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
pub(crate) fn busy() -> impl Drop {
    struct Busy(Child);
    impl Drop for Busy {
        fn drop(&mut self) {
            let _ = self.0.kill();
            let _ = self.0.wait();
        }
    }
    // The limit, in seconds of processor time, ends it if the test cannot.
    Busy(Command::new("sh").args(["-c", "ulimit -t 4000; while :; do :; done"]).spawn().unwrap())
}
