//! Follows `docs/one-machine.md` on Debian machines, with the project of the tutorial.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;
use throng_test_support::{eventually_blocking, program::Program};

use crate::new_project::{
    blocks::Blocks,
    machine::Machine,
    program::{ProgramExt, secret},
    project::{Folder, THRONG, assert_has, root, succeeds, target},
    steps::Steps,
    tutorial,
};

/// Caddy signs the certificate of such a name itself.
const HOST: &str = "diner.localhost";
const ENVIRONMENT: &str = "/etc/diner/environment";

/// What the first deploy needs.
struct Release {
    project: PathBuf,
    program: PathBuf,
    variables: String,
    script: String,
}

#[test]
#[ignore = "needs builds of its own, npm, root on Debian, debootstrap and systemd-nspawn"]
fn release_check_production_on_one_machine_runs_as_typed() {
    let mut blocks = Blocks::read("one-machine.md");
    let folder = Folder::for_builds("diner");
    let project = create_project(&folder);
    let build_script = blocks.inline("cargo test && cargo build --release");
    let program = build(&folder, build_script, "first");
    Steps::of(&project, "record memo title --json");
    let next_program = build(&folder, build_script, "next");

    let variables = blocks.next("text").replace("diner.example.com", HOST);
    let variables = variables.replace("the output of `throng secret`", &secret());
    let variables = format!("{variables}DINER__MAIL_URL=smtp://127.0.0.1:1?from=diner@example.com\n");
    let release = Release { project, program, variables, script: blocks.next("sh") };
    let first = Machine::boot(1);
    release.deploy(&first, "");
    let mut notes = vec![add_note(&first)];

    first.receive(&next_program, "target/release");
    let deploy = blocks.next("sh");
    let rollback = blocks.inline("mv /opt/diner/diner~ /opt/diner/diner && systemctl restart diner.service");
    for (script, has_memos) in [(deploy.as_str(), true), (rollback, false)] {
        notes.extend(run_under_writes(&first, script));
        assert!(has_notes(&first, &notes));
        assert_eq!(has_route(&first, "/api/memos"), has_memos);
    }

    let others = [2, 3, 4].map(Machine::boot);
    first.connect(&others);
    let [second, third, proxy] = &others;
    let variables = blocks.next("text");
    release.deploy(second, &variables);
    release.deploy(third, &variables.replace("diner-2", "diner-3"));
    assert_has(&first.run(blocks.inline("throng store grow")), &["the store has grown"]);
    add_variable(&first, variables.lines().last().unwrap());
    blocks.assert_all_taken();

    let nodes = [&first, second, third];
    put_behind_proxy(&nodes, proxy);
    for node in nodes {
        node.run("systemctl stop diner.socket diner.service");
        eventually_blocking("the other machines serve", || has_notes(proxy, &notes));
        notes.push(add_note(proxy));
        node.run("systemctl start diner.socket diner.service");
        wait_until_ready(node);
    }
}

fn create_project(folder: &Folder) -> PathBuf {
    succeeds(&mut folder.new_with(Path::new(THRONG), "diner --app"));
    let project = folder.0.join("diner");
    // The test needs data that it can write without a login, so this record comes before the accounts.
    Steps::of(&project, "record note title --json");
    tutorial::follow(&project);
    folder.lock_tested_versions("diner");
    succeeds(Command::new("npm").args(["install", "--no-audit", "--ignore-scripts"]).current_dir(&project));
    project
}

/// Returns a copy of the program, in a subfolder of this name.
fn build(folder: &Folder, script: &str, name: &str) -> PathBuf {
    succeeds(folder.cargo("diner", "test").env("THRONG_SCHEMA", "accept"));
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", script]).current_dir(folder.0.join("diner"));
    shell.env("CARGO_TARGET_DIR", target()).env("CARGO_INCREMENTAL", "0");
    // Optimisation would only take time.
    succeeds(shell.env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0").env("CARGO_PROFILE_RELEASE_LTO", "off"));

    let copy = folder.0.join(name).join("diner");
    fs::create_dir(folder.0.join(name)).unwrap();
    fs::copy(target().join("release/diner"), &copy).unwrap();
    copy
}

impl Release {
    /// Types the script line by line, and does what its comments say.
    fn deploy(&self, machine: &Machine, further_variables: &str) {
        machine.receive(&self.program, "target/release");
        machine.receive(&self.project.join("deploy"), ".");
        machine.receive(Path::new(THRONG), "/usr/local/bin");
        machine.run(&format!("sed -i s/diner.example.com/{HOST}/ deploy/Caddyfile"));
        for line in self.script.lines() {
            machine.run(line);
            if line.contains("add a line NAME=value") {
                fs::write(machine.path(ENVIRONMENT), format!("{}{further_variables}", self.variables))
                    .unwrap();
            }
        }
        eventually_blocking("the node is ready", || answers(machine, "/health/ready"));
        assert_has(&succeeds(&mut curl(machine, "/log-in")), &["Log in"]);
    }
}

/// Follows "A proxy" of `docs/production.md`, one node after the other.
fn put_behind_proxy(nodes: &[&Machine], proxy: &Machine) {
    let mut servers = String::new();
    for node in nodes {
        let address = node.address();
        let listen = format!("ListenStream={address}:4000\\nFreeBind=true");
        node.run(&format!("sed -i 's/^ListenStream=.*/{listen}/' /etc/systemd/system/diner.socket"));
        add_variable(node, &format!("DINER__WEB__TRUSTED_PROXIES={}", proxy.address()));
        node.run("systemctl daemon-reload");
        node.run("systemctl stop diner.socket diner.service && systemctl start diner.socket diner.service");
        wait_until_ready(node);
        servers += &format!("    server {address} {address}:4000\n");
    }

    let example = fs::read_to_string(root().join("docs/operations/deployment/haproxy.cfg")).unwrap();
    let config = example.replace("    server one 127.0.0.1:4000\n", &servers).replace(":8443", ":443");
    // A container may open fewer files than a machine.
    let config = config.replace("maxconn 16384", "maxconn 256");
    fs::write(proxy.path("/etc/haproxy/haproxy.cfg"), config).unwrap();
    let files = "-keyout /etc/ssl/app.pem -out /etc/ssl/app.pem";
    proxy.run(&format!("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={HOST} {files}"));
    proxy.run("systemctl restart haproxy");
}

fn add_variable(machine: &Machine, line: &str) {
    machine.run(&format!("echo {line} >> {ENVIRONMENT}"));
}

/// For a node behind the proxy.
fn wait_until_ready(node: &Machine) {
    let mut curl = node.shell(&format!("curl --fail http://{}:4000/health/ready", node.address()));
    eventually_blocking("the node is ready", || curl.output().unwrap().status.success());
}

/// Adds notes while the script restarts the program, and returns their ids. No request may fail.
fn run_under_writes(machine: &Machine, script: &str) -> Vec<String> {
    let main_pid = || machine.run("systemctl show --property MainPID diner.service");
    let before = main_pid();
    let mut shell = Program::start_merged(&mut machine.shell(script));
    let mut notes = Vec::new();
    while shell.status().is_none() {
        notes.push(add_note(machine));
    }
    println!("{} notes were added during:\n{script}\n{}", notes.len(), shell.finish());
    assert_ne!(main_pid(), before);
    notes
}

/// Returns its id.
fn add_note(machine: &Machine) -> String {
    let note = succeeds(&mut curl(machine, r#"/api/notes --json '{"title": "Tea"}'"#));
    serde_json::from_str::<Value>(&note).unwrap()["id"].as_str().unwrap().to_owned()
}

fn has_notes(machine: &Machine, ids: &[String]) -> bool {
    ids.iter().all(|id| answers(machine, &format!("/api/notes/{id}")))
}

fn has_route(machine: &Machine, path: &str) -> bool {
    let output = curl(machine, &format!("{path} -o /dev/null -w '%{{http_code}}'")).output().unwrap();
    output.stdout != b"404"
}

fn answers(machine: &Machine, path: &str) -> bool {
    curl(machine, path).output().unwrap().status.success()
}

fn curl(machine: &Machine, path_and_options: &str) -> Command {
    machine.shell(&format!("curl --insecure --fail-with-body -sS https://{HOST}{path_and_options}"))
}
