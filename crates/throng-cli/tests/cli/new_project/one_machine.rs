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
    project::{Folder, THRONG, assert_has, succeeds, target},
    steps::Steps,
    tutorial,
};

/// Caddy signs the certificate of such a name itself.
const HOST: &str = "diner.localhost";
const ENVIRONMENT: &str = "/etc/diner/environment";

/// What the first deploy needs.
struct Release {
    project: PathBuf,
    variables: String,
    script: String,
}

#[test]
#[ignore = "needs builds of its own, npm, root on Debian, debootstrap and systemd-nspawn"]
fn release_check_production_on_one_machine_runs_as_typed() {
    let mut blocks = Blocks::read("one-machine.md");
    let folder = Folder::for_builds("diner");
    build(&folder, blocks.inline("cargo test && cargo build --release"));
    let variables = blocks.next("text").replace("diner.example.com", HOST);
    let variables = variables.replace("the output of `throng secret`", &secret());
    let release = Release {
        project: folder.0.join("diner"),
        variables: format!("{variables}DINER__MAIL_URL=smtp://127.0.0.1:1?from=diner@example.com\n"),
        script: blocks.next("sh"),
    };

    let first = Machine::boot(1);
    release.deploy(&first, "");
    let mut notes = vec![add_note(&first)];

    first.receive(&program(), "target/release");
    let deploy = blocks.next("sh");
    let rollback = blocks.inline("mv /opt/diner/diner~ /opt/diner/diner && systemctl restart diner.service");
    for script in [&deploy, rollback] {
        notes.extend(run_under_writes(&first, script));
        assert!(has_notes(&first, &notes));
    }

    let others = [2, 3].map(Machine::boot);
    first.connect(&others);
    let variables = blocks.next("text");
    for (number, machine) in (2..).zip(&others) {
        release.deploy(machine, &variables.replace("diner-2", &format!("diner-{number}")));
    }
    assert_has(&first.run(blocks.inline("throng store grow")), &["the store has grown"]);
    blocks.assert_all_taken();

    first.run("systemctl stop diner.socket diner.service");
    for machine in &others {
        eventually_blocking("the other machines serve", || has_notes(machine, &notes));
    }
}

fn build(folder: &Folder, script: &str) {
    succeeds(&mut folder.new_with(Path::new(THRONG), "diner --app"));
    let project = folder.0.join("diner");
    // The test needs data that it can write without a login, so this record comes before the accounts.
    Steps::of(&project, "record note title --json");
    tutorial::follow(&project);
    folder.lock_tested_versions("diner");
    succeeds(Command::new("npm").args(["install", "--no-audit", "--ignore-scripts"]).current_dir(&project));
    succeeds(folder.cargo("diner", "test").env("THRONG_SCHEMA", "accept"));

    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", script]).current_dir(project);
    shell.env("CARGO_TARGET_DIR", target()).env("CARGO_INCREMENTAL", "0");
    // Optimisation would only take time.
    succeeds(shell.env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0").env("CARGO_PROFILE_RELEASE_LTO", "off"));
}

fn program() -> PathBuf {
    target().join("release/diner")
}

impl Release {
    /// Types the script line by line, and does what its comments say.
    fn deploy(&self, machine: &Machine, further_variables: &str) {
        machine.receive(&program(), "target/release");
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

fn answers(machine: &Machine, path: &str) -> bool {
    curl(machine, path).output().unwrap().status.success()
}

fn curl(machine: &Machine, path_and_options: &str) -> Command {
    machine.shell(&format!("curl --insecure --fail-with-body -sS https://{HOST}{path_and_options}"))
}
