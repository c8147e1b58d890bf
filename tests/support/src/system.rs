//! Ports and signals of the operating system.

use std::{
    net::{TcpListener, UdpSocket},
    ops::Range,
    os::unix::process::CommandExt,
    process::{self, Child, Command, Stdio},
    sync::Mutex,
};

/// Cargo's arguments for the compiler of this test. With another, cargo would build the workspace again.
pub const SAME_COMPILER: &[&str] =
    if cfg!(clippy) { &["--config", "build.rustc-workspace-wrapper='clippy-driver'"] } else { &[] };

/// They are below the ports that the system assigns.
const PORTS: Range<u16> = 20_000..32_000;
const BLOCK_SIZE: u16 = 50;

/// A free port of loopback, and another one at each call.
///
/// It stays free while its server is down: neither the system nor another test program gives it away.
pub fn free_port() -> u16 {
    static UNUSED: Mutex<Range<u16>> = Mutex::new(0..0);
    let mut unused = UNUSED.lock().unwrap();
    loop {
        match unused.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()) {
            Some(port) => return port,
            None => *unused = reserve_block(),
        }
    }
}

/// Free ports with consecutive numbers, for the nodes of a program that is told only the first.
pub fn consecutive_free_ports<const N: usize>() -> [u16; N] {
    assert!(N <= BLOCK_SIZE.into());
    loop {
        let ports = [(); N].map(|()| free_port());
        if ports.is_sorted_by(|one, next| one + 1 == *next) {
            return ports;
        }
    }
}

/// Reserves TCP ports until the program ends, by binding the UDP port with the first of their numbers.
fn reserve_block() -> Range<u16> {
    static RESERVATIONS: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    let mut blocks = Vec::from_iter(PORTS.step_by(BLOCK_SIZE.into()));
    // Clients of the program before this one may still connect to its ports.
    let offset = process::id() as usize % blocks.len();
    blocks.rotate_left(offset);
    for first in blocks {
        if let Ok(reservation) = UdpSocket::bind(("127.0.0.1", first)) {
            RESERVATIONS.lock().unwrap().push(reservation);
            return first..first + BLOCK_SIZE;
        }
    }
    panic!("no port is free");
}

/// Sends a signal, such as `TERM`, to a process that the test started.
#[track_caller]
pub fn signal(name: &str, process: u32) {
    assert!(try_signal(name, process), "SIG{name} could not be sent to process {process}");
}

/// Returns whether the signal was sent. The shell's `kill` is there even without the program of that name.
pub(crate) fn try_signal(name: &str, process: u32) -> bool {
    let kill = Command::new("sh").args(["-c", &format!("kill -s {name} {process}")]).output();
    kill.is_ok_and(|kill| kill.status.success())
}

/// Starts a member of the group that a process leads, or returns `None` if it leads no group.
///
/// The member kills the group when its input ends. So the group also ends if the test is killed.
pub(crate) fn guard_group(leader: u32) -> Option<Child> {
    let mut guard = Command::new("sh");
    guard.args(["-c", "read line; kill -s KILL 0"]).process_group(leader.cast_signed());
    guard.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
}

/// Kills the process group that a process leads.
pub(crate) fn kill_group(leader: u32) {
    drop(Command::new("sh").args(["-c", &format!("kill -s KILL -- -{leader}")]).output());
}
