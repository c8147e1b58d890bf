//! Machines that are network namespaces, connected with each other and with nothing else.

use std::{
    env, fs,
    net::Ipv4Addr,
    process::{Child, Command},
};

use crate::{current_test, eventually_blocking};

const INSIDE: &str = "THRONG_NAMESPACE";
/// The number of the address that the test's own program has on the switch.
const TEST_MACHINE: u8 = 254;

/// Returns whether the current test has namespaces of its own. Otherwise it first runs the test in such
/// namespaces, and the caller has nothing left to do.
pub fn in_own_network() -> bool {
    if env::var_os(INSIDE).is_some() {
        return true;
    }
    let test = current_test();
    let status = Command::new("unshare")
        .args(["--user", "--map-root-user", "--net", "--mount", "--fork", "--kill-child", "--"])
        .arg(env::current_exe().unwrap())
        .args(["--exact", &test, "--include-ignored", "--nocapture"])
        .env(INSIDE, "1")
        // Debian keeps `ip` where an ordinary user's path does not lead.
        .env("PATH", format!("{}:/usr/sbin", env::var("PATH").unwrap()))
        .status()
        .unwrap();
    assert!(status.success(), "{test}: {status}");
    false
}

/// The address of a machine. Their numbers begin at 1.
pub fn address(machine: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, machine)
}

/// A bridge in the test's namespace, with the machines that are connected to it. The test can reach them.
#[derive(Debug)]
pub struct Switch {
    /// The process that keeps the namespace of each machine.
    keepers: Vec<Child>,
}

impl Switch {
    /// Makes the machines, after [`in_own_network`].
    pub fn new(machines: u8) -> Switch {
        assert!(env::var_os(INSIDE).is_some(), "the test has to call `in_own_network` first");
        run("ip link set lo up");
        run("ip link add switch type bridge");
        run(&format!("ip addr add {}/24 dev switch", address(TEST_MACHINE)));
        run("ip link set switch up");
        Switch { keepers: (1..=machines).map(connect).collect() }
    }

    /// The words that run a command on a machine. The command replaces `nsenter`, so that signals reach it.
    pub fn launcher(&self, machine: u8) -> [String; 3] {
        let keeper = self.keepers[usize::from(machine) - 1].id();
        ["nsenter".to_owned(), format!("--net=/proc/{keeper}/ns/net"), "--".to_owned()]
    }

    /// A command on a machine.
    pub fn on(&self, machine: u8, program: &str) -> Command {
        let [launcher, arguments @ ..] = self.launcher(machine);
        let mut command = Command::new(launcher);
        command.args(arguments).arg(program);
        command
    }

    /// Nothing arrives at the machine or leaves it, and nothing says so.
    pub fn cut(&self, machine: u8) {
        run(&format!("ip link set port{machine} nomaster"));
    }

    /// Ends a [`cut`](Self::cut).
    pub fn restore(&self, machine: u8) {
        run(&format!("ip link set port{machine} master switch"));
    }

    /// Drops the packets from some machines to others, or no longer.
    pub fn set_blackholes(&self, directions: &[(u8, u8)], is_cut: bool) {
        for (from, to) in directions {
            let route = format!("route {} blackhole {}", if is_cut { "add" } else { "del" }, address(*to));
            assert!(self.on(*from, "ip").args(route.split(' ')).status().unwrap().success());
        }
    }
}

impl Drop for Switch {
    fn drop(&mut self) {
        for keeper in &mut self.keepers {
            let _ = keeper.kill();
            let _ = keeper.wait();
        }
    }
}

/// Makes the namespace of a machine, and returns its keeper.
fn connect(machine: u8) -> Child {
    let keeper = Command::new("unshare").args(["--net", "sleep", "infinity"]).spawn().unwrap();
    let namespace = format!("/proc/{}/ns/net", keeper.id());
    let own = fs::read_link("/proc/self/ns/net").unwrap();
    eventually_blocking("`unshare` has made the namespace", || fs::read_link(&namespace).unwrap() != own);
    run(&format!("ip link add port{machine} type veth peer name eth0 netns {}", keeper.id()));
    run(&format!("ip link set port{machine} master switch"));
    run(&format!("ip link set port{machine} up"));
    for command in
        [&*format!("addr add {}/24 dev eth0", address(machine)), "link set eth0 up", "link set lo up"]
    {
        run(&format!("nsenter --net={namespace} ip {command}"));
    }
    keeper
}

fn run(line: &str) {
    let mut words = line.split(' ');
    let status = Command::new(words.next().unwrap()).args(words).status().unwrap();
    assert!(status.success(), "{line}: {status}");
}
