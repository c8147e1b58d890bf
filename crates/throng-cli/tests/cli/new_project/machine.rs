//! Debian machines with systemd, as containers. Their changes stay in memory, and their network reaches only
//! each other. They need root.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{self, Command},
};

use throng_test_support::{eventually_blocking, program::Program};

use crate::new_project::project::succeeds;

/// The proxies are among them, because a machine cannot download anything.
const PACKAGES: &str = "systemd,systemd-sysv,dbus,curl,ca-certificates,caddy,haproxy";
const HOME: &str = "/root";
const HOSTS: &str = "127.0.0.1 localhost\n10.0.0.1 host-1\n10.0.0.2 host-2\n10.0.0.3 host-3\n";

/// Moves itself into the cgroups of its first argument, and runs the other arguments.
const IN_CGROUPS: &str = r#"for cgroup in $1; do echo $$ > "$cgroup/cgroup.procs"; done; shift; exec "$@""#;

/// Dropping it ends all of its processes.
pub(crate) struct Machine {
    number: u8,
    container: Program,
    /// The process id of its systemd.
    init: u32,
    cgroups: Vec<PathBuf>,
}

impl Machine {
    /// Starts `host-NUMBER`.
    pub(crate) fn boot(number: u8) -> Machine {
        let name = format!("throng-test-{}-{number}", process::id());
        let cgroups = create_cgroups(&name);
        let cgroup_list = Vec::from_iter(cgroups.iter().map(|path| path.to_str().unwrap())).join(" ");
        let mut nspawn = Command::new("/bin/sh");
        nspawn.args(["-ec", IN_CGROUPS, "sh", &cgroup_list, "systemd-nspawn", "--directory"]).arg(image());
        nspawn.args(["--boot", "--volatile=overlay", "--private-network", "--console=pipe", "--quiet"]);
        nspawn.args(["--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off"]);
        nspawn.args(["--machine", &name]);
        let container = Program::start(&mut nspawn);

        let mut init = None;
        eventually_blocking("the container has its systemd", || {
            init = find_init(container.id());
            init.is_some()
        });
        let machine = Machine { number, container, init: init.unwrap(), cgroups };
        eventually_blocking("the machine has booted", || {
            machine.shell("systemctl is-active multi-user.target").output().unwrap().status.success()
        });
        machine.run(&format!("hostname host-{number}"));
        machine
    }

    /// Its address after [`connect`](Self::connect).
    pub(crate) fn address(&self) -> String {
        format!("10.0.0.{}", self.number)
    }

    /// A shell of root in its home folder. It stops at the first error.
    pub(crate) fn shell(&self, script: &str) -> Command {
        let mut shell = Command::new("nsenter");
        shell.args(["--target", &self.init.to_string(), "--all", "/bin/bash", "-ec"]);
        shell.arg(format!("cd\n{script}")).env_clear().env("HOME", HOME);
        shell.env("PATH", "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
        shell
    }

    #[track_caller]
    pub(crate) fn run(&self, script: &str) -> String {
        println!("host-{}# {}", self.number, script.trim_end());
        succeeds(&mut self.shell(script))
    }

    /// Where a path of the machine is for this process. A relative path begins in the home folder.
    pub(crate) fn path(&self, path: &str) -> PathBuf {
        format!("/proc/{}/root{}", self.init, Path::new(HOME).join(path).display()).into()
    }

    /// Copies a file or a folder into a folder of the machine.
    pub(crate) fn receive(&self, source: &Path, folder: &str) {
        fs::create_dir_all(self.path(folder)).unwrap();
        succeeds(Command::new("cp").arg("-r").arg(source).arg(self.path(folder)));
    }

    /// Makes this machine the switch of a network, with a cable to each other machine.
    pub(crate) fn connect(&self, others: &[Machine]) {
        self.ip("link add eth0 type bridge");
        for other in others {
            let port = format!("port{}", other.number);
            self.ip(&format!("link add {port} type veth peer name eth0 netns {}", other.init));
            self.ip(&format!("link set {port} master eth0 up"));
        }
        for machine in others.iter().chain([self]) {
            machine.ip(&format!("address add {}/24 dev eth0", machine.address()));
            machine.ip("link set eth0 up");
        }
    }

    fn ip(&self, words: &str) {
        let init = self.init.to_string();
        succeeds(Command::new("nsenter").args(["--target", &init, "--net", "ip"]).args(words.split(' ')));
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Ok(journal) = self.shell("journalctl --lines 60").output()
        {
            println!("{}", String::from_utf8_lossy(&journal.stdout));
        }
        self.container.signal("TERM");
        self.container.wait_blocking();
        let _ = Command::new("find").args(&self.cgroups).args(["-type", "d", "-delete"]).status();
    }
}

/// The files of a machine. It has the release of this system, whose C library the programs need.
fn image() -> PathBuf {
    let image = Path::new(env!("CARGO_TARGET_TMPDIR")).join("debian");
    let installed = image.join("packages.txt");
    if !fs::read_to_string(&installed).is_ok_and(|packages| packages == PACKAGES) {
        let _ = fs::remove_dir_all(&image);
        let system = fs::read_to_string("/etc/os-release").unwrap();
        let release = system.lines().find_map(|line| line.strip_prefix("VERSION_CODENAME=")).unwrap();
        let mut debootstrap = Command::new("/usr/sbin/debootstrap");
        succeeds(debootstrap.args(["--variant=minbase", "--include", PACKAGES, release]).arg(&image));
        fs::write(image.join("etc/hosts"), HOSTS).unwrap();
        fs::write(installed, PACKAGES).unwrap();
    }
    image
}

/// Each systemd needs a cgroup of its own, in each hierarchy that tracks services.
fn create_cgroups(name: &str) -> Vec<PathBuf> {
    let mounts = fs::read_to_string("/proc/mounts").unwrap();
    let memberships = fs::read_to_string("/proc/self/cgroup").unwrap();
    let mut cgroups = Vec::new();
    for (kind, prefix) in [(" cgroup2 ", "0::/"), ("name=systemd", ":name=systemd:/")] {
        let Some(mount) = mounts.lines().find(|line| line.contains(kind)) else { continue };
        let (_, own) = memberships.lines().find_map(|line| line.split_once(prefix)).unwrap();
        let cgroup = Path::new(mount.split(' ').nth(1).unwrap()).join(own).join(name);
        fs::create_dir(&cgroup).unwrap();
        cgroups.push(cgroup);
    }
    cgroups
}

fn find_init(container: u32) -> Option<u32> {
    let children = fs::read_to_string(format!("/proc/{container}/task/{container}/children")).ok()?;
    let is_systemd =
        |pid: &&str| fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name == "systemd\n");
    children.split_whitespace().find(is_systemd)?.parse().ok()
}
